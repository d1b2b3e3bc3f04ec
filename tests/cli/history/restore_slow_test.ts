/** `ring restore --at` beside mirrors and lost versions, and what a large deletion says. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { replaceMethod } from "../../server/double.ts";
import { eventually } from "../../support/eventually.ts";
import { type Owner, testWithoutSite } from "../owner.ts";
import { useTerminal } from "../terminal.ts";

/** The ID of the last command. As a time, it means just before that command. */
async function lastCommand(owner: Owner): Promise<string> {
  const [{ id = "" } = {}] = await owner.context().ask((client) => Array.fromAsync(client.log()));
  return id;
}

testWithoutSite("a restore keeps the new name of a file if the old one cannot come back", async (owner) => {
  owner.save({ a: "the only copy".repeat(300), b: "b".repeat(20_000) });
  await owner.run("put ~/a --to d/old/");
  // As if it was edited and renamed in a mirror.
  await owner.run("delete d/old/");
  const at = await lastCommand(owner);
  await owner.send({ method: "PUT", target: "/d/new/a", body: "edited" });
  // Only the content of the old name can make room.
  await owner.run("put ~/b");
  const { output, exitCode, json } = await owner.run(`restore d/ --at ${at}`);
  assertStringIncludes(output, '"d/new/a" stays as it is: it may be the only copy');
  assertEquals([exitCode === 0, await owner.names()], [false, ["b", "d/new/a"]]);
  const time = json?.at instanceof Date ? json.at.toISOString() : "";
  assertEquals(await owner.send({ method: "POST", target: `/_ring/restore?folder=d/&at=${time}` }), 200);
  assertEquals(await owner.names(), ["b", "d/new/a"]);
}, { server: { bytesMax: 20_400, keepAtLeastMs: 0 } });

testWithoutSite("a restore names the mirrored folders that it was not given, and asks first", async (owner) => {
  owner.save({ "site/index.html": "good", "laptop/thesis.txt": "yesterday" });
  await owner.run("sync ~/site/");
  await owner.mirrorOnce("~/laptop --private --to Documents/");
  owner.save({ "site/index.html": "bad", "laptop/photo.jpg": "new" });
  await owner.run("sync ~/site/");
  const at = await lastCommand(owner);
  await owner.mirrorOnce("~/laptop");
  const warning = /mirrored folders:\n {2}Documents\/: 1 file, mirrored at \S/;
  await eventually(async () => warning.test((await owner.run(`restore / --at ${at} --dry-run`)).output));
  {
    using terminal = useTerminal(false);
    await assertRejects(() => owner.run(`restore / --at ${at}`), Error, "Nothing was restored");
    assertEquals(terminal.questions, ["Restore these folders, too?"]);
    assert((await owner.names()).includes("Documents/photo.jpg"));
    for (const line of ["restore Documents/", "restore / --yes"]) {
      await owner.run(`${line} --at ${at}`);
      await owner.run("undo");
    }
    assertEquals(terminal.questions.length, 1);
  }
  using _ = replaceMethod(Deno.stdin, "isTerminal", () => () => false);
  await assertRejects(() => owner.run(`restore / --at ${at}`), Error, "mirrored folders; add --yes");
  assertMatch((await owner.run(`restore / --at ${at} --yes`)).output, warning);
  assertEquals(await owner.names(), ["Documents/thesis.txt", "index.html"]);
});

testWithoutSite("a large deletion asks nothing, and says how much stays and what frees it", async (owner) => {
  using terminal = useTerminal(false);
  owner.save({ "films/a": "a".repeat(6e6), "films/b": "b".repeat(6e6), "c": "c".repeat(11e6), "d": "d" });
  await owner.run("put ~/films ~/c ~/d");
  assertMatch(
    (await owner.run("delete films/")).output,
    /The deleted 12 MB stay .* `ring purge films\/ --deleted` frees the space now/,
  );
  assertMatch(
    (await owner.run("delete c")).output,
    /The deleted 11 MB stay .* `ring purge c --deleted` frees the space now/,
  );
  assert(!(await owner.run("delete d")).output.includes("purge"));
  for (let n = 0; n < 3; n++) assertEquals((await owner.run("undo")).exitCode, 0);
  assertEquals([await owner.names(), terminal.questions], [["c", "d", "films/a", "films/b"], []]);
}, { server: { bytesMax: 24e6 } });
