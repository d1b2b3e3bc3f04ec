/**
 * Measures real servers on this machine, with processes, sockets and disks.
 *
 * `deno task bench [--rounds N] [--only NAME]`: prints the figures of ring first, as medians of three rounds. Then it
 * prints the tables that compare ring with other programs, as medians of five rounds; `--only peers` prints only these.
 * `--only` may be repeated. `huge-file` writes 10 GiB, `huge-upload` 30 GiB, `idle` waits for eleven minutes, `links`
 * for slow links, `s3` fills a bucket, `mount` reads from one, `many-files` stores 200,000 files, `meanwhile` visits a
 * busy ring, and `grade` needs four languages. These run only if `--only` names them.
 *
 * So does `restart`, which needs root, and boots machines with systemd (`restart.ts`).
 *
 * So does `bad-day [--scene NAME] [--files N]`, which needs root, and is played once (`bad_day/bad_day.ts`).
 *
 * So does `growth [--scene NAME] [--files N]`, which times each feature once at two sizes (`growth/growth.ts`).
 *
 * So does `slow-line [--row TEXT]`, which needs root, and is measured once (`slow_line/slow_line.ts`).
 */
import { parseArgs } from "@std/cli";
import { playBadDay } from "./bad_day/bad_day.ts";
import { scenes } from "./bad_day/scenes.ts";
import { compare } from "./compare.ts";
import { comparisons } from "./compare/comparisons.ts";
import { measureForming } from "./forming.ts";
import { measureGrade } from "./grade.ts";
import { measureGrowth } from "./growth/growth.ts";
import { growthScenes } from "./growth/scenes.ts";
import { measureHeal } from "./heal.ts";
import { measureHttp } from "./http.ts";
import { measureHugeFile } from "./huge_file.ts";
import { measureHugeUpload } from "./huge_upload.ts";
import { measureIdle } from "./idle.ts";
import { measureInFlight } from "./in_flight.ts";
import { measureJoin } from "./join.ts";
import { measureKill } from "./kill.ts";
import { measureLargeFile } from "./large_file.ts";
import { measureLinks } from "./links.ts";
import { measureManyFiles } from "./many_files.ts";
import { measureMeanwhile } from "./meanwhile.ts";
import { measureMount } from "./mount.ts";
import { measureRequests } from "./requests.ts";
import { measureRestart } from "./restart.ts";
import { measureS3 } from "./s3.ts";
import { measureSlowLine } from "./slow_line/slow_line.ts";
import { median, round } from "./statistics.ts";

/** Results of one round, by name and unit. */
export type Figures = ReadonlyMap<string, number>;

/** All measurements, by their names for `--only`. */
const measurements: ReadonlyMap<string, () => Promise<Figures>> = new Map([
  ["forming", measureForming],
  ["grade", measureGrade],
  ["requests", measureRequests],
  ["kill", measureKill],
  ["in-flight", measureInFlight],
  ["heal", measureHeal],
  ["join", measureJoin],
  ["idle", measureIdle],
  ["large-file", measureLargeFile],
  ["http", measureHttp],
  ["huge-file", measureHugeFile],
  ["huge-upload", measureHugeUpload],
  ["links", measureLinks],
  ["restart", measureRestart],
  ["s3", measureS3],
  ["mount", measureMount],
  ["many-files", measureManyFiles],
  ["meanwhile", measureMeanwhile],
]);

const badDayName = "bad-day";
const growthName = "growth";
const slowLineName = "slow-line";

/** Measurements that take minutes, and run only if `--only` names them. */
const onDemand: ReadonlySet<string> = new Set([...[
  "huge-file",
  "huge-upload",
  "idle",
  "links",
  "restart",
  "s3",
  "mount",
  "many-files",
  "meanwhile",
  "grade",
  badDayName,
  growthName,
  slowLineName,
]]);

/** All comparisons. */
const peersName = "peers";

const ownRoundsDefault = 3;
const peerRoundsDefault = 5;

