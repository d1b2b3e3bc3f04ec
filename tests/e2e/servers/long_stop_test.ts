/** The commands around a server that finishes a download before it stops. */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { statusOf } from "../direct_client.ts";
import type { ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { putOverWeb, webUrl } from "../web_front.ts";

/** More than the system's buffers hold. */
const filmBytes = 30_000_000;

async function beginDownload(server: ServerProcess): Promise<Response> {
  await putOverWeb(server, "film.mp4", new Uint8Array(filmBytes));
  return await fetch(webUrl(server, "film.mp4"));
}

function untilLogged(server: ServerProcess, text: string): Promise<unknown> {
  return eventually(() => server.stderr.includes(text), { what: text });
}

const env = { RING_CONTAINER: "false" };

testOnMachine("a server that is started again during its stop waits, and is the same member", async (machine) => {
  const first = await machine.startServer();
  const flags = ["--prev-port", `${first.port}`];
  const second = await machine.startServer(flags, { env });
  const { id } = await statusOf(second);
  const download = await beginDownload(second);
  second.kill("SIGTERM");
  await untilLogged(second, "Waiting up to 30 s");
  const next = machine.spawnServer(flags);
  await untilLogged(next, "is stopping");
  assertEquals((await download.bytes()).length, filmBytes);
  await next.waitForLine(/^ring /);
  assertEquals((await statusOf(next)).id, id);
});

testOnMachine("in a container, downloads get 5 s, and a second signal ends them", async (machine) => {
  const server = await machine.startServer([], { env: { RING_CONTAINER: "true" } });
  const download = await beginDownload(server);
  server.kill("SIGINT");
  await untilLogged(server, "Waiting up to 5 s");
  assertEquals(await server.stop("SIGINT"), 130);
  await download.body?.cancel();
});

testOnMachine("ring leave returns when the server can be forgotten", async (machine) => {
  const first = await machine.startServer();
  const second = await machine.startServer(["--prev-port", `${first.port}`], { env });
  const download = await beginDownload(second);
  // This takes until the server gives up the stalled download.
  const left = await machine.run(["leave", "--yes", ...second.clientFlags]);
  assert(left.code === 0 && !left.stderr.includes("may still be running"), left.stderr);
  const { code, stderr } = await machine.run(["forget", second.address, ...first.clientFlags]);
  assert(code === 0, stderr);
  await download.body?.cancel();
});
