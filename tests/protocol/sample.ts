/** Valid sample messages: one for each message type, and for each variant of a type. */
import type { ClientAnswer, ClientRequest } from "../../lib/protocol/requests.ts";
import { bucketCount, bucketDigits, emptySha256, type FileRecord } from "../../lib/ring/file_record.ts";
import type { Member } from "../../lib/ring/membership/member.ts";
import type { Circle, FetchAnswer, MemberMessage } from "../../lib/ring/message.ts";
import type { BodyMessage, FetchMessage, Survey } from "../../lib/ring/message.ts";

const id = (digit: string) => digit.repeat(32);
const digest = (digit: string) => digit.repeat(64);
const stamp = `0123456789ab-000f-${id("a")}`;
/** The digests of all buckets. Only one bucket has files. */
export const digests = "0123456789abcdef".padEnd(bucketCount * bucketDigits, "0");
const envelope = { from: id("a"), to: id("b") };

export const member: Member = {
  id: id("a"),
  incarnation: 3,
  status: "alive",
  address: "127.0.1.1:4043",
  position: "80ff",
  web: "http://127.0.1.1:8043/",
};

export const record: FileRecord = {
  name: "css/site.css",
  stamp,
  sha256: digest("c"),
  size: 5,
  contentType: "text/css; charset=utf-8",
};

export const tombstone: FileRecord = { name: "old.html", stamp, sha256: "", size: 0, contentType: "", deleted: true };

const version: FileRecord = { ...record, more: '{"by":"10.0.0.7","what":"sync site/"}' };

const survey: Survey = { id: id("a"), list: digest("1"), files: digest("2"), isSettled: true };

export const circle: Circle = {
  creator: id("a"),
  boot: "b00t",
  sequence: 7,
  attempt: 1,
  visited: [{ id: id("a"), deed: "stored" }, { id: id("b"), deed: "passed" }],
};

export const requests: readonly (ClientRequest | BodyMessage | FetchMessage)[] = [
  { type: "GET", item: "index.html" },
  { type: "PUT", item: "index.html", size: 19, contentType: "text/html" },
  { type: "PUT", item: "old.txt", size: 1, modified: 784_111_777_000 },
  { type: "PUT", item: "empty", size: 0 },
  { type: "PUT", item: "new", size: 1, replaces: "" },
  { type: "DELETE", item: "old", replaces: stamp },
  { type: "DELETE", item: "__proto__" },
  { type: "PUT", item: "a", size: 1, command: "mwu5xb9ka0", what: "sync site/" },
  { type: "DELETE", item: "a", command: "mwu5xb9ka0", what: "sync site/" },
  { type: "PUT", item: "a", size: 1, beside: true },
  { type: "PACK", size: 3, files: [{ item: "a", size: 2, modified: 784_111_777_000 }, { item: "b", size: 1 }] },
  { type: "CHANGE", size: 100, deploy: { folder: "docs/", since: stamp } },
  { type: "CHANGE", size: 100, preview: true, command: "mwu5xb9ka0", what: "sync site/" },
  { type: "JUDGE", size: 100, contents: [30, 0], alone: true },
  { type: "JUDGE", size: 0, contents: [], preview: digest("d") },
  { type: "KEEP", item: "a", sha256: digest("d") },
  { type: "PUBLISH", list: "0123456789ab" },
  { type: "LOG" },
  { type: "LOG", before: stamp, limit: 20 },
  { type: "VERSIONS", item: "a" },
  { type: "VERSIONS", item: "a", before: stamp },
  { type: "PLAN", undo: "", after: "" },
  { type: "PLAN", undo: "mwu5xb9ka0", after: "", lost: true, ageMs: 1500 },
  { type: "PLAN", undo: "mwu5", after: "css/a" },
  { type: "PLAN", prefix: "css/", at: 784_111_777_000, after: "" },
  { type: "PLAN", prefix: "css/", at: 784_111_777_000, after: "", partial: true },
  { type: "RESTORE", item: "a", stamp, replaces: "", command: "mwu5xb9ka0", what: "undo" },
  { type: "PURGE", item: "a" },
  { type: "ENDED", after: "784111777000" },
  { type: "LIST", prefix: "css/", after: "css/a" },
  { type: "LIST", prefix: "", after: "", own: true },
  { type: "STATUS" },
  { type: "LEAVE" },
  { type: "LEAVE", safely: true },
  { type: "GC" },
  { type: "VERIFY" },
  { type: "FORGET", member: "127.0.1.1:4044" },
  { type: "BODY", ...envelope, upload: "u1", visited: [id("a"), id("c")], size: 1 << 30 },
  { type: "FETCH", sha256: digest("d") },
  { type: "FETCH", sha256: digest("d"), offset: 65_536 },
];

