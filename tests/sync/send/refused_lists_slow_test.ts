import { assertEquals, assertRejects } from "@std/assert";
import { CommandContext } from "../../../lib/cli/context.ts";
import { ChangedError, RefusedError, RingError } from "../../../lib/client/ring_error.ts";
import { listedFilesMax } from "../../../lib/protocol/change_list.ts";
import type { FileAnswer, ListedFile } from "../../../lib/protocol/requests.ts";
import { changeName } from "../../../lib/ring/file_record.ts";
import { LeftOutError, type Mode, type Result, send } from "../../../lib/sync/send/send.ts";

/** A fake ring in which others have changed some files, and which refuses others. */
class FakeRing {
  /** The names of the files in each change that was made. */
  readonly made: string[][] = [];
  readonly closed = false;
  readonly #error: (names: readonly string[]) => RingError | undefined;

  constructor(error: (names: readonly string[]) => RingError | undefined) {
    this.#error = error;
  }

  close(): void {}

  delete(name: string): Promise<FileAnswer> {
    return Promise.reject(new RingError("conflict", `${name} is refused alone`));
  }

  status(): Promise<{ readonly changes: true }> {
    return Promise.resolve({ changes: true });
  }

  change(files: Iterable<ListedFile>): Promise<FileAnswer> {
    const names = Array.from(files, ({ name }) => name);
    const error = this.#error(names);
    if (error !== undefined) return Promise.reject(error);
    this.made.push(names);
    return Promise.resolve({ type: "CHANGE", item: changeName, status: 200 });
  }
}

/** Sends the deletions of files. */
function sendDeletions(ring: FakeRing, names: readonly string[], mode: Mode): AsyncIterable<Result> {
  const context = Object.assign(
    new CommandContext({ addresses: [], timeoutMs: 1, json: true, quiet: true, verbose: false }),
    { connect: () => Promise.resolve(ring) },
  );
  return send(context, names.map((name) => ({ type: "delete", name })), { mode, report: context });
}

/** Deletes as many files as possible. Returns the messages about those that stay. */
async function deleteAll(ring: FakeRing, names: readonly string[]): Promise<readonly string[]> {
  const results = await Array.fromAsync(sendDeletions(ring, names, "together"));
  return results.flatMap((result) =>
    result.type === "failed" && result.error instanceof Error ? [result.error.message] : []
  );
}

/** Others have changed these files. */
function changedBy(...changed: readonly string[]): FakeRing {
  return new FakeRing((names) => {
    const found = names.filter((name) => changed.includes(name));
    return found.length === 0 ? undefined : new ChangedError(found);
  });
}

Deno.test("a change skips files that others have changed, and changes no file twice", async () => {
  const names = Array.from({ length: listedFilesMax + 2 }, (_, i) => `${i}`);
  const [last = ""] = names.slice(-1);
  const ring = changedBy("7", last);
  const reason = "stays as it is: somebody else has changed it in the meantime";
  assertEquals(await deleteAll(ring, names), [`"7" ${reason}`, `"${last}" ${reason}`]);
  assertEquals(ring.made.map(({ length }) => length), [listedFilesMax - 1, 1]);
});

Deno.test("a change skips files that the server refuses, and says why", async () => {
  const ring = new FakeRing((names) =>
    names.includes("a")
      ? new RefusedError(new RingError("failed", ""), [{ item: "a", status: 409, error: "There is a folder" }])
      : undefined
  );
  assertEquals(await deleteAll(ring, ["a", "b"]), ['"a" stays as it is: there is a folder']);
  assertEquals(ring.made, [["b"]]);
});

Deno.test("if a refusal names no file, they are changed one by one", async () => {
  const ring = new FakeRing(() => new RingError("conflict", "There is a folder"));
  assertEquals(await deleteAll(ring, ["a", "b"]), ["a is refused alone", "b is refused alone"]);
  assertEquals(ring.made, []);
});

Deno.test("a whole change changes nothing if others have changed one of its files", async () => {
  const ring = changedBy("b");
  await assertRejects(() => Array.fromAsync(sendDeletions(ring, ["a", "b"], "whole")), ChangedError);
  assertEquals(ring.made, []);
});

Deno.test("nothing changes if the caller stops at a file that is left out, as ring move does", async () => {
  const ring = changedBy("b");
  for await (const result of sendDeletions(ring, ["a", "b"], "together")) {
    assertEquals(result.type === "failed" && result.error instanceof LeftOutError && result.error.file, "b");
    break;
  }
  assertEquals(ring.made, []);
});

Deno.test("a change that is too long has several steps, and tells which of them are done", async () => {
  const names = Array.from({ length: 2 * listedFilesMax + 1 }, (_, index) => `${index}`);
  const ring = new FakeRing(([first]) =>
    first === `${2 * listedFilesMax}` ? new RingError("unavailable", "the server is gone") : undefined
  );
  let doneCount = 0;
  await assertRejects(async () => {
    for await (const { type } of sendDeletions(ring, names, "whole")) {
      if (type === "done") doneCount++;
    }
  }, RingError);
  assertEquals(doneCount, 2 * listedFilesMax);
  assertEquals(ring.made.flat().length, 2 * listedFilesMax);
});
