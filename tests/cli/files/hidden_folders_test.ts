/** A private folder has hidden folders that no deploy would upload. They do not become public with it. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { statusesOf } from "../../server/access/site_ring.ts";
import { type Owner, testAsOwner } from "../owner.ts";

async function tryLine(owner: Owner, line: string): Promise<string> {
  return await owner.run(line).then(({ output }) => output, String);
}

for (const line of ["move Notes/ www/Notes/", "public Notes/ --yes"]) {
  testAsOwner(`${line} does not publish the trash of a program`, async (owner) => {
    owner.save({ "Notes/index.html": "a", "Notes/.trash/diary.md": "diary" });
    await owner.run("put ~/Notes");
    assertStringIncludes(await tryLine(owner, line), 'may be secrets: "Notes/.trash/"');
    assertEquals(await statusesOf(owner, "/Notes/.trash/diary.md", "/Notes/index.html"), [
      404,
      line.startsWith("move") ? 200 : 404,
    ]);
  });

  testAsOwner(`${line} publishes the harmless hidden files of a site`, async (owner) => {
    const names = ["index.html", ".env.example", ".nojekyll", ".well-known/security.txt", "assets/.pnpm/a.js"];
    owner.save(Object.fromEntries(names.map((name) => [`Notes/${name}`, name])));
    await owner.run("put ~/Notes");
    assertEquals((await owner.run(line)).exitCode, 0);
    assertEquals(await statusesOf(owner, ...names.map((name) => `/Notes/${name}`)), names.map(() => 200));
  });
}
