/** The steps of `docs/guides/replace-server.md`, with a new server that is larger, smaller, or behind a slow line. */
import { assertEquals, assertMatch } from "@std/assert";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import type { CommandResult, Machine, ServerProcess } from "../ring_process.ts";
import { sampleBytes } from "../sample.ts";
import { testOnMachine } from "../test_on_machine.ts";

const photoBytes = 200_000;
const photos = Array.from({ length: 12 }, (_, index) => `photos/${index}.jpg`);

/** The slow line needs six seconds for the photos. */
const bytesPerSecond = 400_000;

const ports = { old: 4043, new: 4044, slowLine: 4050 };

/** Runs a command at a server. */
function run(machine: Machine, [server, line]: readonly [keyof typeof ports, string]): Promise<CommandResult> {
  return machine.run([...line.split(" "), "--ip", machine.ip, "--port", `${ports[server]}`, "--secret-file", "secret"]);
}

/** Starts the old server with the photos, deletes the first one, and lets the new server join. Returns the old one. */
async function addServer(machine: Machine, flags: Record<"old" | "new", readonly string[]>): Promise<ServerProcess> {
  Deno.writeTextFileSync(machine.path("secret"), (await machine.run(["secret"])).stdout, { mode: 0o600 });
  Deno.mkdirSync(machine.path("photos"));
  for (const [index, name] of photos.entries()) Deno.writeFileSync(machine.path(name), sampleBytes(photoBytes, index));
  const old = await machine.startServer(["--secret-file", "secret", "--site", "www/", "--name", "old", ...flags.old]);
  for (const line of ["put photos", "delete photos/0.jpg"]) assertEquals((await run(machine, ["old", line])).code, 0);
  const [invitation = ""] = (await run(machine, ["old", "invite"])).stdout.split("\n");
  await machine.startServer(["--join", invitation, "--name", "new", ...flags.new]);
  return old;
}

/** Removes the old server, and checks that the new one has all photos, also the deleted one. Returns the remarks. */
async function removeServer(machine: Machine, old: ServerProcess): Promise<string> {
  const left = await run(machine, ["old", "leave"]);
  assertEquals([left.code, await old.exited], [0, 0], left.stderr);
  const forgotten = await run(machine, ["new", "forget old"]);
  assertEquals([forgotten.code, forgotten.stderr.includes("only on")], [0, false], forgotten.stderr);
  for (const line of ["restore photos/ --deleted", "get photos/ -o back"]) {
    const { code, stderr } = await run(machine, ["new", line]);
    assertEquals(code, 0, stderr);
  }
  for (const name of photos) {
    assertEquals(
      Deno.readFileSync(machine.path(name.replace("photos", "back"))),
      Deno.readFileSync(machine.path(name)),
    );
  }
  return left.stderr;
}

/** Relays connections to the old server. Each one gets its answers slowly, and all share the line. */
async function openSlowLine({ ip }: Machine): Promise<Disposable> {
  const sockets: Socket[] = [];
  let freeAt = 0;
  async function* throttle(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of chunks) {
      freeAt = Math.max(freeAt, performance.now()) + 1000 * chunk.length / bytesPerSecond;
      await delay(freeAt - performance.now(), undefined, { ref: false });
      yield chunk;
    }
  }
  const relay = createServer((near) => {
    const far = connect(ports.old, ip);
    sockets.push(near, far);
    // Each direction ends by itself: the last answer is still on the line when the old server closes its connection.
    near.on("close", () => far.destroy()).pipe(far);
    pipeline(far, throttle, near, () => {});
  });
  await once(relay.listen(ports.slowLine, ip), "listening");
  return {
    [Symbol.dispose]() {
      relay.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

testOnMachine("a larger server replaces one that is almost full", async (machine) => {
  await removeServer(machine, await addServer(machine, { old: ["--max-bytes", "3MB"], new: [] }));
});

testOnMachine("a smaller server replaces another one only with --yes, and says what it lacks", async (machine) => {
  const old = await addServer(machine, { old: [], new: ["--max-bytes", "1100kB"] });
  const refused = await run(machine, ["old", "leave"]);
  assertMatch(refused.stderr, /only copy of about [67] files, and new \(.*\) is full/);
  assertEquals([refused.code, old.isRunning], [1, true]);
  const forced = await run(machine, ["old", "leave --yes"]);
  assertMatch(forced.stderr, /About [67] files are only on this server.*Keep its data folder/);
  assertEquals([forced.code, await old.exited], [0, 0]);
  assertEquals((await run(machine, ["new", "forget old"])).code, 1);
  assertMatch((await run(machine, ["new", "list"])).stderr, /[67] listed files are missing/);
  const forgotten = await run(machine, ["new", "forget old --yes"]);
  assertMatch(forgotten.stderr, /[67] files are missing that only old has.*Keep its data folder/);
  assertEquals(forgotten.code, 0);
  assertMatch(forgotten.stdout, /^gave up [67] missing files$/m);
});

testOnMachine("ring leave waits for a server behind a slow line", async (machine) => {
  using _line = await openSlowLine(machine);
  const old = await addServer(machine, { old: ["--advertise", `${machine.ip}:${ports.slowLine}`], new: [] });
  assertMatch(await removeServer(machine, old), /Waiting: /);
});
