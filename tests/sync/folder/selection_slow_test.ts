/** Each rule of the selection holds for each command that uploads a folder. */
import { assertEquals, assertRejects } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";

const privateKey = `-----BEGIN PRIVATE KEY-----\n${"A".repeat(64)}\n-----END PRIVATE KEY-----\n`;

/**
 * The files of a folder, and what becomes of each. `ignored` and `listed` are lines of `.ringignore` and
 * `.ringprivate`.
 */
const rows: readonly {
  readonly name: string;
  readonly becomes?: "public" | "private";
  /** Whether a private mirror takes it, although the others do not. */
  readonly isPersonal?: true;
  readonly text?: string;
  readonly ignored?: string;
  readonly listed?: string;
}[] = [
  { name: "index.html", becomes: "public" },
  { name: ".well-known/a.txt", becomes: "public" },
  { name: ".env", isPersonal: true },
  { name: "a.kdbx", isPersonal: true },
  { name: ".git/config" },
  { name: ".DS_Store" },
  { name: "film.part" },
  { name: "node_modules/a.js", isPersonal: true },
  { name: "assets/node_modules/@expo/icons.ttf", becomes: "public" },
  { name: "assets/node_modules/.pnpm/a/node_modules/a.ttf", becomes: "public" },
  { name: "assets/.store-Bx3kQ9aZ.js", becomes: "public" },
  { name: "Ka\u0308se/package.json", becomes: "public" },
  { name: "Ka\u0308se/node_modules/a.js", isPersonal: true },
  { name: ".obsidian/app.json", isPersonal: true },
  { name: ".htaccess", becomes: "public", ignored: "!.htaccess" },
  { name: "key.txt", text: privateKey, isPersonal: true },
  { name: ".gitignore", isPersonal: true },
  { name: ".env.swp" },
  { name: ".a.kdbx.lock" },
  { name: "~$letter.docx" },
  { name: "other/.ring/.gitignore" },
  { name: "example.txt", text: privateKey, becomes: "public", ignored: "!example.txt" },
  { name: "CVS/Entries" },
  { name: "CVS/Root" },
  { name: "shops/CVS/receipt.txt", becomes: "public" },
  { name: "data/ring.lock" },
  { name: "data/records" },
  { name: "copy/.ringbackup" },
  { name: "drafts/a.txt", ignored: "drafts/" },
  { name: "Bu\u0308ro/a.txt", ignored: "B\u00fcro/" },
  { name: "K\u00fcche/a.txt", ignored: "Ku\u0308che/" },
  { name: "Tu\u0308r/a.txt", ignored: "Tu\u0308r/" },
  { name: "payroll/2026/a.txt", becomes: "private", listed: "payroll/" },
  { name: "docs/salaries.txt", becomes: "private", listed: "docs/salaries.txt" },
  { name: "docs/manual.txt", becomes: "public" },
  { name: "Lo\u0308hne/.ringprivate", text: "./" },
  { name: "Lo\u0308hne/a.txt", becomes: "private" },
];

const commands: Readonly<Record<string, (owner: Owner) => Promise<unknown>>> = {
  put: (owner) => owner.run("put ~/folder/"),
  sync: (owner) => owner.run("sync ~/folder/"),
  mirror: (owner) => owner.mirrorOnce("~/folder --to /"),
};

/** Saves the files of all rows, and the file of `--secret-file` as it is during a change of the secret. */
function saveRows(owner: Owner): void {
  const linesOf = (list: "ignored" | "listed") => rows.flatMap((row) => row[list] ?? []).join("\n");
  owner.save({
    ...Object.fromEntries(rows.map(({ name, text = name }) => [`folder/${name}`, text])),
    "folder/.ringignore": linesOf("ignored"),
    "folder/.ringprivate": linesOf("listed"),
    "folder/login": `${owner.secret?.reveal()}\n${Secret.generate()}\n`,
  });
  owner.secretFile = owner.path("folder/login");
}

function namesThatBecome(becomes: "public" | "private"): string[] {
  return rows.filter((row) => row.becomes === becomes).map(({ name }) => name.normalize()).sort();
}

for (const [name, run] of Object.entries(commands)) {
  testWithoutSite(`ring ${name} follows each rule of the selection`, async (owner) => {
    saveRows(owner);
    await run(owner);
    await owner.assertFiles({ public: namesThatBecome("public"), private: namesThatBecome("private") });
  });
}

testWithoutSite("a running mirror keeps a download private, and a secret that is replaced", async (owner) => {
  owner.save({ "folder/login": `${owner.secret?.reveal()}\n${Secret.generate()}\n` });
  owner.secretFile = owner.path("folder/login");
  await using mirror = await owner.mirror("~/folder --to /");
  Deno.copyFileSync(owner.path("folder/login"), owner.path("new"));
  Deno.renameSync(owner.path("new"), owner.path("folder/login"));
  owner.save({ "folder/copy/.ringprivate": "a.txt", "folder/copy/a.txt": "a" });
  await mirror.says(/put copy\/a.txt/);
  await owner.assertFiles({ private: ["copy/a.txt"] });
});

testWithoutSite("a private mirror takes all of a person's files, but not the ring's secret", async (owner) => {
  saveRows(owner);
  owner.save({ "folder/notes.txt": `The secret: ${owner.secret?.reveal()}` });
  await owner.mirrorOnce("~/folder --private");
  const taken = rows.filter(({ becomes, isPersonal }) => becomes || isPersonal);
  await owner.assertFiles({ private: taken.map(({ name }) => `folder/${name.normalize()}`).sort() });
});

testWithoutSite("a private mirror uploads no password that would open its folder", async (owner) => {
  const password = "/*\n  Basic-Auth: ada:lovelace\n";
  owner.save({
    "folder/shop/_headers": password,
    "folder/blog/_headers": "/*\n  X-Frame-Options: DENY\n",
    "folder/club/_headers": password,
    "folder/.ringignore": "!club/_headers",
  });
  await using mirror = await owner.mirror("~/folder --private");
  await mirror.says(/Left out "shop\/_headers": its passwords would open/);
  await owner.assertFiles({ private: ["folder/blog/_headers", "folder/club/_headers"] });
});

testWithoutSite("a rule keeps files in the ring, however its accents are encoded", async (owner) => {
  owner.save({ "a/B\u00fcro/a.txt": "a", "b/b.txt": "b", "b/.ringignore": "Bu\u0308ro/" });
  await owner.run("put ~/a/");
  await owner.run("sync ~/b/");
  await owner.assertFiles({ public: ["B\u00fcro/a.txt", "b.txt"] });
});

testWithoutSite("a list with a line in UTF-16, as PowerShell appends it, stops the upload", async (owner) => {
  const text = `old/\r\n${"drafts/\r\n".replace(/./gs, "$&\0")}`;
  for (const list of ["ignore", "private"]) {
    owner.save({ [`${list}/.ring${list}`]: text, [`${list}/drafts/a.txt`]: "a" });
    await assertRejects(() => owner.run(`sync ~/${list}/`), Error, "as UTF-8");
  }
  assertEquals(await owner.names(), []);
});