const flags = parseArgs(Deno.args, {
  string: ["rounds", "only", "scene", "files", "row"],
  collect: ["only", "scene", "row"],
  unknown: refuse,
});
const rounds = flags.rounds === undefined ? undefined : Number(flags.rounds);
if (rounds !== undefined && !(Number.isInteger(rounds) && rounds >= 1)) {
  refuse(`--rounds ${flags.rounds}`);
}
const named = new Set((Array.isArray(flags.only) ? flags.only : []).map(String));
for (const name of named) if (!isKnown(name)) refuse(`--only ${name}`);
const sceneNames = (Array.isArray(flags.scene) ? flags.scene : []).map(String);
const knownScenes = named.has(badDayName) ? scenes : named.has(growthName) ? growthScenes : undefined;
for (const name of sceneNames) if (!knownScenes?.has(name)) refuse(`--scene ${name}`);
const files = flags.files === undefined ? undefined : Number(flags.files);
if (files !== undefined && !(knownScenes !== undefined && Number.isInteger(files) && files >= 1)) {
  refuse(`--files ${flags.files}`);
}
const rowTexts = (Array.isArray(flags.row) ? flags.row : []).map(String);
if (rowTexts.length > 0 && !named.has(slowLineName)) refuse("--row");
const own = new Map([...measurements].filter(([name]) => isChosen(name)));
const compared = new Map([...comparisons].filter(([name]) => named.has(peersName) || isChosen(name)));
if (own.size > 0) await measureOwn(own, rounds ?? ownRoundsDefault);
if (compared.size > 0 && !await compare(compared, rounds ?? peerRoundsDefault)) Deno.exit(1);
if (isChosen(growthName)) await measureGrowth({ sceneNames, files });
if (isChosen(slowLineName)) Deno.exitCode = await measureSlowLine(rowTexts);
if (isChosen(badDayName)) Deno.exit(await playBadDay({ sceneNames, files }) || Deno.exitCode);

/** Measures in rounds, and prints the medians. */
async function measureOwn(chosen: ReadonlyMap<string, () => Promise<Figures>>, rounds: number): Promise<void> {
  const found = new Map<string, number[]>();
  for (let index = 0; index < rounds; index++) {
    for (const measure of chosen.values()) {
      for (const [name, value] of await measure()) {
        found.set(name, [...(found.get(name) ?? []), value]);
      }
    }
  }
  console.log(`${navigator.hardwareConcurrency} cores, Deno ${Deno.version.deno}, ${rounds} rounds`);
  const width = Math.max(0, ...[...found.keys()].map((name) => name.length));
  for (const [name, values] of found) {
    const all = values.map(round).join(", ");
    console.log(`${name.padEnd(width)}  ${round(median(values)).padStart(8)}   (${all})`);
  }
}

function isKnown(name: string): boolean {
  return [peersName, badDayName, growthName, slowLineName].includes(name) || measurements.has(name) ||
    comparisons.has(name);
}

/** Whether a measurement runs: `--only` names it, or there is no `--only`, and it is not in {@linkcode onDemand}. */
function isChosen(name: string): boolean {
  return named.size > 0 ? named.has(name) : !onDemand.has(name);
}

function refuse(argument: string): never {
  const names = [...measurements.keys(), badDayName, growthName, slowLineName].join(", ");
  const rows = [...comparisons.keys()].join(", ");
  console.error(
    `Cannot take ${argument}; there are --rounds N and --only NAME: ${names}; ${peersName} for ` +
      `all that is compared, or ${rows} (without --only, all but ${[...onDemand].join(", ")}). ` +
      `With ${badDayName}, there are --files N and --scene NAME: ${[...scenes.keys()].join(", ")}. ` +
      `With ${growthName}, too: ${[...growthScenes.keys()].join(", ")}. ` +
      `With ${slowLineName}, there is --row TEXT.`,
  );
  Deno.exit(2);
}
