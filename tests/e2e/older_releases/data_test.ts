/** This version can use the data of released versions: files, deletions and ids. */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { sha256 } from "../sample.ts";
import { webUrl } from "../web_front.ts";
import { encodeName, fetchStatus, waitForSameFiles } from "./asking.ts";
import { testReleases, unpackData } from "./release.ts";

testReleases(
  "today's server returns every file that a released server has stored, byte for byte",
  async (machine, { program, release }) => {
    await unpackData(machine, release);
    await copyDirectory(machine.path("ring-data/4043"), machine.path("copy"));
    // Both servers list another member, which is dead because nobody runs it. So they do not form a ring with each
    // other.
    const [then, now] = await Promise.all([
      machine.startServer(["--data", "copy", "--port", "4050"], { program }),
      machine.startServer(["--data", "ring-data/4043"]),
    ]);
    const expected = await readFiles(then);
    assertEquals(expected.size, release === "298c1a5" ? 14 : 13);
    assertEquals(await readFiles(now), expected);
    const [before, after] = await Promise.all([fetchStatus(then), fetchStatus(now)]);
    assertEquals(after.id, before.id);
    assertEquals(after.digest, before.digest, "the digest includes deletions");
  },
);

for (const [order, isNew] of [["first", [true, false]], ["second", [false, true]]] as const) {
  testReleases(
    `a released ring works again after its ${order} server was upgraded`,
    async (machine, { program, release }) => {
      await unpackData(machine, release);
      const [forFirst, forSecond] = isNew.map((isNew) => isNew ? {} : { program });
      const first = await machine.startServer([], forFirst);
      // The servers have other addresses than in their data, so one has to be given the address of the other.
      const second = await machine.startServer(["--port", "4044", "--prev-port", "4043"], forSecond);
      await waitForRing([first, second]);
      await waitForSameFiles([first, second]);
      for (const server of [first, second]) {
        const { members } = await fetchStatus(server);
        assertEquals(members.length, 2, "the servers have kept their ids");
        const files = await readFiles(server);
        assertEquals(files.get("replaced.txt")?.sha256, sha256(new TextEncoder().encode("after")));
        assert(!files.has("deleted while a server was away.txt"));
      }
    },
  );
}

/** The answer to a GET. */
interface Answer {
  readonly type: string;
  readonly sha256: string;
}

/** Downloads every file that a server lists. */
async function readFiles(server: ServerProcess): Promise<ReadonlyMap<string, Answer>> {
  const { files } = await eventually(async () => {
    const response = await fetch(webUrl(server, "_ring/files.json"));
    if (response.ok) return await response.json();
    await response.body?.cancel();
  }, { what: "the list of files" });
  const answers = new Map<string, Answer>();
  for (const { name } of files) {
    const response = await fetch(webUrl(server, encodeName(name)));
    assertEquals(response.status, 200, name);
    const type = response.headers.get("content-type") ?? "";
    const bytes = await response.bytes();
    answers.set(name, { type: isUtf8(bytes) ? type : essenceOf(type), sha256: sha256(bytes) });
  }
  return answers;
}

/** Removes the charset: the release declared every text as UTF-8, which is wrong for texts in other encodings. */
function essenceOf(type: string): string {
  return type.replace(/;.*/, "");
}

function isUtf8(bytes: Uint8Array): boolean {
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    return true;
  } catch (error) {
    if (error instanceof TypeError) return false;
    throw error;
  }
}

async function copyDirectory(from: string, to: string): Promise<void> {
  await Deno.mkdir(to);
  for await (const { name, isDirectory } of Deno.readDir(from)) {
    await (isDirectory ? copyDirectory : Deno.copyFile)(`${from}/${name}`, `${to}/${name}`);
  }
}
