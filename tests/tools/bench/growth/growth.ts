/**
 * Times each feature through each of its interfaces, at a household's size and at ten times that. Linux only.
 *
 * The growth is the ratio of the CPU times of all servers and commands, which depend little on other load. Ten times the
 * work may cost ten times as much, and a step that shows one page of a list should not grow at all.
 */
import { describeMachine } from "../machine.ts";
import { useRealRings } from "../real_ring.ts";
import { round } from "../statistics.ts";
import { type Cost, Household } from "./household.ts";
import { growthScenes, type Scene } from "./scenes.ts";

const sizeFactor = 10;

/** The least CPU time by which a growth is divided, in seconds: the system counts in hundredths. */
const cpuSecondsMin = 0.02;

/** The scenes and sizes to measure. */
export interface GrowthOptions {
  /** All scenes if this is empty. */
  readonly sceneNames: readonly string[];
  /** The only size at which the scenes are played. */
  readonly files: number | undefined;
}

/** Prints a Markdown table with a row for each step. */
export async function measureGrowth({ sceneNames, files }: GrowthOptions): Promise<void> {
  using _ = useRealRings();
  console.log(`${describeMachine()}\n`);
  const head = ["step", "items", "time, s", "CPU, s", "peak, MiB", ...(files === undefined ? ["growth"] : [])];
  console.log([head, head.map(() => "---")].map(formatRow).join("\n"));
  for (const [name, scene] of growthScenes) {
    if (sceneNames.length > 0 && !sceneNames.includes(name)) continue;
    const sizes = files === undefined ? [scene.items, scene.items * sizeFactor] : [files];
    const runs: ReadonlyMap<string, Cost>[] = [];
    for (const items of sizes) runs.push(await play(scene, items));
    for (const step of runs[0]?.keys() ?? []) {
      console.log(
        formatRow([`${name}: ${step}`, sizes.join(" → "), ...cellsOf(runs.flatMap((run) => run.get(step) ?? []))]),
      );
    }
  }
}

async function play(scene: Scene, items: number): Promise<ReadonlyMap<string, Cost>> {
  await using household = await Household.create();
  await scene.play(household, items);
  return household.costs;
}

function cellsOf(costs: readonly Cost[]): readonly string[] {
  const cells = (["seconds", "cpuSeconds", "peakMiB"] as const).map((key) =>
    costs.map((cost) => round(cost[key])).join(" → ")
  );
  const [small, large] = costs;
  if (small === undefined || large === undefined) return cells;
  return [...cells, `${(large.cpuSeconds / Math.max(small.cpuSeconds, cpuSecondsMin)).toFixed(1)}×`];
}

function formatRow(cells: readonly string[]): string {
  return `| ${cells.join(" | ")} |`;
}
