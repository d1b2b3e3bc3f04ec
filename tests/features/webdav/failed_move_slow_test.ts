/** A MOVE of a folder copies and deletes files. This test interrupts it by letting requests fail. */
import { assert, assertEquals } from "@std/assert";
import { ResourceError } from "../../../lib/files/problem.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import type { FileRequest } from "../../../lib/ring/step.ts";
import { FolderCopy } from "../../../lib/features/webdav/folder_copy.ts";
import { ChangedError, Resources } from "../../../lib/features/webdav/resources.ts";
import fc from "../../support/property.ts";
import { FakeBackend } from "../../web/fake_backend.ts";

/** A backend whose requests fail as soon as `requestsLeft` is used up. */
class FailingBackend extends FakeBackend {
  requestsLeft = Infinity;

  override request(ask: FileRequest): ReturnType<FakeBackend["request"]> {
    if (this.requestsLeft-- > 0) return super.request(ask);
    const answer = { type: ask.type, item: ask.item, status: 503 as const };
    return Promise.resolve({ answer });
  }
}

Deno.test("a MOVE of a folder that fails loses nothing, and can be repeated", async () => {
  const names = fc.uniqueArray(fc.constantFrom("a", "b", "c/d", "c/e", "c/f/g", "h"), { minLength: 1 });
  const break_ = fc.array(fc.nat(14), { maxLength: 3 });
  await fc.assert(
    fc.asyncProperty(names, break_, async (names, breaks) => {
      const backend = new FailingBackend();
      for (const name of names) backend.put(`old/${name}`, name);
      // In a bucket, a MOVE copies the files one by one.
      backend.hasBuckets = true;
      const resources = new Resources(backend);
      const copying = { from: "old", to: "new", isMove: true, isDeep: true, replaces: undefined };
      const move = async (): Promise<void> => {
        const isRepeated = await resources.internal.text(`${internalNames.markers}old`) === "new";
        try {
          await new FolderCopy(resources).copy({ ...copying, isRepeated });
        } catch (error) {
          if (!(error instanceof ChangedError)) throw error;
          await move();
        }
      };
      const textAt = async (path: string) => await resources.internal.text(path);
      for (const requests of breaks) {
        backend.requestsLeft = requests;
        let isBroken = false;
        try {
          await move();
        } catch (error) {
          assert(error instanceof ResourceError);
          isBroken = true;
        }
        backend.requestsLeft = Infinity;
        for (const name of names) {
          const texts = await Promise.all([textAt(`old/${name}`), textAt(`new/${name}`)]);
          assert(texts.includes(name), `${name} is gone`);
        }
        if (!isBroken) break;
      }
      if (await resources.isFolder("old")) await move();
      for (const name of names) assertEquals(await textAt(`new/${name}`), name);
      assertEquals(await resources.isFolder("old"), false);
    }),
    { seed: 21, numRuns: 200 },
  );
});
