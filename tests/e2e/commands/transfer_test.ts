/** Files that are uploaded to one server and downloaded from another: small, large, empty and many. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { withoutPlace } from "../ring_process.ts";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { getText, putText } from "../direct_client.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { shareRing, testOnMachine } from "../test_on_machine.ts";

const testOnRing = shareRing(3);

const testFiles = fileURLToPath(new URL("../../../test_files", import.meta.url));

testOnRing(
  "a file that is uploaded to one of three servers can be downloaded from each",
  async ({ machine, servers, first, third }) => {
    await Deno.writeTextFile(machine.path("a.txt"), "Hello\n");
    const put = await first.runClient(["--put", "a.txt"]);
    const place = `http://${machine.ip}:8043/a.txt`;
    assertEquals([put.code, put.stdout, put.stderr], [...[0, `put a.txt 6 B, 3 copies\n${place}\n`, ""]]);
    const again = await first.runClient(["--put", "a.txt"]);
    assertMatch(again.stdout, /copies\nto undo this: ring undo \w{10}\nhttp/);
    for (const server of servers) assertEquals(await getText(server, "a.txt"), "Hello\n");
    const got = await third.runClient(["--get", "a.txt"]);
    assertEquals([got.code, got.stdout, got.stderr], [0, "Hello\n", ""]);
  },
);

testOnRing(
  "an uploaded folder keeps its relative names, and can be downloaded completely",
  async ({ machine, first, second }) => {
    const put = await first.runClient(["--put", testFiles]);
    const names = await filesIn(testFiles);
    assertEquals([put.code, put.stderr], [0, ""]);
    const lines = withoutPlace(put.stdout).trimEnd().split("\n");
    assertEquals(lines.pop()?.replace(/, .*/, ""), `${names.length} files`);
    assertEquals(lines.map((line) => line.split(" ")[1]).toSorted(), names);
    assert(lines.every((line) => line.endsWith(", 3 copies")), withoutPlace(put.stdout));
    assertEquals((await second.runClient(["--list"])).stdout, names.map((n) => `${n}\n`).join(""));
    assertEquals((await second.runClient(["--get", "/", "-o", "all"])).code, 0);
    for (const name of names) {
      const [got, expected] = await Promise.all([
        Deno.readFile(machine.path("all", name)),
        Deno.readFile(join(testFiles, name)),
      ]);
      assertEquals(sha256(got), sha256(expected), name);
    }
  },
);

testOnRing("--put - --as NAME uploads stdin", async ({ first, second }) => {
  const put = await first.runClient(["--put", "-", "--as", "notes/x"], { stdin: "from a pipe" });
  assertEquals(withoutPlace(put.stdout), "put notes/x 11 B, 3 copies\n");
  assertEquals((await second.runClient(["--get", "notes/x"])).stdout, "from a pipe");
});

testOnRing("an empty file can be uploaded and downloaded", async ({ machine, first, second }) => {
  await Deno.writeTextFile(machine.path("empty"), "");
  assertEquals(withoutPlace((await first.runClient(["--put", "empty"])).stdout), "put empty 0 B, 3 copies\n");
  const got = await second.runClient(["--get", "empty", "-o", "copy"]);
  assertEquals([got.code, got.stdout], [0, "got empty 0 B, in copy\n"]);
  assertEquals((await Deno.stat(machine.path("copy"))).size, 0);
});

const oddNames = ["two words.txt", "Grüße/日本語 🎉.html", "-dash"];
testOnRing(
  "file names may contain spaces, letters of any script, and a dash at the beginning",
  async ({ first, second }) => {
    for (const name of oddNames) {
      const put = await first.runClient(["--put", "-", `--as=${name}`], { stdin: name });
      assertEquals([withoutPlace(put.stdout), put.stderr], [`put ${name} ${size(name)} B, 3 copies\n`, ""]);
      assertEquals((await second.runClient([`--get=${name}`])).stdout, name);
    }
    const listed = (await second.runClient(["--list"])).stdout;
    assertEquals(listed, oddNames.toSorted().map((name) => `${name}\n`).join(""));
    const deleted = await second.runClient([`--delete=${oddNames[0]}`]);
    assertEquals(withoutPlace(deleted.stdout), `deleted ${oddNames[0]}, 3 servers\n`);
  },
);

testOnRing("a binary file of more than 64 KiB is printed unchanged on stdout", async ({ machine, first, second }) => {
  const bytes = sampleBytes(64 * 1024 + 1);
  await Deno.writeFile(machine.path("b.bin"), bytes);
  assertEquals((await first.runClient(["--put", "b.bin"])).code, 0);
  const got = await second.runClient(["--get", "b.bin"]);
  assertEquals(sha256(got.bytes), sha256(bytes));
});

testOnRing(
  "a file of 40 MiB can be uploaded to one server, and downloaded from another",
  async ({ machine, first, third }) => {
    const bytes = sampleBytes(40 * 1024 * 1024);
    await Deno.writeFile(machine.path("large.bin"), bytes);
    const put = await first.runClient(["--put", "large.bin"]);
    assertEquals([withoutPlace(put.stdout), put.stderr], ["put large.bin 41.9 MB, 3 copies\n", ""]);
    const got = await third.runClient(["--get", "large.bin", "-o", "copy.bin"]);
    assertEquals([got.stdout, got.stderr], ["got large.bin 41.9 MB, in copy.bin\n", ""]);
    assertEquals(sha256(await Deno.readFile(machine.path("copy.bin"))), sha256(bytes));
  },
);

testOnMachine("a server that has just joined can return small and large files", async (machine) => {
  const first = await machine.startServer();
  const bytes = sampleBytes(8 * 1024 * 1024);
  await putText(first, "small");
  await first.runClient(["--put", "-", "--as", "large"], { stdin: bytes });
  const second = await machine.startServer(["--prev-port", "4043"]);
  const [small, large] = await Promise.all([
    second.runClient(["--get", "small"]),
    second.runClient(["--get", "large"]),
  ]);
  assertEquals([small.code, small.stdout, small.stderr], [0, "small", ""]);
  assertEquals(sha256(large.bytes), sha256(bytes), large.stderr);
});

testOnRing("clients of all servers get the right answers at the same time", async ({ servers }) => {
  const names = Array.from({ length: 9 }, (_, index) => `file-${index}`);
  const copies = await Promise.all(
    servers.flatMap((server, index) =>
      names.slice(3 * index, 3 * index + 3).map((name) => putText(server, name, `I am ${name}`))
    ),
  );
  assertEquals(copies, names.map(() => 3));
  for (const server of servers) {
    const texts = await Promise.all(names.map((name) => getText(server, name)));
    assertEquals(texts, names.map((name) => `I am ${name}`));
  }
});

/** The sorted relative paths of all files in a folder. */
async function filesIn(folder: string, prefix = ""): Promise<string[]> {
  const names: string[] = [];
  for await (const entry of Deno.readDir(join(folder, prefix))) {
    const name = `${prefix}${entry.name}`;
    if (entry.isDirectory) names.push(...await filesIn(folder, `${name}/`));
    else names.push(name);
  }
  return names.toSorted();
}

function size(text: string): number {
  return new TextEncoder().encode(text).length;
}
