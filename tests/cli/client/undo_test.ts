/** `ring undo` when versions are missing. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { testAsOwner } from "../owner.ts";

testAsOwner("the undo of a move keeps the new name if the old one cannot come back", async (owner) => {
  await owner.send({ method: "PUT", target: "/old/a", body: "the only copy" });
  await owner.send({ method: "MOVE", target: "/old/", headers: { Destination: "/new/" } });
  const [{ id = "" } = {}] = await owner.context().ask((client) => Array.fromAsync(client.log()));
  await owner.run("purge old/ --yes");
  const { output, exitCode } = await owner.run(`undo ${id}`);
  assertStringIncludes(output, '"new/a" stays as it is: it may be the only copy');
  assertEquals([exitCode === 0, await owner.names()], [false, ["new/a"]]);
  assertEquals(await owner.send({ method: "POST", target: `/_ring/undo?id=${id}` }), 200);
  assertEquals(await owner.names(), ["new/a"]);
});
