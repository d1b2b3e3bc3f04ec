/** The gate, with a stub for 1.4.0: its servers and those of this release are never in one ring. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { hash } from "node:crypto";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { type Machine, ringCommand, type ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { commandFor, programIn, unpackProgram, unpackTooOldStub } from "./release.ts";

const refusal =
  /runs ring 1\.4\.0, which is too old .* Keep ring 1\.4\.0 on this machine, or install it again; 2\.0\.0/;
const request = /runs ring 1\.4\.0, which is too old for its ring\. Install ring \d/;

/** The servers of one ring, which are named by their ports. Each may run either program. */
class Servers {
  readonly #secret = ["--secret-file", "secret"];

  private constructor(readonly machine: Machine) {}

  static async create(machine: Machine): Promise<Servers> {
    await unpackTooOldStub(machine);
    await Deno.writeTextFile(machine.path("secret"), Secret.generate(), { mode: 0o600 });
    return new Servers(machine);
  }

  /** Starts a server of 1.4.0, without waiting. */
  old(port: number, ...flags: readonly string[]): ServerProcess {
    return this.machine.spawnServer(this.#flags(port, flags), { program: programIn(this.machine) });
  }

  /** Starts a server of this release, without waiting. */
  next(port: number, ...flags: readonly string[]): ServerProcess {
    return this.machine.spawnServer(this.#flags(port, flags));
  }

  /** Starts two servers of 1.4.0, at 4043 and 4044. The second one gets the flags. */
  async oldPair(...flags: readonly string[]): Promise<[ServerProcess, ServerProcess]> {
    const first = this.old(4043);
    await first.waitForLine(/^ring /);
    const second = this.old(4044, "--prev-port", "4043", ...flags);
    await untilJoined([first, second]);
    return [first, second];
  }

  /** Runs a command of this release at a server. */
  ask(port: number, ...words: readonly string[]) {
    return this.machine.run([...words, "--ip", this.machine.ip, "--port", `${port}`, ...this.#secret]);
  }

  /** Runs `ring upgrade --check` of this release. */
  check(port: number) {
    return this.machine.run(["upgrade", "--check", "--data", `ring-data/${port}`], { program: ringCommand("upgrade") });
  }

  /** The names and hashes of the files in the folder of a server. */
  filesOf(port: number): readonly string[] {
    const folder = this.machine.path(`ring-data/${port}`);
    return [...Deno.readDirSync(folder)].map(({ name, isFile }) =>
      `${name} ${isFile && hash("sha256", Deno.readFileSync(`${folder}/${name}`))}`
    ).sort();
  }

  #flags(port: number, flags: readonly string[]): readonly string[] {
    return ["--port", `${port}`, ...this.#secret, ...flags];
  }
}

function testServers(name: string, body: (servers: Servers) => Promise<void>): void {
  testOnMachine(name, async (machine) => await body(await Servers.create(machine)));
}

/** Waits until these servers have printed a ring of their number. Hidden ones have other addresses there. */
async function untilJoined(servers: readonly ServerProcess[]): Promise<void> {
  const isJoined = (server: ServerProcess) => server.isRunning && server.circle().length === servers.length;
  await eventually(() => servers.every(isJoined), { what: "one ring" });
}

async function assertStops(server: ServerProcess, message: RegExp, code = 1): Promise<void> {
  await eventually(() => !server.isRunning, { what: "the end of a server" });
  assertMatch(server.stderr, message);
  assertEquals(await server.stop("SIGKILL"), code);
}

testServers("a refused upgrade changes no data, and the old servers go on", async (servers) => {
  const [first, second] = await servers.oldPair();
  const { code, stderr } = await servers.check(4044);
  assertMatch(stderr, refusal);
  assertEquals(code, 1);
  assertMatch((await servers.ask(4043, "status")).stderr, /runs ring 1\.4\.0, which is too old for this program/);

  // After a kill, the list of members is only in the log of the database.
  await second.stop("SIGKILL");
  const files = servers.filesOf(4044);
  const upgraded = servers.next(4044);
  await assertStops(upgraded, refusal);
  assertEquals([upgraded.isListening, servers.filesOf(4044)], [false, files]);

  const newcomer = servers.next(4045, "--prev-port", "4043");
  await assertStops(newcomer, refusal);
  assert(!newcomer.isListening);
  await untilJoined([first, servers.old(4044)]);
});

testServers("stopped servers upgrade directly, and one that was off is stopped until it follows", async (servers) => {
  const pair = await servers.oldPair();
  await Deno.writeTextFile(servers.machine.path("a"), "a");
  await servers.machine.run(["put", "a", "--ip", servers.machine.ip, "--secret-file", "secret"], {
    program: programIn(servers.machine),
  });
  for (const server of pair) await server.stop("SIGTERM");
  assertMatch((await servers.check(4043)).stdout, /^unasked \S+:4044: it does not answer, and needs 2\.0\.0/m);
  let upgraded = servers.next(4043);
  await upgraded.waitForLine(/^ring /);
  await assertStops(servers.old(4044), request);
  await assertStops(servers.old(4045, "--prev-port", "4043"), request, 5);

  // The old server takes its chance while the upgraded one restarts.
  await upgraded.stop("SIGTERM");
  const again = servers.old(4044);
  await again.waitForLine(/^ring /);
  upgraded = servers.next(4043);
  await assertStops(again, request);
  // A service is restarted every few seconds.
  await assertStops(servers.old(4044), request);
  assertEquals(upgraded.lines.filter((line) => line.startsWith("ring ") && line.includes(":4044")), []);
  const status = await eventually(async () => {
    const { stdout } = await servers.ask(4043, "status");
    return /:4044 runs ring 1\.4\.0, which is too old/.test(stdout) && stdout;
  });
  assertMatch(status, /:4044 +too old/);
  assertEquals([status.includes("forget"), status.includes(":4045")], [false, false], status);

  await untilJoined([upgraded, servers.next(4044)]);
  await eventually(async () => (await servers.ask(4043, "status")).stdout.includes("All is well"));
  assertEquals((await servers.ask(4044, "get", "a")).stdout, "a");
});

testServers("a lone server upgrades directly", async (servers) => {
  const old = servers.old(4043);
  await old.waitForLine(/^ring /);
  const { code, stdout } = await servers.check(4043);
  assertEquals([code, stdout.includes("unasked")], [0, false]);
  await old.stop("SIGTERM");
  await servers.next(4043).waitForLine(/^ring /);
  assertStringIncludes((await servers.ask(4043, "status")).stdout, "All is well");
});

testServers("a newcomer learns from a server of 2.0.0 that a hidden member is too old", async (servers) => {
  const { machine } = servers;
  const [first, hidden] = await servers.oldPair("--hidden");
  await first.stop("SIGTERM");
  await Deno.mkdir(machine.path("last"));
  await unpackProgram({ directory: machine.path("last") });
  const flags = ["--port", "4043", "--secret-file", "secret", "--name", "last"];
  const last = machine.spawnServer(flags, { program: commandFor(machine.path("last/ring.js")) });
  await untilJoined([last, hidden]);
  await eventually(async () => /:4044 +too old/.test((await servers.ask(4043, "status")).stdout));
  const newcomer = servers.next(4045, "--prev-port", "4043");
  await assertStops(newcomer, refusal);
  assert(!newcomer.isListening);

  // The last server that is too old may skip 2.0.0.
  assertEquals((await servers.check(4044)).code, 0);
  await hidden.stop("SIGTERM");
  await untilJoined([last, servers.next(4044)]);
});

testServers("a server that was upgraded while it was cut off yields to the old one", async (servers) => {
  const [first, second] = await servers.oldPair();
  await second.stop("SIGTERM");
  first.kill("SIGSTOP");
  const upgraded = servers.next(4044);
  await upgraded.waitForLine(/^ring /);
  first.kill("SIGCONT");
  await assertStops(upgraded, refusal);
  await untilJoined([first, servers.old(4044)]);
});

testServers("a hidden server that is too old refuses the upgrade, too", async (servers) => {
  const [first, hidden] = await servers.oldPair("--hidden");
  assertMatch((await servers.check(4043)).stderr, refusal);
  await first.stop("SIGTERM");
  // On one machine, the upgraded server could connect to the hidden one.
  hidden.kill("SIGSTOP");
  const upgraded = servers.next(4043);
  await upgraded.waitForLine(/^ring /);
  hidden.kill("SIGCONT");
  await assertStops(upgraded, refusal);
  await untilJoined([hidden, servers.old(4043)]);
});

testServers("a hidden server that was off is stopped", async (servers) => {
  for (const server of (await servers.oldPair("--hidden")).reverse()) await server.stop("SIGTERM");
  const upgraded = servers.next(4043);
  await upgraded.waitForLine(/^ring /);
  await assertStops(servers.old(4044), request);
  await untilJoined([upgraded, servers.next(4044)]);
});

testServers("an upgraded hidden server never stops the only one that visitors reach", async (servers) => {
  for (const server of await servers.oldPair("--hidden")) await server.stop("SIGTERM");
  const upgraded = servers.next(4044);
  await upgraded.waitForLine(/^ring /);
  const old = servers.old(4043);
  await assertStops(upgraded, refusal);
  await untilJoined([old, servers.old(4044)]);
});
