/** Uploads at a server that has no room for them, beside other servers. */
import { assertEquals, assertMatch } from "@std/assert";
import { optional } from "../../../lib/protocol/field.ts";
import { startServer } from "../../../lib/server/server.ts";
import { statusesOf } from "../../server/access/site_ring.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const film = "x".repeat(200_000);

/** Defines a test whose first server is too small for the video. The others have this much room. */
function testBeside(
  name: string,
  { rooms = [1e8], body }: { rooms?: number[]; body: (owner: Owner) => Promise<void> },
) {
  testAsOwner(name, async (owner) => {
    const { ring: { servers }, secret } = owner;
    const { address: previous } = owner.ring.server();
    for (const bytesMax of rooms) {
      servers.push(await startServer({ ip, port: 0, previous, bytesMax, ...optional("secret", secret) }));
    }
    for (const { address } of servers) await untilAlive(address, servers.length, secret);
    owner.save({ "site/index.html": "home", "site/film.mp4": film });
    await body(owner);
  }, { server: { bytesMax: 100_000 } });
}

/** Runs a command, and checks its exit code, and how often it has changed its server. */
async function run(owner: Owner, line: string, { code = 0, changes = 1 } = {}) {
  const result = await owner.run(line);
  const { exitCode, output } = result;
  const seen = [exitCode, output.split("is full, using").length - 1, output.includes("no room left")];
  assertEquals(seen, [code, changes, code !== 0], output);
  return result;
}

for (const line of ["sync ~/site/", "put ~/site/ --to www/", "put ~/site/index.html ~/site/film.mp4 --to www/"]) {
  testBeside(`${line} goes on at the server with the most room`, {
    rooms: [150_000, 1e8],
    async body(owner) {
      const { output } = await run(owner, line);
      assertEquals(output.match(/^put /gm)?.length, 2);
      assertEquals(await statusesOf(owner, "/", "/film.mp4"), [200, 200]);
    },
  });
}

testBeside("a key makes a preview at another server, and publishes it", {
  async body(owner) {
    owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/"] }));
    const { output } = await run(owner, "sync ~/site/ --preview");
    await run(owner, /ring (publish \w+)/.exec(output)?.[1] ?? output);
    assertEquals(await statusesOf(owner, "/", "/film.mp4"), [200, 200]);
  },
});

testBeside("a long stdin reaches the other server, too", {
  async body(owner) {
    owner.save({ dump: film.repeat(6) });
    using stack = new DisposableStack();
    const dump = stack.use(Deno.openSync(owner.path("dump")));
    stack.use(replaceMethod(Deno.stdin, "read", () => (buffer) => dump.read(buffer)));
    // The command leaves its temporary file open until its process ends.
    stack.use(replaceMethod(Deno, "open", (open) => async (...args) => stack.use(await open(...args))));
    assertMatch((await run(owner, "put - --as dump")).output, /^put dump 1.2 MB/m);
  },
});

testBeside("a server that the user has named is the only one", {
  async body(owner) {
    for (const flag of [`--ip ${ip}`, `--port ${owner.ring.server().address.split(":")[1]}`]) {
      await run(owner, `sync ~/site/ ${flag}`, { code: 1, changes: 0 });
    }
  },
});

testBeside("a deploy that fits nowhere tries only one other server, and changes nothing", {
  rooms: [150_000, 150_000],
  async body(owner) {
    assertMatch((await run(owner, "sync ~/site/", { code: 1 })).output, /again when there is disk space/);
    assertEquals(await owner.names(), []);
  },
});
