/** Today's program goes on in a folder that a release has mirrored. */
import { assertEquals } from "@std/assert";
import { asideTexts } from "../../features/mirror/folder_texts.ts";
import { listNames } from "../direct_client.ts";
import { unpackMirror } from "./mirror.ts";
import { releasesWithHousehold, testReleasedData } from "./release.ts";

testReleasedData("a mirror sends only what has changed since", async (machine, release) => {
  await using folder = await unpackMirror(machine, release);
  const server = await machine.startServer(["--data", "mirrored/data"]);
  folder.save({ "changed.txt": "changed", "deleted.txt": undefined });
  await folder.start(server);
  await folder.isEqual();
  assertEquals(folder.output.match(/^(put|got) \S+/gm), ["put changed.txt"]);
  assertEquals(await listNames(server), ["changed.txt", "same.txt"]);
  await server.runClient(["--delete", "same.txt"]);
  await server.runClient(["--purge", "changed.txt"]);
  await folder.gets({ "same.txt": undefined, "changed.txt": undefined });
  assertEquals(asideTexts(folder.path("")), ["changed.txt: changed"]);
}, { only: releasesWithHousehold });
