/**
 * Compares the examples in `lib/ring/DESIGN.md` with the code. After a change of the protocol, update the
 * exchanges with `deno test -A tests/ring/design_slow_test.ts -- --rewrite`, and review the diff.
 */
import { assert, assertEquals } from "@std/assert";
import { Node } from "../../lib/ring/node.ts";
import { Client } from "../../lib/simulator/client.ts";
import { sha256 } from "../../lib/simulator/disk.ts";
import { Trace } from "../../lib/simulator/trace.ts";
import { World } from "../../lib/simulator/world.ts";
import { needs } from "../support/permission.ts";

const folder = new URL("../../lib/ring/", import.meta.url);
const page = new URL("DESIGN.md", folder);

/** When an exchange begins: the ring has settled, and no CHECK is under way; in virtual milliseconds. */
const beginMs = 10_100;

/**
 * Exchanges by heading, each with the number of servers, the first event, and the duration in virtual
 * milliseconds.
 */
const exchanges: readonly {
  readonly heading: string;
  readonly servers: number;
  readonly forMs: number;
  begin(world: World): void;
}[] = [
  { heading: "B joins after A", servers: 1, forMs: 85, begin: addServer },
  { heading: "A client puts a file at A", servers: 3, forMs: 55, begin: putFile },
  { heading: "C is killed", servers: 3, forMs: 60, begin: ({ servers }) => servers[2]?.process?.kill() },
];

Deno.test({
  name: "DESIGN.md shows whole exchanges as they happen",
  ...needs("read"),
  fn: async () => {
    let text = await Deno.readTextFile(page);
    for (const { heading, servers, forMs, begin } of exchanges) {
      const lines: string[] = [];
      const world = formRing(servers, (line) => lines.push(line.trimStart()));
      lines.length = 0;
      begin(world);
      world.runUntil(beginMs + forMs);
      const happened = lines.filter((line) => !line.endsWith("< wake")).join("\n");
      const [before, shown, after] = splitAtBlock(text, heading);
      if (Deno.args.includes("--rewrite")) text = `${before}${happened}${after}`;
      else assertEquals(shown, happened, `"${heading}" in DESIGN.md is not what happens`);
    }
    if (Deno.args.includes("--rewrite")) await Deno.writeTextFile(page, text);
  },
});

Deno.test({
  name: "the example program in DESIGN.md drives the core, and prints the expected status",
  ...needs("read", "write", "run"),
  fn: async () => {
    const text = await Deno.readTextFile(page);
    const example = /```ts\n(.*?)```/s.exec(text)?.[1];
    assert(example !== undefined, "no example in DESIGN.md");
    const file = await Deno.makeTempFile({ suffix: ".ts" });
    try {
      await Deno.writeTextFile(file, example.replaceAll('from "./', `from "${folder}`));
      const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
        args: ["run", "--quiet", "--check", "--no-prompt", file],
      }).output();
      const decoder = new TextDecoder();
      assertEquals(decoder.decode(stderr) + decoder.decode(stdout), "201\n");
    } finally {
      await Deno.remove(file);
    }
  },
});

/** Makes a ring of servers that have found each other; a message takes 10 ms. */
function formRing(size: number, onLine: (line: string) => void): World {
  const world = new World({
    seed: "exchanges",
    trace: new Trace(onLine),
    quality: {
      delayMsMin: 10,
      delayMsMax: 10,
      slowChance: 0,
      lossChance: 0,
      breakChance: 0,
      repeatChance: 0,
      resends: 4,
      tellsIdleBreaks: true,
    },
    skewMsMax: 0,
    syncMsMax: 4,
    minCopies: 1,
    items: ["a.html"],
    createCore: (options) => new Node(options),
  });
  for (let count = 1; count <= size; count++) {
    addServer(world);
    world.runUntil(count * 1_000);
  }
  world.runUntil(beginMs);
  return world;
}

/** Starts a server after the last one. */
function addServer(world: World): void {
  const previous = world.servers.at(-1)?.address;
  world.addServer().start({ ...(previous !== undefined && { previous }) });
}

function putFile(world: World): void {
  const [server] = world.servers;
  assert(server !== undefined, "no server to put a file at");
  const random = world.random.fork("client");
  const client = new Client(world, { name: "c1", random, items: [], until: 0 });
  const body = new TextEncoder().encode("hello");
  client.ask(server, { type: "PUT", item: "a.html", body, size: body.length, sha256: sha256(body) });
}

/** Returns the text before the first block under a heading, the content of the block, and the rest. */
function splitAtBlock(text: string, heading: string): [string, string, string] {
  const match = new RegExp(`^(.*?\n### ${heading}\n\n\`\`\`text\n)(.*?)(\n?\`\`\`\n.*)$`, "s").exec(text);
  assert(match !== null, `DESIGN.md has no block under "${heading}"`);
  const [, before = "", shown = "", after = ""] = match;
  return [before, shown, after.startsWith("\n") ? after : `\n${after}`];
}
