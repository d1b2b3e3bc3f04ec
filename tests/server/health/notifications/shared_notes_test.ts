import { assertEquals } from "@std/assert";
import { InternalFiles } from "../../../../lib/files/internal_files.ts";
import { ResourceError } from "../../../../lib/files/problem.ts";
import { internalNames } from "../../../../lib/protocol/internal_files/names.ts";
import { SharedNotes } from "../../../../lib/server/health/notifications/shared_notes.ts";
import { FakeBackend } from "../../../web/fake_backend.ts";
import { replaceMethod } from "../../double.ts";

const name = internalNames.sentProblems;

for (const isFull of [false, true]) {
  Deno.test(`a server that ${isFull ? "is full" : "catches up"} reads the notes of another one at once`, async () => {
    const backend = new FakeBackend();
    const notes = new SharedNotes(backend, { name, now: () => 0 });
    backend.isCurrent = false;
    // Another server has the file.
    backend.list = (query) => Promise.resolve(backend.store.scan({ ...query, tombstones: false }));
    if (isFull) backend.look = () => undefined;
    for (const told of ["gone", "back"]) {
      await new InternalFiles(backend).put(name, { text: JSON.stringify({ told }) });
      if (isFull) backend.unstoredWrites++;
      assertEquals(await notes.read(), { told });
    }
  });
}

Deno.test("a note that was refused before the server had joined is stored as soon as it has", async () => {
  const backend = new FakeBackend();
  const notes = new SharedNotes(backend, { name, now: () => 0 });
  {
    const refusal = new ResourceError(503, "This server is not in the ring yet");
    using _ = replaceMethod(InternalFiles.prototype, "change", () => () => Promise.reject(refusal));
    await notes.change("senders", () => ({ senders: ["a"] }));
  }
  assertEquals([await notes.read(), notes.isSaved], [{ senders: ["a"] }, false]);
  backend.listVersion++;
  assertEquals([await notes.read(), notes.isSaved], [{ senders: ["a"] }, true]);
});
