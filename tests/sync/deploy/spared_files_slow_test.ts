/** A deploy deletes no private life, and says who can read what where that could surprise. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { kindInText } from "../../../lib/protocol/records/command_text.ts";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { setAcl } from "../../../lib/cli/access/private.ts";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { deployDepthOf } from "../../../lib/protocol/records/origin.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";

const password = "/club/*\n  Basic-Auth: ada:wonder\n";

/** Uploads a file as a program that names its command `what`, and stores no facts. */
async function putAs(owner: Owner, name: string, what: string): Promise<void> {
  const body = new TextEncoder().encode(what);
  await owner.context().another(what, kindInText(what)).ask((client) => client.put(name, { size: body.length, body }));
}

async function putWith(owner: Owner, name: string, login: string): Promise<void> {
  const headers = { Authorization: `Bearer ${login}` };
  assert(await owner.send({ method: "PUT", target: `/${name}`, headers, body: login }) < 300);
}

testWithoutSite("a deploy spares what is private, or from a mirror or a link, and says how many", async (owner) => {
  owner.save({ "site/index.html": "1", "site/old.html": "1", "site/members/a.txt": "1" });
  owner.save({ "site/inner/a.txt": "1", "site/inner/old.txt": "1", "site/draft.txt": "1" });
  await owner.run("sync ~/site/");
  for (const folder of ["members/", "inner/", "family/"]) await owner.mark(folder);
  const put = ["family/tax.txt", "family/a.kdbx", "inner/mine.txt", "alone.txt", "plain.txt"];
  for (const name of put) await putAs(owner, name, "put");
  await setAcl(owner.context(), ["alone.txt", "draft.txt"], "private");
  await putAs(owner, "-older.txt", "mirror shared");
  const rights = { write: [""], read: [] };
  const link = await owner.addKey({ name: "ada", ...rights, isLink: true });
  await putWith(owner, "album/a.jpg", link);
  await putAs(owner, "album/mine.jpg", "put");
  await putWith(owner, "news/b.jpg", await owner.addKey({ name: "script", ...rights }));
  owner.save({ "shared/a.txt": "a" });
  await owner.mirrorOnce("~/shared --to docs/");
  await putAs(owner, "docs/phone.txt", "put");
  owner.save({ "site/old.html": undefined, "site/members": undefined });
  owner.save({ "site/inner/old.txt": undefined, "site/draft.txt": undefined });

  const kept = [...["-older.txt", "album/a.jpg", "album/mine.jpg", "alone.txt", "docs/a.txt"], ...[
    "docs/phone.txt",
    "family/a.kdbx",
    "family/tax.txt",
    "inner/mine.txt",
  ]];
  const deleted = "draft.txt inner/old.txt members/a.txt news/b.jpg old.html plain.txt";
  for (const flag of [" --dry-run", " --preview", ""]) {
    const { json, output } = await owner.run(`sync ~/site/${flag}`);
    assertEquals([json.kept, (json.deleted as string[]).toSorted().join(" ")], [kept, deleted]);
    assertMatch(output, /^Kept 9 files that .*; --verbose lists them\. 5 are public: "-older.txt", /m);
    assert(!output.includes("family/") && !output.includes("ring delete"), output);
  }
  const { output } = await owner.run("sync ~/site/ --verbose");
  assertEquals(output.match(/(?<=^kept ).*/gm)?.slice(), kept);
  await owner.run("sync ~/site/ --delete-private");
  assertEquals(await owner.names(), ["index.html", "inner/a.txt"]);
});

/** Ways in which the folder `box/` is made, and whether a deploy then spares a file that was put into it. */
const folders: readonly [how: string, isSpared: boolean, make: (owner: Owner) => unknown][] = [
  ["made by a plain PUT", false, () => {}],
  ["opened", false, (owner) => owner.mark("box/", "public-read")],
  ["private", true, (owner) => owner.mark("box/")],
  ["made over WebDAV", true, (owner) => owner.send({ method: "MKCOL", target: "/box/" })],
  ["made over WebDAV, closed and opened", true, async (owner) => {
    await owner.send({ method: "MKCOL", target: "/box/" });
    await owner.mark("box/");
    await owner.mark("box/", "public-read");
  }],
  ["an older repository of restic", true, async (owner) => {
    owner.save({ [`copy/box/keys/${"a".repeat(64)}`]: "key" });
    await owner.mark("copy/");
    await owner.run("put ~/copy");
    await owner.set("public copy/");
    await moveFiles(owner.context(), { from: "copy/box/", to: "box/" });
  }],
  ["made by a mirror of the whole ring", true, async (owner) => {
    owner.save({ "shared/box/inner/a.txt": "a" });
    await owner.mirrorOnce("~/shared --to /");
  }],
];

