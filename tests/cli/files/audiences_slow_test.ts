/** The destination of an upload decides which files it leaves out. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../owner.ts";

const privateKey = `-----BEGIN PRIVATE KEY-----\n${"A".repeat(64)}\n-----END PRIVATE KEY-----\n`;
const passwords = "/*\n  Basic-Auth: ada:long-enough-password\n";

/** The files that every folder gets, those that only a closed one gets, and those that none gets. */
const plain = ["letter.txt"];
const hidden = [".env", ".obsidian/app.json", "drafts~/a.txt", "id_rsa", "node_modules/a/a.js", "pass.kdbx"];
/** The part of `hidden` that links omit. */
const omitted = [".env", ".obsidian/app.json", "id_rsa", "pass.kdbx"];
const repository = [".git/HEAD"];
const litter = [".DS_Store", "letter.txt~"];

function saveProject(owner: Owner, folder: string): void {
  const names = [...plain, ...hidden, ...repository, ...litter];
  owner.save(Object.fromEntries(names.map((name) => [folder + name, name === "id_rsa" ? privateKey : name])));
}

async function namesIn(owner: Owner, folder: string): Promise<readonly string[]> {
  return (await owner.names()).filter((name) => name.startsWith(folder)).map((name) => name.slice(folder.length));
}

async function assertStored(owner: Owner, folder: string, ...groups: readonly string[][]): Promise<void> {
  assertEquals(await namesIn(owner, folder), groups.flat().sort());
}

function share(owner: Owner, folder: string): Promise<unknown> {
  return owner.addKey({ name: "guest", isLink: true, read: [folder], write: [] });
}

testAsOwner("put, sync and a mirror store all of a person's files in a private folder", async (owner) => {
  saveProject(owner, "Archive/");
  assertEquals((await owner.run("put ~/Archive")).exitCode, 0);
  await assertStored(owner, "Archive/", plain, hidden, repository);
  assertEquals((await owner.run("sync ~/Archive --to Synced/")).exitCode, 0);
  await assertStored(owner, "Synced/", plain, hidden);
  await owner.mirrorOnce("~/Archive --to Mirrored/");
  await assertStored(owner, "Mirrored/", plain, hidden);

  owner.save({ "Archive/.env": undefined });
  await owner.run("sync ~/Archive --to Synced/");
  await assertStored(owner, "Synced/", plain, hidden.slice(1));
});

testAsOwner("one put judges each file by its own path", async (owner) => {
  for (const folder of ["www/", "Album/", "Archive/"]) saveProject(owner, `disk/${folder}`);
  await owner.mark("Album/");
  await share(owner, "Album/");
  assertEquals((await owner.run("put ~/disk/")).exitCode, 1);
  await assertStored(owner, "www/", plain);
  await assertStored(owner, "Album/", plain, omitted, repository);
  await assertStored(owner, "Archive/", plain, hidden, repository);
});

testAsOwner(
  "put fails in a shared folder if it leaves out a file of the user's, but stores those that links omit",
  async (owner) => {
    owner.save({ "Album/a.jpg": "a", "Album/.DS_Store": "" });
    await owner.run("put ~/Album");
    await share(owner, "Album/");
    owner.save({ "Album/.picasa.ini": "i" });
    assertEquals((await owner.run("put ~/Album")).exitCode, 0);
    owner.save({ "Album/drafts~/a.txt": "p", "Album/id_rsa": privateKey });
    const { exitCode, output } = await owner.run("put ~/Album");
    assertEquals(exitCode, 1);
    assertStringIncludes(output, 'as the guests of a share link would read them: "Album/drafts~/"');
    await assertStored(owner, "Album/", [".picasa.ini", "a.jpg", "id_rsa"]);
  },
);

