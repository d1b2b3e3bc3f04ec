/** `ring mirror` sends only the files that it should, and writes only where it may. */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { getText, listNames, putText } from "../direct_client.ts";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { shareRing, testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";
import { MirroredFolder, versionsOf } from "./mirrored_folder.ts";

const testOnRing = shareRing(2);

testOnRing("secrets, links and files of version control stay where they are", async (ring) => {
  const { machine, first } = ring;
  await putText(first, "linked/file.txt", "in the ring");
  await putText(first, "photos/a.txt", "a photo");
  await putText(first, ".ring/mirror.db", "not the state");
  await putText(first, "x".repeat(300), "a name that no disk takes");
  await Deno.mkdir(machine.path("elsewhere"));
  await Deno.writeTextFile(machine.path("elsewhere/file.txt"), "outside");
  await Deno.mkdir(machine.path("a"));
  await Deno.symlink(machine.path("elsewhere"), machine.path("a/linked"));
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await a.gets({ "photos/a.txt": "a photo" });
  await a.says(/linked\/file\.txt stays only in the ring: a part of its path is a link/);
  const key = `-----BEGIN PRIVATE KEY-----\n${"A".repeat(64)}\n-----END PRIVATE KEY-----\n`;
  await Deno.symlink(a.path("photos/a.txt"), a.path("link.txt"));
  a.save({ ".git/config": "x", ".env": "TOKEN=1", "server.pem": key, "last.txt": "last" });
  await eventually(async () => await getText(first, "last.txt") === "last");
  await a.says(/private key/);
  await a.says(/Left out .*"\.env"/);
  await a.says(/Cannot read \S+x{300}: file name too long/);
  assertEquals(await listNames(first), [
    ".ring/mirror.db",
    "last.txt",
    "linked/file.txt",
    "photos/a.txt",
    "x".repeat(300),
  ]);
  assertEquals(await versionsOf(first, "linked/file.txt"), ["in the ring"]);
  assertEquals(a.read("linked/file.txt"), "outside");
  await a.run(`echo 1 > "$(printf 'caf\\351')"; echo 2 > "$(printf 'a\\tb')"`);
  await a.says(/its name is not UTF-8/);
  await a.says(/"a\\tb": it has a control character/);
  assert(!/cannot watch/.test(a.output), a.output);
  // New rules count at once.
  a.save({ ".ringignore": "*.log\n!.htaccess\n", "here.log": "1", ".htaccess": "wanted" });
  await eventually(async () => await getText(first, ".htaccess") === "wanted");
  await putText(first, "there.log", "2");
  await putText(first, "after.txt", "3");
  await a.gets({ "after.txt": "3", "there.log": undefined });
  assertEquals(await getText(first, "here.log"), undefined);
  // The folder has `.git`, so the rules would outlast a deleted file.
  a.save({ ".ringignore": "" });
  await a.gets({ "there.log": "2" });
  await eventually(async () => await getText(first, "here.log") === "1");
  // Accents may be encoded in another way in a folder.
  a.save({ "u\u0308ber.txt": "1" });
  await eventually(async () => await getText(first, "\u00fcber.txt") === "1");
  await using photos = await MirroredFolder.start(machine, "p", { server: first, flags: ["--to", "photos/"] });
  await photos.gets({ "a.txt": "a photo" });
  photos.save({ "b.txt": "another" });
  await a.gets({ "photos/b.txt": "another", "u\u0308ber.txt": "1" });
});

testOnRing("a file may become a folder, and a folder a file", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  a.save({ "one": "a file", "two/in.txt": "in a folder", "x": "x", "y": "y", "z": "z" });
  await b.gets({ "one": "a file", "two/in.txt": "in a folder" });
  a.save({ "one": undefined, "two": undefined });
  a.save({ "one/in.txt": "now in a folder", "two": "now a file" });
  await b.gets({ "one/in.txt": "now in a folder", "two": "now a file" });
  assert(!/ring: (?!Everybody can read)/.test(a.output + b.output), a.output + b.output);
});

