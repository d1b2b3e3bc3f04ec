import { assertEquals, assertRejects } from "@std/assert";
import { generateKeyPairSync, hash } from "node:crypto";
import { dirname } from "node:path";
import { describeFailure } from "../../../lib/cli/failure.ts";
import { toName } from "../../../lib/protocol/records/name.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { KnownHashes } from "../../../lib/sync/folder/known_hashes.ts";
import { findLocalFiles } from "../../../lib/sync/folder/local_files.ts";
import { openFile } from "../../../lib/sync/folder/read_file.ts";
import { saveFile } from "../../../lib/sync/folder/part_files.ts";
import { findOutput } from "../../../lib/sync/folder/write_file.ts";
import { ArgumentError, LocalError } from "../../../lib/sync/local_error.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { needsExactNames } from "../../support/system.ts";

const privateKey = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }).toString();

testInDirectory("findLocalFiles() names a file by the last part of its path, or by the given name", async (folder) => {
  await Deno.writeTextFile(`${folder}/a.txt`, "12345");
  const path = `${folder}/a.txt`;
  const file = { path, size: 5, isOwnerOnly: false };
  assertEquals((await findLocalFiles([path])).files, [{ ...file, name: toName("a.txt") }]);
  assertEquals((await findLocalFiles([path], { name: "b" })).files, [{ ...file, name: toName("b") }]);
});

testInDirectory("findLocalFiles() finds every file in a folder, in order", async (folder) => {
  await Deno.mkdir(`${folder}/css/deep`, { recursive: true });
  await Deno.mkdir(`${folder}/empty`);
  for (const name of ["index.html", "css/site.css", "css/deep/x", "_hidden"]) {
    await Deno.writeTextFile(`${folder}/${name}`, name);
  }
  for (const path of [folder, `${folder}/`, `${folder}//`]) {
    const { files, failures, skipped } = await findLocalFiles([path]);
    const names = files.map((file) => file.name);
    assertEquals(names, ["_hidden", "css/deep/x", "css/site.css", "index.html"]);
    assertEquals([failures.length, skipped.length], [0, 0]);
  }
});

testInDirectory("findLocalFiles() can keep the names of folders, like cp -r", async (folder) => {
  await Deno.mkdir(`${folder}/site/css`, { recursive: true });
  for (const name of ["index.html", "css/a.css", "css/draft", ".ringignore"]) {
    await Deno.writeTextFile(`${folder}/site/${name}`, name === ".ringignore" ? "/css/draft" : "");
  }
  const namesOf = async (path: string) => {
    const { files } = await findLocalFiles([`${folder}/${path}`], { keepsFolderNames: true });
    return files.map(({ name }) => name);
  };
  assertEquals(await namesOf("site"), ["site/css/a.css", "site/index.html"]);
  for (const path of ["site/", "site/.", "site/css/.."]) {
    assertEquals(await namesOf(path), ["css/a.css", "index.html"]);
  }
  assertEquals(await namesOf("site/index.html"), ["index.html"]);
});

testInDirectory("findLocalFiles() follows links to files, and skips other links", async (folder) => {
  await Deno.mkdir(`${folder}/site`);
  await Deno.writeTextFile(`${folder}/target`, "12345");
  await Deno.symlink(`${folder}/target`, `${folder}/site/file`);
  await Deno.symlink(`${folder}/site`, `${folder}/site/loop`);
  await Deno.symlink(`${folder}/nowhere`, `${folder}/site/dangling`);
  const { files, failures, skipped } = await findLocalFiles([`${folder}/site`]);
  assertEquals(files.map(({ name, size }) => [name, size]), [["file", 5]]);
  assertEquals(failures, []);
  assertEquals(skipped.map((sentence) => sentence.replace(/^.*: /, "")), [
    "the link is broken",
    "the link does not lead to a file",
  ]);
});

testInDirectory("findLocalFiles() excludes the data of a server, and reports it", async (folder) => {
  openDiskStore(`${folder}/ring-data/4043`).close();
  await Deno.writeTextFile(`${folder}/index.html`, "");
  for (const all of [false, true]) {
    const { files, excluded } = await findLocalFiles([folder], { all });
    assertEquals(files.map(({ name }) => name), ["index.html"]);
    assertEquals(excluded, [{ name: "ring-data/4043/", reason: "ring" }]);
  }
});

