import { assert, assertEquals, assertMatch } from "@std/assert";
import type { LockAtPath } from "../../../lib/protocol/internal_files/lock_file.ts";
import type { FileRequest } from "../../../lib/ring/step.ts";
import { Locks, parseIf, sharedLocksMax, tokensIn } from "../../../lib/features/webdav/locks.ts";
import { Resources } from "../../../lib/features/webdav/resources.ts";
import { Ring } from "../../server/ring.ts";
import { needs, testWithNet } from "../../support/permission.ts";
import fc from "../../support/property.ts";
import { FakeBackend } from "../../web/fake_backend.ts";
import { Folder } from "./folder.ts";

/** Asks a server for a lock; returns its token, or the status. */
async function lock(folder: Folder, server: number, path: string): Promise<string | number> {
  const body = '<D:lockinfo xmlns:D="DAV:"><D:lockscope><D:exclusive/></D:lockscope>' +
    "<D:locktype><D:write/></D:locktype><D:owner>ann &amp; bob</D:owner></D:lockinfo>";
  const answer = await folder.askAt(server, "LOCK", path, { body });
  return answer.headers.get("lock-token") ?? answer.status;
}

testWithNet("a lock holds at every server until it is released", async () => {
  await using folder = await Folder.open();
  await folder.askAt(0, "PUT", "a.txt", { body: "old" });
  const token = await lock(folder, 0, "a.txt");
  assert(typeof token === "string");
  for (const server of [0, 1]) {
    assertEquals((await folder.askAt(server, "PUT", "a.txt", { body: "no" })).status, 423);
    assertEquals((await folder.askAt(server, "DELETE", "a.txt")).status, 423);
    assertEquals(await lock(folder, server, "a.txt"), 423);
  }
  const { text } = await folder.askAt(1, "PROPFIND", "a.txt", { headers: { Depth: "0" } });
  assertMatch(text, /<D:owner>ann &amp; bob<\/D:owner>/);
  const headers = { If: `(${token})` };
  assertEquals((await folder.askAt(1, "PUT", "a.txt", { body: "new", headers })).status, 204);
  assertEquals((await folder.askAt(1, "UNLOCK", "a.txt", { headers: { "Lock-Token": token } })).status, 204);
  assertEquals((await folder.askAt(0, "PUT", "a.txt", { body: "free" })).status, 204);
  assertEquals((await folder.askAt(0, "PUT", "a.txt", { body: "no", headers })).status, 412);
});

testWithNet("one of several LOCKs of a file at the same time succeeds", async () => {
  await using folder = await Folder.open();
  for (const name of ["a", "b", "c"]) {
    const tokens = await Promise.all(Array.from({ length: 8 }, (_, index) => lock(folder, index % 2, name)));
    assertEquals(tokens.filter((token) => typeof token === "string").length, 1);
  }
});

testWithNet("the lock of a folder includes the files in it, and new ones", async () => {
  await using folder = await Folder.open();
  await folder.askAt(0, "MKCOL", "docs");
  const token = await lock(folder, 0, "docs");
  assertEquals((await folder.askAt(1, "PUT", "docs/a.txt", { body: "no" })).status, 423);
  assertEquals((await folder.askAt(1, "DELETE", "docs/")).status, 423);
  assertEquals(await lock(folder, 1, "docs/a.txt"), 423);
  const headers = { If: `</docs> (${token})` };
  assertEquals((await folder.askAt(1, "PUT", "docs/a.txt", { body: "yes", headers })).status, 201);
});

testWithNet("the lock of a deleted file ends", async () => {
  await using folder = await Folder.open();
  await folder.askAt(0, "PUT", "a.txt", { body: "old" });
  const headers = { If: `(${await lock(folder, 0, "a.txt")})` };
  assertEquals((await folder.askAt(1, "DELETE", "a.txt", { headers })).status, 204);
  assertEquals((await folder.askAt(0, "PUT", "a.txt", { body: "new" })).status, 201);
});

Deno.test("a lock expires after its timeout, and can be extended", async () => {
  const backend = new FakeBackend();
  const locks = new Locks(new Resources(backend));
  const lock = { isShared: false, isDeep: false, owner: "", until: Date.now() + 3_600_000 };
  assertEquals(await locks.take("a", { ...lock, token: "ring:1" }), undefined);
  assertEquals((await locks.take("a", { ...lock, token: "ring:2" }))?.token, "ring:1");
  await locks.refresh({ ...lock, token: "ring:1", path: "a" }, Date.now() - 1);
  assertEquals(await locks.on("a"), []);
  assertEquals(backend.look("_ring/locks/a")?.deleted, true);
  assertEquals(await locks.take("a", { ...lock, token: "ring:2" }), undefined);
});

Deno.test("the number of programs that share a lock is limited", async () => {
  const locks = new Locks(new Resources(new FakeBackend()));
  const lock = { isShared: true, isDeep: false, owner: "", until: Date.now() + 3_600_000 };
  for (let sharer = 1; sharer <= sharedLocksMax; sharer++) {
    assertEquals(await locks.take("a", { ...lock, token: `ring:${sharer}` }), undefined);
  }
  assert(await locks.take("a", { ...lock, token: "ring:more" }) !== undefined);
  assert(await locks.take("a", { ...lock, token: "ring:alone", isShared: false }) !== undefined);
});

