import { assertEquals, assertThrows } from "@std/assert";
import {
  decodeList,
  encodeList,
  listBytesMax,
  ListDecoder,
  listedFilesMax,
  recordOfListed,
} from "../../lib/protocol/change_list.ts";
import { factsWithoutOrigin } from "../../lib/protocol/records/origin.ts";
import type { ListedFile } from "../../lib/protocol/requests.ts";
import { decodeIncoming } from "../../lib/protocol/wire/messages.ts";
import { ProtocolError } from "../../lib/protocol/wire/protocol_error.ts";
import { changeName } from "../../lib/ring/file_record.ts";
import { bytesOf, recordOf } from "../storage/sample.ts";

const change = recordOf(changeName, { body: bytesOf(1) });
const more = '{"by":"10.0.0.7","command":"0123456789","what":"move a/ to b/"}';

/** The record that every server makes from a line of the list. */
function recordIn(file: ListedFile) {
  const [listed = file] = decodeList(encodeList([file]));
  return recordOfListed(listed, { ...change, more });
}

Deno.test("a listed file keeps its facts, and gets the origin of the change", () => {
  const old = { more: '{"acl":"private","by":"10.0.0.8","etag":"1","what":"aws"}' };
  const facts = factsWithoutOrigin(old);
  assertEquals(facts, '{"acl":"private","etag":"1"}');
  const merged = `{"acl":"private",${more.slice(1, -1).replace(',"what"', ',"etag":"1","what"')}}`;
  assertEquals(recordIn({ name: "a", ...facts && { more: facts } }).more, merged);
  assertEquals(recordIn({ name: "a" }).more, more);
  assertEquals(factsWithoutOrigin({ more }), undefined);
});

Deno.test("facts that would be too long in a record are refused", () => {
  for (const value of [`"${"x".repeat(3900)}"`, `[${Array(600).fill("1e20").join(",")}]`]) {
    const file = { name: "a", more: `{"a":${value}}` };
    assertThrows(() => recordIn(file), ProtocolError, "it has more than 3800 bytes");
  }
  const longest = { name: "a", more: `{"a":"${"x".repeat(3792)}"}` };
  assertEquals(recordIn(longest).more?.length, 3800 + more.length - 1);
});

Deno.test("a long list is decoded in pieces, without a difference", () => {
  const files = Array.from({ length: 5000 }, (_, i) => ({ name: `${"é".repeat(i % 100)}${i}` }));
  assertEquals([...decodeList(encodeList(files))], files);
});

Deno.test("a list is decoded in chunks of any length, without a difference", () => {
  const files: ListedFile[] = ["a", "é".repeat(40), "😀"].map((name) => ({ name, replaces: "" }));
  for (const bytes of [encodeList(files, {}), encodeList(files).subarray(0, -1)]) {
    for (let length = 1; length <= bytes.length; length++) {
      const decoder = new ListDecoder();
      const decoded: ListedFile[] = [];
      for (let at = 0; at < bytes.length; at += length) {
        decoded.push(...decoder.decode(bytes.subarray(at, at + length)));
      }
      assertEquals([...decoded, ...decoder.end()], files);
    }
  }
});

Deno.test("an error in a list names the line, also in the list of a preview", () => {
  const [first, second] = [{ name: "a" }, { name: "b", sha256: "0" }];
  const decode = (bytes: Uint8Array) => [...decodeList(bytes)];
  const refused = (bytes: Uint8Array, message: string) => assertThrows(() => decode(bytes), ProtocolError, message);
  refused(encodeList([first, second]), "line 2");
  refused(encodeList([first, second], { files: 2 }), "line 3");
  assertEquals(decode(encodeList([first], { files: 1 })), [first]);
});

Deno.test("the number of files in a change and the size of its list are limited", () => {
  const list = encodeList(Array.from({ length: listedFilesMax + 1 }, () => ({ name: "a" })));
  assertThrows(() => [...decodeList(list)], ProtocolError, "more than 100000 files at once");
  const size = listBytesMax + 1;
  const decode = () => decodeIncoming({ type: "CHANGE", size }, size);
  assertThrows(decode, ProtocolError, "the limit is 67108864");
});

Deno.test("a list names the same users once, however many files they may read", () => {
  const [many, few] = [500, 1].map((length) => Array.from({ length }, () => "a".repeat(64)));
  const files: ListedFile[] = [many, many, undefined, many, few, many, many].map((users, index) => ({
    name: `club/${index}`,
    readers: { place: "club/", ...(users && { users }) },
  }));
  const list = encodeList(files);
  assertEquals([...decodeList(list)], files);
  assertEquals(Math.round(list.length / (500 * 67)), 2);
});
