/** The readers of a published folder go with it. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { markerNameOf } from "../../../lib/protocol/internal_files/marker.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { PlayedMirrors } from "../../features/mirror/played_mirrors.ts";
import { type } from "../../features/mirror/renames.ts";
import { atPage, fill, statusesOf, statusFor } from "./site_ring.ts";

const [poster, logo] = ["media/poster.txt", "media/sub/logo.txt"];

async function publish(owner: Owner, names: readonly string[] = [poster, logo]): Promise<void> {
  await fill(owner, Object.fromEntries(["www/index.html", ...names].map((name) => [name, name])));
  await run(owner, "public media/");
}

/** Runs a command that has to succeed, or sends a request such as `MOVE /a/ /b/`. Returns what the user is told. */
async function run(owner: Owner, line: string): Promise<string> {
  if (/^[a-z]/.test(line)) {
    const { exitCode, output } = await owner.run(line);
    assertEquals(exitCode, 0, `${line}: ${output}`);
    return output;
  }
  const [method, target, destination] = line.split(" ");
  const answer = await atPage(owner, `${method} ${target}`, { headers: destination ? { destination } : {} });
  assert(answer.status < 300, `${line}: ${answer.status} ${answer.text}`);
  return decodeURIComponent(answer.header("ring-links") ?? "");
}

async function lastCommand(owner: Owner): Promise<string> {
  return /\b\d[\da-z]{9}\b/.exec(await run(owner, "log"))?.[0] ?? "";
}

async function assertPublished(owner: Owner, ...folders: readonly string[]): Promise<void> {
  const { published = [] } = await owner.context().status();
  assertEquals(published.filter((folder) => folder !== "www/").toSorted(), folders);
}

async function assertGone(owner: Owner, folder: string): Promise<void> {
  assertEquals((await atPage(owner, `PROPFIND /${folder}`, { headers: { depth: "0" } })).status, 404);
}

const sizes = { "two files": [poster, logo], "one file": [poster], "no file": [] };

for (const [size, names] of Object.entries(sizes)) {
  for (const line of ["move media/ press/", "MOVE /media/ /press/"]) {
    testAsOwner(`"${line}" keeps a folder with ${size} published, through undo and redo`, async (owner) => {
      await publish(owner, names);
      const paths = names.flatMap((name) => [`/${name}`, `/${name.replace("media", "press")}`]);
      assertStringIncludes(await run(owner, line), '"press/" is now public instead of "media/"');
      for (const folder of ["press/", "media/", "press/", "media/"]) {
        await assertPublished(owner, folder);
        await assertGone(owner, folder === "press/" ? "media/" : "press/");
        assertEquals(await statusesOf(owner, ...paths), paths.map((path) => path.includes(folder) ? 200 : 404));
        const id = await lastCommand(owner);
        await run(owner, line.startsWith("move") ? `undo ${id} --yes` : `POST /_ring/undo?id=${id}`);
        // Requests of one program within ten seconds are one command.
        if (!line.startsWith("move")) return await assertPublished(owner, "media/");
      }
    });
  }

  for (const line of ["delete media/", "DELETE /media/", "move media/ old/media/", "MOVE /media/ /www/old/"]) {
    testAsOwner(`"${line}" ends the publication of a folder with ${size}, until an undo`, async (owner) => {
      await publish(owner, names);
      assertStringIncludes(await run(owner, line), '"media/" is no longer public');
      await assertPublished(owner);
      await assertGone(owner, "media/");
      const id = await lastCommand(owner);
      await run(owner, "gc");
      const undo = line === "DELETE /media/" ? `POST /_ring/undo?id=${id}` : `undo ${id} --yes`;
      assertStringIncludes(await run(owner, undo), '"media/" is public again');
      assertEquals(await statusesOf(owner, ...names.map((name) => `/${name}`)), names.map(() => 200));
    });
  }
}

testAsOwner("a rename to a name that is in use publishes nothing", async (owner) => {
  await fill(owner, { "taxes/2025.txt": "income" });
  await run(owner, "MKCOL /empty/");
  await run(owner, "private closed/");
  await owner.addKey({ name: "scanner", read: [], write: ["scans/"] });
  for (const folder of ["taxes/", "empty/", "closed/", "scans/"]) {
    await publish(owner);
    const output = await run(owner, `move media/ ${folder}`);
    assertStringIncludes(output, `"${folder}" is private, as that name was in use`);
    await assertPublished(owner);
  }
});

testAsOwner("a purge and a deletion of all files end a publication, too", async (owner) => {
  for (const line of ["purge media/ --yes", "delete / --yes"]) {
    await publish(owner);
    assertStringIncludes(await run(owner, line), '"media/" is no longer public');
    await assertPublished(owner);
  }
});

