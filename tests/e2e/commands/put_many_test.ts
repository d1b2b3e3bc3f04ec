/** `ring put`: many small files travel in packs, and each still has a result of its own. */
import { assertEquals, assertMatch } from "@std/assert";
import { startSampleStore } from "../../storage/bucket/sample_store.ts";
import { ask } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "../../features/s3/s3_ring.ts";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

const names = Array.from({ length: 100 }, (_, index) => `${index}.txt`);

/** Writes the local files, and starts a ring of one server that already has the file `existing`. */
async function prepare(
  machine: Machine,
  { existing, flags = [] }: { existing: string; flags?: readonly string[] },
): Promise<ServerProcess> {
  for (const name of names) await Deno.writeTextFile(machine.path(name), name);
  const server = await machine.startServer([...flags, "--site", "/"]);
  const put = await server.runClient(["--put", "-", "--as", existing, ...flags], { stdin: "old" });
  assertEquals(put.code, 0, put.stderr);
  return server;
}

/**
 * Writes the local files into `folder`. Returns a function that runs a command at the server at `address`, and asserts
 * that it succeeds.
 */
async function prepareWithSecret(
  machine: Machine,
  { folder, address }: { folder: string; address: string },
): Promise<(...words: readonly string[]) => Promise<void>> {
  await Deno.mkdir(machine.path(folder));
  for (const name of names) await Deno.writeTextFile(machine.path(folder, name), name);
  const [host = "", port = ""] = address.split(":");
  const env = { RING_SECRET: secretKey, AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b" };
  return async (...words) => {
    const { code, stderr } = await machine.run([...words, "--ip", host, "--port", port], { env });
    assertEquals(code, 0, stderr);
  };
}

testOnMachine("many named files are put together, and one undo takes all back", async (machine) => {
  const server = await prepare(machine, { existing: "7.txt" });
  await Deno.writeFile(machine.path("large"), new Uint8Array(100_000));
  const put = await server.runClient(["--put", ...names, "large", "--json"]);
  assertEquals(put.code, 0, put.stderr);
  const files: { name: string; status: number; stamp: string }[] = JSON.parse(put.stdout).files;
  assertEquals(
    Object.fromEntries(files.map(({ name, status }) => [name, status])),
    Object.fromEntries([...names, "large"].map((name) => [name, name === "7.txt" ? 200 : 201])),
  );
  assertEquals(new Set(files.map(({ stamp }) => stamp)).size, 2, "a change, and the large file");
  assertEquals((await server.runClient(["--get", "7.txt"])).stdout, "7.txt");

  assertEquals((await server.runClient(["--undo", "--yes"])).code, 0);
  assertEquals((await server.runClient(["--list"])).stdout, "7.txt\n");
  assertEquals((await server.runClient(["--get", "7.txt"])).stdout, "old");
});

testOnMachine("the status of each file of a folder says whether it is new", async (machine) => {
  const server = await machine.startServer();
  await Deno.mkdir(machine.path("site"));
  // Two files for a pack, and two with a PUT each. The largest is sent only once: later, a KEEP is enough.
  const sizes = [1, 2, 100_000, 2_000_000];
  for (const size of sizes) {
    await Deno.writeFile(machine.path(`site/${size}`), new Uint8Array(size));
  }
  for (const [path, status] of [["site/", 201], ["site/", 200], ["site", 201]] as const) {
    const { stdout } = await machine.run(["put", path, "--json", ...server.clientFlags]);
    const files: { status: number }[] = JSON.parse(stdout).files;
    assertEquals(files.map((file) => file.status), sizes.map(() => status));
  }
});

testOnMachine("if one of many named files is refused, the others are put", async (machine) => {
  const server = await prepare(machine, { existing: "7.txt/in a folder" });
  const { code, stdout, stderr } = await server.runClient(["--put", ...names]);
  assertEquals([code === 0, stdout.match(/^put /gm)?.length], [false, names.length - 1]);
  assertMatch(stderr, /^ring: Cannot put "7.txt": .*folder.*\n$/);
  assertEquals((await server.runClient(["--get", "99.txt"])).stdout, "99.txt");
});

testOnMachine("a private file stays private when many named files replace it", async (machine) => {
  const path = machine.path("ring.secret");
  await Deno.writeTextFile(path, (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const flags = ["--secret-file", path];
  const server = await prepare(machine, { existing: "7.txt", flags });
  for (const words of [["private", "7.txt"], ["put", ...names]]) {
    const { code, stderr } = await machine.run([...words, ...server.clientFlags, ...flags]);
    assertEquals(code, 0, stderr);
  }
  const isPublic = async (name: string) => await (await fetch(webUrl(server, name))).text() === name;
  assertEquals([await isPublic("7.txt"), await isPublic("8.txt")], [false, true]);
});

testOnMachine("many named files are put only if the key allows it", async (machine) => {
  const path = machine.path("ring.secret");
  await Deno.writeTextFile(path, (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const flags = ["--secret-file", path];
  const server = await prepare(machine, { existing: "7.txt", flags });
  const cases = [["ada", "photos/", 0, "old"], ["bob", "/", names.length, "7.txt"]] as const;
  for (const [user, folder, count, text] of cases) {
    const words = ["key", "add", user, "--write", folder];
    const key = await machine.run([...words, ...server.clientFlags, ...flags]);
    const env = { RING_SECRET: /^password (.*)$/m.exec(key.stdout)?.[1] ?? "" };
    const { stdout } = await machine.run(["put", ...names, ...server.clientFlags], { env });
    assertEquals(stdout.match(/^put /gm)?.length ?? 0, count);
    assertEquals((await server.runClient(["--get", "7.txt", ...flags])).stdout, text);
  }
});

testOnMachine("files from packs are there for S3 and WebDAV, and in a backup", async (machine) => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  assertEquals((await s3({ method: "PUT", target: "/pay" })).status, 200);
  const run = await prepareWithSecret(machine, { folder: "pay", address: ring.server().address });
  await run("put", "pay");
  const listed = await s3({ method: "GET", target: "/pay?list-type=2" });
  assertEquals(textsIn(listed, "Key"), names.toSorted());
  const headers = { "Authorization": `Bearer ${secretKey}`, "Depth": "1" };
  const found = await ask(portOf(ring), { method: "PROPFIND", target: "/pay/", headers });
  assertEquals(found.text.match(/\/pay\/\d+\.txt</g)?.length, names.length);
  // A bucket is private, and so are its new files.
  assertEquals((await ask(portOf(ring), { target: "/pay/7.txt" })).status, 401);
  await run("backup", "nas");
  for (const name of names) {
    assertEquals(Deno.readTextFileSync(machine.path("nas/pay", name)), name);
  }
});

testOnMachine("many small files for a mounted folder go to its bucket", async (machine) => {
  await using store = await startSampleStore();
  await using ring = await startS3Ring();
  const run = await prepareWithSecret(machine, { folder: "films", address: ring.server().address });
  await run("mount", "films/", `s3://127.0.0.1:${store.port}/films`);
  await run("put", "films");
  assertEquals(store.keys.toSorted(), names.toSorted());
});
