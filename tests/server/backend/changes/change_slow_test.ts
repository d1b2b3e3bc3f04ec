/** Changes of many files at one moment, in rings of real servers. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../../lib/client/client.ts";
import { ChangedError, RingError } from "../../../../lib/client/ring_error.ts";
import { encodeList, recordOfListed } from "../../../../lib/protocol/change_list.ts";
import type { ListedFile } from "../../../../lib/protocol/requests.ts";
import { changeName, inlineBytesMax, packedFilesMax } from "../../../../lib/ring/file_record.ts";
import { openDiskStore } from "../../../../lib/storage/disk/open_disk_store.ts";
import { putStaged } from "../../../storage/change_suite.ts";
import { bytesOf, inline, recordOf } from "../../../storage/sample.ts";
import { eventually } from "../../../support/eventually.ts";
import { needs } from "../../../support/permission.ts";
import { Ring } from "../../ring.ts";
import { Wire } from "../../wire.ts";

const size = 3;
const timeoutMs = 20_000;

function connect(ring: Ring, server: number): Promise<RingClient> {
  return RingClient.connect(ring.server(server % size).address, { timeoutMs });
}

/** Uploads the body of a file to the staging area, and returns its line for the list of a change. */
async function prepare(
  client: RingClient,
  { name, text, replaces = "" }: { name: string; text: string; replaces?: string },
): Promise<ListedFile> {
  const body = new TextEncoder().encode(text);
  const { sha256 = "", contentType = "", modified = 0 } = await client.put(name, {
    size: body.length,
    body,
    beside: true,
  });
  return { name, replaces, sha256, size: body.length, contentType, modified };
}

/** The text of a file, and its stamp; empty if there is none. */
async function read(client: RingClient, name: string): Promise<{ text: string; stamp: string }> {
  try {
    const { answer, body } = await client.get(name);
    const text = new TextDecoder().decode(new Uint8Array((await Array.fromAsync(body)).flatMap((chunk) => [...chunk])));
    return { text, stamp: answer.stamp ?? "" };
  } catch (error) {
    if (error instanceof RingError && error.kind === "notFound") return { text: "", stamp: "" };
    throw error;
  }
}

async function listOf(client: RingClient): Promise<Record<string, string>> {
  const files = await Array.fromAsync(client.list());
  return Object.fromEntries(files.map(({ name, sha256 }) => [name, sha256.slice(0, 8)]));
}

for (const onDisk of [false, true]) {
  Deno.test({
    name: `many files change at one moment, ${onDisk ? "on disk" : "in memory"}`,
    ...needs("net", "read", "write"),
    fn: async () => {
      await using ring = await Ring.start({ size, onDisk });
      const clients = await Promise.all([0, 1, 2].map((server) => connect(ring, server)));
      const [writer] = clients;
      assert(writer !== undefined);
      const names = Array.from({ length: 300 }, (_, i) => `${i % 9}/${i}.html`);
      const [first = "", last = ""] = [names[0], names.at(-1)];
      let isOver = false;
      // After a client has read a file of a change, it reads no older one.
      const readers = clients.map(async (client) => {
        for (let seen = ""; !isOver;) {
          for (const name of [last, first]) {
            const { text } = await read(client, name);
            assert(text.slice(0, 1) >= seen, `${name} is ${text} after ${seen}`);
            seen = text.slice(0, 1);
          }
        }
      });
      let replaces: Readonly<Record<string, string>> = {};
      for (const version of ["1", "2", "3"]) {
        const files = await Promise.all(
          names.map((name, i) =>
            prepare(writer, {
              name,
              text: i === 7 ? version.repeat(inlineBytesMax + 1) : `${version} ${i}`,
              replaces: replaces[name] ?? "",
            })
          ),
        );
        for (const client of clients) assert((await read(client, first)).text < version);
        const { copies, stamp = "" } = await writer.change(files);
        assertEquals(copies, size);
        replaces = Object.fromEntries(names.map((name) => [name, stamp]));
        for (const client of clients) {
          for (const name of [last, first]) {
            assertEquals((await read(client, name)).text.slice(0, 1), version);
          }
        }
      }
      isOver = true;
      await Promise.all(readers);
      await writer.change(names.slice(1).map((name) => ({ name, replaces: replaces[name] ?? "" })));
      const lists = await Promise.all(clients.map(listOf));
      for (const list of lists) assertEquals(Object.keys(list), [first]);
      await eventually(async () => {
        const states = await Promise.all(clients.map((client) => client.status()));
        return new Set(states.map(({ digest }) => digest)).size === 1;
      }, { what: "equal servers" });
      for (const client of clients) client.close();
    },
  });
}

