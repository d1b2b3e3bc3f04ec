/** The built library in Node, at servers that leave, are killed, and fall silent. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { existsSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { makeLibraryFiles } from "../../../lib/build/library.ts";
import { connect } from "../../../lib/library/library.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { eventually } from "../../support/eventually.ts";
import { type Machine, type ServerProcess, waitForOneRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

const secret = Secret.generate();
const badNames = ["css/", "", "../secret", "a//b", "a\\b", "a\nb", "x".repeat(2000)];

/** How many visitors send requests, and the pause of each between two, in milliseconds. */
const visitorCount = 4;
const pauseMs = 200;

/** How many writes are confirmed between two replacements. */
const writesPerServer = 40;

/** Reports the changes of global objects by the library, and does not close the ring. */
const globalsProgram = `
import process from "node:process";
// Node makes some globals at their first use.
const globals = () => Reflect.ownKeys(globalThis).map((key) => [String(key), globalThis[key]]);
const iterators = Object.getPrototypeOf(Object.getPrototypeOf([].values()));
const owners = [["globalThis", globalThis], ["iterators", iterators]];
for (const [name, value] of globals()) if (/^[A-Z]/.test(name)) owners.push([name, value], [name, value?.prototype]);
const keys = () => owners.flatMap(([name, owner]) => Reflect.ownKeys(Object(owner)).map((key) => name + "." + String(key)));
const before = new Set(keys());
const { connect } = await import("./library.js");
const ring = await connect({ address: process.argv[2], secret: process.argv[3] });
await ring.put("a", "stored");
console.log(await ring.get("a"), keys().filter((key) => !before.has(key)).join());
// The program has to end also after the first regular check of its server.
await new Promise((resolve) => setTimeout(resolve, 1200));
if (!globalThis.Deno) ring.close();
`;

/** Puts the library and the secret into the machine's folder. */
async function install(machine: Machine): Promise<void> {
  for (const [name, bytes] of await makeLibraryFiles()) await Deno.writeFile(machine.path(name), bytes);
  await Deno.writeTextFile(machine.path("package.json"), '{ "type": "module" }');
  await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
}

/** Starts a server with a disk and a port of its own. */
function startServer(machine: Machine, previous?: ServerProcess): Promise<ServerProcess> {
  const joining = previous === undefined ? [] : ["--prev-port", `${previous.port}`];
  const own = ["--port", "0", "--http-port", "0", "--data", `data${machine.servers.length}`];
  return machine.startServer([...own, "--secret-file", "secret", ...joining]);
}

testOnMachine("the library changes no global object, and lets a program end", async (machine) => {
  await install(machine);
  const { address } = await startServer(machine);
  await Deno.writeTextFile(machine.path("globals.mjs"), globalsProgram);
  for (const program of [["node"], [Deno.execPath(), "run", "-A"]]) {
    const { stdout, stderr } = await machine.run(["globals.mjs", address, secret], { program });
    assertEquals(stdout + stderr, "stored \n");
  }
}, needsProgram("node"));

testOnMachine("a call waits for a silent server only for timeoutMs, and the next ones use another", async (machine) => {
  await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
  const silent = await startServer(machine);
  await waitForOneRing([silent, await startServer(machine, silent)]);
  const open = () => connect({ address: silent.address, secret, timeoutMs: 3000 });
  const rings = [await open(), await open()] as const;
  try {
    for (const ring of rings) await ring.put("a", "stored");
    silent.kill("SIGSTOP");
    // This file has minutes for its way to the other servers, if its own server answers.
    const large = rings[1].put("large", new Uint8Array(100_000)).catch((error) => error);
    const writes = ["first", "second"].map((text) => rings[0].put("b", text).catch((error) => error));
    const [small, behind] = await Promise.all(writes);
    assertEquals(behind.kind, "unavailable");
    for (const { kind, message } of [small, await large]) {
      assertEquals(kind, "unknown");
      assertMatch(message, / 3 s|does not answer/);
    }
    for (const ring of rings) assertEquals(await ring.get("a"), "stored");
  } finally {
    for (const ring of rings) ring.close();
  }
});

/** The visitors of `guestbook.mjs`. */
class Visitors {
  /** How many answers have had each method and status. */
  readonly counts: Record<string, number> = {};
  readonly faults: string[] = [];
  /** The last confirmed content of each name. */
  readonly confirmed = new Map<string, string>();
  slowestMs = 0;
  isOpen = true;
  /** The contents whose writes have had no clear answer: they may have been stored. */
  readonly #unclear = new Set<string>();

  constructor(readonly port: string) {}