export const memberMessages: readonly MemberMessage[] = [
  { type: "INSERT", from: id("a"), incarnation: 1, address: "[::1]:4043", position: "" },
  { type: "INSERT", from: id("a"), incarnation: 1, address: "[::1]:4043", position: "20", wall: 1 },
  { type: "INSERTED", ...envelope, stamp: record.stamp, members: [member] },
  { type: "CHECK", ...envelope, sequence: 1, list: digest("1"), files: digest("2"), wall: 0 },
  { type: "CHECKED", ...envelope, sequence: 1, list: digest("1"), files: digest("2"), wall: 0 },
  {
    type: "CHECKED",
    ...envelope,
    sequence: 2,
    list: digest("1"),
    files: digest("2"),
    wall: 1,
    full: true,
    members: [member, { ...member, id: id("b"), status: "dead" }],
  },
  { type: "ASK", ...envelope, suspect: id("c") },
  { type: "VOUCH", ...envelope, suspect: id("c") },
  { type: "UPDATE", ...envelope, hop: 4, circle, stamp: record.stamp, members: [member] },
  {
    type: "FORWARD",
    ...envelope,
    hop: 5,
    circle,
    errand: { type: "WRITE", records: [record], holder: id("a"), list: digest("1"), upload: "u1" },
  },
  {
    type: "FORWARD",
    ...envelope,
    hop: 5,
    circle,
    errand: { type: "WRITE", records: [tombstone], holder: id("a"), list: digest("1") },
    members: [member],
  },
  {
    type: "FORWARD",
    ...envelope,
    hop: 5,
    circle,
    errand: { type: "WRITE", records: [{ ...record, modified: 784_111_777_000 }], holder: id("a"), list: digest("1") },
    body: new Uint8Array([1, 2, 3, 4, 5]),
  },
  {
    type: "FORWARD",
    ...envelope,
    hop: 6,
    circle,
    errand: {
      type: "WRITE",
      records: [{ ...record, size: 0, sha256: emptySha256 }],
      holder: id("a"),
      list: digest("1"),
    },
    body: new Uint8Array(0),
  },
  {
    type: "FORWARD",
    ...envelope,
    hop: 6,
    circle,
    errand: { type: "WRITE", records: [tombstone], holder: id("a"), list: digest("1") },
  },
  { type: "FORWARD", ...envelope, hop: 6, circle, errand: { type: "FIND", item: "a" } },
  {
    type: "FORWARD",
    ...envelope,
    hop: 6,
    circle,
    errand: { type: "FIND", item: "css/site.css", found: { record, holder: id("b") } },
  },
  {
    type: "FORWARD",
    ...envelope,
    hop: 7,
    circle,
    errand: { type: "SURVEY", upTo: stamp, surveys: [survey, { ...survey, id: id("b"), isSettled: false }] },
  },
  { type: "FORWARD", ...envelope, hop: 7, circle, errand: { type: "COLLECT", upTo: stamp, list: digest("1") } },
  { type: "ACK", ...envelope, hop: 4 },
  { type: "REPORT", ...envelope, circle: { creator: id("a"), boot: "b00t", sequence: 7 }, deed: "failed" },
  {
    type: "REPORT",
    ...envelope,
    circle: { creator: id("a"), boot: "b00t", sequence: 7 },
    deed: "stored",
    members: [member],
  },
  { type: "COMPARE", ...envelope, sequence: 1, member, digests, after: "" },
  { type: "COMPARE", ...envelope, sequence: 1, member, digests, after: "css/site.css" },
  { type: "PAGE", ...envelope, sequence: 1, records: [], partial: true },
  { type: "MISSED", ...envelope },
  {
    type: "COMPARE",
    ...envelope,
    sequence: 1,
    member,
    digests,
    after: "",
    within: { places: ["www/"], pages: [record.sha256] },
  },
  { type: "PAGE", ...envelope, sequence: 1, records: [], next: "www/a", firstFilesAt: [member.id] },
  { type: "PAGE", ...envelope, sequence: 1, records: [record, tombstone], next: "old.html" },
  { type: "PAGE", ...envelope, sequence: 1, records: [version] },
  { type: "COMPARE", ...envelope, sequence: 1, member, digests, after: "", due: true },
  { type: "PAGE", ...envelope, sequence: 1, records: [], awaited: [member.id], named: [member.id] },
  { type: "PAGE", ...envelope, sequence: 1, records: [], due: [{ name: record.name, confirmed: record }] },
  { type: "REFUSE", ...envelope, status: 421, intended: id("c"), error: "It is for another." },
  { type: "REFUSE", ...envelope, status: 403, intended: "", error: "You are a stranger." },
  { type: "REFUSE", ...envelope, status: 409, intended: id("b"), uptime: 1, error: "I was first." },
];