testInDirectory("findLocalFiles() never includes a secret file, whatever its name is", async (folder) => {
  const secret = `${folder}/ring.secret`;
  await Deno.writeTextFile(secret, "secret");
  await Deno.symlink(secret, `${folder}/link`);
  await Deno.writeTextFile(`${folder}/index.html`, "");
  const options = { secrets: [secret], all: true };
  const { files, excluded } = await findLocalFiles([folder], options);
  assertEquals([files.map(({ name }) => name), excluded.length], [["index.html"], 2]);
  const { wrong: [failure] } = await findLocalFiles([secret], options);
  const sentence = `Cannot put "${secret}": it contains credentials that give access to the ring`;
  assertEquals(describeFailure(failure?.error).message, sentence);
});

testInDirectory("findLocalFiles() reports a file whose name is not UTF-8, and continues", async (folder) => {
  // Only a shell can give a file such a name.
  const script = `: > "$(printf 'B\\374cher.txt')"; : > good.txt`;
  const { success } = await new Deno.Command("sh", { args: ["-c", script], cwd: folder }).output();
  assertEquals(success, true);
  const { files, failures: [failure] } = await findLocalFiles([folder]);
  assertEquals(files.map(({ name }) => name), ["good.txt"]);
  const { wrong: [given] } = await findLocalFiles([`${folder}/B\ufffdcher.txt`]);
  for (const { error } of [failure, given].filter((each) => each !== undefined)) {
    assertEquals(
      describeFailure(error).message,
      `Cannot put "${folder}/B\ufffdcher.txt": its name is not UTF-8: rename it, for example with ` +
        "`convmv -f latin1 -t utf8 --notest FILE`",
    );
  }
  assertEquals([failure, given].includes(undefined), false);
}, needsExactNames());

testInDirectory("findLocalFiles() cannot follow a link to a folder whose name is not UTF-8", async (folder) => {
  const script = `name=$(printf 'T\\374r'); mkdir "$name"; ln -s "$name" door`;
  await new Deno.Command("sh", { args: ["-c", script], cwd: folder }).output();
  const { unusable = [] } = await findLocalFiles([folder], { followsLinks: () => Promise.resolve(true) });
  assertEquals(unusable.map(({ name, error }) => [name, /not UTF-8/.test(`${error}`)]), [
    ["T\ufffdr/", true],
    ["door/", true],
  ]);
}, needsExactNames());

testInDirectory("findLocalFiles() separates wrong paths from problems in folders", async (folder) => {
  await Deno.mkdir(`${folder}/site`);
  await Deno.writeTextFile(`${folder}/site/a`, "");
  await Deno.writeTextFile(`${folder}/site/b\\c`, "");
  const paths = [`${folder}/missing`, `${folder}/site/b\\c`, `${folder}/site`];
  const found = await findLocalFiles(paths);
  assertEquals(found.files.map((file) => file.name), ["a"]);
  const reasonsOf = (failures: readonly { error: unknown }[]) =>
    failures.map(({ error }) => describeFailure(error).message.replace(/^.*: /, ""));
  assertEquals(reasonsOf(found.wrong), ["there is no such file or folder", "it has a backslash"]);
  assertEquals(reasonsOf(found.failures), ["it has a backslash"]);
});

testInDirectory("findLocalFiles() excludes files in folders that do not belong on the web", async (folder) => {
  const published = [".well-known/security.txt", "CVS/anna.pdf", "about-keys.html", "environment.js", "film.swf"];
  const leftOut = [
    ".DS_Store",
    ".env",
    ".env.local",
    ".film.mp4.Xa81bc",
    ".dev.vars",
    ".ftpconfig",
    ".git/config",
    ".github/workflow.yml",
    ".gitignore",
    "._index.html",
    ".index.html.swp",
    ".kube/config",
    ".ssh/known_hosts",
    ".vscode/sftp.json",
    "$RECYCLE.BIN/a",
    "Thumbs.db",
    "film.mp4.crdownload",
    "film.mp4.part",
    "index.html~",
    "node_modules/a.js",
    "old/.bash_history",
    "old/CVS/Entries",
    "old/tls.pem",
    "sftp-config.json",
    "terraform.tfstate",
  ];
  for (const name of [...published, ...leftOut]) {
    await Deno.mkdir(dirname(`${folder}/${name}`), { recursive: true });
    await Deno.writeTextFile(`${folder}/${name}`, "-----BEGIN PRIVATE KEY-----, it says.");
  }
  await Deno.writeTextFile(`${folder}/old/tls.pem`, privateKey);
  const found = await findLocalFiles([folder]);
  assertEquals(found.files.map(({ name }) => name), published.toSorted());
  const names = found.excluded.map(({ name }) => name);
  assertEquals(names.toSorted(), leftOut.map((name) => name.replace(/^(?!old\/[.t])(.*)\/[^/]+$/, "$1/")).toSorted());
  const all = await findLocalFiles([folder], { all: true });
  assertEquals(all.files.map(({ name }) => name), [...published, ...leftOut].toSorted());
  assertEquals(all.excluded, []);
});

