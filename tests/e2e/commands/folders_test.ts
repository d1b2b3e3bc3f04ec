/** `ring client --get` and `--delete` with several names, and with folders of the ring. */
import { assertEquals, assertMatch } from "@std/assert";
import { type Machine, withoutPlace } from "../ring_process.ts";
import { type SharedRing, shareRing } from "../test_on_machine.ts";

const testOnRing = shareRing(1);

/** Puts files in several folders. */
async function putSite({ machine, first }: SharedRing): Promise<void> {
  for (const name of ["a", "css/a.css", "css/deep/b.css", "css2", "ü/é"]) {
    const path = machine.path("site", name);
    await Deno.mkdir(path.replace(/\/[^/]*$/, ""), { recursive: true });
    await Deno.writeTextFile(path, `This is ${name}`);
  }
  await first.runClient(["--put", "site"]);
}

/** The names and texts of all files in a folder of the machine. */
async function read(machine: Machine, folder: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const { name, isDirectory } of Deno.readDirSync(machine.path(folder))) {
    if (isDirectory) Object.assign(files, await read(machine, `${folder}/${name}`));
    else files[`${folder}/${name}`] = await Deno.readTextFile(machine.path(folder, name));
  }
  return files;
}

testOnRing("--get downloads all files of a folder, with their dates", async (ring) => {
  const { machine, first: server } = ring;
  await putSite(ring);
  const date = new Date("2020-02-03T04:05:06Z");
  await Deno.utime(machine.path("site/css/a.css"), date, date);
  await server.runClient(["--put", machine.path("site/css/a.css"), "--as", "css/"]);
  const { code, stdout } = await server.runClient(["--get", "css/", "-o", "out"]);
  assertEquals(code, 0);
  assertMatch(stdout, /^got css\/a\.css 17 B, in out\/a\.css\n/);
  assertMatch(stdout, /\n2 files, 39 B, in out\n$/);
  assertEquals(await read(machine, "out"), {
    "out/a.css": "This is css/a.css",
    "out/deep/b.css": "This is css/deep/b.css",
  });
  assertEquals((await Deno.stat(machine.path("out/a.css"))).mtime, date);
  await server.runClient(["--get", "css/a.css", "-o", "single.css"]);
  assertEquals((await Deno.stat(machine.path("single.css"))).mtime, date);
  await server.runClient(["--get", "/", "-o", "all"]);
  assertEquals(Object.keys(await read(machine, "all")).length, 5);
  // A sync confirms that the downloaded files equal those on the server.
  const synced = await server.runClient(["--sync", "all"]);
  assertEquals(withoutPlace(synced.stdout), "all: 0 put, 0 deleted, 5 unchanged\n");
});

testOnRing("--get downloads the files that exist, and names those that do not", async (ring) => {
  const { machine, first: server } = ring;
  await putSite(ring);
  const { code, stderr } = await server.runClient(["--get", "a", "none", "ü/é", "-o", "out"]);
  assertEquals([code, stderr], [1, 'ring: Cannot get "none": no server has a file of this name\n']);
  assertEquals(await read(machine, "out"), { "out/a": "This is a", "out/é": "This is ü/é" });
  // If one file cannot be written, the following ones are still downloaded.
  await Deno.mkdir(machine.path("taken/a"), { recursive: true });
  const taken = await server.runClient(["--get", "a", "css2", "-o", "taken"]);
  assertEquals([taken.code, taken.stderr], [1, 'ring: Cannot write "taken/a": it is a folder\n']);
  assertEquals(await read(machine, "taken"), { "taken/css2": "This is css2" });
  const folder = await server.runClient(["--get", "css"]);
  assertEquals(
    [folder.code, folder.stderr],
    [3, 'ring: Cannot get "css": it is a folder; use ring get css/ -o FOLDER\n'],
  );
  const missing = await server.runClient(["--get", "none/", "-o", "out"]);
  assertEquals(missing.code, 3);
  const same = await server.runClient(["--get", "css/a.css", "x/a.css", "-o", "out"]);
  assertEquals(same.code, 2);
});

testOnRing("--delete deletes files and folders, and reports names that do not exist", async (ring) => {
  const { first: server } = ring;
  await putSite(ring);
  const folder = await server.runClient(["--delete", "css"]);
  assertEquals([folder.code, folder.stderr], [3, 'ring: Cannot delete "css": it is a folder; use ring delete css/\n']);
  assertEquals((await server.runClient(["--delete", "css/", "a"])).code, 0);
  assertEquals((await server.runClient(["--list"])).stdout, "css2\nü/é\n");
  const { code, stdout } = await server.runClient(["--delete", "css2", "none"]);
  assertEquals([code, withoutPlace(stdout)], [1, "deleted css2, 1 server\n"]);
  const missing = 'ring: Cannot find "none/": the ring has no such folder\n';
  const got = await server.runClient(["--get", "none/", "ü/", "-o", "out"]);
  assertEquals([got.code, got.stderr], [1, missing]);
  const gone = await server.runClient(["--delete", "ü/", "none/"]);
  assertEquals([gone.code, gone.stderr], [1, missing]);
  assertEquals((await server.runClient(["--list"])).stdout, "");
  assertEquals((await server.runClient(["--delete", "a/", "none/"])).code, 3);
});