testAsOwner("a private key is stored in a shared folder only where the link hides it", async (owner) => {
  owner.save({ "p/key": privateKey, "big/key": privateKey.padEnd(17_000), "own/key": `${owner.secret?.reveal()}\n` });
  owner.save({ "manual/key": `Here it is:\n${privateKey}`, "note": "n" });
  await owner.run("put ~/note --as Album/single/key");
  const guest = await owner.addKey({ name: "guest", isLink: true, read: ["Album/"], write: [] });
  await owner.addKey({ name: "one", isLink: true, read: [], write: [], files: ["Album/single/key"] });
  const stored = ["put ~/p/key --to Album/a/", "put ~/p/ --to Album/b/", "sync ~/p --to Album/c/"];
  const refused = [
    ...["big/key", "big/", "own/key", "own/"].map((path) => `put ~/${path} --to Album/d/`),
    ...["p/key", "p/"].flatMap((path) => [`put ~/${path} --to Album/single/`, `put ~/${path} --to www/`]),
    "put ~/manual/key --as Album/key.html",
  ];
  for (const line of [...stored, ...refused]) {
    const exitCode = await owner.run(line).then(({ exitCode }) => exitCode, () => 1);
    assertEquals([line, exitCode], [line, stored.includes(line) ? 0 : 1]);
  }
  await assertStored(owner, "", ["a", "b", "c", "single"].map((folder) => `Album/${folder}/key`));
  const get = (folder: string) =>
    owner.send({ method: "GET", target: `/Album/${folder}/key`, headers: { Authorization: `Bearer ${guest}` } });
  assertEquals(await Promise.all(["a", "b", "c", "single"].map(get)), [403, 403, 403, 200]);
});

testAsOwner("a key is no guest, and learns whether its folder has guests", async (owner) => {
  saveProject(owner, "p/");
  const password = await owner.addKey({ name: "ben", read: [], write: ["Ben/"] });
  await owner.mark("Ben/shared/");
  await share(owner, "Ben/shared/");
  owner.logIn(password);
  assertEquals((await owner.run("put ~/p/ --to Ben/own/")).exitCode, 0);
  assertEquals((await owner.run("put ~/p/ --to Ben/shared/")).exitCode, 1);
  await assertStored(owner, "Ben/own/", plain, hidden, repository);
  await assertStored(owner, "Ben/shared/", plain, omitted, repository);
});

testAsOwner(
  "a named secret needs --all only where others read it; the ring's secret is never stored",
  async (owner) => {
    saveProject(owner, "p/");
    assertEquals((await owner.run("put ~/p/pass.kdbx ~/p/id_rsa --to Keys/")).exitCode, 0);
    assertEquals((await owner.run("put ~/p/pass.kdbx ~/p/id_rsa --to www/")).exitCode, 1);
    owner.save({ "q/.env": `RING_SECRET=${owner.secret?.reveal()}\n` });
    for (const path of ["~/q/.env", "~/q/"]) {
      const { exitCode, output } = await owner.run(`put ${path} --to Keys/`);
      assertEquals(exitCode, 1);
      assertStringIncludes(output, "it contains the ring's secret");
    }
    assertEquals(await owner.names(), ["Keys/id_rsa", "Keys/pass.kdbx"]);
  },
);

testAsOwner("a _headers with passwords is stored where they open nothing", async (owner) => {
  owner.save({ "draft/_headers": passwords, "draft/.env": "e" });
  await owner.run("put ~/draft");
  await owner.run("sync ~/draft --to b/");
  await owner.mirrorOnce("~/draft --to c/");
  for (const folder of ["draft/", "b/", "c/"]) await assertStored(owner, folder, [".env", "_headers"]);
});

testWithoutSite("where the site is /, a mark closes a folder, and a password opens it", async (owner) => {
  saveProject(owner, "p/");
  owner.save({ "_headers": passwords.replace("/*", "/Club/members/*"), "q/_headers": passwords, "q/.env": "e" });
  for (const folder of ["Club/", "Own/"]) await owner.mark(folder);
  await owner.run("put ~/_headers");
  for (const folder of ["open/", "Club/members/", "Club/board/"]) await owner.run(`put ~/p/ --to ${folder}`);
  await assertStored(owner, "open/", plain);
  await assertStored(owner, "Club/members/", plain);
  await assertStored(owner, "Club/board/", plain, hidden, repository);
  await owner.run("put ~/q/ --to Own/");
  await assertStored(owner, "Own/", ["_headers"]);

  owner.save({ "p/.ringprivate": "./\n" });
  await owner.run("put ~/p/ --to Listed/");
  await assertStored(owner, "Listed/", plain, hidden, repository);
  assertEquals(await owner.send({ method: "GET", target: "/Listed/.env", headers: { Authorization: "" } }), 401);
});

