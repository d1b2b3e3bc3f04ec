import { assert } from "@std/assert";
import { testInDirectory } from "../../storage/in_directory.ts";
import { needs } from "../../support/permission.ts";

/** A small file system, which is mounted in a separate namespace while the child runs. */
interface SmallDisk {
  readonly what: string;
  /** The arguments of `unshare`. */
  readonly unshare: readonly string[];
  /** A shell script that mounts the file system at $1/disk. */
  readonly script: string;
}

const disks: readonly SmallDisk[] = [
  { what: "a full disk", unshare: ["-rm"], script: 'mkdir "$1/disk" && mount -t tmpfs -o size=32m tmpfs "$1/disk"' },
  {
    // If a quota is used up, files can be neither created nor truncated, only removed.
    what: "a disk whose quota is used up",
    unshare: ["-m"],
    script: [
      'truncate -s 256M "$1/image" && mkfs.btrfs -q "$1/image" && mkdir "$1/mount"',
      'mount -o loop "$1/image" "$1/mount" && btrfs -q quota enable "$1/mount"',
      'btrfs -q subvolume create "$1/mount/disk" && btrfs qgroup limit 40M "$1/mount/disk"',
      'ln -s mount/disk "$1/disk"',
    ].join(" && "),
  },
];

const serverFlags = ["--allow-net=127.0.0.1", "--allow-sys", "--allow-env"];

const tests = [
  { what: "refuses writes on", child: "./full_disk_child.ts" },
  { what: "drops versions instead of refusing writes on", child: "./full_of_versions_child.ts" },
  { what: "keeps the rows of long names from filling", child: "./long_names_child.ts" },
  {
    what: "keeps its versions when uploads are too large for",
    child: "./refused_uploads_child.ts",
    flags: serverFlags,
  },
  { what: "starts, deletes and undoes on", child: "./deletions_child.ts", flags: serverFlags },
];

/** A log becomes long only on a disk with much room. */
const largerDisk: SmallDisk = {
  what: "a disk that another program fills",
  unshare: ["-rm"],
  script: 'mkdir "$1/disk" && mount -t tmpfs -o size=400m tmpfs "$1/disk"',
};

const cases = [...disks.flatMap((disk) => tests.map((test) => ({ disk, ...test }))), {
  disk: largerDisk,
  what: "copies a long log on",
  child: "./long_log_child.ts",
  flags: ["--allow-sys"],
}, {
  disk: largerDisk,
  what: "saves its members again and again on",
  child: "./taken_space_child.ts",
  flags: ["--allow-sys"],
}, {
  disk: largerDisk,
  what: "goes on without its reserve on",
  child: "./greedy_program_child.ts",
  flags: ["--allow-sys"],
}];
for (const { disk, what, child: module, flags = [] } of cases) {
  testInDirectory(`DiskStore ${what} ${disk.what}, and loses nothing`, async (directory) => {
    const child = [
      ...[Deno.execPath(), "run", "--quiet", "--no-prompt", "--allow-read", "--allow-write"],
      ...flags,
      ...[import.meta.resolve(module), `${directory}/disk`],
    ];
    const { success, errors } = await runOn(disk, directory, child);
    assert(success, errors);
  }, { ignore: needs("run").ignore || !await canMake(disk) });
}

/** Runs a command while the file system is mounted. */
async function runOn(
  { unshare, script }: SmallDisk,
  directory: string,
  command: readonly string[],
): Promise<{ success: boolean; errors: string }> {
  const { success, stderr } = await new Deno.Command("unshare", {
    args: [...unshare, "sh", "-c", `${script} && shift && exec "$@"`, "sh", directory, ...command],
  }).output();
  return { success, errors: new TextDecoder().decode(stderr) };
}

/** Whether this user may mount file systems in a separate namespace: on most Linux systems. */
async function canMake(disk: SmallDisk): Promise<boolean> {
  if (Deno.build.os !== "linux") return false;
  const directory = Deno.makeTempDirSync();
  try {
    const { success, errors } = await runOn(disk, directory, ["true"]);
    if (!success) console.info(`The test of ${disk.what} is ignored: ${errors.trim()}`);
    return success;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
}
