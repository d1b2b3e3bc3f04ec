/**
 * Changes of many files, for all commands: at one moment if the ring can do that, and otherwise one after the other.
 *
 * The ring cannot do it for files in buckets, and while a server of an older version is in the ring.
 */
import type { RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { ChangedError, RefusedError, RingError } from "../../client/ring_error.ts";
import { listedFilesMax } from "../../protocol/change_list.ts";
import { orderChanges } from "../../protocol/change_order.ts";
import { quoteText } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Deploy, FileAnswer, ListedFile, StatusAnswer } from "../../ring/request.ts";
import { areInBucket } from "../places.ts";
import type { Report } from "../report.ts";
import { countText } from "../words.ts";

/** A file to change. */
export interface FileChange {
  readonly name: string;
  /** Its lines in the list of a change: two if a file is moved. */
  readonly lines: readonly ListedFile[];
  /** Makes only this change. */
  readonly alone: (client: RingClient) => Promise<Changed>;
}

/** A change that was made. */
export type Changed = Pick<FileAnswer, "copies" | "stamp">;

/** Called for each file: it was changed, or stays as it is. */
export interface ChangeReports<Change> {
  readonly report: Report;
  readonly done: (change: Change, answer: Changed) => void;
  readonly fail: (change: Change, error: unknown) => void;
}

/** The deletion of a file, if it is still the same. */
export function deletionOf({ name, stamp: replaces }: FileRecord): FileChange {
  return {
    name,
    lines: [{ name, replaces }],
    alone: (client) => client.delete(name, { replaces }),
  };
}

/**
 * Whether the ring can change files with these names at one moment. If a server of an older version is the reason,
 * tells the user.
 */
export function canChange(
  report: Report,
  { changes, mounts }: StatusAnswer,
  names: readonly string[],
): boolean {
  if (areInBucket(names.map((name) => ({ name })), mounts)) return false;
  if (changes === undefined) {
    report.remark(
      "A server of an older version is in the ring, so the files are changed one after the other",
    );
  }
  return changes === true;
}

/** How to change files, and where to report each of them. */
interface ChangeOptions<Change> extends ChangeReports<Change> {
  readonly isWhole?: boolean;
  readonly deploy?: Deploy | undefined;
}

/**
 * Changes files, and leaves out those that cannot be changed. With `isWhole`, changes none of them then, if the ring can
 * change them at one moment.
 *
 * @throws {ChangedError} If somebody else has deployed the folder of `deploy` meanwhile. Then nothing was changed.
 * @throws {RingError} `conflict` if `isWhole` is set, and one of the files cannot be changed.
 */
export async function changeFiles<Change extends FileChange>(
  remote: Remote,
  changes: readonly Change[],
  { deploy, ...reports }: ChangeOptions<Change>,
): Promise<void> {
  if (changes.length === 0) return;
  const status = await remote.ask((client) => client.status());
  const { inRing = [], inBucket = [] } = Object.groupBy(
    changes,
    ({ lines }) => areInBucket(lines, status.mounts) ? "inBucket" : "inRing",
  );
  const [together, inTurn] = inRing.length > 0 && canChange(reports.report, status, [])
    ? [inRing, inBucket]
    : [[], changes];
  // All changes of a command have the same number of lines.
  const step = Math.floor(listedFilesMax / (changes[0]?.lines.length ?? 1));
  const ordered = together.length > step ? orderChanges(together, isDeletion).flat() : together;
  for (let start = 0; start < ordered.length; start += step) {
    const options = start === 0 ? { ...reports, deploy } : reports;
    await changeTogether(remote, ordered.slice(start, start + step), options);
  }
  await changeInTurn(remote, inTurn, reports);
}

function isDeletion({ lines: [line] }: FileChange): boolean {
  return line?.sha256 === undefined;
}

/**
 * Sends the list of a change. If it is too long, the files change in several steps, in an order in which no page is
 * without the files that it uses. `noteStep` is called with the number of files that have changed before the next step.
 */
