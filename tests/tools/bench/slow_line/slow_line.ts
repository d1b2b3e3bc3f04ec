/**
 * A slow line: do real clients finish without a retry, and nearly as fast as with MinIO behind the same line?
 *
 * Real programs (`clients.ts`) upload and move files. Each transfer (`transfer.ts`) has its own line and servers, in a
 * child process with its own namespaces. Transfers take minutes and little CPU time, so many run at once. To measure
 * another release, name its executable in `RING_EXECUTABLE`.
 */
import { fileURLToPath } from "node:url";
import { ringProgram } from "../../../e2e/ring_bundle.ts";
import { describeMachine } from "../machine.ts";
import { findNamespaceObstacle, spawnInNamespaces } from "../namespaces.ts";
import { installMissing, reasonMissing } from "../peers/programs.ts";
import { clients } from "./clients.ts";
import { type Outcome, queueMs, type Transfer, ways, works } from "./transfer.ts";

/** The rates of the line in each direction, in Mbit/s. */
const rates = [2, 5];

/** How many transfers run at once. */
const transfersAtOnce = 32;

/** The goal: an upload takes at most so many times MinIO's time. */
const ratioMax = 1.3;

/**
 * Prints a table. Returns the exit code: 0 if the goal is met, 1 if not, and 2 if nothing could be measured.
 *
 * @param filters Only the rows that contain one of these texts; all if there is none.
 */
export async function measureSlowLine(filters: readonly string[]): Promise<number> {
  await installMissing(["tc", "minio", "mc", "aws", "rclone", "restic", "mount.davfs"]);
  const obstacle = await findNamespaceObstacle() ?? reasonMissing(["tc", "minio"]);
  if (obstacle !== undefined) {
    console.error(`Cannot measure a slow line: ${obstacle}.`);
    return 2;
  }
  // The build may need the internet, which the children cannot reach.
  ringProgram();
  const transfers = listTransfers().filter((one) =>
    filters.length === 0 || filters.some((text) => labelOf(one).includes(text))
  );
  const outcomes = await runAll(transfers);
  console.log(`${describeMachine()}\nThe queue of the line holds ${queueMs} ms.\n`);
  console.log("| transfer | seconds | times MinIO's | retries | MB on the line | error |");
  console.log("| --- | --- | --- | --- | --- | --- |");
  let isMet = true;
  for (const transfer of transfers) {
    const { seconds = NaN, bytes = NaN, retries, error } = outcomes.get(labelOf(transfer)) ?? {};
    const hasRatio = transfer.work !== "move" && transfer.way !== "MinIO";
    const minio = hasRatio ? outcomes.get(labelOf({ ...transfer, way: "MinIO" })) : undefined;
    const ratio = minio && minio.error === undefined ? seconds / minio.seconds : undefined;
    const cells = [labelOf(transfer), seconds.toFixed(0), ratio?.toFixed(2), retries, (bytes / 1e6).toFixed(1), error];
    console.log(`| ${cells.map((cell) => `${cell ?? ""}`.replaceAll("\n", " ")).join(" | ")} |`);
    if (transfer.way !== "MinIO" && (error || retries || (ratio ?? 0) > ratioMax)) isMet = false;
  }
  return isMet ? 0 : 1;
}

function labelOf({ megabits, client, work, way }: Transfer): string {
  return `${megabits} Mbit/s, ${client}, ${work}, ${way}`;
}

/** All transfers of the installed clients, the slowest first. */
function listTransfers(): readonly Transfer[] {
  const transfers: Transfer[] = [];
  for (const [client, { find, move, needsDav }] of clients) {
    const program = find();
    if (program === undefined) {
      console.error(`${client} is not installed, and is left out.`);
      continue;
    }
    for (const work of keysOf(works)) {
      // Only `aws` sends ten files at once.
      if ((work === "move" && move === undefined) || (work === "photos" && !client.startsWith("aws"))) continue;
      for (const way of keysOf(ways)) {
        if (way === "MinIO" && (needsDav || work === "move")) continue;
        if (way === "out of a mount" && work !== "move") continue;
        transfers.push(...rates.map((megabits) => ({ megabits, work, way, client, program })));
      }
    }
  }
  return transfers.toSorted((a, b) => a.megabits - b.megabits);
}

/** Returns the outcomes by their labels. */
async function runAll(transfers: readonly Transfer[]): Promise<ReadonlyMap<string, Outcome>> {
  const outcomes = new Map<string, Outcome>();
  const running = new Set<Promise<void>>();
  for (const transfer of transfers) {
    if (running.size === transfersAtOnce) await Promise.race(running);
    const begun = Promise.withResolvers<void>();
    const done = run(transfer, begun.resolve).then((outcome) => {
      console.error(`${labelOf(transfer)}: ${JSON.stringify(outcome)}`);
      outcomes.set(labelOf(transfer), outcome);
      running.delete(done);
    });
    running.add(done);
    // Servers need the processor to start, so only one transfer is prepared at a time.
    await Promise.race([begun.promise, done]);
  }
  await Promise.all(running);
  return outcomes;
}

async function run(transfer: Transfer, onBegin: () => void): Promise<Outcome> {
  const script = fileURLToPath(new URL("transfer.ts", import.meta.url));
  using spawned = spawnInNamespaces(script, [JSON.stringify(transfer)]);
  let text = "";
  for await (const more of spawned.child.stdout.pipeThrough(new TextDecoderStream())) {
    text += more;
    onBegin();
  }
  return (await spawned.child.status).success ? JSON.parse(text) : { seconds: NaN, bytes: NaN, error: "not measured" };
}

function keysOf<Table extends object>(table: Table): readonly (keyof Table)[] {
  return Object.keys(table) as (keyof Table)[];
}
