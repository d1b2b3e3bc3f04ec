/** A deploy deletes no private life, and says who can read what where that could surprise. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { moveFiles } from "../../../lib/cli/client/move_command.ts";
import { setAcl } from "../../../lib/cli/client/private_command.ts";
import { keyFileOf } from "../../../lib/protocol/own_files/access_key.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";

const password = "/club/*\n  Basic-Auth: ada:wonder\n";

/** Uploads a file as a program that names its command `what`, and stores no facts. */
async function putAs(owner: Owner, name: string, what: string): Promise<void> {
  const body = new TextEncoder().encode(what);
  await owner.context().another(what).ask((client) =>
    client.put(name, { size: body.length, body })
  );
}

async function putWith(owner: Owner, name: string, login: string): Promise<void> {
  const headers = { Authorization: `Bearer ${login}` };
  assert(await owner.send({ method: "PUT", target: `/${name}`, headers, body: login }) < 300);
}

/** Runs the command that the line about the spared files names. */
async function runPrinted(owner: Owner, output: string): Promise<void> {
  const [, command = ""] = /to delete them: ring (.*)/.exec(output) ?? [];
  await owner.run(command);
}

testAsOwner(
  "a deploy spares private folders, and the files of mirrors and links",
  async (owner) => {
    owner.save({ "site/index.html": "1", "site/old.html": "1", "site/members/a.txt": "1" });
    owner.save({ "site/inner/a.txt": "1", "site/inner/old.txt": "1", "site/draft.txt": "1" });
    await owner.run("sync ~/site/");
    for (const folder of ["members/", "inner/", "family/"]) await owner.mark(folder);
    for (const name of ["family/tax.txt", "family/a.kdbx", "alone.txt", "plain.txt"]) {
      await putAs(
        owner,
        name,
        "put",
      );
    }
    await setAcl(owner.context(), ["alone.txt", "draft.txt"], "private");
    await putAs(owner, "-older.txt", "mirror shared");
    const rights = { write: [""], read: [] };
    await putWith(
      owner,
      "album/a.jpg",
      await owner.addKey({ name: "ada", ...rights, isLink: true }),
    );
    await putWith(owner, "album/b.jpg", await owner.addKey({ name: "script", ...rights }));
    // At an older server, only the name of its key tells that a link has written a file.
    await putWith(owner, "ended.jpg", await owner.addKey({ name: "ended", ...rights }));
    await owner.context().ask((client) => client.delete(keyFileOf("ended")));
    owner.save({ "shared/a.txt": "a", "shared/b.txt": "b" });
    await owner.mirrorOnce("~/shared --from docs/");
    owner.save({ "site/old.html": undefined, "site/members": undefined });
    owner.save({ "site/inner/old.txt": undefined, "site/draft.txt": undefined });

    const kept = [
      ...["-older.txt", "album/a.jpg", "alone.txt", "docs/a.txt", "docs/b.txt", "ended.jpg"],
      ...["family/a.kdbx", "family/tax.txt", "members/a.txt"],
    ];
    const deleted = ["album/b.jpg", "draft.txt", "inner/old.txt", "old.html", "plain.txt"];
    let printed = "";
    for (const flag of [" --dry-run", " --preview", ""]) {
      const { json, output } = await owner.run(`sync ~/site/${flag}`);
      assertEquals([json.kept, (json.deleted as string[]).toSorted()], [kept, deleted], flag);
      printed = output;
    }
    assertStringIncludes(
      printed,
      "Kept 9 files that are private, or from a mirror or a link; to delete them: " +
        "ring delete /-older.txt album/a.jpg alone.txt docs/ ended.jpg family/ members/\n",
    );
    await runPrinted(owner, printed);
    assertEquals(await owner.names(), ["index.html", "inner/a.txt"]);
  },
);

testAsOwner("for many spared files, the line names a flag", async (owner) => {
  const names = Array.from({ length: 30 }, (_, index) => `shared/tax-return-${index}.txt`);
  owner.save({ ...Object.fromEntries(names.map((name) => [name, name])), "site/index.html": "" });
  await owner.mirrorOnce("~/shared --from www/");
  const { output } = await owner.run("sync ~/site/ --to www/");
  assertMatch(output, /and 25 more; to delete them: ring sync \S+ --to www\/ --delete-private\n/);
  await runPrinted(owner, output);
  assertEquals(await owner.names(), ["www/index.html"]);
});

