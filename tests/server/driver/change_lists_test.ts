/** How a server compares the list of a change with its store. */
import { assert, assertEquals } from "@std/assert";
import { encodeList } from "../../../lib/protocol/change_list.ts";
import { changeName } from "../../../lib/ring/file_record.ts";
import { FileVersions } from "../../../lib/server/driver/file_versions.ts";
import { ChangeLists } from "../../../lib/server/driver/change_lists.ts";
import { BytesReader, sha256Of } from "../../../lib/storage/body.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { countCalls, longestTurn } from "../../support/longest_turn.ts";

Deno.test("a change is written without another look at files that were compared", async () => {
  const store = new MemoryStore();
  const lists = new ChangeLists(store, undefined, { versions: new FileVersions() });
  try {
    const writer = store.createBody();
    await writer.write(encodeList([{ name: "a", replaces: "" }, { name: "b", replaces: "" }]));
    const list = await writer.commit();
    await lists.check({ list, sources: [] });
    store.look = () => assertUnreachable();
    const openBody = store.openBody.bind(store);
    store.openBody = (sha256) => sha256 === list.sha256 ? assertUnreachable() : openBody(sha256);
    const stamp = "019b00000000-0000-00000000000000000000000000000000";
    const prepared = await lists.prepare({ record: { name: changeName, stamp, ...list, contentType: "" } });
    assert(!("outcome" in prepared));
    assertEquals(prepared.listed.map(({ name }) => name), ["a", "b"]);
  } finally {
    store.close();
  }
});

function assertUnreachable(): never {
  throw new Error("This was read already");
}

Deno.test("a list is compared again only after one of its files has changed", async () => {
  const store = new MemoryStore();
  const versions = new FileVersions();
  const lists = new ChangeLists(store, undefined, { versions });
  try {
    const writer = store.createBody();
    await writer.write(encodeList([{ name: "a", replaces: "" }, { name: "b", replaces: "" }]));
    const list = await writer.commit();
    const looked: string[] = [];
    const look = store.look.bind(store);
    store.look = (name) => {
      looked.push(name);
      return look(name);
    };
    const check = async () => {
      looked.length = 0;
      const { changed } = await lists.check({ list, sources: [] });
      return { changed, looked: [...looked] };
    };
    // Two claims at once share one comparison.
    const [first, second] = await Promise.all([check(), check()]);
    assertEquals([first.changed, second.changed], [[], []]);
    versions.noteChange([{ name: "c", isFile: true }]);
    assertEquals(await check(), { changed: [], looked: [] });
    const stamp = "019b00000000-0000-00000000000000000000000000000000";
    store.write([{ record: { name: "a", stamp, sha256: "", size: 0, contentType: "" } }]);
    versions.noteChange([{ name: "a", isFile: true }]);
    assertEquals(await check(), { changed: ["a"], looked: ["a"] });
  } finally {
    store.close();
  }
});

Deno.test("a server without room for a list still compares it, so it holds up no change", async () => {
  const store = new MemoryStore();
  const body = encodeList([{ name: "a", replaces: "" }, { name: "b", replaces: "" }]);
  const list = { sha256: sha256Of(body), size: body.length };
  const lists = new ChangeLists(store, {
    fetch: () => Promise.resolve({ ok: false, lacksRoom: true }),
    open: () => Promise.resolve(new BytesReader(body)),
  });
  try {
    const stamp = "019b00000000-0000-00000000000000000000000000000000";
    store.write([{ record: { name: "b", stamp, sha256: "", size: 0, contentType: "" } }]);
    const { changed, names } = await lists.check({ list, sources: ["10.0.0.1:4043"] });
    assertEquals([changed, names], [["b"], new Set(["a", "b"])]);
    assertEquals(store.hasBody(list.sha256), false);
  } finally {
    store.close();
  }
});

Deno.test("a long list is prepared in short turns, with its records sorted for the store", async () => {
  const store = new MemoryStore();
  try {
    const names = Array.from({ length: 300 }, (_, n) => `${999 - n}`);
    const writer = store.createBody();
    await writer.write(encodeList(names.map((name) => ({ name }))));
    const list = await writer.commit();
    const stamp = "019b00000000-0000-00000000000000000000000000000000";
    const longest = await longestTurn(async (step) => {
      countCalls(store, "look", step);
      const prepared = await new ChangeLists(store).prepare({
        record: { name: changeName, stamp, ...list, contentType: "" },
      });
      assert(!("outcome" in prepared));
      const sorted = prepared.pending?.scan({ limit: 1000, tombstones: true }, () => []);
      assertEquals(sorted?.map(({ name }) => name), names.toReversed());
    });
    assert(longest < 50, `${longest} files in one turn`);
  } finally {
    store.close();
  }
});