testInDirectory(
  "findLocalFiles() includes every file that is given by its path, except passwords and keys",
  async (folder) => {
    const names = [".gitignore", ".env", ".vscode/sftp.json", "tls.key"];
    await Deno.mkdir(`${folder}/.vscode`);
    for (const name of names) await Deno.writeTextFile(`${folder}/${name}`, privateKey);
    await Deno.writeTextFile(`${folder}/.gitignore`, "dist/");
    const paths = [...names, ".vscode"].map((name) => `${folder}/${name}`);
    const { files, wrong } = await findLocalFiles(paths);
    assertEquals(files.map(({ name }) => name), [".gitignore"]);
    const end = "; add --all if everybody may read it";
    assertEquals(wrong.map(({ error }) => describeFailure(error).message), [
      `Cannot put "${folder}/.env": files with this name often contain passwords${end}`,
      `Cannot put "${folder}/.vscode/sftp.json": files with this name often contain passwords${end}`,
      `Cannot put "${folder}/tls.key": it contains a private key${end}`,
      `Cannot put "${folder}/.vscode": files with this name often contain passwords${end}`,
    ]);
    assertEquals((await findLocalFiles(paths.slice(0, 4), { all: true })).files.length, 4);
  },
);

testInDirectory("findLocalFiles() includes hidden files and packages that the ring has already", async (folder) => {
  const hidden = [".nojekyll", ".htaccess", ".data/a", ".data/b/c", ".data/b/.env", ".data/wanted"];
  for (const name of [...hidden, ".new/a", "node_modules/new", "node_modules/.lock"]) {
    await Deno.mkdir(dirname(`${folder}/${name}`), { recursive: true });
    await Deno.writeTextFile(`${folder}/${name}`, "");
  }
  await Deno.writeTextFile(`${folder}/.ringignore`, "!wanted");
  const asked: string[] = [];
  const published = [".htaccess", ".data/b/.env", ".data/b/c", ".data/gone", "node_modules/old"];
  const { files, excluded } = await findLocalFiles([folder], {
    destination: {
      findPublished: (files) => {
        asked.push(...files.map(({ name }) => name));
        return Promise.resolve(published);
      },
    },
  });
  assertEquals(asked, [".data/", ".htaccess", ".new/", ".nojekyll", "node_modules/"]);
  assertEquals(files.map(({ name }) => name), [...[".data/b/c", ".data/wanted", ".htaccess", "node_modules/new"]]);
  assertEquals(excluded.map(({ name }) => name), [...[
    ".data/a",
    ".data/b/.env",
    ".new/",
    ".nojekyll",
    "node_modules/.lock",
  ]]);
});

testInDirectory("findLocalFiles() includes what .ringignore names after an exclamation mark", async (folder) => {
  const names = [".github/a", ".github/.env", ".htaccess", ".env", "deep/example.pem", "x.pem"];
  for (const name of names) {
    await Deno.mkdir(dirname(`${folder}/${name}`), { recursive: true });
    await Deno.writeTextFile(`${folder}/${name}`, privateKey);
  }
  const namesWith = async (rules: string) => {
    await Deno.writeTextFile(`${folder}/.ringignore`, rules);
    return (await findLocalFiles([folder])).files.map(({ name }) => name);
  };
  assertEquals(await namesWith(""), []);
  assertEquals(await namesWith("\ufeff!.htaccess\r\n!example.pem\r\n"), [".htaccess", "deep/example.pem"]);
  assertEquals(await namesWith("!.github/\n!.github/a"), [".github/a"]);
  // These lines name no file: they only take back the first one.
  assertEquals(await namesWith("*\n!*/\n!*\n!.*"), []);
});

