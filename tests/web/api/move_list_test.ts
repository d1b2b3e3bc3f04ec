/** Many files move in one request, with the checks of a MOVE of each. */
import { assertEquals } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { atPage, fill } from "../../server/access/site_ring.ts";

/** @param moves each has the old and the new name, with a space in between */
function post(owner: Owner, path: string, moves: readonly string[]) {
  const list = moves.map((move) => move.split(" ")).map(([from, to]) => ({ from, to }));
  return atPage(owner, `POST /_ring/${path}`, { body: JSON.stringify(list) });
}

testAsOwner("POST /_ring/move moves or copies all files, and leaves the links of their folder", async (owner) => {
  await fill(owner, { "a/1": "same", "a/2": "same", "b/3": "other" });
  await owner.addKey({ name: "Oma", read: ["a/"], write: [], isLink: true });
  assertEquals((await post(owner, "move", ["a/1 b/1", "a/2 b/2"])).status, 204);
  assertEquals(await owner.names(), ["b/1", "b/2", "b/3"]);
  // The folder has not moved, so its link must not open the other one.
  const { shares, ended = [] } = JSON.parse((await atPage(owner, "GET /_ring/shares.json")).text);
  assertEquals([...shares, ...ended].map(({ read }) => read), [["a/"]]);
  const { versions } = JSON.parse((await atPage(owner, "GET /_ring/versions.json?name=a/2")).text);
  assertEquals(versions[0].movedTo, "b/2");
  assertEquals((await post(owner, "move?copy", ["b/1 1", "b/3 3"])).status, 204);
  assertEquals(await owner.names(), ["1", "3", "b/1", "b/2", "b/3"]);
});

testAsOwner("POST /_ring/move changes nothing if one file cannot move", async (owner) => {
  await fill(owner, { "a/1": "1", "a/2": "2", "a/locked": "3", "b/taken": "4" });
  const lock = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>';
  assertEquals((await atPage(owner, "LOCK /a/locked", { body: lock })).status, 200);
  const statuses = {
    "a/2 b/taken": 412,
    "a/2 b": 412,
    "a/2 b/1": 409,
    "a/2 missing/2": 409,
    "a/2 b/taken/2": 409,
    "a/none b/none": 404,
    "a/locked b/locked": 423,
    "a/ c/": 400,
    "a/2 _ring/keys/a": 400,
  };
  for (const [move, status] of Object.entries(statuses)) {
    assertEquals([move, (await post(owner, "move", ["a/1 b/1", move])).status], [move, status]);
  }
  assertEquals((await post(owner, "move?dry-run", ["a/1 b/1"])).status, 400);
  assertEquals(await owner.names(), ["a/1", "a/2", "a/locked", "b/taken"]);
});

testAsOwner("POST /_ring/move is refused with --append-only", async (owner) => {
  await fill(owner, { "a": "1" });
  assertEquals((await post(owner, "move", ["a b"])).status, 403);
}, { web: { isAppendOnly: true } });

testAsOwner("POST /_ring/judge gives one verdict on a list of moves", async (owner) => {
  await fill(owner, { "a/1": "1", "a/10": "10", "a/2": "2" });
  assertEquals(JSON.parse((await post(owner, "judge", ["a/1 www/1", "a/2 www/2"])).text), { opened: 2 });
});
