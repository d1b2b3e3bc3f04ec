/** The permissions of writes at a server that may lack files, and on the records of older releases. */
import { assert, assertEquals } from "@std/assert";
import { KeptPermissions } from "../../../lib/files/access/kept_permissions.ts";
import { findNewest } from "../../../lib/files/access/newest_records.ts";
import { markerNameOf } from "../../../lib/protocol/internal_files/marker.ts";
import { factOf, withFacts } from "../../../lib/protocol/records/facts.ts";
import { withName } from "../../../lib/protocol/records/name.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { bytesOf, inline, tombstone } from "../../storage/sample.ts";
import { FakeBackend } from "../../web/fake_backend.ts";

const more = withFacts(undefined, { acl: "private" });

/** A server without files, which lists those of another one. Also returns the queries that it sends. */
function joining(records: readonly FileRecord[]) {
  const [backend, other] = [new FakeBackend(), new MemoryStore("e".repeat(32))];
  other.write(records.map((record) => record.deleted ? { record } : { record, body: bytesOf(1) }));
  const queries: unknown[] = [];
  backend.isCurrent = false;
  backend.list = (query) => {
    queries.push(query);
    return Promise.resolve(other.scan({ ...query, tombstones: query.tombstones === true }));
  };
  return { backend, queries };
}

function fileOf(name: string): FileRecord {
  return inline(name, { body: bytesOf(1) }).record;
}

Deno.test("a server that lacks files finds the records of a change in few pages", async () => {
  const names = Array.from({ length: 3000 }, (_, index) => `é/${String(index).padStart(4, "0")}`);
  const { backend, queries } = joining(names.map(fileOf));
  const wanted = [...names.slice(0, 600), "é/2999", "é/new"];
  const newest = await findNewest(backend, wanted.map((name) => withName({ name })));
  assert(typeof newest === "function");
  assertEquals(wanted.filter((name) => newest(name) === undefined), ["é/new"]);
  assertEquals(queries.length, 4);
});

Deno.test("a write at a server that lacks files stays as private as the name is at the others", async () => {
  const { backend } = joining([
    { ...fileOf("closed"), more },
    { ...tombstone("deleted", 1).record, more },
    fileOf("open"),
  ]);
  const { sha256, size } = inline("", { body: bytesOf(2) }).record;
  const lines = ["closed", "deleted", "open"].map((name) => ({ name, sha256, size }));
  const kept = await new KeptPermissions(backend, { hasSecret: true }).ofChange(lines);
  const acls = "files" in kept && kept.files.map((line) => factOf(line, "acl"));
  assertEquals(acls, ["private", "private", undefined]);
});

Deno.test("a private folder that an older release has deleted returns only if it is empty", async () => {
  const backend = new FakeBackend();
  for (const folder of ["empty/", "site/"]) {
    backend.store.write([{ record: { ...tombstone(markerNameOf(folder), 1).record, more } }]);
  }
  const { sha256, size } = backend.put("site/index.html", "public since");
  const lines = ["empty/a", "site/a"].map((name) => ({ name, sha256, size }));
  const kept = await new KeptPermissions(backend, { hasSecret: true }).ofChange(lines);
  assertEquals("files" in kept && kept.madePrivate, ["empty/"]);
});
