/** Records of the maximum length: lists of them still fit in a message. */
import { assert, assertEquals } from "@std/assert";
import { contentTypeLengthMax } from "../../../lib/protocol/field.ts";
import { encodeMessage } from "../../../lib/protocol/wire/messages.ts";
import { type FileRecord, moreBytesMax, nameBytesMax } from "../../../lib/ring/file_record.ts";
import { membersMax } from "../../../lib/ring/membership/member.ts";
import { visitsMax } from "../../../lib/ring/message.ts";
import { writesMax } from "../../../lib/ring/replication/writes.ts";
import { startServer } from "../../../lib/server/server.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { circle, digests, member } from "../../protocol/sample.ts";
import { inline } from "../../storage/sample.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const count = 300;

/** A record in which every character has to be escaped. */
function longRecord(n: number): FileRecord {
  const { record } = inline("", { stamp: n + 1, body: new Uint8Array(0) });
  const name = `${n}`.padEnd(nameBytesMax, '"');
  const more = `{"what":"${'\\"'.repeat((moreBytesMax - 12) / 2)}"}`;
  return { ...record, name, contentType: '"'.repeat(contentTypeLengthMax), more };
}

Deno.test("a FORWARD fits in a frame with as many long records as it may have", () => {
  const records = Array.from({ length: writesMax }, (_, n) => longRecord(n));
  const { id } = member;
  const { head } = encodeMessage({
    type: "FORWARD",
    from: id,
    to: id,
    hop: 1,
    circle: { ...circle, visited: Array(visitsMax).fill({ id, deed: "skipped", by: id }) },
    errand: { type: "WRITE", records, holder: id, list: digests, upload: "u" },
    members: Array(membersMax).fill(member),
  });
  assert(head.length > 500_000);
});

Deno.test({
  name: "a server with many long records lists them, and a newcomer gets them all",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size: 0 });
    const directory = await Deno.makeTempDir({ prefix: "ring-test-" });
    ring.directories.push(directory);
    const records = Array.from({ length: count }, (_, n) => longRecord(n));
    const store = openDiskStore(directory);
    store.write(records.map((record) => ({ record })));
    store.close();
    ring.servers.push(await startServer({ ip, port: 0, dataDirectory: () => directory }));
    await untilAlive(ring.server().address, 1);
    ring.servers.push(await startServer({ ip, port: 0, previous: ring.server().address }));
    await untilAlive(ring.server(1).address, 2);
    for (const index of [0, 1]) {
      const files = await filesAt(ring, index);
      assertEquals(files.length, count);
      assertEquals(new Set(files.map(({ more }) => more)), new Set([longRecord(0).more]));
    }
  },
});

/** All files that a server lists, page by page. */
async function filesAt(ring: Ring, index: number): Promise<readonly FileRecord[]> {
  using wire = await ring.connect(index);
  const files: FileRecord[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const answer = await wire.ask({ type: "LIST", after });
    assert(answer.type === "LIST");
    files.push(...answer.files);
    after = answer.next;
  }
  return files;
}