/** Starts a server with a secret and no site folder. Returns it with the flags of a client and of a public mirror. */
async function startWithSecret(machine: Machine) {
  const path = machine.path("ring.secret");
  await Deno.writeTextFile(path, (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const flags = ["--secret-file", path];
  return { server: await machine.startServer([...flags, "--site", "/"]), flags, mirror: [...flags, "--to", "/"] };
}

/** The text that everybody gets over HTTP; `undefined` if the file is private or missing. */
async function readPublic(server: ServerProcess, name: string): Promise<string | undefined> {
  const response = await fetch(webUrl(server, name));
  const text = await response.text();
  return response.ok ? text : undefined;
}

testOnMachine("a private file stays private when it is saved, moved or made executable", async (machine) => {
  const { server, flags, mirror } = await startWithSecret(machine);
  await using a = new MirroredFolder(machine, "a", { flags: mirror });
  a.save({ "closed/a.txt": "a", "closed/large.txt": "large".repeat(1_000_000) });
  a.save({ "single.txt": "single", "open.txt": "open" });
  await a.start(server);
  await a.isEqual();
  for (const name of ["closed/", "single.txt"]) {
    assertEquals((await machine.run(["private", name, ...server.clientFlags, ...flags])).code, 0);
  }
  await a.run("echo more >> single.txt; chmod +x single.txt; mv closed renamed");
  await a.says(/put single\.txt 11 B/);
  await a.says(/renamed closed\/ to renamed\//);
  const names = ["open.txt", "renamed/a.txt", "renamed/large.txt", "single.txt"];
  const { stdout } = await machine.run(["list", ...server.clientFlags, ...flags]);
  assertEquals(stdout.trim().split("\n"), names);
  const texts = await Promise.all(names.map((name) => readPublic(server, name)));
  assertEquals(texts.map((text) => text?.length), [4, undefined, undefined, undefined]);
});

testOnMachine("a renamed file stays private, even if its old name has changed too", async (machine) => {
  const { server, flags, mirror } = await startWithSecret(machine);
  const ring = async (...words: readonly string[]) => {
    const args = [...words, ...server.clientFlags, ...flags];
    const { code, stderr } = await machine.run(args, { stdin: "theirs" });
    assertEquals(code, 0, stderr);
  };
  await using a = new MirroredFolder(machine, "a", { flags: mirror });
  const names = ["closed", "changed", "deleted", "rotated", "gone/file", "open"];
  a.save(Object.fromEntries(names.map((name) => [name, name])));
  a.save({ "pay/same": "same", "pay/edited": "edited" });
  await a.run("chmod +x changed");
  await a.start(server);
  await a.isEqual();
  await a.stop();
  for (const name of [...names.slice(0, 4), "gone/", "pay/"]) await ring("private", name);
  for (const name of ["changed", "open", "pay/edited"]) await ring("put", "-", "--as", name);
  await ring("delete", "deleted", "gone/", "--yes");
  for (const name of names) await Deno.rename(a.path(name), a.path(newName(name)));
  await a.run("mv pay paid");
  a.save({ "rotated": "the next one" });
  await a.start(server);
  await a.isEqual();
  await ring("put", "-", "--as", "paid/later");
  for (const name of ["same", "edited", "later"]) {
    assertEquals(await readPublic(server, `paid/${name}`), undefined, name);
  }

  const texts = await Promise.all(names.map((name) => readPublic(server, newName(name))));
  assertEquals(texts.filter((text) => text !== undefined), ["open"]);
  await using b = await MirroredFolder.start(machine, "b", { server, flags: mirror });
  await b.gets(Object.fromEntries(names.map((name) => [newName(name), name])));
  for (const folder of [a, b]) {
    await folder.gets({ "changed": "theirs", "rotated": "the next one", "deleted": undefined });
    await folder.until(() => (folder.modeOf("changed.old") & 0o100) !== 0, "the executable bit");
  }

  function newName(name: string): string {
    return `${name.replace("/", "-")}.old`;
  }
});

testOnMachine("a private log stays private when it is rotated", async (machine) => {
  const { server, flags, mirror } = await startWithSecret(machine);
  await using a = new MirroredFolder(machine, "a", { flags: mirror });
  const texts = { "small": "small", "large": "large".repeat(1_000_000), "open": "open" };
  a.save(texts);
  await a.start(server);
  await a.isEqual();
  for (const name of Object.keys(texts)) {
    assertEquals((await machine.run(["private", name, ...server.clientFlags, ...flags])).code, 0);
  }
  // The new logs are due before the renamed ones, except for the one that a program keeps open.
  await a.run("for log in small large; do mv $log $log.1; echo next > $log; done");
  await a.says(/put small\.1/);
  await a.says(/put large\.1/);
  Deno.renameSync(a.path("open"), a.path("open.1"));
  using _open = Deno.createSync(a.path("open"));
  await a.says(/put open\.1/);
  for (const name of Object.keys(texts)) {
    assertEquals((await readPublic(server, `${name}.1`))?.length, undefined, name);
  }
});

testOnMachine("a file stays private if it is closed and rotated while the mirror sleeps", async (machine) => {
  const { server, flags, mirror } = await startWithSecret(machine);
  await using a = new MirroredFolder(machine, "a", { flags: mirror });
  const names = ["a", "b", "c", "d", "e", "f", "g", "h"];
  for (const name of names) a.save({ [name]: name });
  await a.start(server);
  await a.isEqual();
  for (const name of names) {
    a.signal("SIGSTOP");
    assertEquals((await machine.run(["private", name, ...server.clientFlags, ...flags])).code, 0);
    // Many other events come first, so the mirror often gets the record of the ring before the event of the rename.
    for (let count = 0; count < 900; count++) a.save({ "other~": "" });
    await a.run(`mv ${name} ${name}.1; echo next > ${name}; touch -d '1 second ago' ${name}`);
    a.signal("SIGCONT");
    await a.says(new RegExp(`put ${name}\\.1`));
    assertEquals(await readPublic(server, `${name}.1`), undefined, name);
  }
});

testOnMachine("a mirror with a key has only the folders of the key", async (machine) => {
  const { server, flags: secretFlags } = await startWithSecret(machine);
  const flags = [...server.clientFlags, ...secretFlags];
  const site = new MirroredFolder(machine, "site");
  site.save({ "photos/a.txt": "a", "docs/b.txt": "b", "other/c.txt": "c" });
  assertEquals((await machine.run(["sync", "site", ...flags])).code, 0);
  const added = await machine.run(["key", "add", "ada", "--write", "photos", "--read", "docs", ...flags]);
  const key = machine.path("ada.key");
  const [, password = ""] = /password (\S+)/.exec(added.stdout) ?? [];
  await Deno.writeTextFile(key, password, { mode: 0o600 });
  assertEquals((await machine.run(["private", "photos/a.txt", ...flags])).code, 0);
  await using a = await MirroredFolder.start(machine, "a", { server, flags: ["--secret-file", key, "--to", "/"] });
  await a.gets({ "photos/a.txt": "a", "docs/b.txt": "b", "other/c.txt": undefined });
  a.save({ "docs/no.txt": "no" });
  await a.says(/the key ada may not write "\/docs\/no\.txt"/);
  await Deno.rename(a.path("photos/a.txt"), a.path("photos/new.txt"));
  await a.says(/deleted photos\/a\.txt in the ring/);
  assertEquals(await readPublic(server, "docs/b.txt"), "b");
  assertEquals(await readPublic(server, "photos/new.txt"), undefined);
  const { stdout } = await machine.run(["list", ...flags]);
  assertEquals(stdout, "docs/b.txt\nother/c.txt\nphotos/new.txt\n");
  await a.run("mv photos/new.txt photos/rotated.txt; echo next > photos/new.txt");
  await a.says(/put photos\/rotated\.txt/);
  assertEquals(await readPublic(server, "photos/rotated.txt"), undefined);
});
