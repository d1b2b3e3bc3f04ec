/**
 * The last lines of a command that has changed files: who can read them, how to undo it, and the address of the files.
 */
import type { RingClient } from "../../client/client.ts";
import { PlanConflictError, RingError } from "../../client/ring_error.ts";
import { restoreCommandOf } from "../../protocol/advice.ts";
import type { StatusAnswer } from "../../protocol/requests.ts";
import { proxiesOf } from "../../protocol/wire/proxies.ts";
import { localAddressOf } from "../../ring/address.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { largeDeletionBytes } from "../../status/units.ts";
import { type ReadersQuestion, reportReaders } from "../../sync/access/readers_report.ts";
import { canUndo, commonName, urlOf } from "../../sync/ring_paths.ts";
import { dateText, shellWord } from "../../sync/words.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { namesText } from "../../protocol/records/name.ts";

/** The files of a command, and its result. */
interface Ending {
  readonly outcome: Outcome;
  readonly names: readonly string[];
  /** Whether all files of these names are gone. Then the address of the site is printed instead of theirs. */
  readonly isGone?: boolean;
  /** Whether there is anything to undo. */
  readonly hasChanged?: boolean;
  /** Whether files were replaced or deleted. If not, people need not read how to undo it. */
  readonly hasReplaced?: boolean;
  readonly deleted?: readonly FileRecord[];
  /** The status from before the command. If nothing was replaced, no new status is requested. */
  readonly known?: StatusAnswer | undefined;
  /** The question for the server about readers. */
  readonly question?: ReadersQuestion;
  /** Whether the server has refused the change. Then no address is printed: it would look like a success. */
  readonly isRefused?: boolean;
  /** The folder of a deploy, and whether it is a site with a start page. Such a deploy is never undone in part. */
  readonly deploy?: { readonly folder: string; readonly isSite: boolean };
}

/** The same, with the state of the ring afterwards. */
type ChangedFiles = Ending & { readonly status: StatusAnswer };

/** Ends a command about these files: prints how to undo it and their address, and adds both to the result. */
export async function printLastLines(context: CommandContext, ending: Ending): Promise<Outcome> {
  const { outcome, names, isGone, hasChanged = true, hasReplaced = true, known, question, isRefused } = ending;
  if (names.length === 0) return outcome;
  const { json } = outcome;
  const kept = await reportReaders(context, question);
  const conclude = (status: StatusAnswer, canUndoAll: boolean): Outcome => {
    const address = urlOf(commonName(names), status);
    const url = address && isGone ? new URL("/", address).href : address;
    const undo = hasChanged && canUndoAll ? context.commandId : undefined;
    if (!isRefused) context.print(url ?? `in the ring of ${localAddressOf(status.address)}`);
    return { ...outcome, json: { ...json, ...kept, undo, url, address: status.address } };
  };
  try {
    if (!hasChanged || !hasReplaced) {
      const status = known ?? await context.status();
      return conclude(status, mayUndo({ ...ending, status }));
    }
    return await context.ask(async (client) => {
      const status = await client.status();
      return conclude(status, await showUndo(context, client, { ...ending, status }));
    });
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    context.warn(error.message);
    return outcome;
  }
}

/** Whether the ring keeps older versions of these files, if there is space for them. */
function mayUndo({ status, names, deleted = [] }: ChangedFiles): boolean {
  return canUndo(status, [...names.map((name) => ({ name })), ...deleted]);
}

/** Prints how to undo the command, or what cannot be undone. Returns whether an undo would bring everything back. */
async function showUndo(context: CommandContext, client: RingClient, change: ChangedFiles): Promise<boolean> {
  const { commandId = "" } = context;
  if (!mayUndo(change)) {
    context.remark(
      change.status.undoBytes === undefined
        ? "`ring undo` cannot undo this: the ring keeps no older versions now"
        : "This cannot be undone, as the ring keeps no older versions of files in a bucket. " +
          "`ring undo` would undo an earlier command",
    );
    return false;
  }
  showKept(context, change);
  const { secret } = await context.connectOptions();
  const { deploy, status } = change;
  if (secret?.user !== undefined && !deploy) {
    context.print(`to undo this, with the ring's secret: ring undo ${commandId}`);
    return true;
  }
  // A server that lacks files cannot tell what is lost. Its proxy would do the undo.
  const lost = proxiesOf(status).length > 0 ? [] : await findLost(client, commandId);
  if (lost.length === 0) {
    context.print(`to undo this: ring undo ${commandId}`);
    return true;
  }
  const files = countText(lost.length, "file");
  context.warn(
    `This server lacks the older versions of ${files}, so undo cannot restore them${namesText(lost)}`,
  );
  const command = deploy?.isSite
    ? restoreCommandOf({ id: commandId, folder: deploy.folder })
    : `ring undo ${commandId}`;
  context.print(`to undo the rest: ${command}`);
  return false;
}

/** Says after a large deletion that it has freed no space yet. */
function showKept(context: CommandContext, { status, names, deleted = [], isGone, deploy }: ChangedFiles): void {
  const bytes = deleted.reduce((sum, { size }) => sum + size, 0);
  if (bytes < largeDeletionBytes) return;
  // The folder of a sync also has files that stay.
  const [name = "", other] = names;
  const purged = isGone && other === undefined ? shellWord(name) : "NAME";
  const { keepAtLeastMs, protectsMs = keepAtLeastMs } = status;
  const time = protectsMs === undefined || (keepAtLeastMs === undefined && deploy?.isSite)
    ? "until they expire or new files need the disk space"
    : `and use disk space at least until ${dateText(new Date(Date.now() + protectsMs))}${
      keepAtLeastMs ? " (--keep-at-least)" : ""
    }`;
  context.remark(
    `The deleted ${sizeText(bytes)} stay on the servers for \`ring undo\`, ${time}; ` +
      `\`ring purge ${purged} --deleted\` frees the space now`,
  );
}

async function findLost(client: RingClient, command: string): Promise<readonly string[]> {
  try {
    return await client.findLost(command);
  } catch (error) {
    // A server refuses the question while it catches up, or stores a large change. People should not wait for that, and
    // the refusal would read as if the command had failed.
    const isEarly = error instanceof PlanConflictError || (error instanceof RingError && error.kind === "unavailable");
    if (isEarly && !client.closed) return [];
    throw error;
  }
}