testAsOwner("a published folder without a marker can be deleted", async (owner) => {
  await publish(owner, [poster]);
  await owner.context().ask((client) => client.delete(markerNameOf("media/")));
  await run(owner, `delete ${poster}`);
  await assertPublished(owner, "media/");
  await run(owner, "DELETE /media/");
  await assertGone(owner, "media/");
});

testAsOwner("a folder stays published when only its files go, or are replaced", async (owner) => {
  owner.save({ "build/new.txt": "new" });
  const harmless = [
    [`delete ${poster} ${logo}`],
    [`DELETE /${poster}`, "DELETE /media/sub/"],
    [`MOVE /${poster} /poster.txt`, "move media/sub/ sub/"],
    ["sync ~/build/ --to media/ --yes", "undo --yes"],
    ["put ~/build/ --to next/", "MOVE /next/ /media/"],
    ["put ~/build/ --to next/", "COPY /next/ /media/"],
    ["COPY /media/ /copy/", "DELETE /copy/"],
    ["move media/sub/ media/other/"],
    ["delete media/ --dry-run", "move media/ press/ --dry-run"],
    ["purge media/ --older --yes"],
  ];
  for (const lines of harmless) {
    await publish(owner);
    for (const line of lines) assertEquals((await run(owner, line)).match(/.*(no longer|stays) public.*/), null, line);
    await assertPublished(owner, "media/");
  }
});

testAsOwner("an undo publishes no file that was stored under the name since", async (owner) => {
  await publish(owner);
  const { json: { undo } } = await owner.run("delete media/");
  owner.save({ "taxes.txt": "income" });
  await run(owner, "put ~/taxes.txt --to media/");
  assertStringIncludes(await run(owner, `undo ${undo}`), '"media/" is private, as it also has "media/taxes.txt"');
  await assertPublished(owner);
});

