/** The measurements of `changes.ts`, in a network namespace of their own. Prints {@linkcode ChangeFigures} as JSON. */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { ifFound } from "../../../../lib/storage/system/data_directory.ts";
import { MirroredFolder } from "../../../e2e/mirror/mirrored_folder.ts";
import { programIn, unpackProgram } from "../../../e2e/older_releases/release.ts";
import { Machine } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";
import { readProc } from "../../../support/proc.ts";
import { pause } from "../../chaos/pause.ts";
import { leastDelaySeconds, SyncthingDevice } from "../peers/syncthing.ts";
import { median } from "../statistics.ts";

const fileBytes = 200_000_000;

/** How often each time is measured. */
const turns = 3;

/** The longest wait for a file, in milliseconds. */
const withinMs = 300_000;

/** A transfer is over after a second with fewer bytes than this. The checks between two servers have 2,000. */
const quietBytesMax = 10_000;

/** How long servers may take to shrink the older version, in seconds. */
const shrinkSecondsMax = 30;

/** The costs of changes with one program. */
export interface ChangeCosts {
  readonly newSeconds: number;
  readonly changedMB: number;
  readonly insertedMB: number;
  readonly copyMB: number;
  readonly slowSeconds: number;
  /** The larger growth of the two servers. */
  readonly growthMB: number;
}

/** The results by program. */
export type ChangeFigures = Readonly<Record<"ring" | "release" | "syncthing", Partial<ChangeCosts>>>;

/** Two folders that a program keeps equal. */
interface Folders {
  readonly machine: Machine;
  readonly from: string;
  readonly to: string;
  /** The data directories of the servers. */
  readonly data: readonly string[];
}

/** A file, and the content that it gets. */
interface Save {
  readonly name: string;
  readonly content: Buffer;
  /** The place of the one byte that is written. Without it, a complete file is moved into the folder. */
  readonly at?: number;
}

await run("ip link set lo up");
console.log(JSON.stringify(await measureAll()));

async function measureAll(): Promise<ChangeFigures> {
  await using stack = new AsyncDisposableStack();
  const ring = await startRing(stack, { isRelease: false });
  const syncthing = await startSyncthing(stack);
  await using releaseStack = new AsyncDisposableStack();
  const release = await startRing(releaseStack, { isRelease: true });
  const times = new Map([ring, release, syncthing].map((folders) => [folders, [] as number[]]));
  for (let turn = 0; turn < turns; turn++) {
    const content = randomBytes(fileBytes);
    for (const [folders, seconds] of times) {
      seconds.push((await save(folders, { name: `new-${turn}`, content })).seconds);
    }
  }
  await releaseStack.disposeAsync();
  const newOf = (folders: Folders) => ({ newSeconds: median(times.get(folders) ?? []) });
  return {
    ring: { ...newOf(ring), ...await measureChanges(ring) },
    syncthing: { ...newOf(syncthing), ...await measureChanges(syncthing) },
    release: newOf(release),
  };
}

/** Changes the first file that was saved. */
async function measureChanges(folders: Folders): Promise<Omit<ChangeCosts, "newSeconds">> {
  const name = "new-0";
  const content = Buffer.from((await Deno.readFile(`${folders.from}/${name}`)).buffer);
  const changeByte = (at: number) => {
    content.writeUInt8(content.readUInt8(at) ^ 1, at);
    return save(folders, { name, content, at });
  };
  const before = await sizesOf(folders.data);
  const changed = await changeByte(fileBytes / 2);
  const growthMB = await growthSince(folders.data, before) / 1e6;
  await run("ip link set lo mtu 1500; tc qdisc add dev lo root tbf rate 10mbit burst 16k latency 200ms");
  const slow: number[] = [];
  for (let turn = 1; turn <= turns; turn++) {
    slow.push((await changeByte(turn * 30_000_000)).seconds);
  }
  await run("tc qdisc del dev lo root; ip link set lo mtu 65536");
  const copy = await save(folders, { name: "copy", content });
  const inserted = await save(folders, { name, content: Buffer.concat([Buffer.of(1), content]) });
  return {
    changedMB: changed.wireMB,
    insertedMB: inserted.wireMB,
    copyMB: copy.wireMB,
    slowSeconds: median(slow),
    growthMB,
  };
}