  /** Sends requests until `isOpen` is false. Each visitor has names of its own. */
  async visit(visitor: number): Promise<void> {
    const random = new Random(`visitor ${visitor}`);
    const names: string[] = [];
    for (let count = 0; this.isOpen; count++, await pause(pauseMs)) {
      const content = `${visitor} ${count} `.repeat(random.chance(0.03) ? 30_000 : 10);
      if (random.chance(0.2)) {
        const { status } = await this.#send(random.pick(badNames) ?? "", random.chance(0.5) ? content : undefined);
        if (![400, 503].includes(status)) this.faults.push(`an invalid name has got ${status}`);
      } else if (names.length > 0 && random.chance(0.25)) await this.read(random.pick(names) ?? "");
      else {
        if (names.length === 0 || random.chance(0.7)) names.push(`Gäste ${visitor}/${count}.txt`);
        await this.#write(names.at(-1) ?? "", content);
      }
    }
  }

  /** Checks a file. Returns whether there was an answer. */
  async read(name: string): Promise<boolean> {
    const { status, text } = await this.#send(name);
    const content = status === 404 ? undefined : text;
    const isRight = status === 503 || content === this.confirmed.get(name) || this.#unclear.has(text);
    if (!isRight) this.faults.push(`${name} has lost a write: ${status} ${text.slice(0, 200)}`);
    return status !== 503;
  }

  async #write(name: string, content: string): Promise<void> {
    const { status, text } = await this.#send(name, content);
    if (status === 200) this.confirmed.set(name, content);
    else if (status === 504) this.#unclear.add(content);
    else if (status !== 503) this.faults.push(`${name} was refused: ${text}`);
  }

  async #send(name: string, body?: string): Promise<{ status: number; text: string }> {
    const [method, began] = [body === undefined ? "GET" : "PUT", performance.now()];
    const url = `http://127.0.0.1:${this.port}/?name=${encodeURIComponent(name)}`;
    const response = await fetch(url, { method, body: body ?? null });
    const [{ status }, text] = [response, await response.text()];
    this.counts[`${method} ${status}`] = (this.counts[`${method} ${status}`] ?? 0) + 1;
    this.slowestMs = Math.max(this.slowestMs, performance.now() - began);
    return { status, text };
  }
}

// Replaces each server once, or goes on for `GUESTBOOK_MINUTES`.
testOnMachine("a web application loses no confirmed write while its servers are replaced", async (machine) => {
  await install(machine);
  await Deno.copyFile(new URL("./guestbook.mjs", import.meta.url), machine.path("guestbook.mjs"));
  const first = await startServer(machine);
  const servers = [first, await startServer(machine, first), await startServer(machine, first)];
  const minutes = Number(Deno.env.get("GUESTBOOK_MINUTES") ?? 0);
  const end = Promise.withResolvers<void>();
  const options = { program: ["node"], until: end.promise, withinMs: (minutes + 10) * 60_000 };
  const application = machine.run(["guestbook.mjs", first.address], options);
  const portFile = machine.path("port");
  const visitors = new Visitors(
    await eventually(() => existsSync(portFile) && (Deno.readTextFileSync(portFile) || false)),
  );
  const visits = Promise.all(Array.from({ length: visitorCount }, (_, index) => visitors.visit(index)));
  const untilWritten = () => {
    const wanted = (visitors.counts["PUT 200"] ?? 0) + writesPerServer;
    return eventually(() => (visitors.counts["PUT 200"] ?? 0) >= wanted, { what: "further writes" });
  };
  let replaced = 0;
  try {
    for (const endsAt = performance.now() + minutes * 60_000; replaced < 3 || performance.now() < endsAt; replaced++) {
      servers.push(await startServer(machine, servers.at(-1)));
      await untilWritten();
      const oldest = servers.shift();
      if (replaced % 3 === 1) await oldest?.stop("SIGTERM");
      // A machine that loses its power closes no connection.
      else oldest?.kill(replaced % 3 === 0 ? "SIGSTOP" : "SIGKILL");
      await untilWritten();
      await oldest?.stop("SIGKILL");
    }
  } finally {
    visitors.isOpen = false;
    await visits;
  }
  const answers = JSON.stringify(visitors.counts, Object.keys(visitors.counts).sort());
  for (const name of visitors.confirmed.keys()) await eventually(() => visitors.read(name));
  end.resolve();
  assertEquals([visitors.faults, (await application).stderr], [[], ""]);
  assert(visitors.counts["PUT 400"] && visitors.counts["GET 400"], answers);
  if (minutes === 0) return;
  console.log(`${replaced} servers were replaced, and all ${visitors.confirmed.size} files are there: ${answers}`);
  console.log(`The slowest answer took ${(visitors.slowestMs / 1000).toFixed(1)} s`);
}, needsProgram("node"));