for (const [how, isSpared, make] of folders) {
  const verb = isSpared ? "only its own files" : "all files";
  testWithoutSite(`a deploy deletes ${verb} in a folder that is ${how}`, async (owner) => {
    await make(owner);
    for (const to of ["/", "box/"]) {
      const site = to === "/" ? "site/box" : "site";
      await owner.send({ method: "PUT", target: "/box/mine.txt", body: "mine" });
      owner.save({ [`${site}/banner.jpg`]: "1", [`${site}/old.jpg`]: "2" });
      await owner.run(`sync ~/site/ --to ${to}`);
      owner.save({ [`${site}/old.jpg`]: undefined });
      await owner.run(`sync ~/site/ --to ${to}`);
      const names = await owner.names();
      assertEquals(["banner.jpg", "old.jpg", "mine.txt"].map((name) => names.includes(`box/${name}`)), [
        true,
        false,
        isSpared,
      ]);
      owner.save({ site: undefined });
    }
  });
}

testWithoutSite("a deploy spares what was synced or moved into a private folder", async (owner) => {
  await owner.mark("photos/");
  owner.save({ "photos/a.jpg": "a", "site/index.html": "", "site/b.jpg": "b" });
  await owner.run("sync ~/photos/ --to photos/ --no-delete");
  await owner.run("sync ~/site/");
  await moveFiles(owner.context(), { from: "b.jpg", to: "photos/b.jpg" });
  owner.save({ "site/b.jpg": undefined, "site/photos/banner.jpg": "" });
  assertEquals((await owner.run("sync ~/site/")).json.kept, ["photos/a.jpg", "photos/b.jpg"]);
});

testWithoutSite("a deploy spares all of a bare repository to which git has pushed", async (owner) => {
  owner.save({ "a.git/HEAD": "", "site/index.html": "" });
  await owner.run("put ~/a.git");
  await owner.send({ method: "MKCOL", target: "/a.git/objects/" });
  assertEquals((await owner.run("sync ~/site/")).json.kept, ["a.git/HEAD"]);
});

Deno.test("the deploy of an older release is known by the text of its command", () => {
  const depthOf = (what: string) => deployDepthOf({ more: withFacts(undefined, { putBy: "sync", what }) });
  assertEquals(["sync site/", "sync a/b/ --to docs/v1/", "move a/ b/", "sync very/long…"].map(depthOf), [
    0,
    2,
    undefined,
    undefined,
  ]);
});

/** The requests with which programs save `a.txt`. `PUT` has a name, and `MOVE` two. */
const saves: readonly (readonly string[])[] = [
  ["PUT new.tmp", "MOVE new.tmp a.txt"],
  ["PUT new.tmp", "MOVE a.txt old.tmp", "MOVE new.tmp a.txt", "DELETE old.tmp"],
  ["PUT new.tmp", "DELETE a.txt", "MOVE new.tmp a.txt"],
  ["MOVE a.txt old.tmp", "PUT a.txt", "DELETE old.tmp"],
];

testWithoutSite("a mirror's document stays one when a program saves it by renaming", async (owner) => {
  owner.save({ "shared/a.txt": "a", "site/index.html": "" });
  await owner.mirrorOnce("~/shared --to /");
  for (const requests of saves) {
    for (const [method = "", name, to] of requests.map((request) => request.split(" "))) {
      const more = method === "PUT" ? { body: `${requests}` } : {};
      const headers = to === undefined ? {} : { Destination: `/${to}` };
      assert(await owner.send({ method, target: `/${name}`, headers, ...more }) < 300);
    }
    assertEquals((await owner.run("sync ~/site/")).json.kept, ["a.txt"], `${requests}`);
  }
});

