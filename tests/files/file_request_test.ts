import { assertEquals } from "@std/assert";
import { lookForms, nameForms, prefixForm, requestForms } from "../../lib/files/file_request.ts";
import { contentTypeOf } from "../../lib/file_kinds/content_type.ts";
import { FakeBackend } from "../web/fake_backend.ts";

/** An é, as one character and as two; both look like "é". */
const [composed, decomposed] = ["Me\u0301nu.txt".normalize("NFC"), "Me\u0301nu.txt"];

Deno.test("nameForms() returns the composed form first, and one form for ASCII", () => {
  assertEquals(nameForms("a/b.txt"), ["a/b.txt"]);
  assertEquals(nameForms(composed), [composed, decomposed]);
  assertEquals(nameForms(decomposed), [composed, decomposed]);
  // Neither composed nor decomposed: an e with a circumflex, and a dot below it.
  assertEquals(nameForms("\u00ea\u0323"), ["\u1ec7", "\u00ea\u0323", "e\u0323\u0302"]);
});

Deno.test("nameForms() keeps a name that is too long when it is composed", () => {
  // Musical symbols are excluded from composition, and have twice as many bytes.
  const name = "\u{1d160}".repeat(200);
  assertEquals(nameForms(name)[0], name);
});

Deno.test("prefixForm() returns the form under which there are files", () => {
  const folder = "Me\u0301nus/";
  assertEquals(prefixForm(folder, (form) => form === folder.normalize("NFC")), "M\u00e9nus/");
  assertEquals(prefixForm(folder, (form) => form === folder), folder);
  assertEquals(prefixForm(folder, () => false), folder);
});

/** A ring in which a file was stored under each of some names, before names were composed. */
function ringWith(...names: readonly string[]) {
  const backend = new FakeBackend();
  for (const name of names) backend.put(name, name);
  return backend;
}

function put(item: string) {
  const sha256 = "0".repeat(64);
  return { type: "PUT", item, sha256, size: 0, contentType: contentTypeOf(item) } as const;
}

for (const isCurrent of [true, false]) {
  const where = isCurrent ? "here" : "by asking the ring";

  Deno.test(`a GET finds a file under either form, ${where}`, async () => {
    for (const stored of [composed, decomposed]) {
      const ring = ringWith(stored);
      ring.isCurrent = isCurrent;
      for (const asked of [composed, decomposed]) {
        const { answer, body } = await requestForms(ring, { type: "GET", item: asked });
        body?.close();
        assertEquals([answer.status, answer.item], [200, asked]);
        assertEquals(lookForms(asked, (name) => ring.look(name))?.name, stored);
      }
      assertEquals(ring.openBodies, 0);
    }
  });

  Deno.test(`a PUT replaces a file under both forms, ${where}`, async () => {
    const ring = ringWith(composed, decomposed);
    ring.isCurrent = isCurrent;
    const { answer } = await requestForms(ring, { ...put(decomposed), more: "{}" });
    assertEquals([answer.status, answer.item], [200, decomposed]);
    const writes = ring.asked.filter((ask) => ask.type !== "GET");
    assertEquals(writes.map(({ more }) => more), ["{}", "{}"]);
    const left = ring.store.scan({ limit: 9, tombstones: false }).map(({ name, size }) => [name, size]);
    assertEquals(left, [[composed, 0]]);
  });

  Deno.test(`a PUT replaces a file that has one form, ${where}`, async () => {
    for (const stored of [composed, decomposed]) {
      for (const asked of [composed, decomposed]) {
        const ring = ringWith(stored);
        ring.isCurrent = isCurrent;
        const { answer } = await requestForms(ring, put(asked));
        assertEquals(answer.status, stored === composed ? 200 : 201);
        const left = ring.store.scan({ limit: 9, tombstones: false });
        assertEquals(left.map(({ name, size }) => [name, size]), [[composed, 0]]);
      }
    }
  });

  Deno.test(`a DELETE leaves neither form, ${where}`, async () => {
    const ring = ringWith(composed, decomposed);
    ring.isCurrent = isCurrent;
    const remove = async () => (await requestForms(ring, { type: "DELETE", item: composed })).answer.status;
    assertEquals([await remove(), await remove()], [200, 404]);
    assertEquals(ring.store.scan({ limit: 9, tombstones: false }), []);
  });
}

Deno.test("two files under two forms of a name are both found, each under its own form", () => {
  const ring = ringWith(composed, decomposed);
  for (const name of [composed, decomposed]) {
    assertEquals(lookForms(name, (form) => ring.look(form))?.name, name);
  }
});

Deno.test("a PUT that fails removes nothing", async () => {
  const ring = ringWith(decomposed);
  ring.answer = { status: 507, error: "There is no room left" };
  assertEquals((await requestForms(ring, put(composed))).answer.status, 507);
  assertEquals(ring.look(decomposed)?.deleted, undefined);
});

Deno.test("a conditional write finds the file under another form", async () => {
  for (const stored of [composed, decomposed]) {
    for (const asked of [composed, decomposed]) {
      const ring = ringWith(stored);
      const { stamp = "" } = ring.look(stored) ?? {};
      const status = async (ask: Parameters<typeof requestForms>[1]) => (await requestForms(ring, ask)).answer.status;
      assertEquals(await status({ type: "DELETE", item: asked, replaces: `${stamp}0` }), 412);
      assertEquals(await status({ ...put(asked), replaces: `${stamp}0` }), 412);
      assertEquals(ring.look(stored)?.stamp, stamp);
      ring.isCurrent = false;
      assertEquals(await status({ type: "DELETE", item: asked, replaces: stamp }), 200);
      ring.isCurrent = true;
      assertEquals(lookForms(asked, (name) => ring.look(name))?.deleted, true);
      ring.put(stored, "again");
      const { stamp: next = "" } = ring.look(stored) ?? {};
      assertEquals(await status({ ...put(asked), replaces: next }) < 300, true);
      assertEquals(ring.look(decomposed)?.deleted ?? true, true);
    }
  }
});
