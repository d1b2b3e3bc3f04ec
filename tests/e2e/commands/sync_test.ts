/** `ring client --sync` makes a ring equal to a folder, like rsync. */
import { assertEquals, assertMatch } from "@std/assert";
import { generateKeyPairSync } from "node:crypto";
import { eventually } from "../../support/eventually.ts";
import { getText, listNames, putText } from "../direct_client.ts";
import { haltingBytes, HaltingLink } from "../halting_link.ts";
import { type CommandResult, type Machine, type ServerProcess, withoutPlace } from "../ring_process.ts";
import { shareRing, testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

const testOnRing = shareRing(2);

/** Writes files into the folder `site`, by their names. `undefined` removes a file. */
async function save(machine: Machine, files: Record<string, string | undefined>): Promise<void> {
  await Deno.mkdir(machine.path("site"), { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    const path = machine.path("site", name);
    if (text === undefined) await Deno.remove(path, { recursive: true });
    else {
      await Deno.mkdir(path.replace(/\/[^/]*$/, ""), { recursive: true });
      await Deno.writeTextFile(path, text);
    }
  }
}

/** Syncs `site`, asserts that this succeeds, and returns the output. */
async function sync(server: ServerProcess, ...flags: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await server.runClient(["--sync", "site", ...flags]);
  assertEquals(code, 0, stderr);
  return withoutPlace(stdout);
}

/** Syncs `site` with one more large file, and calls `act` during the upload of that file. */
async function syncAround(
  { machine, server }: { machine: Machine; server: ServerProcess },
  act: () => Promise<unknown>,
): Promise<CommandResult> {
  await Deno.writeFile(machine.path("site/large"), new Uint8Array(2 * haltingBytes));
  using link = await HaltingLink.open(server);
  const syncing = machine.run(["client", "--sync", "site", ...link.clientFlags]);
  await eventually(() => link.isHalted, { what: "the upload" });
  await act();
  link.resume();
  return await syncing;
}

async function names(server: ServerProcess): Promise<string> {
  return (await listNames(server)).join(" ");
}

testOnRing(
  "a sync stores a site on every server, and uploads only files that differ",
  async ({ machine, first, second }) => {
    await save(machine, { "index.html": "<p>one", "css/a.css": "a {}", ".env": "TOKEN=1" });
    assertEquals(
      await sync(first),
      "put css/a.css 4 B, 2 copies\nput index.html 6 B, 2 copies\nsite: 2 put, 0 deleted, 0 unchanged\n",
    );
    assertEquals(await sync(second), "site: 0 put, 0 deleted, 2 unchanged\n");
    await save(machine, { "index.html": "<p>two", "new.js": "1" });
    assertEquals(
      await sync(second, "--dry-run"),
      "would put new.js 1 B\nwould put index.html 6 B\nsite: 2 to put, 0 to delete, 1 unchanged\n",
    );
    await sync(second);
    assertEquals(await getText(first, "index.html"), "<p>two");
  },
);

testOnRing(
  "a sync notices changes although neither the size nor the date is new",
  async ({ machine, first, second }) => {
    // Nix, Bazel and Docker give all files one date.
    const write = async (letter: string) => {
      await save(machine, { small: letter, large: letter.repeat(2_000_000) });
      for (const name of ["small", "large"]) await Deno.utime(machine.path("site", name), 1, 1);
    };
    await write("a");
    await sync(first);
    assertEquals(await sync(first), "site: 0 put, 0 deleted, 2 unchanged\n");
    await write("b");
    assertMatch(await sync(second), /2 put, 0 deleted, 0 unchanged/);
    assertEquals((await getText(first, "large"))?.slice(-1), "b");
  },
);

testOnRing(
  "a sync deletes files that are no longer in the folder, unless the folder is empty",
  async ({ machine, first: server }) => {
    await save(machine, { a: "1", b: "2", c: "3", d: "4", "e/f": "5" });
    await sync(server);
    await putText(server, ".env", "left out: stays");
    await save(machine, { a: undefined, e: undefined });
    assertEquals(await sync(server, "--no-delete"), "site: 0 put, 0 deleted, 3 unchanged\n");
    assertMatch(await sync(server), /deleted a\ndeleted e\/f\n/);
    assertEquals(await names(server), ".env b c d");
    await save(machine, { b: undefined, c: undefined });
    await sync(server);
    assertEquals(await names(server), ".env d");
    await save(machine, { d: undefined });
    for (const flags of [[], ["--yes"], ["--dry-run"]]) {
      const refused = await server.runClient(["--sync", "site", ...flags]);
      assertEquals(refused.code, 1);
      assertMatch(refused.stderr, /^ring: Nothing was synced, as "site" has no files to upload: .* ring delete NAME/m);
    }
    assertEquals(await names(server), ".env d");
    assertEquals((await server.runClient(["--delete", "/", "--yes"])).code, 0);
    assertEquals(await names(server), "");
  },
);

testOnRing(
  "a page that was opened before a sync can still load its old scripts from every server",
  async ({ machine, first, second }) => {
    await save(machine, { "a-3f9a2c1b.js": "old", "b.js": "b", "old.html": "old", "index.html": "i" });
    await sync(first);
    await save(machine, { "a-3f9a2c1b.js": undefined, "old.html": undefined, "a-new.js": "new" });
    await sync(first);
    await first.runClient(["--delete", "b.js"]);
    assertEquals(await names(first), "a-new.js index.html");
    for (const server of [first, second]) {
      const found = ["a-3f9a2c1b.js", "old.html", "b.js"].map(async (name) => {
        const answer = await fetch(webUrl(server, name));
        return [answer.status, (await answer.text()).length < 4];
      });
      assertEquals(await Promise.all(found), [[200, true], [404, false], [404, false]]);
    }
  },
);

testOnRing(
  "a sync neither uploads nor deletes the files that .ringignore names",
  async ({ machine, first: server }) => {
    await putText(server, "uploads/of/users", "stays");
    const rules = "\ufeff# notes\r\n*.draft\r\n!keep.draft\r\n/uploads/\r\n";
    await save(machine, { ".ringignore": rules, a: "1", "b/c.draft": "2", "b/keep.draft": "3" });
    await sync(server);
    assertEquals(await names(server), "a b/keep.draft uploads/of/users");
    await server.runClient(["--put", "site"]);
    assertEquals(await names(server), "a b/keep.draft uploads/of/users");
    // A `.ringignore` that is not UTF-8 is refused: its names would match no file, and the files would be uploaded.
    await Deno.writeFile(machine.path("site/.ringignore"), new Uint8Array([0x63, 0xe9]));
    const refused = await server.runClient(["--sync", "site"]);
    assertEquals(refused.code, 1);
    assertMatch(refused.stderr, /^ring: Cannot read the rules in "site\/\.ringignore": save them as UTF-8\n$/);
  },
);

testOnRing(
  "a sync updates hidden files only if the ring has them, and fails if it leaves out a key",
  async ({ machine, first: server }) => {
    await putText(server, ".htaccess", "old");
    const key = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" });
    await save(machine, {
      "index.html": "1",
      ".htaccess": "new",
      ".nojekyll": "",
      ".vscode/sftp.json": "{}",
      "key.pem": `${key}`,
      "keys.html": `<p>A key looks like this:<pre>${key}</pre>`,
    });
    const { code, stderr } = await server.runClient(["--sync", "site"]);
    const [others, keys] = stderr.split("\n");
    assertEquals(code, 1);
    assertMatch(others ?? "", /^ring: Left out 2 .*: "\.vscode\/", "\.nojekyll"; .*: !\.nojekyll$/);
    assertMatch(keys ?? "", /^ring: Left out 1 file with a private key .*: "key\.pem"; .*: !key\.pem$/);
    assertEquals(await names(server), ".htaccess index.html keys.html");
    assertEquals(await getText(server, ".htaccess"), "new");
    await save(machine, { ".ringignore": "!.nojekyll\nkey.pem", ".htaccess": undefined });
    await sync(server);
    assertEquals(await names(server), ".nojekyll index.html keys.html");
  },
);

testOnRing("syncing a file instead of a folder is refused, and deletes nothing", async ({ machine, first: server }) => {
  await save(machine, { a: "1", b: "2" });
  await sync(server);
  const { code, stderr } = await server.runClient(["--sync", "site/a"]);
  assertEquals(code, 2);
  assertMatch(stderr, /"site\/a", as it is a file: use ring put \(see ring sync --help\)/);
  assertEquals(await names(server), "a b");
});

testOnRing("a sync keeps unusual names as they are", async ({ machine, first: server }) => {
  const odd = ["100%.txt", "a b", "#1", "?x=1", "-v", "it's", "ü/é", "[a]*"];
  await save(machine, Object.fromEntries(odd.map((name) => [name, name])));
  await sync(server);
  assertEquals(await listNames(server), odd.toSorted());
  assertMatch(await sync(server), /0 put, 0 deleted, 8 unchanged/);
});

testOnRing(
  "a sync follows links to files, and other links stop it without deleting anything",
  async ({ machine, first: server }) => {
    await save(machine, { a: "1", b: "2" });
    await Deno.mkdir(machine.path("elsewhere"));
    await Deno.writeTextFile(machine.path("elsewhere/c"), "3");
    await Deno.symlink("../elsewhere/c", machine.path("site/file"));
    await Deno.symlink("../elsewhere", machine.path("site/folder"));
    await Deno.symlink("nowhere", machine.path("site/broken"));
    for (const name of ["folder/c", "broken"]) {
      await putText(server, name, "old");
    }
    const { code, stderr } = await server.runClient(["--sync", "site"]);
    assertEquals([code, await names(server)], [1, "broken folder/c"]);
    assertMatch(stderr, /"site\/broken": the link is broken/);
    assertMatch(stderr, /"site\/folder": the link leads to .*, outside the site/);
    await save(machine, { ".ringignore": "broken\nfolder/" });
    await sync(server);
    assertEquals(await names(server), "a b broken file folder/c");
    assertEquals(await getText(server, "file"), "3");
  },
);

testOnRing(
  "a sync does not delete a file that is saved in the folder while it runs",
  async ({ machine, first: server }) => {
    await save(machine, { a: "1", b: "2", late: "old" });
    await sync(server);
    await save(machine, { late: undefined });
    const { code, stderr } = await syncAround({ machine, server }, () => save(machine, { late: "new" }));
    assertEquals([code, await getText(server, "late")], [0, "old"], stderr);
    await sync(server);
    assertEquals(await getText(server, "late"), "new");
  },
);

testOnRing(
  "if somebody else changes a file during a sync, the folder is compared again",
  async ({ machine, first, second }) => {
    await save(machine, { a: "1", b: "2", "index.html": "old" });
    await sync(first);
    await save(machine, { "index.html": "ours" });
    const { code, stderr } = await syncAround(
      { machine, server: first },
      () => putText(second, "index.html", "theirs"),
    );
    const note = 'Somebody else has changed files in the meantime: "index.html": comparing again';
    assertEquals([code, stderr], [0, `ring: ${note}\n`]);
    assertEquals(await getText(second, "index.html"), "ours");
  },
);

testOnRing(
  "after two syncs at the same time, the ring has the files of one of them, not a mixture",
  async ({ machine, first, second }) => {
    const files = Array.from({ length: 20 }, (_, index) => `file-${index}`);
    for (const who of ["ada", "bob"]) {
      await Deno.mkdir(machine.path(who));
      for (const name of files) {
        await Deno.writeTextFile(machine.path(who, name), `${name} of ${who}`);
      }
    }
    const codes = await Promise.all([first.runClient(["--sync", "ada"]), second.runClient(["--sync", "bob"])]);
    for (const { code, stderr } of codes) {
      assertEquals(code, 0);
      if (stderr !== "") {
        assertMatch(stderr, /^ring: Somebody else has changed files in the meantime/);
      }
    }
    const texts = await Promise.all(files.map((name) => getText(first, name)));
    assertEquals(new Set(texts.map((text) => text?.split(" ").at(-1))).size, 1);
    await second.runClient(["--sync", "ada"]);
    for (const server of [first, second]) {
      assertEquals(await getText(server, "file-7"), "file-7 of ada");
      const again = await server.runClient(["--sync", "ada"]);
      assertEquals(withoutPlace(again.stdout), "ada: 0 put, 0 deleted, 20 unchanged\n");
    }
  },
);

testOnRing("--to syncs one folder of the ring, and does not change the others", async ({ machine, first: server }) => {
  await putText(server, "other", "other");
  await save(machine, { a: "1", "b/c": "2" });
  await sync(server, "--to", "docs");
  assertEquals(await names(server), "docs/a docs/b/c other");
  await save(machine, { b: undefined });
  await save(machine, { b: "a file now" });
  await sync(server, "--to", "/docs/");
  assertEquals(await names(server), "docs/a docs/b other");
});

testOnRing("if a file of a site cannot be uploaded, a sync changes nothing", async ({ machine, first: server }) => {
  await save(machine, { "old.css": "old", "index.html": "old", a: "a", b: "b" });
  await sync(server);
  // Names in a ring cannot contain a backslash.
  await save(machine, { "old.css": undefined, "new.css": "new", "index.html": "new", "x\\y": "x" });
  const { code, stderr } = await server.runClient(["--sync", "site"]);
  assertEquals(code, 1);
  assertMatch(stderr, /x\\\\?y.*backslash/);
  assertEquals(await getText(server, "index.html"), "old");
  assertEquals(await names(server), "a b index.html old.css");
});

testOnMachine("if the disk of the ring is full, a sync changes nothing", async (machine) => {
  const server = await machine.startServer(["--max-files", "2"]);
  await save(machine, { "old.css": "old", "index.html": "old" });
  await sync(server);
  await save(machine, { "old.css": undefined, "new.css": "new", "more.css": "more", "index.html": "new" });
  const { code, stderr } = await server.runClient(["--sync", "site", "--yes"]);
  assertEquals(code, 1);
  assertMatch(stderr, /Nothing was changed because of these errors\. Run the command again/);
  assertEquals(await getText(server, "index.html"), "old");
  assertEquals(await names(server), "index.html old.css");
});

testOnRing(
  "two syncs at the same time do not mix, even if they change different files",
  async ({ machine, first, second }) => {
    const pages = Array.from({ length: 30 }, (_, index) => `${index}.html`);
    const contentOf = (site: string, names: readonly string[]) =>
      Object.fromEntries(names.map((name) => [name, `${site} ${name}`]));
    const sites = { old: contentOf("old", pages), new: contentOf("new", [...pages, "menu.html"]) };
    const folders = Object.keys(sites);
    for (const [folder, files] of Object.entries(sites)) {
      await Deno.mkdir(machine.path(folder));
      for (const [name, text] of Object.entries(files)) {
        await Deno.writeTextFile(machine.path(folder, name), text);
      }
    }
    for (let round = 0; round < 3; round++) {
      // Each of the two sites differs from this one only in files that the other one does not change.
      await save(machine, { ...sites.old, "menu.html": "new menu.html" });
      await sync(first, "--yes");
      const results = await Promise.all(
        folders.map((folder, index) => [first, second][index]?.runClient(["--sync", folder, "--yes"])),
      );
      assertEquals(results.map((result) => result?.code), [0, 0]);
      const found = await Promise.all((await listNames(first)).map(async (name) => [name, await getText(first, name)]));
      const site = found.length === pages.length ? sites.old : sites.new;
      assertEquals(Object.fromEntries(found), site);
    }
  },
);

testOnRing(
  "--watch uploads files when they are saved, and deletes them when they are removed",
  async ({ machine, first: server }) => {
    await save(machine, { a: "1", b: "2", c: "3" });
    const { promise: until, resolve: stop } = Promise.withResolvers<void>();
    const watching = server.runClient(["--sync", "site", "--watch"], { until });
    await eventually(async () => await names(server) === "a b c", { what: "the first sync" });
    await save(machine, { a: "changed", b: undefined, "d/e": "new" });
    await eventually(async () => await names(server) === "a c d/e", { what: "the second sync" });
    assertEquals(await getText(server, "a"), "changed");
    stop();
    assertEquals((await watching).code, 130);
  },
);

testOnRing(
  "--watch changes nothing while _headers is a broken link, and goes on when its file is there",
  async ({ machine, first: server }) => {
    await save(machine, { a: "1" });
    Deno.symlinkSync("../rules", machine.path("site/_headers"));
    const { promise: until, resolve: stop } = Promise.withResolvers<void>();
    const watching = server.runClient(["--sync", "site", "--watch"], { until });
    assertEquals([(await server.runClient(["--sync", "site"])).code, await names(server)], [1, ""]);
    Deno.writeTextFileSync(machine.path("rules"), "/*\n  X-Test: 1\n");
    await eventually(async () => await names(server) === "_headers a", { what: "the sync" });
    stop();
    assertEquals((await watching).code, 130);
  },
);

testOnRing(
  "--watch uploads a film when it is complete, and other files meanwhile",
  async ({ machine, first: server }) => {
    await save(machine, { "index.html": "old", "old.mp4": "old" });
    // The ring has the video a moment before the command says so.
    const watching = server.runClient(["--sync", "site", "--watch"], { until: /put film\.mp4/ });
    const two = "index.html old.mp4";
    await eventually(async () => await names(server) === two, { what: "the first sync" });
    {
      using film = await Deno.open(machine.path("site/film.mp4"), { write: true, create: true });
      using old = await Deno.open(machine.path("site/old.mp4"), { write: true, truncate: true });
      for (const file of [film, old]) await file.write(new Uint8Array(1000));
      await save(machine, { "index.html": "new" });
      const isNew = async () => await getText(server, "index.html") === "new";
      await eventually(isNew, { what: "the new page" });
      assertEquals(await names(server), two);
      assertEquals(await getText(server, "old.mp4"), "old");
      await film.write(new Uint8Array(1000));
    }
    assertEquals((await watching).code, 130);
    assertEquals((await getText(server, "film.mp4"))?.length, 2000);
    assertEquals((await getText(server, "old.mp4"))?.length, 1000);
  },
);

testOnRing(
  "--watch --yes deletes nothing while a site generator rebuilds the folder, and syncs the result",
  async ({ machine, first: server }) => {
    const stamps = async () => {
      const { files } = JSON.parse((await server.runClient(["--list", "--json"])).stdout);
      return files.map(({ name, stamp }: { name: string; stamp: string }) => `${name} ${stamp}`);
    };
    const site = { a: "1", b: "2", c: "3", d: "4" };
    await save(machine, site);
    const { promise: until, resolve: stop } = Promise.withResolvers<void>();
    const watching = server.runClient(["--sync", "site", "--watch", "--yes"], { until });
    await eventually(async () => await names(server) === "a b c d", { what: "the first sync" });
    const before = await stamps();
    // Each of these commands takes much longer than the time without changes after which a sync starts.
    await save(machine, { a: undefined, b: undefined, c: undefined, d: undefined });
    assertEquals(await stamps(), before);
    await Deno.remove(machine.path("site"));
    assertEquals(await stamps(), before);
    await save(machine, { d: "4" });
    assertEquals(await stamps(), before);
    await save(machine, { ...site, e: "new" });
    await eventually(async () => await names(server) === "a b c d e", { what: "the built site" });
    assertEquals((await stamps()).slice(0, 4), before);
    // Tests a site that is built in another folder and then moved to its place.
    await Deno.rename(machine.path("site"), machine.path("old"));
    await save(machine, { ...site, e: "new", f: "moved" });
    await eventually(async () => await names(server) === "a b c d e f", { what: "the moved site" });
    assertEquals((await stamps()).slice(0, 4), before);
    await save(machine, { f: undefined });
    await eventually(async () => await names(server) === "a b c d e", { what: "the deletion" });
    stop();
    assertMatch((await watching).stdout, /^watching site; Ctrl-C stops this$/m);
  },
);

testOnRing(
  "a sync warns about lines in _redirects that servers ignore; the other redirects work",
  async ({ machine, first, second }) => {
    await save(machine, { "index.html": "<p>one", "_redirects": "/old /new 301\n/a /b 410" });
    for (const flags of [["--dry-run"], []]) {
      const { code, stderr } = await first.runClient(["--sync", "site", ...flags]);
      assertEquals(code, 0, stderr);
      assertMatch(stderr, /ignore line 2 of "site\/_redirects": the status 410 is not supported/);
    }
    for (const server of [first, second]) {
      const answer = await fetch(webUrl(server, "old"), { redirect: "manual" });
      await answer.body?.cancel();
      assertEquals([answer.status, answer.headers.get("location")], [301, "/new"]);
    }
  },
);