export async function sendLists(
  client: RingClient,
  lines: readonly ListedFile[],
  { deploy, noteStep }: {
    readonly deploy: Deploy | undefined;
    readonly noteStep: (changed: number) => void;
  },
): Promise<FileAnswer> {
  if (lines.length <= listedFilesMax) return await client.change(lines, { deploy });
  const ordered = orderChanges(lines, ({ sha256 }) => sha256 === undefined).flat();
  let answer = await client.change(ordered.slice(0, listedFilesMax), { deploy });
  for (let start = listedFilesMax; start < ordered.length; start += listedFilesMax) {
    noteStep(start);
    const { replaced = 0, refused = [], ...next } = await client.change(
      ordered.slice(start, start + listedFilesMax),
    );
    answer = {
      ...next,
      replaced: replaced + (answer.replaced ?? 0),
      refused: [...(answer.refused ?? []), ...refused],
    };
  }
  return answer;
}

/** Changes files at one moment. */
async function changeTogether<Change extends FileChange>(
  remote: Remote,
  changes: readonly Change[],
  { deploy, ...reports }: ChangeOptions<Change>,
): Promise<void> {
  for (let rest = changes; rest.length > 0;) {
    const lines = rest.flatMap(({ lines }) => lines);
    let reasons: ReadonlyMap<string, string>;
    try {
      const { refused = [], ...answer } = await remote.ask((client) =>
        client.change(lines, { deploy })
      );
      const gone = new Set(refused.map(({ item }) => item.normalize()));
      for (const change of rest) {
        if (!gone.has(change.name.normalize())) reports.done(change, answer);
        else reports.fail(change, new RingError("notFound", `${change.name} was deleted already`));
      }
      return;
    } catch (error) {
      if (deploy && error instanceof ChangedError && error.changed.length === 0) throw error;
      reasons = reasonsIn(error, lines);
      const isRefused = error instanceof RingError &&
        (error.kind === "conflict" || error.kind === "forbidden");
      if (reasons.size === 0 && !isRefused) throw error;
    }
    const left: Change[] = [];
    for (const change of rest) {
      const line = change.lines.find(({ name }) => reasons.has(name.normalize()));
      if (line === undefined) left.push(change);
      else {
        const [name, reason] = [quoteText(line.name), reasons.get(line.name.normalize())];
        if (reports.isWhole) {
          throw new RingError("conflict", `Nothing was changed, because of ${name}: ${reason}`);
        }
        reports.fail(change, new RingError("conflict", `${name} stays as it is: ${reason}`));
      }
    }
    // A server of an older version does not always say which file it has refused.
    if (left.length === rest.length) return await changeInTurn(remote, rest, reports);
    rest = left;
  }
}

/** Why files cannot be changed, by their names: the reasons because of which a change was not made. */
function reasonsIn(error: unknown, lines: readonly ListedFile[]): ReadonlyMap<string, string> {
  if (error instanceof RefusedError) {
    return new Map(error.refused.map(({ item, error }) => [
      item.normalize(),
      error.charAt(0).toLowerCase() + error.slice(1),
    ]));
  }
  if (!(error instanceof ChangedError)) return new Map();
  const created = new Set(
    lines.flatMap(({ name, replaces }) => replaces === "" ? [name.normalize()] : []),
  );
  return new Map(error.changed.map((changed) => {
    const name = changed.normalize();
    return [
      name,
      created.has(name)
        ? "there is another file of this name"
        : "somebody else has changed it in the meantime",
    ];
  }));
}

/**
 * Changes one file after the other, several at the same time, in an order in which no page is without the files that it
 * uses. If the ring fails, leaves the rest as it is.
 */
export async function changeInTurn<Change extends FileChange>(
  remote: Remote,
  changes: readonly Change[],
  { done, fail, report }: ChangeReports<Change>,
): Promise<void> {
  let [hasRingFailed, left] = [false, 0];
  for (const turn of orderChanges(changes, isDeletion)) {
    if (hasRingFailed) {
      left += turn.length;
      continue;
    }
    const act = async (client: RingClient, change: Change) => {
      try {
        done(change, await change.alone(client));
      } catch (error) {
        const kind = error instanceof RingError ? error.kind : "conflict";
        hasRingFailed ||= ["unavailable", "unknown", "failed"].includes(kind);
        fail(change, error);
      }
    };
    await Array.fromAsync(remote.each(turn, { act }));
  }
  if (left === 0) return;
  const files = countText(left, ["file stays as it is", "files stay as they are"]);
  report.note(`Because of these errors, ${files}. Run the command again`);
}
