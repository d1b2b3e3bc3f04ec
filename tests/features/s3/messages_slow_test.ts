/** The XML that clients send and get: its limits, and characters that it cannot have. */
import { parseXml } from "@rgrove/parse-xml";
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { joinText } from "../../../lib/runtime/joined_text.ts";
import { releaseReply } from "../../../lib/web/http/reply.ts";
import { MessageBudget, MessageShare } from "../../../lib/features/s3/message_budget.ts";
import { S3Error } from "../../../lib/features/s3/s3_error.ts";
import { partsIn } from "../../../lib/features/s3/upload_messages.ts";
import { testWithNet } from "../../support/permission.ts";
import { clientOf, startS3Ring, textsIn } from "./s3_ring.ts";

function deletion(content: string) {
  return { method: "POST", target: "/data?delete", body: `<Delete>${content}</Delete>` };
}

testWithNet("a deletion can list 1,000 long keys, and any larger document is refused", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/data" });
  const keys = Array.from({ length: 1000 }, (_, index) => String(index).padEnd(1024, "k"));
  const answer = await s3(deletion(keys.map((key) => `<Object><Key>${key}</Key></Object>`).join("\n")));
  assertEquals([parseXml(answer.text).root?.name, textsIn(answer, "Key")], ["DeleteResult", keys]);
  assertStringIncludes((await s3(deletion("<a/>".repeat(1_000_000)))).text, "more than 12,000 elements");
  const long = await s3(deletion(`<Object><Key>${"k".repeat(5000)}</Key></Object>`));
  assertEquals(textsIn(long, "Code"), ["KeyTooLongError"]);
  assertEquals(textsIn(await s3({ target: "/data", body: " ".repeat(65 * 1024) }), "Code"), ["EntityTooLarge"]);
});

testWithNet("long lists return their part of the budget, whether they succeed or fail", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/data" });
  const padding = " ".repeat(4_000_000);
  for (let count = 0; count < 5; count++) {
    assertEquals((await s3(deletion(`<Object><Key>a</Key></Object>${padding}`))).status, 200);
    assertEquals((await s3(deletion(padding))).status, 400);
  }
});

Deno.test("while the budget is used up, only long lists are refused", async () => {
  const budget = new MessageBudget();
  const read = async (bytes: number) => {
    const share = new MessageShare(budget);
    await joinText(share.count(ReadableStream.from([new Uint8Array(bytes)])));
    return share.holdFor({});
  };
  const unsent = await read(16 * 1024 ** 2);
  await assertRejects(() => read(65 * 1024), S3Error, "try again");
  await read(64 * 1024);
  releaseReply(unsent);
  releaseReply(await read(65 * 1024));
  assertEquals(budget.heldBytes, 0);
});

Deno.test("a list can have 10,000 parts with all kinds of checksums", () => {
  const sums = ["CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"].map((name) => `<Checksum${name}/>`).join("");
  const parts = Array.from(
    { length: 10_000 },
    (_, index) => `<Part xmlns="u:1"><PartNumber>${index + 1}</PartNumber><ETag>&quot;a&quot;</ETag>${sums}</Part>`,
  );
  assertEquals(partsIn(`<a>${parts.join("\n")}</a>`).at(-1), { number: 10_000, etag: "a", sums: new Map() });
  assertThrows(() => partsIn(`<a>${"<Part/>".repeat(20_001)}</a>`), S3Error);
  assertThrows(() => partsIn(`<a>${"<a/>".repeat(120_000)}</a>`), Error, "more than 120,000 elements");
});

testWithNet("keys with characters that XML cannot have give valid lists, whose pages skip no key", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/data" });
  const keys = ["a\x01", "ab", "a\ufffe", "a\uffff", "b"];
  const shown = ["a\ufffd{0001}", "ab", "a\ufffd{FFFE}", "a\ufffd{FFFF}", "b"];
  const valid = async (call: Parameters<typeof s3>[0]) => {
    const answer = await s3(call);
    parseXml(answer.text);
    return answer;
  };
  for (const key of keys.map(encodeURIComponent)) {
    await valid(`/data/${key}`);
    await s3({ method: "PUT", target: `/data/${key}`, body: "1" });
    await valid({ method: "POST", target: `/data/${key}?uploads` });
  }
  const lists = ["max-keys=1&marker", "versions&max-keys=1&key-marker", "uploads&max-uploads=1&key-marker"];
  for (const query of [...lists, "list-type=2&max-keys=1&start-after"]) {
    const listed: string[] = [];
    for (const _ of keys) {
      listed.push(...textsIn(await valid(`/data?${query}=${encodeURIComponent(listed.at(-1) ?? "")}`), "Key"));
    }
    assertEquals(listed, shown, query);
  }
  for (const query of ["", "versions&", "uploads&"]) {
    assertEquals(textsIn(await valid(`/data?${query}encoding-type=url`), "Key").map(decodeURIComponent), keys);
  }
  const forRclone = await s3({ target: "/data", headers: { "user-agent": "rclone/v1.60.1" } });
  assertEquals(textsIn(forRclone, "Key"), ["a&#1;", "ab", "a&#65534;", "a&#65535;", "b"]);
});