testAsOwner("after an undo, the versions from the public time come back, and no others", async (owner) => {
  await publish(owner);
  owner.save({ "taxes.txt": "income", "poster.txt": "second" });
  const { json: { undo: edit } } = await owner.run("put ~/poster.txt --to media/");
  const { json: { undo: deletion } } = await owner.run("delete media/");
  await run(owner, "put ~/taxes.txt --to media/");
  const { json: { undo: cleanup } } = await owner.run("delete media/taxes.txt");
  await run(owner, `undo ${deletion}`);
  await run(owner, `undo ${edit}`);
  assertMatch((await owner.run(`undo ${cleanup} --yes`)).output, /taxes.txt" would become public/);
  assertEquals(await statusesOf(owner, `/${poster}`, "/media/taxes.txt"), [200, 404]);
});

testAsOwner("an undo does not revert a later ring private, and the trash publishes nothing", async (owner) => {
  await publish(owner);
  const { json: { undo } } = await owner.run("delete media/");
  await run(owner, "private media/");
  assertStringIncludes(await run(owner, `undo ${undo}`), "as it was made private since");
  await run(owner, "public media/");
  await run(owner, "delete media/");
  assertStringIncludes(await run(owner, "restore media/ --deleted"), '"media/" is private, as it was moved or deleted');
  await assertPublished(owner);
});

testAsOwner("two renames are undone one by one, or by a restore", async (owner) => {
  await publish(owner);
  for (const isRestore of [false, true]) {
    const at = new Date().toISOString();
    await run(owner, "log");
    await run(owner, "move media/ press/");
    await run(owner, "move press/ news/");
    if (isRestore) await run(owner, `restore / --at ${at} --yes`);
    else {
      await run(owner, "undo --yes");
      await assertPublished(owner, "press/");
      await run(owner, "undo --yes");
    }
    await assertPublished(owner, "media/");
    assertEquals(await statusesOf(owner, `/${poster}`), [200]);
  }
});

testAsOwner("later uploads, deploys and previews of a renamed folder are public", async (owner) => {
  await publish(owner);
  await run(owner, "move media/ press/");
  await fill(owner, { "press/new.txt": "new", "press/poster.txt": "replaced" });
  await run(owner, "COPY /www/index.html /press/copy.html");
  assertEquals(await statusesOf(owner, "/press/new.txt", "/press/poster.txt", "/press/copy.html"), [200, 200, 200]);
  owner.save({ "build/a.txt": "a" });
  const [, id] = /_ring\/preview\/(\w+)/.exec(await run(owner, "sync ~/build/ --to press/ --preview")) ?? [];
  await run(owner, `publish ${id} --yes`);
  await run(owner, "move press/a.txt press/b.txt");
  assertEquals(await statusesOf(owner, "/press/b.txt"), [200]);
  assertEquals("carried" in await owner.context().status(), false);
});

testAsOwner("a key ends a publication, and never begins one", async (owner) => {
  await publish(owner);
  owner.logIn(await owner.addKey({ name: "all", read: [], write: [""] }));
  assertStringIncludes(await run(owner, "move media/ press/"), "as only the owner can publish a folder");
  await run(owner, "move press/ media/");
  owner.logIn();
  await assertPublished(owner);
});

testAsOwner("the passwords of a folder go with it, and those of the site keep the new name private", async (owner) => {
  await publish(owner);
  await fill(owner, { "media/_headers": "/sub/*\n  Basic-Auth: ada:secret\n" });
  await run(owner, "move media/ press/");
  assertEquals(await statusesOf(owner, "/press/poster.txt", "/press/sub/logo.txt"), [200, 401]);
  assertEquals(await statusFor(owner, ["ada:secret", "/press/sub/logo.txt"]), 200);
  await run(owner, "delete press/");
  await run(owner, "undo --yes");
  assertEquals(await statusesOf(owner, "/press/poster.txt", "/press/sub/logo.txt"), [200, 401]);

  await fill(owner, { "www/_headers": "/press/*\n  Basic-Auth: ben:secret\n" });
  assertStringIncludes(await run(owner, "move press/ news/"), 'as "news/poster.txt" would lose its protection');
  await assertPublished(owner);
  await run(owner, "undo --yes");
  assertEquals(await statusesOf(owner, "/press/poster.txt"), [401]);

  const { json: { undo } } = await owner.run("delete press/");
  await run(owner, "delete www/_headers");
  assertStringIncludes(await run(owner, `undo ${undo}`), "would lose its protection");
  await assertPublished(owner);
});

testAsOwner("a folder whose passwords are older than its publication comes back with them", async (owner) => {
  owner.save({ "media/_headers": "/*\n  Basic-Auth: ada:secret\n", "media/poster.txt": "poster" });
  await run(owner, "put ~/media");
  await run(owner, "public media/");
  for (const line of ["delete media/", "move media/ press/"]) {
    await run(owner, line);
    await run(owner, "undo --yes");
    assertEquals(await statusFor(owner, ["ada:secret", `/${poster}`]), 200);
    assertEquals(await statusesOf(owner, `/${poster}`), [401]);
  }
});

testAsOwner("the site folder and a domain's folder stay published under their names", async (owner) => {
  owner.save({ "site/www/index.html": "start", "site/media/a.txt": "a" });
  await run(owner, "put ~/site/");
  await run(owner, "public media/");
  const cases = [["move www/ old/", "www/", "it is the site folder"], ["delete media/", "media/", "a domain shows it"]];
  for (const [line = "", folder, reason] of cases) {
    const sentence = `Visitors lose the files of "${folder}". That name stays public, as ${reason}`;
    assertStringIncludes(await run(owner, line), sentence);
    await assertPublished(owner, "media/");
  }
}, { web: { domains: [{ name: "media.example", folder: "media/" }] } });

testAsOwner("a link follows the rename of its published folder", async (owner) => {
  await publish(owner);
  await run(owner, "POST /_ring/share?name=guest&folder=media/&kind=read");
  assertStringIncludes(await run(owner, "move media/ press/"), 'now opens "press/"');
  assertStringIncludes(await run(owner, "undo --yes"), 'now opens "media/"');
  await assertPublished(owner, "media/");
});

testAsOwner("a mirror renames and deletes a published folder, and may empty it", async (owner) => {
  await publish(owner);
  await using mirrors = await PlayedMirrors.start(owner);
  const cases = [
    ["mv media press", ["press/"], '"press/" is now public instead of "media/"'],
    ["rm press/poster.txt; rm press/sub", ["press/"], ""],
    ["save press/new.txt", ["press/"], ""],
    ["rm press", [], '"press/" is no longer public'],
  ] as const;
  for (const [line, published, sentence] of cases) {
    type(owner, line);
    await mirrors.pass(15_000);
    await assertPublished(owner, ...published);
    assertStringIncludes(mirrors.a.output, sentence);
  }
});

testWithoutSite("in a private ring, a deletion ends the publications in a folder", async (owner) => {
  owner.save({ "docs/blog/a.txt": "a", "docs/blog/draft.txt": "draft", "docs/b.txt": "b" });
  for (const line of ["private /", "put ~/docs", "public docs/blog/", "private docs/blog/draft.txt"]) {
    await run(owner, line);
  }
  await run(owner, "delete docs/");
  await assertPublished(owner);
  await run(owner, "undo --yes");
  await owner.assertFiles({ public: ["docs/blog/a.txt"], private: ["docs/b.txt", "docs/blog/draft.txt"] });
  await run(owner, "move docs/blog/ blog/");
  await owner.assertFiles({ public: ["blog/a.txt"], private: ["blog/draft.txt", "docs/b.txt"] });
});