/** Things that happen to the file `docs/a.txt` of a mirror, and the files that a deploy leaves afterwards. */
const fates: readonly [what: string, left: string[], act: (owner: Owner) => Promise<unknown>][] = [
  ["an edit over HTTP", ["docs/a.txt"], (owner) => owner.send({ method: "PUT", target: "/docs/a.txt", body: "b" })],
  [
    "a MOVE",
    ["b.txt"],
    (owner) => owner.send({ method: "MOVE", target: "/docs/a.txt", headers: { Destination: "/b.txt" } }),
  ],
  ["ring move", ["new/a.txt"], (owner) => moveFiles(owner.context(), { from: "docs/", to: "new/" })],
  ["an undo of its deletion", ["docs/a.txt"], async (owner) => {
    await owner.run("delete docs/");
    await owner.run("undo");
  }],
  ["a restore of a backup", ["docs/a.txt"], async (owner) => {
    await owner.run("backup ~/backup");
    await owner.run("purge docs/a.txt");
    await owner.run("restore / --from ~/backup");
  }],
  ["a deploy that had it unchanged", [], async (owner) => {
    await owner.run("get / -o ~/all");
    await owner.run("sync ~/all/");
  }],
  ["a deploy of another content", [], async (owner) => {
    owner.save({ "other/docs/a.txt": "deployed" });
    await owner.run("sync ~/other/");
  }],
  ["an undo of such a deploy", ["docs/a.txt"], async (owner) => {
    owner.save({ "other/docs/a.txt": "deployed" });
    await owner.run("sync ~/other/");
    await owner.run("undo");
  }],
];

for (const [what, left, act] of fates) {
  testWithoutSite(`a deploy knows the file of a mirror after ${what}`, async (owner) => {
    owner.save({ "shared/docs/a.txt": "a", "site/index.html": "" });
    await owner.mirrorOnce("~/shared --to /");
    await act(owner);
    await owner.run("sync ~/site/");
    assertEquals(await owner.names(), [...left, "index.html"].sort());
  });
}

testWithoutSite("a deployed file stays one when a mirror edits it, but not under a new name", async (owner) => {
  owner.save({ "site/index.html": "", "site/edited.html": "1", "site/old.html": "2" });
  await owner.run("sync ~/site/");
  await owner.mirrorOnce("~/shared --to /");
  owner.save({ "shared/edited.html": "new", "site/edited.html": undefined, "site/old.html": undefined });
  Deno.renameSync(owner.path("shared/old.html"), owner.path("shared/renamed.html"));
  await owner.mirrorOnce("~/shared --to /");
  await owner.run("sync ~/site/");
  assertEquals(await owner.names(), ["index.html", "renamed.html"]);
});

testWithoutSite("a key for deploys spares the same files", async (owner) => {
  await owner.mark("www/family/");
  for (const name of ["www/family/a.txt", "www/old.txt"]) await putAs(owner, name, "put");
  owner.save({ "site/index.html": "" });
  owner.logIn(await owner.addKey({ name: "deploy", write: ["www/"], read: [] }));
  await owner.run("sync ~/site/ --to www/");
  assertEquals(await owner.names(), ["www/family/a.txt", "www/index.html"]);
});

testWithoutSite("in a private ring, a deploy deletes only its own files", async (owner) => {
  owner.save({ "site/index.html": "", "site/old/a.html": "" });
  await putAs(owner, "tax.txt", "put");
  await owner.run("sync ~/site/");
  owner.save({ "site/old": undefined });
  assertMatch((await owner.run("sync ~/site/")).output, /^Kept 1 file .* lists them$/m);
  await owner.assertFiles({ private: ["index.html", "tax.txt"] });
}, { web: { isPrivate: true } });

for (const way of ["the secret", "a key", "a preview"]) {
  testWithoutSite(`a deploy with ${way} remembers the files that it had unchanged`, async (owner) => {
    await owner.send({ method: "MKCOL", target: "/www/" });
    for (const name of ["ada", "bob", "other"]) await owner.send({ method: "PUT", target: `/www/${name}`, body: name });
    owner.save({ "site/ada": "ada", "site/bob": "bob" });
    if (way === "a key") owner.logIn(await owner.addKey({ name: "deploy", write: ["www/"], read: [] }));
    const deploy = async () => {
      const outcome = await owner.run(`sync ~/site/ --to www/${way === "a preview" ? " --preview" : ""}`);
      return way === "a preview" ? await owner.run(`publish ${outcome.json.id}`) : outcome;
    };
    const list = () => owner.context().ask((client) => Array.fromAsync(client.list("www/")));
    assertEquals((await deploy()).json.files, []);
    const remembered = await list();
    await deploy();
    assertEquals(await list(), remembered);
    owner.save({ "site/bob": undefined });
    assertEquals((await deploy()).json.deleted, ["www/bob"]);
    assertEquals(await owner.names(), ["www/ada", "www/other"]);
  });
}