export const clientAnswers: readonly ClientAnswer[] = [
  { type: "LEAVE", status: 200 },
  { type: "FORGET", status: 200, id: id("a"), address: "127.0.1.1:4044" },
  { type: "FORGET", status: 404, error: "No member is meant." },
  { type: "GET", item: "css/site.css", status: 200, size: 5, sha256: digest("c"), contentType: "text/css", stamp },
  { type: "GET", item: "a", status: 404, error: 'Cannot get "a": no server has it' },
  { type: "PUT", item: "a", status: 201, sha256: digest("c"), stamp, copies: 3 },
  { type: "DELETE", item: "a", status: 200, copies: 3 },
  { type: "LIST", status: 200, files: [record], next: "css/site.css" },
  {
    type: "STATUS",
    status: 200,
    version: "0.1.0",
    id: id("a"),
    address: "127.0.1.1:4043",
    members: [member, { ...member, full: true }],
    sites: [{ url: "https://example.org/", folder: "" }, { url: "http://[::1]:8043/", folder: "a/" }],
    readOnly: true,
    compared: 256,
    undoBytes: 1_000_000,
    files: 1,
    bytes: 5,
    digest: digest("e"),
  },
  { type: "RESTORE", item: "a", status: 201, sha256: digest("c"), stamp, copies: 3 },
  { type: "PURGE", item: "a", status: 404, error: "Not found." },
  { type: "PACK", status: 200, files: [{ sha256: digest("c"), contentType: "text/css", modified: 784_111_777_000 }] },
  { type: "PACK", status: 507, error: "Full." },
  { type: "JUDGE", status: 200, refusal: "No." },
  { type: "JUDGE", status: 200, opened: { count: 2, names: ["a"] }, closed: { count: 1, names: ["b"] } },
  { type: "KEEP", item: "a", status: 200, sha256: digest("c"), contentType: "text/css" },
  { type: "CHANGE", item: "_ring/change", status: 200, stamp, copies: 2, replaced: 1 },
  { type: "CHANGE", item: "_ring/change", status: 412, changed: ["a", "b"], error: "Changed." },
  {
    type: "LOG",
    status: 200,
    commands: [
      {
        id: "mwu5xb9ka0",
        from: 1,
        until: 2,
        put: 3,
        deleted: 1,
        names: ["a", "b", "c"],
        by: "10.0.0.7",
        what: "sync site/",
      },
      { id: "", from: 0, until: 0, put: 1, deleted: 0, names: ["a"] },
    ],
    keptFrom: 0,
    next: stamp,
  },
  { type: "VERSIONS", status: 200, records: [version, tombstone], next: stamp },
  {
    type: "PLAN",
    status: 200,
    steps: [{ item: "a", replaces: stamp }, { item: "css/site.css", replaces: "", to: version, changed: true }],
    next: "css/site.css",
    command: "mwu5xb9ka0",
    undone: { id: "mwu5xb9ka0", from: 5, until: 7, put: 1, deleted: 1, names: ["a"] },
  },
  { type: "PLAN", status: 404, steps: [], error: "There is no such command." },
  {
    type: "ENDED",
    status: 200,
    versions: [{ record: version, ended: 7 }],
    keptFrom: 5,
    bytes: 263,
    partial: true,
    next: "7-1",
  },
  { type: "GC", status: 200, dropped: 12 },
  { type: "GC", status: 409, error: "A server is missing." },
  { type: "VERIFY", status: 200, checked: 7, damaged: ["a", "b\u0007"], damagedCount: 2, lost: ["a"], lostCount: 1 },
  { type: "VERIFY", status: 503, error: "This server stops." },
  { type: "ERROR", status: 400, error: "Cannot read a frame: it is not valid JSON" },
  { type: "ERROR", status: 503, error: "Try again.", busy: true },
];

export const fetchAnswers: readonly FetchAnswer[] = [
  { type: "FETCH", status: 200, sha256: digest("d"), size: 100_000 },
  { type: "FETCH", status: 200, sha256: digest("d"), size: 34_464, offset: 65_536 },
  { type: "FETCH", status: 404, sha256: digest("d"), error: "It is not here." },
];
