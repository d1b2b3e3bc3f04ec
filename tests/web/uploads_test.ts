/** The end of unfinished uploads. `../server/uploads_test.ts` has all that needs a ring. */
import { assertEquals } from "@std/assert";
import { sweepUploads } from "../../lib/files/uploads/resumable.ts";
import { createKey, keyFileOf } from "../../lib/protocol/own_files/access_key.ts";
import { partFolder } from "../../lib/protocol/records/name.ts";
import { FakeBackend } from "./fake_backend.ts";

Deno.test("a sweep deletes the uploads that are a day old or have lost their link, and no others", async () => {
  const backend = new FakeBackend();
  const begin = (name: string, until?: number) => {
    const rights = {
      name,
      read: [],
      write: ["a/"],
      isLink: true,
      ...(until && { until }),
    } as const;
    const { stamp } = backend.put(keyFileOf(name), createKey(rights).body);
    const upload = { name: "a/film", size: 9, key: { name, stamp } };
    backend.put(`${partFolder}open/${name}/1`, JSON.stringify(upload));
    backend.put(`${partFolder}bytes/${name}/1/0`, "part");
  };
  for (const name of ["idle", "slow"]) begin(name);
  backend.put(`${partFolder}done/idle/2`, "{}");
  // Moves the clock of the backend from 2023 to the present.
  backend.delete("other", { at: Date.now() });
  backend.put(`${partFolder}bytes/slow/1/4`, "part");
  backend.put(`${partFolder}bytes/cancelled/1/0`, "part");
  backend.put(`${partFolder}done/slow/2`, "{}");
  begin("expired", 1);
  begin("ended");
  backend.delete(keyFileOf("ended"));
  await sweepUploads(backend);
  const left = await backend.list({ prefix: partFolder, limit: 100 }) ?? [];
  assertEquals(left.map(({ name }) => name.slice(partFolder.length)), [
    ...["bytes/slow/1/0", "bytes/slow/1/4", "done/slow/2", "open/slow/1"],
  ]);
});
