/** A disk may spell an accent in another way than the ring. */
import { assertEquals } from "@std/assert";
import { readdirSync } from "node:fs";
import { put } from "../history/trash/household.ts";
import { testAsOwner } from "../owner.ts";

const [composed, decomposed] = ["Frühling/über.html", "Frühling/über.html".normalize("NFD")];

testAsOwner("ring get writes to the name that is on the disk", async (owner) => {
  owner.save({ [`new/${composed}`]: "new", [`a/${decomposed}`]: "old", [`b/${decomposed.split("/")[1]}`]: "old" });
  await owner.run("put ~/new/ --to Docs/");
  await owner.run("get Docs/ -o ~/a");
  await owner.run(`get Docs/${composed} -o ~/b/`);
  for (const [folder, count] of [["a", 2], ["b", 1]] as const) {
    const names = readdirSync(owner.path(folder), { recursive: true, encoding: "utf8" }).filter((name) =>
      name !== ".ringprivate"
    );
    assertEquals(names.length, count);
    assertEquals(Deno.readTextFileSync(owner.path(`${folder}/${names.at(-1)}`)), "new");
  }
});

testAsOwner("of two twins, neither is uploaded, and the ring keeps its file", async (owner) => {
  owner.save({ [`a/${composed}`]: "first" });
  await owner.run("sync ~/a --to Docs/");
  owner.save({ [`a/${composed}`]: "second", [`a/${decomposed}`]: "third" });
  for (const line of ["sync ~/a --to Docs/ --yes", "put ~/a/ --to Docs/"]) {
    assertEquals((await owner.run(line)).exitCode, 1);
    await owner.run(`get Docs/${composed} -o ~/got`);
    assertEquals(Deno.readTextFileSync(owner.path("got")), "first");
  }
});

testAsOwner("ring get and ring move keep the names in a folder that is named in another spelling", async (owner) => {
  const [folder = "", file = ""] = decomposed.split("/");
  owner.save({ [`a/${decomposed}`]: "text" });
  await owner.run("put ~/a/ --to Docs/");
  await owner.run(`get Docs/${folder}/ -o ~/b`);
  assertEquals(Deno.readTextFileSync(owner.path(`b/${file.normalize()}`)), "text");
  await owner.run(`move Docs/${folder}/ New/`);
  assertEquals(await owner.names(), [`New/${file.normalize()}`]);
});

testAsOwner("ring get and ring restore do not take another spelling for an earlier name", async (owner) => {
  const before = await put(owner, { "Docs/old": "1" });
  await owner.run(`move Docs/old Docs/${composed}`);
  const after = await put(owner, { "Docs/other": "2" });
  await put(owner, { [`Docs/${composed}`]: "3" });
  for (const [time, isEarlier] of [[before, true], [after, false]] as const) {
    for (const line of [`get Docs/${decomposed} -o ~/got`, `restore Docs/${decomposed} --dry-run`]) {
      const { output } = await owner.run(`${line} --at ${time}`);
      assertEquals(output.includes("Docs/old"), isEarlier, output);
    }
  }
});
