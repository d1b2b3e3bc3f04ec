/** Versions: which server wrote a file, which servers have it, and the colour in which the page shows it. */
import type { MemberMessage } from "../../ring/message.ts";
import type { Stamp } from "../../ring/stamp.ts";
import type { Run } from "./run.ts";

/** The first two writers of an experiment have a colour each. The page always shows their names, too. */
export type Colour = "first" | "second" | "other";

/** One version of the file that was written last. */
export interface Version {
  readonly writer: string;
  readonly deleted: boolean;
  /** Milliseconds after the start, by the clock of the writer. */
  readonly at: number;
  /** The names of the servers that have it on disk. */
  readonly holders: readonly string[];
  /** The names of the servers that keep it as an older version. */
  readonly keepers: readonly string[];
}

/** The colour of a server's writes. In a seed of the simulator, all writers have the same colour. */
export function colourOf({ actions }: Run, writer: string): Colour {
  const writers = new Set(actions.filter(isWrite).map(({ action }) => action.server));
  if (writers.size === 0) return "first";
  return (["first", "second"] as const)[[...writers].indexOf(writer)] ?? "other";
}

/** The name of the file that a person has written last; `undefined` if there is none. */
export function lastItem({ actions }: Run): string | undefined {
  return actions.findLast(isWrite)?.action.object;
}

/** All versions of the file that was written last, the newest first. */
export function versionsOf(run: Run): readonly Version[] {
  const item = lastItem(run);
  if (item === undefined) return [];
  const deletions = new Map<Stamp, boolean>();
  for (const { answer: { type, item: name, stamp, status } } of run.watcher.answers) {
    const isStored = name === item && type !== "GET" && status < 300;
    if (isStored && stamp !== undefined) deletions.set(stamp, type === "DELETE");
  }
  const holders = run.world.servers.flatMap(({ name, disk }) => {
    const record = disk.look(item);
    return record === undefined ? [] : [{ name, record }];
  });
  for (const { record } of holders) deletions.set(record.stamp, record.deleted === true);
  return [...deletions].sort(([a], [b]) => a < b ? 1 : -1).map(([stamp, deleted]) => ({
    writer: run.writerOf(stamp),
    deleted,
    at: run.writtenAt(stamp),
    holders: holders.filter(({ record }) => record.stamp === stamp).map(({ name }) => name),
    keepers: run.world.servers.filter(({ disk }) => disk.versions(item).some(({ record }) => record.stamp === stamp))
      .map(({ name }) => name),
  }));
}

/** The server that wrote the file that a message contains or confirms; `undefined` if the message is about no file. */
export function writerIn(run: Run, message: MemberMessage): string | undefined {
  if (message.type === "REPORT") return run.world.trace.nameOf(message.circle.creator);
  const records = message.type === "PAGE"
    ? message.records
    : message.type === "FORWARD" && message.errand.type === "WRITE"
    ? message.errand.records
    : [];
  const [record] = records;
  return record && run.writerOf(record.stamp);
}

function isWrite({ action: { type } }: Run["actions"][number]): boolean {
  return type === "put" || type === "delete";
}
