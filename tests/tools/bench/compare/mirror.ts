/** `ring mirror` beside Syncthing: two machines with the same folder of 10,000 files. */
import { randomBytes } from "node:crypto";
import { MirroredFolder } from "../../../e2e/mirror/mirrored_folder.ts";
import { Machine, waitForRing } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";
import { pause } from "../../chaos/pause.ts";
import { type Comparison, inTurn, type Pair, type Row } from "../comparison.ts";
import { leastDelaySeconds, SyncthingDevice } from "../peers/syncthing.ts";
import { measureRest } from "../rest.ts";
import { median } from "../statistics.ts";

const filesCount = 10_000;

/** The sizes of the saved files in bytes, and how often each is saved. */
const saves = { small: { bytes: 1024, count: 5 }, large: { bytes: 100_000_000, count: 3 } };

/** How long the programs rest before they are measured, and while they are, in milliseconds. */
const restMs = { before: 60_000, measured: 30_000 };

/** The longest wait for a program, in milliseconds. */
const withinMs = 300_000;

/** How long Syncthing waits for more changes, in seconds: by default, and at least. */
const delays = { usual: 10, least: leastDelaySeconds };

const peer = "Syncthing";
const tuned = `Syncthing, delay of ${delays.least} s`;
const rows = {
  usualSmall: { work: "a save of 1 KiB is in the other folder", peer, unit: "ms" },
  small: { work: "a save of 1 KiB is in the other folder", peer: tuned, unit: "ms" },
  usualLarge: { work: "a save of 100 MB is in the other folder", peer, unit: "ms" },
  large: { work: "a save of 100 MB is in the other folder", peer: tuned, unit: "ms" },
  first: { work: "first comparison of 10,000 equal files", peer, unit: "ms" },
  memory: { work: "memory of a mirror at rest", peer, unit: "MiB" },
  cpu: { work: "CPU time of a mirror at rest", peer, unit: "% of a core" },
  allMemory: { work: "memory of a mirror and a server at rest", peer, unit: "MiB" },
  allCpu: { work: "CPU time of a mirror and a server at rest", peer, unit: "% of a core" },
} as const satisfies Record<string, Row>;

/** The times of one program, in milliseconds, and its processes on the second machine, which go on running. */
interface Run {
  readonly first: number;
  readonly small: number;
  readonly large: number;
  readonly pids: readonly number[];
}

export const mirror: Comparison = {
  rows: Object.values(rows),
  fairness: "Two folders with 10,000 files of 1 KiB. Each has a mirror and a server with a secret, or a device of " +
    "Syncthing; both encrypt. A mirror copies large files from the disk of its own server. " +
    "Saves are measured with both Syncthing's default delay for more changes, 10 s, and its least. It runs without " +
    "its monitor process, discovery and relays. The first comparison lasts from the start of the second " +
    "mirror or device until it reports that both sides are equal. Saves are medians of 5 and 3 new files " +
    "with random bytes. Rest is measured for 30 s, at least a minute after the last save.",
  programs: ["syncthing"],
  roundsMax: 1,
  async measure(round) {
    await using machine = await Machine.create();
    await using running = new AsyncDisposableStack();
    const { ours, theirs } = await inTurn(
      round,
      () => runRing(machine, running),
      () => runSyncthing(machine, { running, delaySeconds: delays.least }),
    );
    const [usual] = await Promise.all([runUsualSyncthing(), pause(restMs.before)]);
    const [client, server, device] = await Promise.all(
      [...ours.pids, ...theirs.pids].map((pid) => measureRest([pid], restMs.measured)),
    );
    if (!client || !server || !device) throw new Error("A process is missing");
    return new Map<Row, Pair>([
      [rows.small, { ours: ours.small, theirs: theirs.small }],
      [rows.large, { ours: ours.large, theirs: theirs.large }],
      [rows.usualSmall, { ours: ours.small, theirs: usual.small }],
      [rows.usualLarge, { ours: ours.large, theirs: usual.large }],
      [rows.first, { ours: ours.first, theirs: theirs.first }],
      [rows.memory, { ours: client.memoryMiB, theirs: device.memoryMiB }],
      [rows.cpu, { ours: client.cpuPercent, theirs: device.cpuPercent }],
      [rows.allMemory, { ours: client.memoryMiB + server.memoryMiB, theirs: device.memoryMiB }],
      [rows.allCpu, { ours: client.cpuPercent + server.cpuPercent, theirs: device.cpuPercent }],
    ]);
  },
};