testAsOwner("a mirror of the whole ring judges each path, also after a rename and a new link", async (owner) => {
  for (const folder of ["www/", "Docs/", "Moved/"]) saveProject(owner, `all/${folder}`);
  owner.save({ "all/Moved/package.json": "{}" });
  await using mirror = await owner.mirror("~/all --to /");
  // A mirror syncs folders with the names of temporary files everywhere.
  await assertStored(owner, "www/", plain, ["drafts~/a.txt"]);
  await assertStored(owner, "Docs/", plain, hidden);

  Deno.renameSync(owner.path("all/Moved"), owner.path("all/www/moved"));
  await eventually(async () => (await namesIn(owner, "www/moved/")).includes("letter.txt"));
  await share(owner, "Docs/");
  owner.save({ "all/Docs/new.pem": privateKey, "all/Docs/new.txt": "n" });
  await mirror.says(/put Docs\/new.txt/);
  await assertStored(owner, "Docs/", plain, hidden, ["new.txt"]);
  await assertStored(owner, "www/moved/", plain, ["drafts~/a.txt", "package.json"]);
});

testAsOwner("a private folder with secrets or .git cannot be moved or copied into the site", async (owner) => {
  for (const name of [".env", "id_rsa", ".git/HEAD"]) {
    owner.save({ "p/a.html": "a", [`p/${name}`]: name === "id_rsa" ? privateKey : name });
    await owner.run("put ~/p");
    if (name === "id_rsa") await assertRejects(() => owner.run("move p/ www/p/"), Error, 'may be secrets: "p/id_rsa"');
    for (const method of ["COPY", "MOVE"]) {
      assertEquals(await owner.send({ method, target: "/p/", headers: { Destination: "/www/p/" } }), 409);
    }
    await assertStored(owner, "www/");
    await owner.run("delete p/ --yes");
    owner.save({ p: undefined });
  }
});

testAsOwner("ring move leaves the secrets that it knows by their names in the private folder", async (owner) => {
  const secrets = [".env", ".git/HEAD", ".vscode/settings.json"];
  owner.save(Object.fromEntries(["a.html", ...secrets].map((name) => [`p/${name}`, name])));
  await owner.run("put ~/p");
  const { exitCode, output } = await owner.run("move p/ www/p/");
  assertEquals(exitCode, 0);
  assertStringIncludes(output, 'may be secrets: "p/.env", "p/.git/", "p/.vscode/"');
  await assertStored(owner, "www/", ["p/a.html"]);
  await assertStored(owner, "p/", secrets);
  await assertRejects(() => owner.run("move p/ www/q/"), Error, "may be secrets");
});

testAsOwner("moves that publish no secret pass", async (owner) => {
  owner.save({
    "a/.env": "e",
    "a/b.txt": "b",
    "dots/.gitignore": "g",
    "dots/.well-known/security.txt": "s",
    "dots/keys.html": `<p>A key looks like this:</p>${privateKey}`,
    "dots/repo.git/HEAD": "h",
  });
  for (const line of ["put ~/a ~/dots", "put ~/a/ --to www/open/ --all", "put ~/a/ --to single/"]) {
    await owner.run(line);
  }
  const lines = [
    "move a/ b/",
    "move dots/ www/dots/",
    "move www/open/ www/still-open/",
    "move www/still-open/ closed/",
    "undo --yes",
    "move single/.env www/.env",
    "move single/ www/single/",
  ];
  for (const line of lines) assertEquals([line, (await owner.run(line)).exitCode], [line, 0]);
});