/** Things that happen to the file `docs/a.txt` of a mirror, and the files that a deploy leaves afterwards. */
const fates: readonly [what: string, left: string[], act: (owner: Owner) => Promise<unknown>][] = [
  [
    "an edit over HTTP",
    ["docs/a.txt"],
    (owner) => owner.send({ method: "PUT", target: "/docs/a.txt", body: "b" }),
  ],
  [
    "a MOVE",
    ["b.txt"],
    (owner) =>
      owner.send({ method: "MOVE", target: "/docs/a.txt", headers: { Destination: "/b.txt" } }),
  ],
  [
    "ring move",
    ["new/a.txt"],
    (owner) => moveFiles(owner.context(), { from: "docs/", to: "new/" }),
  ],
  ["an undo of its deletion", ["docs/a.txt"], async (owner) => {
    await owner.run("delete docs/");
    await owner.run("undo");
  }],
  ["a restore of a backup", ["docs/a.txt"], async (owner) => {
    await owner.run("backup ~/backup");
    await owner.run("purge docs/a.txt");
    await owner.run("restore / --from ~/backup");
  }],
  ["a download that is deployed", ["docs/a.txt"], async (owner) => {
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
  testAsOwner(`a deploy knows the file of a mirror after ${what}`, async (owner) => {
    owner.save({ "shared/docs/a.txt": "a", "site/index.html": "" });
    await owner.mirrorOnce("~/shared");
    await act(owner);
    await owner.run("sync ~/site/");
    assertEquals(await owner.names(), [...left, "index.html"].sort());
  });
}

testAsOwner(
  "a deployed file stays one when a mirror edits it, but not under a new name",
  async (owner) => {
    owner.save({ "site/index.html": "", "site/edited.html": "1", "site/old.html": "2" });
    await owner.run("sync ~/site/");
    await owner.mirrorOnce("~/shared");
    owner.save({
      "shared/edited.html": "new",
      "site/edited.html": undefined,
      "site/old.html": undefined,
    });
    Deno.renameSync(owner.path("shared/old.html"), owner.path("shared/renamed.html"));
    await owner.mirrorOnce("~/shared");
    await owner.run("sync ~/site/");
    assertEquals(await owner.names(), ["index.html", "renamed.html"]);
  },
);

testAsOwner("a key for deploys spares the same files", async (owner) => {
  await owner.mark("www/family/");
  for (const name of ["www/family/a.txt", "www/old.txt"]) await putAs(owner, name, "put");
  owner.save({ "site/index.html": "" });
  owner.logIn(await owner.addKey({ name: "deploy", write: ["www/"], read: [] }));
  await owner.run("sync ~/site/ --to www/");
  assertEquals(await owner.names(), ["www/family/a.txt", "www/index.html"]);
});

testAsOwner("in a private ring, a deploy deletes its own files", async (owner) => {
  owner.save({ "site/index.html": "", "site/old/a.html": "" });
  await owner.run("sync ~/site/");
  owner.save({ "site/old": undefined });
  await owner.run("sync ~/site/");
  await owner.assertFiles({ private: ["index.html"] });
}, { web: { isPrivate: true } });

testAsOwner("a preview cannot delete a folder that has become private since", async (owner) => {
  await putAs(owner, "family/a.txt", "put");
  owner.save({ "site/index.html": "" });
  const { json: { id } } = await owner.run("sync ~/site/ --preview");
  await owner.mark("family/");
  await assertRejects(() => owner.run(`publish ${id}`), Error, "make the preview again");
  assertEquals(await owner.names(), ["family/a.txt"]);
});

for (const way of ["sync", "publish"]) {
  testAsOwner(
    `ring ${way} names the files that lose a password, and closes spared ones`,
    async (owner) => {
      owner.save({ "site/_headers": password, "site/club/a.txt": "a", "site/b.txt": "b" });
      await owner.run("sync ~/site/");
      await putAs(owner, "club/mine.txt", "mirror shared");
      owner.save({ "site/_headers": undefined, "site/club/new.txt": "new" });
      const opened = ["club/a.txt", "club/new.txt"];
      const planned = await owner.run(`sync ~/site/ ${way === "sync" ? "--dry-run" : "--preview"}`);
      assertStringIncludes(planned.output, "This would remove a password from _headers");
      const done = await owner.run(way === "sync" ? "sync ~/site/" : `publish ${planned.json.id}`);
      assertStringIncludes(
        done.output,
        'everybody can now read 2 files: "club/a.txt", "club/new.txt"',
      );
      assertEquals([planned.json.opened, done.json.opened], [opened, opened]);
      await owner.assertFiles({ public: ["b.txt", ...opened], private: ["club/mine.txt"] });
    },
  );
}

testAsOwner(
  "ring put says it if a password is removed, but not if it is changed",
  async (owner) => {
    const putHeaders = async (text: string) => {
      owner.save({ "site/_headers": text, "site/club/a.txt": "a" });
      return (await owner.run("put ~/site/")).json.opened;
    };
    assertEquals(await putHeaders(password), undefined);
    assertEquals(await putHeaders(password.replace("wonder", "other")), undefined);
    assertEquals(await putHeaders(""), ["club/a.txt"]);
  },
);

testAsOwner(
  "an upload that misses its private folder says so, and how to reach it",
  async (owner) => {
    await owner.mark("photos/");
    owner.save({ "photos/a.jpg": "a", "other/b.jpg": "b" });
    for (const line of ["put ~/photos/", "put ~/photos/a.jpg", "sync ~/photos/"]) {
      const { output } = await owner.run(line);
      assertStringIncludes(
        output,
        'Everybody can read 1 file outside the private folder photos/: "a.jpg"',
      );
      const [, undo = "", upload = ""] = /ring (undo \w+), and then ring (.*)/.exec(output) ?? [];
      await owner.run(undo);
      await owner.run(upload);
      await owner.assertFiles({ private: ["photos/a.jpg"] });
      await owner.run("delete photos/a.jpg");
    }
    for (
      const line of [
        "put ~/photos",
        "put ~/photos ~/other",
        "put ~/other/",
        "put ~/photos/a.jpg --as logo.jpg",
      ]
    ) {
      assertEquals((await owner.run(line)).json.public, undefined, line);
    }
  },
);
