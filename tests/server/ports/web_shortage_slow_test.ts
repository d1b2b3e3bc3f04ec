import { assert, assertEquals } from "@std/assert";
import { eventually, isReset } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ask, HttpConnection } from "../../web/exchange.ts";
import { ServerChild } from "../child.ts";

Deno.test({
  name: "after a process had too many open files, its web front and the ring's port serve again",
  ignore: needs("net", "read", "write", "run").ignore || Deno.build.os !== "linux",
  fn: async () => {
    await using child = await ServerChild.start({ openFilesMax: 64, hasWeb: true });
    const port = Number(new URL(child.web).port);
    const connections: HttpConnection[] = [];
    try {
      // The operating system accepts connections even if the process has no files left for them.
      for (let i = 0; i < 100; i++) connections.push(await HttpConnection.open(port));
      await eventually(async () => await child.openFiles() >= 64, { what: "the last file" });
      assertEquals((await connections[0]?.ask({ target: "/_ring/health" }))?.status, 200);
    } finally {
      for (const connection of connections) connection.close();
    }
    await eventually(() => answers(port), { what: "the web front to accept connections again" });
    using wire = await child.connect();
    const status = await wire.ask({ type: "STATUS" });
    assert(status.type === "STATUS");
    assertEquals(status.members[0]?.web, child.web);
  },
});

Deno.test({
  name: "silent connections do not lock out others, even when the process has no more open files",
  ignore: needs("net", "read", "write", "run").ignore || Deno.build.os !== "linux",
  fn: async () => {
    await using child = await ServerChild.start({ openFilesMax: 128, hasWeb: true });
    const port = Number(new URL(child.web).port);
    using mute = new DisposableStack();
    for (let i = 0; i < 300; i++) {
      const wire = await unlessReset(child.connect());
      if (wire !== undefined) mute.use(wire);
      const connection = await unlessReset(HttpConnection.open(port));
      if (connection !== undefined) mute.defer(() => connection.close());
    }
    await eventually(() => answers(port), { what: "the web front to serve a newcomer" });
    await eventually(async () => {
      using wire = await child.connect();
      return (await wire.ask({ type: "STATUS" }).catch(() => undefined))?.type === "STATUS";
    }, { what: "the ring's port to serve a newcomer" });
  },
});

/**
 * A connection; `undefined` if the server has closed it before it was open here, to make room, or was just opening its
 * port again (`lib/web/http/listener_check.ts`).
 */
async function unlessReset<T>(opening: Promise<T>): Promise<T | undefined> {
  try {
    return await opening;
  } catch (error) {
    if (isReset(error) || error instanceof Deno.errors.ConnectionRefused) return undefined;
    throw error;
  }
}

/** Whether a new connection is served within a second. */
async function answers(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const timer = setTimeout(() => resolve(false), 1000);
  const answer = ask(port, "/_ring/health").then(({ status }) => status === 200, () => false);
  const isServed = await Promise.race([answer, promise]);
  clearTimeout(timer);
  return isServed;
}