/** Saves a file in one folder. Returns the time until the other folder has it, and the bytes that were sent. */
async function save(
  { machine, from, to }: Folders,
  { name, content, at }: Save,
): Promise<{ readonly seconds: number; readonly wireMB: number }> {
  if (at === undefined) await Deno.writeFile(machine.path("unfinished"), content);
  await run("sync");
  // Both programs write a temporary file, and rename it when it is complete.
  const identity = () => ifFound(() => Deno.statSync(`${to}/${name}`))?.ino;
  const [older, bytesBefore] = [identity(), await wireBytes()];
  if (at === undefined) await Deno.rename(machine.path("unfinished"), `${from}/${name}`);
  else {
    using file = await Deno.open(`${from}/${name}`, { write: true });
    await file.seek(at, Deno.SeekMode.Start);
    await file.write(content.subarray(at, at + 1));
  }
  const began = performance.now();
  while ((identity() ?? older) === older) {
    if (performance.now() - began > withinMs) throw new Error(`${name} has not arrived in ${to}`);
    await pause(10);
  }
  const seconds = (performance.now() - began) / 1000;
  const wireMB = (await wireBytesWhenQuiet() - bytesBefore) / 1e6;
  if (!content.equals(await Deno.readFile(`${to}/${name}`))) throw new Error(`${name} differs`);
  return { seconds, wireMB };
}

async function startRing(
  stack: AsyncDisposableStack,
  { isRelease }: { readonly isRelease: boolean },
): Promise<Folders> {
  const machine = stack.use(await Machine.create());
  if (isRelease) await unpackProgram(machine);
  const options = isRelease ? { program: programIn(machine) } : {};
  const data = [machine.path("one"), machine.path("two")] as const;
  const one = await machine.startServer(["--data", data[0]], options);
  const two = await machine.startServer(["--data", data[1], "--prev-port", `${one.port}`], options);
  for (const [name, server] of [["a", one], ["b", two]] as const) {
    const mirror = await MirroredFolder.start(machine, name, {
      ...options,
      server,
      isFar: true,
      flags: ["--to", "/"],
    });
    await stack.use(mirror).isEqual();
  }
  return { machine, from: machine.path("a"), to: machine.path("b"), data };
}

async function startSyncthing(stack: AsyncDisposableStack): Promise<Folders> {
  const machine = stack.use(await Machine.create());
  const [a, b] = await SyncthingDevice.pair(machine, ["a", "b"], { delaySeconds: leastDelaySeconds });
  await Deno.writeTextFile(machine.path("a", "first"), "first");
  for (const device of [a, b]) stack.use(await device.start());
  await eventually(() => b.isComplete(1, a), { withinMs });
  return { machine, from: machine.path("a"), to: machine.path("b"), data: [] };
}

/** How many bytes have been sent in this network namespace. */
async function wireBytes(): Promise<number> {
  return Number(/lo: *(\d+)/.exec(await readProc("net/dev"))?.[1]);
}

async function wireBytesWhenQuiet(): Promise<number> {
  for (let before = await wireBytes();;) {
    await pause(1000);
    const now = await wireBytes();
    if (now - before < quietBytesMax) return now;
    before = now;
  }
}

/** The space that directories take on the disk, in bytes. */
function sizesOf(directories: readonly string[]): Promise<number[]> {
  // `du` fails if a file is removed while it runs.
  return Promise.all(directories.map(async (path) => parseInt(await run(`du -sB1 '${path}' || :`))));
}

/** The largest growth of the directories in bytes, once the older version is no longer a whole file. */
async function growthSince(data: readonly string[], before: readonly number[]): Promise<number> {
  for (let seconds = 0;; seconds++) {
    const growths = (await sizesOf(data)).map((size, index) => size - (before[index] ?? 0));
    const growth = Math.max(0, ...growths);
    if (growth < fileBytes / 2 || seconds === shrinkSecondsMax) return growth;
    await pause(1000);
  }
}

/** Runs a shell script, and returns its output. */
async function run(script: string): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command("sh", { args: ["-ec", script] }).output();
  if (!success) throw new Error(`${script} has failed: ${new TextDecoder().decode(stderr)}`);
  return new TextDecoder().decode(stdout);
}