Deno.test("two programs never have locks that exclude each other", async () => {
  const paths = ["a", "a/b", "a/b/c", "d"];
  const taker = fc.array(
    fc.record({
      path: fc.constantFrom(...paths),
      isDeep: fc.boolean(),
      isShared: fc.boolean(),
      waits: fc.tuple(fc.nat(12), fc.nat(12)),
    }),
    { minLength: 1, maxLength: 6 },
  );
  let given = 0;
  await fc.assert(
    fc.asyncProperty(fc.array(taker, { minLength: 2, maxLength: 5 }), async (takers) => {
      const backend = new SlowBackend();
      const held = new Set<LockAtPath>();
      const take = async (asked: (typeof takers)[number], name: number) => {
        // Each client uses its own `Locks`, as if it used another server.
        const locks = new Locks(new Resources(backend));
        for (const [turn, { path, isDeep, isShared, waits }] of asked.entries()) {
          const token = `ring:${name}-${turn}`;
          const lock = { token, isDeep, isShared, owner: "", until: Date.now() + 3_600_000 };
          await turns(waits[0]);
          if (await locks.take(path, lock) !== undefined) continue;
          const placed = { ...lock, path };
          for (const other of held) assert(!areExclusive(other, placed), `${path}, ${other.path}`);
          held.add(placed);
          given++;
          await turns(waits[1]);
          held.delete(placed);
          await locks.release(path, token);
        }
      };
      await Promise.all(takers.map(take));
    }),
    { seed: 21, numRuns: 200 },
  );
  assert(given > 500, `${given} locks were given`);
});

/** Whether two locks cover the same file or folder, and are not both shared. */
function areExclusive(a: LockAtPath, b: LockAtPath): boolean {
  const covers = (above: LockAtPath, { path }: LockAtPath) =>
    above.path === path || (above.isDeep && path.startsWith(`${above.path}/`));
  return !(a.isShared && b.isShared) && (covers(a, b) || covers(b, a));
}

/** A backend that delays each request and its answer. */
class SlowBackend extends FakeBackend {
  override async request(ask: FileRequest): ReturnType<FakeBackend["request"]> {
    await turns(3);
    const answered = await super.request(ask);
    await turns(2);
    return answered;
  }
}

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await Promise.resolve();
}

Deno.test("parseIf() parses lists of conditions with their resources", () => {
  assertEquals(parseIf('(<ring:1> ["a"]) (Not <DAV:no-lock>) </b> ([W/"c"])'), [
    { resource: undefined, conditions: [{ isNegated: false, token: "ring:1" }, { isNegated: false, etag: '"a"' }] },
    { resource: undefined, conditions: [{ isNegated: true, token: "DAV:no-lock" }] },
    { resource: "/b", conditions: [{ isNegated: false, etag: 'W/"c"' }] },
  ]);
});

for (const text of ["", "ring:1", "<ring:1>", "()", "(<a>", "(Not)", "((<a>))", "(<a>) x", '["a"]']) {
  Deno.test(`parseIf() refuses "${text}"`, () => assertEquals(parseIf(text), undefined));
}

Deno.test("tokensIn() returns all tokens that are not negated", () => {
  const lists = parseIf("(<ring:1>) (Not <ring:2> <ring:3>)") ?? [];
  assertEquals([...tokensIn(lists)], ["ring:1", "ring:3"]);
});

/** The requests of Terraform's backend `http`, as in its documentation. */

Deno.test({
  name: "Terraform can lock, write and unlock a state",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2, server: { web: { port: 0 } } });
    const ask = async (server: number, method: string, query = "", body?: string) => {
      const response = await fetch(`${ring.server(server).web}state${query}`, {
        method,
        headers: { "Content-Type": "application/json" },
        ...body === undefined ? {} : { body },
      });
      return { status: response.status, text: await response.text() };
    };
    const [mine, theirs] = ['{"ID":"a-1","Who":"ann"}', '{"ID":"b-2","Who":"bob"}'];
    assertEquals((await ask(0, "LOCK", "", mine)).status, 200);
    assertEquals(await ask(1, "LOCK", "", theirs), { status: 423, text: mine });
    assertEquals((await ask(1, "POST", "?ID=b-2", "{}")).status, 423);
    assertEquals((await ask(1, "POST", "?ID=a-1", "{}")).status, 201);
    assertEquals((await ask(0, "GET")).text, "{}");
    assertEquals((await ask(1, "UNLOCK", "", mine)).status, 200);
    assertEquals((await ask(0, "LOCK", "", theirs)).status, 200);
    // `terraform force-unlock` sends this request.
    assertEquals((await ask(1, "UNLOCK", "", "")).status, 200);
    assertEquals((await ask(0, "LOCK", "", mine)).status, 200);
    for (const [body, status] of [["{}", 400], ["no", 400], [`"${"x".repeat(2000)}"`, 413]]) {
      assertEquals((await ask(0, "LOCK", "", String(body))).status, status);
    }
  },
});
