/** `ring undo` when a file cannot come back. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { testWithoutSite } from "../owner.ts";

testWithoutSite("the undo of a move keeps the new name if the old one cannot come back", async (owner) => {
  owner.save({ a: "the only copy" });
  await owner.run("put ~/a --to old/");
  await owner.send({ method: "MOVE", target: "/old/", headers: { Destination: "/new/" } });
  const [{ id = "" } = {}] = await owner.context().ask((client) => Array.fromAsync(client.log()));
  await owner.run("purge old/ --yes");
  const { output, exitCode } = await owner.run(`undo ${id}`);
  assertStringIncludes(output, '"new/a" stays as it is: it may be the only copy');
  assertEquals([exitCode === 0, await owner.names()], [false, ["new/a"]]);
  assertEquals(await owner.send({ method: "POST", target: `/_ring/undo?id=${id}` }), 200);
  assertEquals(await owner.names(), ["new/a"]);
});

for (const taken of ["m", "m/inside"]) {
  testWithoutSite(`the undo of a move keeps the new name if ${taken} has taken the old one`, async (owner) => {
    owner.save({ m: "one" });
    await owner.run("put ~/m");
    await owner.send({ method: "MOVE", target: "/m", headers: { Destination: "/n" } });
    const [{ id = "" } = {}] = await owner.context().ask((client) => Array.fromAsync(client.log()));
    owner.save({ m: "other" });
    await owner.run(`put ~/m --as ${taken}`);
    assertEquals([(await owner.run(`undo ${id}`)).exitCode === 0, await owner.names()], [false, [taken, "n"]]);
  });
}
