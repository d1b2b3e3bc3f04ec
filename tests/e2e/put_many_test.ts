/** `ring put *.txt`: many small files travel in packs, and each still has a result of its own. */
import { assertEquals, assertMatch } from "@std/assert";
import type { Machine, ServerProcess } from "./ring_process.ts";
import { testOnMachine } from "./test_on_machine.ts";
import { webUrl } from "./web_front.ts";

const names = Array.from({ length: 100 }, (_, index) => `${index}.txt`);

/** Writes the local files, and starts a ring of one server that already has the file `existing`. */
async function prepare(
  machine: Machine,
  { existing, flags = [] }: { existing: string; flags?: readonly string[] },
): Promise<ServerProcess> {
  for (const name of names) await Deno.writeTextFile(machine.path(name), name);
  const server = await machine.startServer(flags);
  const put = await server.runClient(["--put", "-", "--as", existing, ...flags], { stdin: "old" });
  assertEquals(put.code, 0, put.stderr);
  return server;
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
  const isPublic = async (name: string) =>
    await (await fetch(webUrl(server, name))).text() === name;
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
