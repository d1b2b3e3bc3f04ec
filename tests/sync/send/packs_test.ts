import { assertEquals } from "@std/assert";
import type { KeptFile, RingClient, SmallFile } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { UploadLimit } from "../../../lib/client/upload_limit.ts";
import { packedBytesMax, packedFilesMax } from "../../../lib/ring/file_record.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { bytesAfter, bytesAtFirst, putPacks } from "../../../lib/sync/send/packs.ts";
import type { Upload } from "../../../lib/sync/send/step.ts";
import { needs } from "../../support/permission.ts";

/** Uploads files with these sizes. `refuse` returns why the server refuses a pack. */
async function putAll(
  sizes: readonly number[],
  { refuse = () => undefined }: { refuse?: (names: readonly string[]) => RingError | undefined } = {},
): Promise<{ packs: readonly (readonly string[])[]; left: readonly string[] }> {
  const directory = await Deno.makeTempDir({ prefix: "ring-test-" });
  const packs: (readonly string[])[] = [];
  const putPack = (files: readonly SmallFile[]): Promise<readonly KeptFile[]> => {
    const names = files.map(({ name }) => name);
    const error = refuse(names);
    if (error !== undefined) return Promise.reject(error);
    packs.push(names);
    return Promise.resolve(files.map(({ body }) => ({ sha256: sha256Of(body), contentType: "", modified: 0 })));
  };
  try {
    const tasks = await Promise.all(sizes.map(async (size, index): Promise<Upload> => {
      const path = `${directory}/${index}`;
      await Deno.writeFile(path, new Uint8Array(size));
      return { type: "upload", path, name: `${index}`, size };
    }));
    const client = { closed: false, putPack } as unknown as RingClient;
    const done: string[] = [];
    await putPacks(client, tasks, { limit: new UploadLimit(), done: ({ name }) => done.push(name) });
    assertEquals(done.toSorted(), packs.flat().toSorted());
    return { packs, left: tasks.map(({ name }) => name).filter((name) => !done.includes(name)) };
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

const permissions = needs("read", "write");

Deno.test({
  name: "small files are sent together, and large ones are left",
  ...permissions,
  async fn() {
    const count = packedFilesMax + 3;
    const sizes = [100_000, ...Array<number>(count).fill(10), 70_000];
    const { packs, left } = await putAll(sizes);
    assertEquals(packs.map(({ length }) => length), [packedFilesMax, 3]);
    assertEquals(left, ["0", `${count + 1}`]);
  },
});

Deno.test({
  name: "the files of a pack that is refused are left, and so are all later ones if a key is the reason",
  ...permissions,
  async fn() {
    const sizes = Array<number>(30).fill(60_000);
    const refuse = (kind: "forbidden" | "unknown") => (names: readonly string[]) =>
      names.includes("0") ? new RingError(kind, "No.") : undefined;
    const { packs, left } = await putAll(sizes, { refuse: refuse("unknown") });
    assertEquals([packs.flat().length, left], [29, ["0"]]);
    const forbidden = await putAll(sizes, { refuse: refuse("forbidden") });
    assertEquals(forbidden.left.includes("29"), true);
  },
});

Deno.test("packs grow while the ring answers quickly, and not on a link with 1 Mbit/s", () => {
  let bytes = bytesAtFirst;
  assertEquals(bytesAfter(bytes, bytes / 125), bytesAtFirst);
  for (let answers = 0; answers < 10; answers++) bytes = bytesAfter(bytes, 5);
  assertEquals(bytes, packedBytesMax);
});

Deno.test("the kept bytes of a file that has gone since are not sent", permissions, async () => {
  const content = { body: new Uint8Array(1) };
  const tasks = ["same", "gone"].map((name): Upload => {
    const expected = { sha256: sha256Of(content.body), isUnchanged: () => name === "same" };
    return { type: "upload", name, path: `/no such folder/${name}`, size: 1, content, expected };
  });
  const sent: string[] = [];
  const putPack = (files: readonly SmallFile[]) => {
    sent.push(...files.map(({ name }) => name));
    return Promise.resolve([]);
  };
  const client = { closed: false, putPack } as unknown as RingClient;
  await putPacks(client, tasks, { limit: new UploadLimit(), done: () => {} });
  assertEquals(sent, ["same"]);
});
