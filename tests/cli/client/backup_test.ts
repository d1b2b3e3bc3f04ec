/** `ring backup`, and the other users of its machine. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../owner.ts";

testAsOwner("only its owner can open a backup in a folder that existed", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  for (const name of ["one", "many"]) Deno.mkdirSync(owner.path(name), { mode: 0o755 });
  await owner.run("backup ~/one");
  await owner.run("backup ~/many --keep 2");
  await owner.run("backup ~/many --keep 2");
  const kept = Array.from(Deno.readDirSync(owner.path("many")), ({ name }) => `many/${name}`);
  const modes = ["one", ...kept].map((name) => (Deno.statSync(owner.path(name)).mode ?? 0) & 0o777);
  assertEquals(modes, [0o700, 0o700, 0o700]);
});