async function runRing(machine: Machine, running: AsyncDisposableStack): Promise<Run> {
  // Each mirror knows only the data of its own server, as on two machines.
  const [near, far] = [["--data", "one"], ["--data", "two"]];
  const one = await machine.startServer(near);
  const two = await machine.startServer(["--prev-port", `${one.port}`, ...far]);
  await waitForRing([one, two]);
  const a = running.use(new MirroredFolder(machine, "ring-a", { flags: [...near, "--to", "/"] }));
  const b = running.use(new MirroredFolder(machine, "ring-b", { flags: [...far, "--to", "/"] }));
  writeFiles(a.path(""));
  await a.start(one);
  await a.isEqual();
  writeFiles(b.path(""));
  const began = performance.now();
  await b.start(two);
  await b.says(/10,000 files, equal with the ring/);
  const first = performance.now() - began;
  return { first, ...await measureSaves(a.path(""), b.path("")), pids: [b.pid, two.pid] };
}

async function runUsualSyncthing(): Promise<Run> {
  await using machine = await Machine.create();
  await using running = new AsyncDisposableStack();
  return await runSyncthing(machine, { running, delaySeconds: delays.usual });
}

async function runSyncthing(
  machine: Machine,
  { running, ...delay }: { running: AsyncDisposableStack; delaySeconds: number },
): Promise<Run> {
  const [a, b] = await SyncthingDevice.pair(machine, ["syncthing-a", "syncthing-b"], delay);
  const [from, to] = [machine.path(a.folder), machine.path(b.folder)];
  writeFiles(from);
  running.use(await a.start());
  await eventually(() => a.isComplete(filesCount), { withinMs });
  writeFiles(to);
  const began = performance.now();
  const { pid } = running.use(await b.start());
  await eventually(() => b.isComplete(filesCount, a), { withinMs });
  const first = performance.now() - began;
  return { first, ...await measureSaves(from, to), pids: [pid] };
}

/** Writes the same files each time, with the same dates. */
function writeFiles(folder: string): void {
  for (let index = 0; index < filesCount; index++) {
    const parent = `${folder}/${Math.floor(index / 100)}`;
    if (index % 100 === 0) Deno.mkdirSync(parent, { recursive: true });
    Deno.writeTextFileSync(`${parent}/${index}.txt`, `${index} `.repeat(1024).slice(0, 1024));
    Deno.utimeSync(`${parent}/${index}.txt`, 1_700_000_000, 1_700_000_000);
  }
}

/**
 * Saves new files in one folder. Returns the median times from the end of a save until the other folder has the file.
 */
async function measureSaves(from: string, to: string): Promise<Pick<Run, "small" | "large">> {
  const measure = async ({ bytes, count }: { bytes: number; count: number }) => {
    const times: number[] = [];
    for (let index = 0; index < count; index++) {
      const [name, content] = [`${bytes}-${index}.bin`, randomBytes(bytes)];
      await Deno.writeFile(`${from}/${name}`, content);
      const began = performance.now();
      while (!await Deno.stat(`${to}/${name}`).then(() => true, () => false)) {
        if (performance.now() - began > withinMs) throw new Error(`${name} has not arrived`);
        await pause(5);
      }
      times.push(performance.now() - began);
      if (!content.equals(await Deno.readFile(`${to}/${name}`))) throw new Error(`${name} differs`);
    }
    return median(times);
  };
  return { small: await measure(saves.small), large: await measure(saves.large) };
}
