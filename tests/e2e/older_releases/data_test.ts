/** This version can use the data of released versions: files, deletions and ids. */
import { assert, assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { isName } from "../../../lib/protocol/records/name.ts";
import { eventually } from "../../support/eventually.ts";
import { lastRelease } from "../old_scripts/differences.ts";
import { type Machine, type ServerOptions, type ServerProcess, waitForRing } from "../ring_process.ts";
import { sha256 } from "../sample.ts";
import { fetchStatus, readFiles, readHoldings, waitForSameFiles } from "./asking.ts";
import { testReleasedData, testReleases, unpack, unpackData } from "./release.ts";

testReleasedData(
  "today's server returns every file that a released server has stored, byte for byte",
  async (machine, release) => {
    await unpackData(machine, release);
    await unpack("holdings.json", { directory: machine.directory, release });
    const expected = JSON.parse(await Deno.readTextFile(machine.path("holdings.json")));
    assertEquals(Object.keys(expected.files).length, release === "298c1a5" ? 14 : 13);
    assertEquals(await readHoldings(await machine.startServer()), expected);
  },
);

testReleasedData("a released ring works again after its servers were upgraded together", async (machine, release) => {
  await unpackData(machine, release);
  await assertRingForms(machine);
});

for (const server of ["first", "second"]) {
  testReleases(`a released ring works again after its ${server} server was upgraded`, async (machine, released) => {
    await unpackData(machine, lastRelease);
    await assertRingForms(machine, server === "first" ? { second: released } : { first: released });
  });
}

for (const other of ["today", "the last release"]) {
  testReleases(`the names of the first release are composed in a ring with ${other}`, async (machine, released) => {
    await unpackData(machine, "298c1a5");
    const servers = await assertRingForms(machine, other === "today" ? {} : { first: released });
    for (const server of servers) {
      const client = await RingClient.connect(server.address, {});
      using _ = { [Symbol.dispose]: () => client.close() };
      const files = await eventually(async () => {
        const files = await Array.fromAsync(client.list());
        return files.every(({ name }) => isName(name)) && files;
      }, { what: "composed names" });
      const texts = ["composed, and there is another", "decomposed, and there is another", "composed", "decomposed"];
      assertEquals(
        files.filter(({ name }) => name.endsWith("caf\u00e9.txt")).map((file) => file.sha256),
        texts.map((text) => sha256(new TextEncoder().encode(text))),
      );
    }
  });
}

/** Starts the two servers of `ring-data/`. The second one has to get the changes that it has missed. */
async function assertRingForms(
  machine: Machine,
  options: { readonly first?: ServerOptions; readonly second?: ServerOptions } = {},
): Promise<readonly ServerProcess[]> {
  const first = await machine.startServer([], options.first);
  // The servers have other addresses than in their data, so one has to be given the address of the other.
  const second = await machine.startServer(["--port", "4044", "--prev-port", "4043"], options.second);
  await waitForRing([first, second]);
  await waitForSameFiles([first, second]);
  for (const server of [first, second]) {
    const { members } = await fetchStatus(server);
    assertEquals(members.length, 2, "the servers have kept their ids");
    const files = await readFiles(server);
    assertEquals(files["replaced.txt"]?.sha256, sha256(new TextEncoder().encode("after")));
    assert(!("deleted while a server was away.txt" in files));
  }
  return [first, second];
}
