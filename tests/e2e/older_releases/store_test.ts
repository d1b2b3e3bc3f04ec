/** The store can open the data folders of all released versions, without losing anything. */
import { assertEquals } from "@std/assert";
import { sha256Of } from "../../../lib/storage/body.ts";
import { testInDirectory, visit } from "../../storage/in_directory.ts";
import { readAll } from "../../storage/sample.ts";
import { deletedLater, deletedNames, files, refusedName, replacedLater } from "./make.ts";
import { releases, unpackData } from "./release.ts";

/** The hash of each file on a server, and "deleted" for each tombstone, by name. */
async function expectedOn(port: number, release: string): Promise<ReadonlyMap<string, string>> {
  const expected = new Map<string, string>();
  const isFirst = release === "298c1a5";
  for (const [name, , body] of files) {
    if (release === "10f4301" && name === refusedName) continue;
    // Later releases store names in one Unicode form.
    const storedName = isFirst ? name : name.normalize("NFC");
    expected.set(storedName, sha256Of(await new Response(body).bytes()));
  }
  for (const name of deletedNames) expected.set(name, "deleted");
  if (port === 4043) {
    expected.set(deletedLater, "deleted");
    expected.set(replacedLater.name, sha256Of(new TextEncoder().encode(replacedLater.body)));
  }
  return expected;
}

for (const release of releases) {
  for (const port of [4043, 4044]) {
    testInDirectory(
      `the store finds every file and deletion of release ${release}, server ${port}`,
      async (directory) => {
        await unpackData({ directory }, release);
        const expected = await expectedOn(port, release);
        const data = `${directory}/ring-data/${port}`;
        // The first start converts the data; the second one reads the converted data from the database file.
        for (let start = 0; start < 2; start++) {
          await visit(data, async (store) => {
            const found = new Map<string, string>();
            for (const { name, sha256, deleted } of store.scan({ limit: 99, tombstones: true })) {
              const body = deleted ? undefined : await readAll(store.openBody(sha256));
              found.set(name, body === undefined ? "deleted" : sha256Of(body));
            }
            assertEquals(found, expected);
            assertEquals(store.load().members.length, 2);
            assertEquals(await store.scrub("", 99), { damaged: [], totalsRepaired: false });
          });
        }
      },
    );
  }
}