testInDirectory(
  "findLocalFiles() refuses two files with the same name, and a new name for a folder",
  async (folder) => {
    await Deno.mkdir(`${folder}/b`);
    await Deno.writeTextFile(`${folder}/a`, "");
    await Deno.writeTextFile(`${folder}/b/a`, "");
    const twice = () => findLocalFiles([`${folder}/a`, `${folder}/b/a`]);
    await assertRejects(twice, ArgumentError, 'would both be stored as "a"');
    await assertRejects(() => findLocalFiles([folder], { name: "x" }), ArgumentError, "is a folder");
  },
);

testInDirectory("findLocalFiles() returns the other files if one cannot be uploaded", async (folder) => {
  for (const name of ["\u00e9", "e\u0301", "a\\b", "z.html", "Icon\r"]) {
    await Deno.writeTextFile(`${folder}/${name}`, "");
  }
  const { files, failures, excluded } = await findLocalFiles([folder]);
  assertEquals(files.map(({ name }) => name), ["z.html"]);
  assertEquals(failures.map(({ error }) => describeFailure(error).message), [
    'Cannot use the name "a\\\\b": it has a backslash',
    ...["e\u0301", "\u00e9"].map((name) =>
      `Cannot put "${folder}/${name}": the name of another file differs only in how the accents are encoded; ` +
      "delete or rename one of them"
    ),
  ]);
  assertEquals(excluded.map(({ name }) => name), ["Icon\r"]);
  // The paths that a shell passes for `*`.
  const named = await findLocalFiles([`${folder}/Icon\r`, `${folder}/a\\b`, `${folder}/z.html`]);
  assertEquals([named.files.length, named.wrong.length, named.excluded.length], [1, 1, 1]);
}, needsExactNames());

testInDirectory(
  "findLocalFiles() compares the rules of .ringignore with case, as git does on Linux",
  async (folder) => {
    await Deno.writeTextFile(`${folder}/.ringignore`, "draft\n*.TMP\n");
    for (const name of ["Draft", "draft", "a.tmp", "a.TMP"]) {
      await Deno.writeTextFile(`${folder}/${name}`, "");
    }
    const { files } = await findLocalFiles([folder]);
    assertEquals(files.map(({ name }) => name), ["Draft", "a.tmp"]);
  },
  needsExactNames(),
);

for (const size of [0, 10, 64 * 1024, 64 * 1024 + 1, 600_000]) {
  testInDirectory(`openFile() reads ${size} bytes`, async (folder) => {
    const expected = new Uint8Array(size).map((_, index) => index % 251);
    await Deno.writeFile(`${folder}/a`, expected);
    using source = await openFile(`${folder}/a`);
    assertEquals(source.size, size);
    assertEquals(await gather(source.body), expected);
  });
}

testInDirectory("openFile() returns the time of the last change", async (folder) => {
  for (const [size, date, modified] of [[1, 1e12, 1e12], [100_000, 1e12, 1e12], [1, -1000, 0]]) {
    await Deno.writeFile(`${folder}/a`, new Uint8Array(size ?? 0));
    await Deno.utime(`${folder}/a`, new Date(), new Date(date ?? 0));
    using source = await openFile(`${folder}/a`);
    assertEquals(source.modified, modified);
  }
});

testInDirectory("saveFile() replaces the file to which a link leads, not the link", async (folder) => {
  await Deno.writeTextFile(`${folder}/a`, "old");
  await Deno.symlink(`${folder}/a`, `${folder}/link`);
  await saveFile(`${folder}/link`, chunks("new ", "bytes"));
  await saveFile(`${folder}/b`, chunks());
  assertEquals(await Deno.readTextFile(`${folder}/a`), "new bytes");
  assertEquals((await Deno.lstat(`${folder}/link`)).isSymlink, true);
  assertEquals(await namesIn(folder), ["a", "b", "link"]);
});

testInDirectory("saveFile() replaces a link that leads nowhere", async (folder) => {
  await Deno.symlink(`${folder}/gone`, `${folder}/link`);
  await saveFile(`${folder}/link`, chunks("new"));
  assertEquals(await Deno.readTextFile(`${folder}/link`), "new");
});

testInDirectory("saveFile() keeps the old file if the download is interrupted", async (folder) => {
  await Deno.writeTextFile(`${folder}/a`, "old");
  async function* broken() {
    yield await Promise.resolve(new Uint8Array(10));
    throw new Error("Broken off");
  }
  for (const name of ["a", "b"]) {
    await assertRejects(() => saveFile(`${folder}/${name}`, broken()), Error, "Broken off");
  }
  assertEquals(await Deno.readTextFile(`${folder}/a`), "old");
  assertEquals(await namesIn(folder), ["a"]);
});