Deno.test({
  name: "if others have changed a file, nothing is changed, and the answer has its name",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size });
    using clients = new DisposableStack();
    const [a, b] = await Promise.all([0, 1].map((server) => connect(ring, server)));
    assert(a !== undefined && b !== undefined);
    for (const client of [a, b]) clients.defer(() => client.close());
    await a.change([await prepare(a, { name: "a", text: "1" }), await prepare(a, { name: "b", text: "1" })]);
    const { stamp } = await read(b, "a");
    const files = ["a", "b"].map((name) => prepare(a, { name, text: "2", replaces: stamp }));
    await b.put("b", { size: 1, body: new TextEncoder().encode("3") });
    const error = await assertRejects(async () => a.change(await Promise.all(files)), ChangedError);
    assertEquals(error instanceof ChangedError && error.changed, ["b"]);
    assertEquals((await read(b, "a")).text, "1");
    // A change may delete a file that was deleted already.
    await b.delete("b");
    await a.change([{ name: "a", replaces: stamp }, { name: "b", replaces: stamp }]);
    assertEquals(await listOf(b), {});
    const conflict = [await prepare(a, { name: "c", text: "1" }), await prepare(a, { name: "c/d", text: "1" })];
    const refused = await assertRejects(() => a.change(conflict), RingError);
    assertEquals(refused.message, 'Cannot change the files: there is a folder "c"');
  },
});

Deno.test({
  name: "counters in several files that clients increase at different servers stay equal",
  ...needs("net"),
  fn: async () => {
    const [writers, countsEach] = [6, 3];
    const names = ["x", "y", "z"];
    await using ring = await Ring.start({ size });
    await Promise.all(Array.from({ length: writers }, async (_, writer) => {
      const client = await connect(ring, writer);
      for (let done = 0; done < countsEach;) {
        const [{ text, stamp } = { text: "", stamp: "" }, ...others] = await Promise.all(
          names.map((name) => read(client, name)),
        );
        // One of the writers sometimes changes a single file.
        if (writer === 0 && others.some((other) => other.text !== text)) continue;
        const next = `${Number(text) + 1}`;
        try {
          const [first, ...rest] = await Promise.all(
            names.map((name) => prepare(client, { name, text: next, replaces: stamp })),
          );
          assert(first !== undefined);
          await client.change([first, ...rest]);
          done++;
        } catch (error) {
          const isExpected = error instanceof RingError && (error.kind === "conflict" || error.kind === "unavailable");
          if (!isExpected) throw error;
        }
      }
      client.close();
    }));
    const client = await connect(ring, 0);
    const counts = await Promise.all(names.map(async (name) => (await read(client, name)).text));
    assertEquals(counts, names.map(() => `${writers * countsEach}`));
    client.close();
  },
});

Deno.test({
  name: "a body in the staging area gets the content type of the file that needs it next",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    const client = await connect(ring, 0);
    const { sha256 = "" } = await prepare(client, { name: "a.json", text: "{}" });
    for (
      const [name, type] of [
        ["a.json", "application/json; charset=utf-8"],
        ["a.txt", "text/plain; charset=utf-8"],
        ["a.mp4", "video/mp4"],
      ] as const
    ) {
      assertEquals((await client.keep(name, sha256))?.contentType, type);
    }
    assertEquals(await client.keep("a.json", "0".repeat(64)), undefined);
    client.close();
  },
});

