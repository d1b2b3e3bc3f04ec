/** Runs comparisons in rounds, and prints the results as Markdown, with a table for each. */
import type { Comparison, Finding, Pair, Row } from "./comparison.ts";
import { describeMachine, loadAverage } from "./machine.ts";
import { installMissing, reasonMissing, versionOf } from "./peers/programs.ts";
import { useRealRings } from "./real_ring.ts";
import { formatTable } from "./table.ts";

/** A comparison, and its results so far. */
interface Course {
  readonly name: string;
  readonly comparison: Comparison;
  readonly rounds: number;
  /** The reason why the comparison is not possible. */
  readonly missing?: string;
  readonly pairs: Map<Row, Pair[]>;
  failures: number;
}

/**
 * Runs all `comparisons` in each round, so that background load affects them equally. Prints progress to
 * stderr and the tables to stdout. If a comparison fails, the error is reported and the others continue.
 *
 * @returns whether no comparison has failed. Comparisons whose programs are not installed are skipped.
 */
export async function compare(comparisons: ReadonlyMap<string, Comparison>, rounds: number): Promise<boolean> {
  const programs = new Set([...comparisons.values()].flatMap(({ programs }) => programs));
  await installMissing(programs);
  using _ = useRealRings({ RING_SITE: "/" });
  const loadBefore = loadAverage();
  const courses = [...comparisons].map(([name, comparison]) => prepare(name, comparison, rounds));
  const played = Math.max(...courses.map((course) => course.rounds));
  for (let round = 0; round < played; round++) {
    for (const course of courses) {
      if (round >= course.rounds || course.missing !== undefined) continue;
      console.error(`${new Date().toISOString()} round ${round + 1} of ${played}: ${course.name}`);
      await measureOnce(course, round);
    }
  }
  const load = `load average ${loadBefore} before, ${loadAverage()} after`;
  print(courses, [
    `${
      played > 1 ? `Each figure is the median of ${played} rounds. ` : ""
    }The ratio is ring to peer. Every ring has a secret.`,
    `${describeMachine()}; ${load}.`,
    `Peers: ${await describeVersions(programs)}.`,
  ]);
  return courses.every(({ failures }) => failures === 0);
}

function prepare(name: string, comparison: Comparison, rounds: number): Course {
  const missing = reasonMissing(comparison.programs);
  return {
    name,
    comparison,
    rounds: Math.min(rounds, comparison.roundsMax ?? Infinity),
    ...(missing === undefined ? {} : { missing }),
    pairs: new Map(),
    failures: 0,
  };
}

async function measureOnce(course: Course, round: number): Promise<void> {
  try {
    for (const [row, pair] of await course.comparison.measure(round)) {
      course.pairs.set(row, [...course.pairs.get(row) ?? [], pair]);
    }
  } catch (error) {
    course.failures++;
    console.error(`${course.name} has failed:`, error);
  }
}

function print(courses: readonly Course[], sentences: readonly string[]): void {
  const findingsOf = (course: Course) => course.comparison.rows.map((row) => findingOf(row, course));
  for (const course of courses) {
    const { name, comparison, rounds } = course;
    const fewer = comparison.roundsMax === undefined
      ? ""
      : ` ${rounds > 1 ? `${rounds} rounds` : "One round"}, as it takes long.`;
    console.log(`## ${name}\n\n${formatTable(findingsOf(course))}\n\n${comparison.fairness}${fewer}\n`);
  }
  console.log(sentences.join(" "));
  console.error("\nEach round, ours and the peer's:");
  for (const { row, ours, theirs } of courses.flatMap(findingsOf)) {
    const peer = row.peer === undefined ? "" : ` against ${row.peer}`;
    console.error(`${row.work}${peer}, ${row.unit}: ${list(ours)}; ${list(theirs)}`);
  }
}

function findingOf(row: Row, { rounds, missing, pairs, failures }: Course): Finding {
  const found = pairs.get(row) ?? [];
  const reason = missing ?? (failures > 0 ? `failed in ${failures} of ${rounds} rounds` : undefined);
  return {
    row,
    ours: found.map(({ ours }) => ours),
    theirs: found.flatMap(({ theirs }) => theirs ?? []),
    ...(reason === undefined ? {} : { missing: reason }),
  };
}

async function describeVersions(programs: Iterable<string>): Promise<string> {
  const installed = [...programs].filter((name) => reasonMissing([name]) === undefined);
  const versions = installed.map(async (name) => `${name} ${await versionOf(name)}`);
  return (await Promise.all(versions)).join(", ") || "none";
}

function list(values: readonly number[]): string {
  return values.map((value) => value.toPrecision(4)).join(", ");
}