testInDirectory("findOutput() returns the given path, or a path inside it if it is a folder", async (folder) => {
  await Deno.writeTextFile(`${folder}/file`, "");
  for (
    const [path, expected] of [
      ["b", "b"],
      ["file", "file"],
      ["", "a"],
      ["/", "a"],
      ["new/", "new/a"],
      ["new/deep/", "new/deep/a"],
      ["new", "new/a"],
      ["missing/b", "missing/b"],
    ]
  ) {
    assertEquals(await findOutput(`${folder}/${path}`, "css/a"), `${folder}/${expected}`);
  }
  await assertRejects(() => findOutput(`${folder}/file/`, "a"), LocalError, "Cannot write");
  assertEquals(await namesIn(folder), ["file", "new"]);
});

testInDirectory("saveFile() explains why it cannot write", async (folder) => {
  const intoFolder = () => saveFile(folder, chunks("x"));
  await assertRejects(intoFolder, LocalError, "it is a folder");
  const intoNothing = () => saveFile(`${folder}/no/a`, chunks("x"));
  await assertRejects(intoNothing, LocalError, "there is no such file or folder");
});

testInDirectory("saveFile() writes directly to a device", async () => {
  await saveFile("/dev/null", chunks("x"));
  assertEquals((await Deno.stat("/dev/null")).isFile, false);
});

async function namesIn(folder: string): Promise<string[]> {
  return (await Array.fromAsync(Deno.readDir(folder), (entry) => entry.name)).sort();
}

async function gather(body: Uint8Array | AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  if (body instanceof Uint8Array) return body;
  // Copies each chunk, because its memory is reused for the next one.
  const parts = await Array.fromAsync(body, (chunk) => new Uint8Array(chunk));
  return new Uint8Array(await new Blob(parts).arrayBuffer());
}

async function* chunks(...parts: string[]): AsyncGenerator<Uint8Array, void, void> {
  for (const part of parts) yield await Promise.resolve(new TextEncoder().encode(part));
}

testInDirectory("findLocalFiles() reads a known file only after a change", async (directory) => {
  const folder = `${directory}/site`;
  await Deno.mkdir(folder);
  await Deno.writeTextFile(`${folder}/a.txt`, "a");
  await Deno.writeTextFile(`${folder}/notes`, privateKey);
  const find = async (all = false) => {
    const known = new KnownHashes(folder, { cache: `${directory}/cache`, now: () => Date.now() + 60_000 });
    const { files, excluded } = await findLocalFiles([folder], { known, all });
    known.save();
    return { hashes: files.map(({ sha256 }) => sha256), excluded: excluded.map(({ name }) => name) };
  };
  const [text, key] = ["a", privateKey].map((text) => hash("sha256", text, "hex"));
  assertEquals(await find(true), { hashes: [text, key], excluded: [] });
  // The key is found again: it was not remembered as harmless.
  assertEquals(await find(), { hashes: [text], excluded: ["notes"] });
  const cache = `${directory}/cache/ring/known-hashes/${hash("sha256", folder, "hex")}`;
  const lines = await Deno.readTextFile(cache);
  await Deno.writeTextFile(cache, lines.replace(`${text}`, "known"));
  assertEquals(await find(), { hashes: ["known"], excluded: ["notes"] });
  await Deno.writeTextFile(`${folder}/a.txt`, "ab");
  assertEquals((await find()).hashes, [hash("sha256", "ab", "hex")]);
});

testInDirectory("findLocalFiles() keeps small files in memory, up to 16 MiB", async (folder) => {
  const small = new Uint8Array(inlineBytesMax).fill(1);
  await Deno.writeFile(`${folder}/0-large`, new Uint8Array(inlineBytesMax + 1));
  for (let index = 100; index < 360; index++) Deno.writeFileSync(`${folder}/${index}`, small);
  await Deno.utime(`${folder}/100`, 5, 5);
  const [large, ...files] = (await findLocalFiles([folder])).files;
  assertEquals(large?.content, undefined);
  assertEquals(files[0]?.content, { body: small, modified: 5000 });
  assertEquals([files.length, files.filter(({ content }) => content).length], [260, 255]);
});