Deno.test({
  name: "a preview changes nothing until it is published",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size });
    const client = await connect(ring, 0);
    const other = await connect(ring, 1);
    const { sha256 = "" } = await client.change([await prepare(client, { name: "a", text: "1" })], { preview: true });
    assertEquals(await listOf(other), {});
    await assertRejects(() => other.publish("0".repeat(8)), RingError, "there is no preview");
    await other.publish(sha256.slice(0, 12));
    assertEquals((await read(client, "a")).text, "1");
    await assertRejects(() => other.publish(sha256.slice(0, 12)), RingError, "was published already");
    for (const each of [client, other]) each.close();
  },
});

Deno.test({
  name: "after a crash in the middle of a change, a server has all of its files at once",
  ...needs("net", "read", "write"),
  fn: async () => {
    const directory = await Deno.makeTempDir({ prefix: "ring-test-" });
    const names = Array.from({ length: 300 }, (_, i) => `${i}`);
    const [old, body] = [bytesOf(10), bytesOf(20)];
    const store = openDiskStore(directory);
    store.write(names.map((name) => inline(name, { body: old })));
    const files = names.map((name) => ({ name, sha256: putStaged(store, body), size: 20 }));
    const list = encodeList(files);
    const record = { ...recordOf(changeName, { stamp: Date.now(), body: list }), size: list.length };
    putStaged(store, list);
    const listed = files.map((file) => recordOfListed(file, record));
    store.write([{ record, listed }]);
    store.applyChange();
    store.close();
    const ring = await Ring.start({ server: { dataDirectory: () => directory } });
    const client = await connect(ring, 0);
    for (const name of names) assertEquals((await read(client, name)).text.length > 10, true, name);
    client.close();
    await ring[Symbol.asyncDispose]();
    await Deno.remove(directory, { recursive: true });
  },
});

Deno.test({
  name: "a change can use files that were uploaded together",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size, onDisk: true });
    const clients = await Promise.all([0, 1, 2].map((server) => connect(ring, server)));
    const [writer] = clients;
    assert(writer !== undefined);
    const texts = Array.from({ length: packedFilesMax }, (_, i) => `${i}`.repeat(i));
    const files = texts.map((text, i) => ({ name: `${i}.txt`, body: new TextEncoder().encode(text) }));
    const latin = { name: "latin.html", body: new Uint8Array([0xe9, 0x20, 0xe8]) };
    const kept = [...await writer.putPack(files), ...await writer.putPack([latin])];
    await writer.change(
      [...files, latin].map(({ name, body }, i) => ({ name, size: body.length, replaces: "", ...kept[i] })),
    );
    for (const client of clients) {
      for (const i of [0, 1, 100, 255]) {
        assertEquals((await read(client, `${i}.txt`)).text, texts[i]);
      }
      const { answer, body } = await client.get(latin.name);
      await Array.fromAsync(body);
      assertEquals(answer.contentType, "text/html");
      client.close();
    }
  },
});

Deno.test({
  name: "a pack that does not have what it says is refused, and other clients do not notice",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    const { address } = ring.server();
    using other = await Wire.connect(address);
    const body = new Uint8Array(inlineBytesMax + 1);
    const large = { item: "a", size: body.length };
    const cases = [
      [[{ item: "a", size: 2 }], 3, "its files do not have 3 bytes"],
      [[{ item: "a", size: 2 ** 52 }, { item: "b", size: 1 }], 3, '"a" has more than 65536 bytes'],
      [[large], body.length, '"a" has more than 65536 bytes'],
      [Array(5).fill({ item: "a", size: 60_000 }), 300_000, "it has more than 262144 bytes"],
      [[], 0, "it has no files"],
      [Array(packedFilesMax + 1).fill({ item: "a", size: 0 }), 0, "at most 256"],
      [[{ item: "../a", size: 1 }], 1, "may not be a segment"],
      [[{ item: "a", size: -1 }, { item: "b", size: 2 }], 1, "size"],
    ] as const;
    for (const [files, size, reason] of cases) {
      using wire = await Wire.connect(address);
      const message = { type: "PACK", size, files };
      const answer = await wire.ask(message, body.subarray(0, Math.min(size, 3)));
      assert(answer.status === 400 || answer.status === 413, `${answer.status}`);
      assertStringIncludes(JSON.stringify(answer).replaceAll("\\", ""), reason);
    }
    assertEquals((await other.ask({ type: "STATUS" })).status, 200);
  },
});
