/** A server puts a body together from the parts that it has, and fetches only the rest. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { partName } from "../../../../lib/protocol/internal_files/names.ts";
import { withFacts } from "../../../../lib/protocol/records/facts.ts";
import { BodyTransfers } from "../../../../lib/server/peers/bodies/body_transfers.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { MemberList } from "../../../../lib/server/peers/member_list.ts";
import { Refusals } from "../../../../lib/status/traffic/activity.ts";
import { MemoryStore } from "../../../../lib/storage/memory/memory_store.ts";
import { recordOf, upload } from "../../../storage/sample.ts";
import { testWithNet } from "../../../support/permission.ts";
import { FakeSource } from "../../fake_source.ts";

const partBytes = 100_000;
const parts = [1, 2, 3].map((number) => new Uint8Array(partBytes).fill(number));
const [first, second, third] = parts;
const whole = new Uint8Array(Buffer.concat(parts));

for (
  const { what, here, offsets } of [
    { what: "all parts", here: parts, offsets: [] },
    { what: "a gap after the first part", here: [first, undefined, third], offsets: [partBytes] },
    { what: "no part", here: [], offsets: [0] },
    { what: "another first part", here: [third, second], offsets: [2 * partBytes, 0] },
    { what: "other parts of the same size", here: [third, second, first], offsets: [0] },
  ]
) {
  testWithNet(`a server with ${what} asks for a joined object from the bytes [${offsets}] on`, async () => {
    const record = { ...recordOf("docs/a", { body: whole }), more: withFacts(undefined, { joins: "id" }) };
    const asked: number[] = [];
    await using source = new FakeSource(new Map([[record.sha256, whole]]), async (connection) => {
      while (await connection.nextFetch() !== undefined) {
        asked.push(connection.offset);
        await connection.answerRest(record.sha256);
      }
    });
    const store = new MemoryStore();
    const options = { self: store.id, boot: "1", store, dialler: new Dialler(), refusals: new Refusals() };
    const transfers = new BodyTransfers({ ...options, members: new MemberList() });
    try {
      for (const [index, body] of here.entries()) {
        if (body === undefined) continue;
        await upload(store, body);
        store.write([{ record: recordOf(partName("id", index + 1), { body }) }]);
      }
      assertEquals(await transfers.fetch({ record, sources: [source.address] }, () => {}), "stored");
      assertEquals([asked, store.hasBody(record.sha256)], [offsets, true]);
    } finally {
      transfers.close();
    }
  });
}
