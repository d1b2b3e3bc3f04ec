/**
 * The files of a household: a first mirror beside Syncthing, and a first backup beside restic. Then ten times as many.
 */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { MirroredFolder } from "../../../e2e/mirror/mirrored_folder.ts";
import { cpuSeconds, residentMiB } from "../../../e2e/process_cost.ts";
import { Machine, ringCommand } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";
import { type Comparison, inTurn, type Pair, type Row } from "../comparison.ts";
import { leastDelaySeconds, SyncthingDevice } from "../peers/syncthing.ts";

/** The numbers of files: one that Syncthing finishes in minutes, and that of a household. */
const counts = { small: 20_000, large: 200_000 } as const;

/** The longest wait for a program, in milliseconds. */
const withinMs = 3_600_000;

/** The cost of one program. Times are in seconds. */
interface Cost {
  readonly first: number;
  readonly firstCpu: number;
  readonly peakMiB: number;
  readonly renameCpu: number;
  readonly backupCpu: number;
}

const works = [
  { key: "first", work: "first mirror", peer: "Syncthing", unit: "s" },
  { key: "firstCpu", work: "first mirror: CPU time of all processes", peer: "Syncthing", unit: "s" },
  { key: "peakMiB", work: "first mirror: memory of the largest process", peer: "Syncthing", unit: "MiB" },
  { key: "renameCpu", work: "rename a tenth: CPU time of all processes", peer: "Syncthing", unit: "s" },
  { key: "backupCpu", work: "first backup: CPU time", peer: "restic", unit: "s" },
] as const;

const rows = works.map(({ key, work, peer, unit }) => ({
  key,
  small: { work: `20,000 files, ${work}`, peer, unit } satisfies Row,
  large: { work: `200,000 files, ${work}`, unit } satisfies Row,
}));

export const household: Comparison = {
  rows: [...rows.map(({ small }) => small), ...rows.map(({ large }) => large)],
  fairness: "A tree of four levels with 14 files in a folder, of 0.1 to 22 kB with random bytes, the median 1.5 kB. " +
    "ring has one server and two private mirrors, Syncthing two devices; both encrypt. The first mirror lasts from " +
    "the start of the first mirror or device until the second folder has every file. ring's second mirror starts " +
    "when the first has finished. `ring backup` reads from the server, whose CPU time counts, too. restic reads a " +
    "local folder, and encrypts.",
  programs: ["syncthing", "restic"],
  roundsMax: 1,
  async measure(round) {
    const { ours, theirs } = await inTurn(round, () => runRing(counts.small), () => runPeers(counts.small));
    const large = await runRing(counts.large);
    return new Map(rows.flatMap((row): [Row, Pair][] => [
      [row.small, { ours: ours[row.key], theirs: theirs[row.key] }],
      [row.large, { ours: large[row.key] }],
    ]));
  },
};

async function runRing(count: number): Promise<Cost> {
  await using machine = await Machine.create();
  const server = await machine.startServer(["--data", "data"]);
  await using a = new MirroredFolder(machine, "a/Documents", { flags: ["--private"] });
  await using b = new MirroredFolder(machine, "b/Documents", { flags: ["--private"] });
  const names = writeTree(a.path(""), count);
  Deno.mkdirSync(b.path(""), { recursive: true });
  const began = performance.now();
  for (const mirror of [a, b]) {
    await mirror.start(server);
    await eventually(() => mirror.output.slice(-1000).includes("equal with the ring"), { withinMs });
  }
  const pids = [server.pid, a.pid, b.pid];
  const mirrored = await measureMirror({ from: a.path(""), to: b.path(""), names, began, pids });
  await Promise.all([a.stop(), b.stop()]);
  const before = await cpuSeconds(server.pid);
  const own = await cpuOf([...ringCommand("backup"), "backup", "copy/", ...server.clientFlags], machine);
  return { ...mirrored, backupCpu: own + await cpuSeconds(server.pid) - before };
}

async function runPeers(count: number): Promise<Cost> {
  await using machine = await Machine.create();
  await using running = new AsyncDisposableStack();
  const [a, b] = await SyncthingDevice.pair(machine, ["a", "b"], { delaySeconds: leastDelaySeconds });
  const [from, to] = [machine.path(a.folder), machine.path(b.folder)];
  const names = writeTree(from, count);
  const began = performance.now();
  const pids = [running.use(await a.start()).pid, running.use(await b.start()).pid];
  const mirrored = await measureMirror({ from, to, names, began, pids });
  const restic = ["env", "RESTIC_PASSWORD=bench", "restic", "--repo", "repository", "--no-cache"];
  await cpuOf([...restic, "init"], machine);
  return { ...mirrored, backupCpu: await cpuOf([...restic, "backup", from], machine) };
}

/** Waits until the folder `to` has all files. Then renames a tenth of them in `from`, and waits again. */
async function measureMirror(
  { from, to, names, began, pids }: { from: string; to: string; names: string[]; began: number; pids: number[] },
): Promise<Omit<Cost, "backupCpu">> {
  const cpu = async () => (await Promise.all(pids.map(cpuSeconds))).reduce((sum, seconds) => sum + seconds);
  const arrive = async (names: readonly string[]) => {
    for (const name of names) await eventually(() => existsSync(`${to}/${name}`), { withinMs, what: name });
  };
  await arrive(names);
  const [first, firstCpu] = [(performance.now() - began) / 1000, await cpu()];
  const peakMiB = Math.max(...await Promise.all(pids.map((pid) => residentMiB(pid, "VmHWM"))));
  Deno.renameSync(`${from}/0`, `${from}/renamed`);
  await arrive(names.filter((name) => name.startsWith("0/")).map((name) => `renamed${name.slice(1)}`));
  await eventually(() => !existsSync(`${to}/0`), { withinMs, what: "the end of the old folder" });
  return { first, firstCpu, peakMiB, renameCpu: await cpu() - firstCpu };
}

/** Writes files into ten folders, and returns their names. */
function writeTree(root: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => {
    const [top, rest] = [Math.floor(10 * index / count), index % (count / 10)];
    const leaf = Math.floor(rest / 14);
    const folder = `${top}/${2000 + Math.floor(leaf / 144)}/Month ${Math.floor(leaf / 12) % 12}/Folder ${leaf}`;
    if (rest % 14 === 0) Deno.mkdirSync(`${root}/${folder}`, { recursive: true });
    const name = `${folder}/Letter ${index}.txt`;
    Deno.writeFileSync(`${root}/${name}`, randomBytes(Math.round(100 * 1.057 ** (index % 98))));
    Deno.utimeSync(`${root}/${name}`, 1_700_000_000, 1_700_000_000);
    return name;
  });
}

/** Runs a command on a machine, and returns its CPU time in seconds. */
async function cpuOf(command: readonly string[], { directory }: Machine): Promise<number> {
  const args = ["-c", 'TIMEFORMAT="%U %S"; time "$@" > /dev/null', "-", ...command];
  const { success, stderr } = await new Deno.Command("bash", { args, cwd: directory, env: { LC_ALL: "C" } }).output();
  const text = new TextDecoder().decode(stderr);
  const [, user, system] = /([\d.]+) ([\d.]+)\n$/.exec(text) ?? [];
  if (!success) throw new Error(`${command.join(" ")} has failed: ${text}`);
  return Number(user) + Number(system);
}
