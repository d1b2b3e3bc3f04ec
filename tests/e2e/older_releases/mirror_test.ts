/** Today's program goes on in a folder that a release has mirrored. */
import { assertEquals } from "@std/assert";
import { asideTexts } from "../../sync/mirror/folder_texts.ts";
import { listNames } from "../direct_client.ts";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { releasesWithHousehold, testReleases } from "./release.ts";

testReleases("a mirror sends only what has changed since", async (machine, { program }) => {
  const server = await machine.startServer([], { program });
  await using folder = new MirroredFolder(machine, "a");
  folder.save({ "same.txt": "same", "changed.txt": "old", "deleted.txt": "deleted" });
  const mirror = ["mirror", "a", ...server.clientFlags];
  await machine.run(mirror, { program, until: /equal with the ring/ });
  folder.save({ "changed.txt": "changed", "deleted.txt": undefined });
  await folder.start(server);
  await folder.isEqual();
  assertEquals(folder.output.match(/^(put|got) \S+/gm), ["put changed.txt"]);
  assertEquals(await listNames(server), ["changed.txt", "same.txt"]);
  // The server of a release gives the proof for a deleted file, and none for a purged one.
  await server.runClient(["--delete", "same.txt"]);
  await server.runClient(["--purge", "changed.txt"]);
  await folder.gets({ "same.txt": undefined, "changed.txt": undefined });
  assertEquals(asideTexts(folder.path("")), ["changed.txt: changed"]);
}, { only: releasesWithHousehold });
