/**
 * A mirror of a released program. `make.ts` runs {@linkcode makeMirror} once, and puts the folder `mirrored/` into the
 * archive of the release: `data/` of the server, and `folder/`, which is equal with the ring.
 */
import { DatabaseSync } from "node:sqlite";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import type { Machine } from "../ring_process.ts";
import { type Release, unpack } from "./release.ts";

const texts = { "same.txt": "same", "changed.txt": "old", "deleted.txt": "deleted" };

/** Makes the folder `mirrored/` on a machine, with a released server and its mirror. */
export async function makeMirror(machine: Machine, program: readonly string[]): Promise<void> {
  const server = await machine.startServer(["--data", "mirrored/data"], { program });
  new MirroredFolder(machine, "mirrored/folder").save(texts);
  await machine.run(["mirror", "mirrored/folder", ...server.clientFlags], { program, until: /equal with the ring/ });
  await server.stop("SIGTERM");
}

/**
 * Unpacks `mirrored/`, as if the release had mirrored the folder at this place. A mirror recognizes a copy by its path,
 * inodes and times, so the state gets those of the unpacked files wherever the release has noted them.
 */
export async function unpackMirror(machine: Machine, release: Release): Promise<MirroredFolder> {
  await unpack("mirrored", { directory: machine.directory, release });
  const folder = new MirroredFolder(machine, "mirrored/folder");
  const path = Deno.realPathSync(folder.path(".ring/mirror.db"));
  using state = new DatabaseSync(path);
  for (const name of Object.keys(texts)) {
    const { mtime, ctime } = Deno.statSync(folder.path(name));
    state.prepare("UPDATE files SET modified = ?, changed = ? WHERE name = ?").run(Number(mtime), Number(ctime), name);
  }
  const { ino, birthtime } = Deno.statSync(path);
  state.prepare("UPDATE facts SET value = json_set(value, '$.stateFile', ?) WHERE name = 'trusted'")
    .run(`${ino} ${birthtime?.getTime()}`);
  state.prepare("UPDATE facts SET value = ? WHERE name = 'root'").run(Deno.realPathSync(folder.path("")));
  return folder;
}
