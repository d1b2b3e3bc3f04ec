/** The comparison of the records in some places. */
import { assert, assertEquals } from "@std/assert";
import { type FileRecord, pageRecordsMax } from "../../lib/ring/file_record.ts";
import { type ComparedStore, comparePage, pageDigests } from "../../lib/storage/compared_pages.ts";
import { MemoryStore } from "../../lib/storage/memory/memory_store.ts";
import { replaceMethod } from "../server/double.ts";
import fc from "../support/property.ts";
import { tombstone } from "./sample.ts";

const places = ["www/", "_headers", "www-2/", "www"];

function storeWith(stamps: Iterable<readonly [string, number]>): MemoryStore {
  const store = new MemoryStore();
  store.write([...stamps].map(([name, stamp]) => tombstone(name, stamp)));
  return store;
}

/** The pages with which `source` answers. */
function pull(asker: ComparedStore, { source, limit }: { source: ComparedStore; limit: number }) {
  const answers: (readonly FileRecord[])[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const within = { places, pages: pageDigests(asker, { places, after, limit }) };
    const { records, next } = comparePage(source, { digests: asker.digests(), after, limit, within });
    answers.push(records);
    after = next;
  }
  return answers;
}

Deno.test("the pages have each record in the places that differs, once, and none from elsewhere", () => {
  const inside = [
    "_headers",
    "www",
    ...[..."abcdefghijklä\u{1f600}\uffee"].flatMap((one) => [`www/${one}`, `www-2/${one}`]),
  ];
  const records = fc.array(
    fc.tuple(fc.constantFrom(...inside, "_headers~", "a", "www-3/a"), fc.integer({ min: 1, max: 3 })),
  );
  const property = fc.property(
    fc.subarray(inside),
    records,
    records,
    fc.integer({ min: 1, max: 3 }),
    (names, own, theirs, limit) => {
      const shared = names.map((name) => [name, 1] as const);
      const [asker, source] = [storeWith([...shared, ...own]), storeWith([...shared, ...theirs])];
      const sent = pull(asker, { source, limit }).flat().map(({ name }) => name);
      assertEquals(sent.length, new Set(sent).intersection(new Set(inside)).size);
      for (const name of inside.filter((name) => source.look(name) !== undefined)) {
        assert(sent.includes(name) || asker.look(name)?.stamp === source.look(name)?.stamp, name);
      }
    },
  );
  fc.assert(property);
});

Deno.test("an unchanged site of 2,000 files takes one empty page, and no private record is read", () => {
  const filesIn = (folder: string) => Array.from({ length: 2000 }, (_, index) => [`${folder}${index}`, 1] as const);
  const [asker, source] = [storeWith(filesIn("www/")), storeWith([...filesIn("www/"), ...filesIn("photos/")])];
  using _scan = replaceMethod(source, "scan", (scan) => (query) => {
    assert(places.includes(query.prefix ?? ""));
    return scan.call(source, query);
  });
  assertEquals(pull(asker, { source, limit: pageRecordsMax }), [[]]);
});