testWithoutSite("the unchanged files of a deploy keep their readers, and are no part of its undo", async (owner) => {
  owner.save({ "site/closed.txt": "1", "site/box/open.txt": "2", "site/box/a.txt": "3", "site/index.html": "4" });
  await owner.run("put ~/site/");
  for (const line of ["private closed.txt box/", "public box/open.txt"]) await owner.set(line);
  owner.save({ "site/index.html": "new" });
  const readers = { private: ["box/a.txt", "closed.txt"], public: ["box/open.txt", "index.html"] };
  await owner.run("sync ~/site/");
  await owner.assertFiles(readers);
  assertEquals((await owner.run("undo")).output.match(/\w+\.(txt|html)/g)?.slice(), ["index.html", "index.html"]);
  await owner.assertFiles(readers);
});

testWithoutSite("a deploy deletes its own hidden files, and names the others and the ignored ones", async (owner) => {
  owner.save({ "site/index.html": "", "site/.env": "A=1", "site/.git/HEAD": "", "site/draft.html": "" });
  await owner.run("sync ~/site/ --all");
  await putAs(owner, ".htpasswd", "put");
  owner.save({ "site/.env": undefined, "site/.git": undefined, "site/draft.html": undefined });
  owner.save({ "site/.ringignore": "draft.html" });
  assertStringIncludes((await owner.run("sync ~/site/")).output, '2 are public: ".htpasswd", "draft.html"');
  assertEquals(await owner.names(), [".htpasswd", "draft.html", "index.html"]);
});

testWithoutSite(
  "a deploy spares the folder of an inner deploy, also of one that has changed nothing",
  async (owner) => {
    owner.save({ "site/index.html": "", "site/docs/a.html": "a", "manual/a.html": "a" });
    await owner.run("sync ~/site/");
    await owner.run("sync ~/manual/ --to docs/");
    await putAs(owner, "docs/b.pdf", "put");
    owner.save({ "site/docs": undefined });
    assertEquals((await owner.run("sync ~/site/")).json.kept, ["docs/a.html", "docs/b.pdf"]);
    assertEquals((await owner.run("sync ~/manual/ --to docs/")).json.deleted, ["docs/b.pdf"]);
    assertEquals((await owner.run("sync ~/site/ --delete-private")).json.deleted, ["docs/a.html"]);
  },
);

testWithoutSite("a preview cannot delete a folder that has become private since", async (owner) => {
  await putAs(owner, "family/a.txt", "put");
  owner.save({ "site/index.html": "" });
  const { json: { id } } = await owner.run("sync ~/site/ --preview");
  await owner.mark("family/");
  await assertRejects(() => owner.run(`publish ${id}`), Error, "make the preview again");
  assertEquals(await owner.names(), ["family/a.txt"]);
});

for (const way of ["sync", "publish"]) {
  testWithoutSite(`ring ${way} names the files that lose a password, also those that it spares`, async (owner) => {
    owner.save({ "site/_headers": password, "site/club/a.txt": "a", "site/b.txt": "b" });
    await owner.run("sync ~/site/");
    await putAs(owner, "club/mine.txt", "mirror shared");
    owner.save({ "site/_headers": undefined });
    assertEquals((await owner.run("sync ~/site/ --yes")).exitCode, 1);
    owner.save({ "site/_headers": "/club/*\n  ! Basic-Auth\n" });
    const opened = ["club/a.txt", "club/mine.txt"];
    const planned = await owner.run(`sync ~/site/ ${way === "sync" ? "--dry-run" : "--preview"}`);
    const done = await owner.run(way === "sync" ? "sync ~/site/" : `publish ${planned.json.id}`);
    assertStringIncludes(done.output, "Everybody can now read 2 files:\n  club/a.txt\n  club/mine.txt\n");
    assertEquals([planned.json.opened, done.json.opened], [opened, opened]);
  });
}

testWithoutSite("ring put says it if a password is removed, but not if it is changed", async (owner) => {
  const putHeaders = async (text: string) => {
    owner.save({ "site/_headers": text, "site/club/a.txt": "a" });
    return (await owner.run("put ~/site/")).json.opened;
  };
  assertEquals(await putHeaders(password), undefined);
  assertEquals(await putHeaders(password.replace("wonder", "other")), undefined);
  assertEquals(await putHeaders("/club/*\n  ! Basic-Auth\n"), ["club/a.txt"]);
});
