/// <reference lib="dom" />
/** The folder that the page shows, while it changes. */
import { assertEquals } from "@std/assert";
import type { FirstList } from "../../lib/page/files/first_list.ts";
import type { Folder } from "../../lib/page/files/folder.ts";
import { fakeFile } from "../e2e/browser/fake_ring.ts";
import { eventually } from "../support/eventually.ts";

/** Answers the requests of the page, each when the test calls `give` or `refuse`. */
class Answers {
  readonly #waiting: ((answer: Response) => void)[] = [];
  /** How many requests there were. */
  count = 0;

  fetch(): Promise<Response> {
    this.count++;
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Waits for the next request, and answers it with files of these names. */
  async give(...names: readonly string[]): Promise<void> {
    const file = { type: "file", size: 1, contentType: "", modified: "2026-12-20T00:00:00Z" };
    await this.#answer(Response.json({ entries: names.map((name) => ({ ...file, name })) }));
  }

  /** Waits for the next request, and refuses it. */
  async refuse(status: number, detail: string): Promise<void> {
    await this.#answer(Response.json({ status, detail }, { status }));
  }

  async #answer(answer: Response): Promise<void> {
    await eventually(() => this.#waiting.length > 0, { what: "a request" });
    this.#waiting.shift()?.(answer);
  }
}

/** Opens the folder with all files; requests get these answers. */
async function withFolder(
  act: (folder: Folder, answers: Answers) => Promise<void>,
  firstList?: FirstList,
): Promise<void> {
  const { Folder } = await import("../../lib/page/files/folder.ts");
  const answers = new Answers();
  const { fetch } = globalThis;
  globalThis.fetch = () => answers.fetch();
  // Deno has no `requestAnimationFrame`.
  const frames = { requestAnimationFrame: queueMicrotask };
  Object.assign(globalThis, frames);
  try {
    await act(new Folder(() => {}, firstList), answers);
  } finally {
    globalThis.fetch = fetch;
    Reflect.deleteProperty(globalThis, "requestAnimationFrame");
  }
}

Deno.test("a file that is stored while its folder is read again stays in the list", () =>
  withFolder(async (folder, answers) => {
    const names = () => [...folder.entries.keys()];
    folder.open("", "");
    // The first entries, then all of them with their counts.
    await answers.give("a.txt");
    await answers.give("a.txt");
    await eventually(() => folder.isLoaded, { what: "the folder" });
    const reading = folder.load();
    folder.apply(fakeFile("b.txt", 1, 1));
    assertEquals(names(), ["a.txt", "b.txt"]);
    await answers.give("a.txt");
    await reading;
    assertEquals(names(), ["a.txt", "b.txt"]);
  }));

Deno.test("the first entries of a folder are read once, though the page asks for them again", () =>
  withFolder(async (folder, answers) => {
    folder.open("", "");
    folder.reload();
    assertEquals(answers.count, 1);
    await answers.give("a.txt");
    await answers.give("a.txt", "b.txt");
    await eventually(() => folder.isLoaded, { what: "the folder" });
    assertEquals([...folder.entries.keys()], ["a.txt", "b.txt"]);
    folder.reload();
    assertEquals(answers.count, 3);
    await answers.give("b.txt");
    await eventually(() => folder.entries.size === 1, { what: "the new list" });
  }));

Deno.test("the first entries that the page has requested while it started are shown once", () => {
  const entries = [{ type: "file", name: "b.txt", size: 1, modified: "2026-12-20T00:00:00Z" }];
  const firstList = { name: "a/", answer: Promise.resolve(Response.json({ entries })) };
  return withFolder(async (folder, answers) => {
    folder.open("a/", "");
    await eventually(() => folder.entries.size === 1, { what: "the first entries" });
    assertEquals([[...folder.entries.keys()], answers.count], [["a/b.txt"], 1]);
    folder.open("c/", "");
    await answers.give("overtaken.txt");
    await answers.give("d.txt");
    await eventually(() => folder.entries.size === 1, { what: "the other folder" });
    assertEquals([...folder.entries.keys()], ["c/d.txt"]);
  }, firstList);
});

Deno.test("first entries of another folder than the one that is shown are ignored", () => {
  const entries = [{ type: "file", name: "b.txt", size: 1, modified: "2026-12-20T00:00:00Z" }];
  const firstList = { name: "a/", answer: Promise.resolve(Response.json({ entries })) };
  return withFolder(async (folder, answers) => {
    folder.open("c/", "");
    await answers.give("d.txt");
    await eventually(() => folder.entries.size === 1, { what: "the folder" });
    assertEquals([...folder.entries.keys()], ["c/d.txt"]);
    folder.stop();
  }, firstList);
});

Deno.test("a folder in a bucket whose store does not answer says why, until it does", () =>
  withFolder(async (folder, answers) => {
    folder.open("films/", "");
    await answers.refuse(502, "The store does not answer");
    await eventually(() => folder.problem !== undefined, { what: "the reason" });
    assertEquals([folder.problem, folder.isLoaded], ["The store does not answer", false]);
    const reading = folder.load();
    await answers.give("a.txt");
    await answers.give("a.txt");
    await reading;
    assertEquals([folder.problem, folder.isLoaded], [undefined, true]);
  }));
