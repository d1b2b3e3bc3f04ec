/** Deploys at the same moment: one of them is refused, unless they are of different folders. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../../../lib/client/client.ts";
import { ChangedError } from "../../../../lib/client/ring_error.ts";
import { decodeDeploys, foldersMax } from "../../../../lib/protocol/internal_files/last_deploys.ts";
import type { Deploy, ListedFile, Replaceable } from "../../../../lib/protocol/requests.ts";
import { addDeploy } from "../../../../lib/server/backend/changes/deploys.ts";
import { needs } from "../../../support/permission.ts";
import { Ring } from "../../ring.ts";

const timeoutMs = 20_000;

async function fileOf(client: RingClient, name: string, text: string): Promise<ListedFile> {
  const body = new TextEncoder().encode(text);
  const { sha256 = "" } = await client.put(name, { size: body.length, body, beside: true });
  return { name, replaces: "", sha256, size: body.length, contentType: "text/plain" };
}

/** The files of a ring. The ring's own ones are not listed. */
async function namesIn(client: RingClient): Promise<string> {
  return (await Array.fromAsync(client.list())).map(({ name }) => name).join(" ");
}

Deno.test({
  name: "of two deploys that have seen the same site, the second is refused until it compares again",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2 });
    using clients = new DisposableStack();
    const [a, b] = await Promise.all([0, 1].map(async (server) => {
      const client = await RingClient.connect(ring.server(server).address, { timeoutMs });
      clients.defer(() => client.close());
      return client;
    }));
    assert(a !== undefined && b !== undefined);
    const seen = async (client: RingClient) => {
      const { deployed } = await client.status();
      assert(deployed !== undefined);
      return deployed;
    };
    const deploy = async (client: RingClient, name: string, deploy: Deploy) => {
      await client.change([await fileOf(client, name, name)], { deploy });
    };
    assertEquals(await seen(a), "");
    const cases = [
      { first: "", second: "", isRefused: true },
      { first: "", second: "docs/", isRefused: true },
      { first: "docs/", second: "", isRefused: true },
      { first: "docs/", second: "docs/a/", isRefused: true },
      { first: "docs/", second: "blog/", isRefused: false },
    ];
    for (const [index, { first, second, isRefused }] of cases.entries()) {
      const [sinceA, sinceB] = [await seen(a), await seen(b)];
      await deploy(a, `${first}${index}`, { folder: first, since: sinceA });
      const other = { folder: second, since: sinceB };
      // Both change different files, so nothing else would stop the second one.
      const name = `${second}${index}.second`;
      if (isRefused) await assertRejects(() => deploy(b, name, other), ChangedError);
      else await deploy(b, name, other);
      if (isRefused) await deploy(b, name, { folder: second, since: await seen(b) });
    }
    // A change that is no deploy is refused only because of its own files.
    const since = await seen(b);
    await deploy(a, "last", { folder: "" });
    await b.change([await fileOf(b, "other", "1")]);
    const file = await fileOf(b, "preview", "1");
    const { sha256 = "" } = await b.change([file], { preview: { folder: "", since } });
    await assertRejects(() => b.publish(sha256), ChangedError);
    const { sha256: next = "" } = await b.change([file], { preview: { since: await seen(b) } });
    await b.publish(next);
    assertEquals((await namesIn(a)).split(" ").slice(-3), ["last", "other", "preview"]);
  },
});

Deno.test({
  name: "many deploys of different folders at the same moment all succeed",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2 });
    await Promise.all(["a/", "b/", "c/", "d/", "e/"].map(async (folder, index) => {
      const client = await RingClient.connect(ring.server(index % 2).address, { timeoutMs });
      for (let count = 0; count < 3; count++) {
        const { deployed } = await client.status();
        const deploy = { folder, ...(deployed !== undefined && { since: deployed }) };
        await client.change([await fileOf(client, `${folder}${count}`, folder)], { deploy });
      }
      client.close();
    }));
  },
});

Deno.test("when there are too many folders, the oldest deploys count as ones of all folders", () => {
  const stampOf = (count: number): Replaceable => `${count}`.padStart(12, "0") + `-0000-${"a".repeat(32)}`;
  let deploys: ReturnType<typeof decodeDeploys> = [];
  for (let count = 1; count <= foldersMax + 9; count++) {
    const text = addDeploy(deploys, { folder: `${count}/`, since: stampOf(count) }, stampOf(count));
    assert(typeof text === "string");
    deploys = decodeDeploys(text);
  }
  assertEquals(deploys.length, foldersMax);
  const isRefused = (since: number) =>
    typeof addDeploy(deploys, { folder: "new/", since: stampOf(since) }, "") !== "string";
  assertEquals([isRefused(10), isRefused(11)], [true, false]);
});

Deno.test("a damaged record of deploys is ignored", () => {
  for (const text of ["", "{", "{}", '{"version":2,"deploys":[]}', '{"version":1,"deploys":[1]}']) {
    assertEquals(decodeDeploys(text), []);
  }
});
