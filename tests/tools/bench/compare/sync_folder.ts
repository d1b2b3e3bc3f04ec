/** Compares syncs of a folder: `ring sync`, rsync to its daemon, and rclone to a WebDAV server. */
import { Machine, type ServerProcess } from "../../../e2e/ring_process.ts";
import type { Comparison, Pair, Row } from "../comparison.ts";
import { timed } from "../large_file.ts";
import { startRclone, startRsync, type SyncPeer } from "../peers/sync_peers.ts";

const filesCount = 3000;
const fileBytes = 4096;

const first = "sync a folder of 3,000 files of 4 KiB to 1 server";
const again = "same, when nothing has changed";

const rows = {
  rsync: [
    { work: first, peer: "rsync to its daemon", unit: "s" },
    { work: again, peer: "rsync to its daemon", unit: "s" },
  ],
  rclone: [{ work: first, peer: "rclone to WebDAV", unit: "s" }, { work: again, peer: "rclone to WebDAV", unit: "s" }],
} as const satisfies Record<string, readonly Row[]>;

export const syncFolder: Comparison = {
  rows: [...rows.rsync, ...rows.rclone],
  programs: ["rsync", "rclone"],
  roundsMax: 3,
  fairness: "The same folder, from the start of the command to its end, to one server of each, on " +
    "the same machine and disk. ring: `ring sync` compares the hash of every file, which it " +
    "remembers while the file is unchanged, and each file is on disk (fsync) before it is acknowledged. rsync: `-a --delete` " +
    "compares size and date, and does not sync the disk. rclone: `rclone sync` to `rclone " +
    "serve webdav` compares only the size, and does not sync the disk either. It " +
    "takes minutes, and runs only in the first round.",
  async measure(round) {
    await using machine = await Machine.create();
    const site = machine.path("site");
    await writeFiles(site);
    const server = await machine.startServer();
    await warmUp(server);
    const ours = await twice(() => server.runClient(["--sync", site, "--quiet"]));
    await server.stop("SIGTERM");
    const pairs = new Map<Row, Pair>();
    for (const [name, start] of [["rsync", startRsync], ["rclone", startRclone]] as const) {
      if (name === "rclone" && round > 0) continue;
      const theirs = await measurePeer(await start(machine, site));
      for (const [index, row] of rows[name].entries()) {
        pairs.set(row, { ours: ours[index] ?? NaN, theirs: theirs[index] ?? NaN });
      }
    }
    return pairs;
  },
};

async function measurePeer({ process, command }: SyncPeer): Promise<readonly number[]> {
  await using _ = process;
  const [program, ...args] = command;
  return await twice(async () => {
    const { code, stderr } = await new Deno.Command(program, { args }).output();
    return { code, stderr: new TextDecoder().decode(stderr) };
  });
}

/** Runs the client once: the first time, it is bundled, and Deno analyses the bundle. */
export async function warmUp(server: ServerProcess): Promise<void> {
  await timed(() => server.runClient(["--status"]));
}

/** Runs a command twice, and returns both durations in seconds. */
async function twice(run: Parameters<typeof timed>[0]): Promise<readonly number[]> {
  return [await timed(run), await timed(run)];
}

/** Writes 3,000 files of random bytes. */
export async function writeFiles(folder: string): Promise<void> {
  for (let index = 0; index < filesCount; index++) {
    const directory = `${folder}/${index % 50}`;
    await Deno.mkdir(directory, { recursive: true });
    await Deno.writeFile(`${directory}/${index}.bin`, crypto.getRandomValues(new Uint8Array(fileBytes)));
  }
}
