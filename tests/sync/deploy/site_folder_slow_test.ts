/** In a ring with a site folder, a deploy makes that folder equal to the local one, and reaches nothing outside. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";

async function put(owner: Owner, names: readonly string[]): Promise<void> {
  const body = new TextEncoder().encode("other");
  for (const name of names) await owner.context().ask((client) => client.put(name, { size: body.length, body }));
}

for (const way of ["the secret", "a key", "a preview"]) {
  testAsOwner(`a deploy with ${way} makes the site's folder equal, whoever has put its files`, async (owner) => {
    await put(owner, ["_ring/folders/www/made", "www/made/a.txt", "www/.env", "www/old.html", "tax.txt"]);
    owner.save({ "manual/a.html": "", "shared/a.txt": "", "site/index.html": "" });
    await owner.run("sync ~/manual/ --to www/docs/");
    await owner.mirrorOnce("~/shared --to www/shared/");
    await put(owner, ["www/docs/b.pdf", "www/shared/b.txt"]);
    if (way === "a key") owner.logIn(await owner.addKey({ name: "deploy", write: ["www/"], read: [] }));
    const deleted = ["www/.env", "www/made/a.txt", "www/old.html"];
    assertEquals(((await owner.run("sync ~/site/ --dry-run")).json.deleted as string[]).toSorted(), deleted);
    const { json } = await owner.run(`sync ~/site/ --yes${way === "a preview" ? " --preview" : ""}`);
    if (way === "a preview") await owner.run(`publish ${json.id} --yes`);
    owner.logIn();
    const kept = ["www/docs/a.html", "www/docs/b.pdf", "www/shared/a.txt", "www/shared/b.txt"];
    assertEquals(json.kept, kept);
    assertEquals(await owner.names(), ["tax.txt", ...kept, "www/index.html"].sort());
  });
}

testAsOwner("a deploy spares the folder of a mirror that has uploaded nothing", async (owner) => {
  await put(owner, ["www/shared/a.txt"]);
  await owner.mirrorOnce("~/shared --to www/shared/");
  owner.save({ "site/index.html": "" });
  assertEquals((await owner.run("sync ~/site/")).json.kept, ["www/shared/a.txt"]);
});

testAsOwner("a deploy of the site asks for no marks when it removes a password", async (owner) => {
  owner.save({ "site/_headers": "/docs/*\n  Basic-Auth: ada:wonder\n", "manual/a.html": "" });
  await owner.run("sync ~/site/ --to www/");
  await owner.run("sync ~/manual/ --to www/docs/");
  owner.save({ "site/_headers": "/docs/*\n  ! Basic-Auth\n" });
  const { exitCode, json } = await owner.run("sync ~/site/");
  assertEquals([exitCode, json.opened], [0, ["www/docs/a.html"]]);
});

testAsOwner("a deploy outside the site says so, and one of the whole ring is refused", async (owner) => {
  await put(owner, ["docs/tax.txt"]);
  owner.save({ "manual/a.html": "" });
  const { output } = await owner.run("sync ~/manual/ --to docs/");
  assertStringIncludes(output, "Visitors cannot read docs/");
  assertStringIncludes(output, "--to www/docs/");
  await assertRejects(() => owner.run("sync ~/manual/ --to / --dry-run"), Error, "leave out --to");
  assertEquals(await owner.names(), ["docs/a.html", "docs/tax.txt"]);
});
