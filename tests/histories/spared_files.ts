/**
 * The files that a deploy spares: "Private folders that the local folder lacks stay, and so do the files of mirrors and
 * links." The model follows whose file each name has.
 */
import type { Model, Version, Write } from "./model.ts";
import { isWithin, mountedFolder } from "./names.ts";
import { isWriterOf, type Person } from "./people.ts";
import type { Evidence } from "./rules.ts";

/**
 * The owner of a file: a deploy, or a person with a mirror or a link. `either` stands for cases that the
 * manual leaves open. All other files have none of these.
 */
export type PutBy = "deploy" | "person" | "either" | undefined;

/** The owner of a file after a write. Without a write, only its permission has changed. */
export function putByAfter(
  write: Write | undefined,
  { replaced, person, isRace }: {
    readonly replaced: Version | undefined;
    readonly person: Person;
    readonly isRace: boolean;
  },
): PutBy {
  const before = replaced?.putBy;
  if (write === undefined) return before;
  const { name, content, source, putBy, isRestored } = write;
  if (name.startsWith(mountedFolder)) return undefined;
  if (isRace) return "either";
  if (putBy === "deploy") return putBy;
  if (isRestored) return source?.putBy ?? (before === "deploy" ? undefined : before);
  // A copy may replace a file, or follow its deletion. An older version may have been another one's.
  const isMixed = source !== undefined && (before !== undefined || source.endedAt !== undefined);
  if (isMixed) return before === source.putBy && source.endedAt === undefined ? before : "either";
  if (person.name === "owner") return before ?? putBy ?? source?.putBy;
  // A key that is removed looks like a link of an older release.
  const isByLink = person.link !== undefined && content !== replaced?.content;
  return before ?? source?.putBy ?? (isByLink ? "person" : "either");
}

/** The deletions of a deploy, and the files that have to stay. */
export interface Deletions {
  readonly deleted: readonly Write[];
  readonly spares: readonly string[];
}

/** Decides about the files that a local folder lacks. `to` is the folder of the ring, and `names` are the local files. */
export function planDeletions(
  missing: readonly Write[],
  { model, to, names }: { model: Model; to: string; names: readonly string[] },
): Deletions {
  const absent = [...model.rules.closedByRing].filter((folder) =>
    folder.length > to.length && !names.some((name) => isWithin(name, folder))
  );
  const spares = missing.map(({ name }) => name).filter((name) => {
    const { putBy } = model.files.get(name) ?? {};
    return putBy === "person" || absent.some((folder) => isWithin(name, folder));
  });
  const deleted = missing.filter(({ name }) => !spares.includes(name));
  return { deleted: deleted.map(({ name }) => deletionOf(name, model)), spares };
}

/** The deletion of a file by a deploy. A file that may be private by itself may stay, unless a deploy has put it. */
export function deletionOf(name: string, { files, guarded }: Model): Write {
  const { putBy } = files.get(name) ?? {};
  return { name, isOptional: putBy === "either" || (putBy === undefined && guarded.has(name)) };
}

/** The spared files that a deploy has deleted, or does not mention. */
export function* wrongDeletions(
  { intent, result, before, after, person }: Evidence,
): Generator<string> {
  const { spares = [] } = intent;
  for (const name of spares) {
    const [had, has] = [before.files.get(name)?.content, after.files.get(name)?.content];
    if (has !== had) yield `the deploy has deleted ${had} of ${name}`;
  }
  const seen = spares.filter((name) => isWriterOf(person, name));
  if (result.isOk && seen.length > 0 && !result.text.includes("to delete them: ring ")) {
    yield `the deploy does not say how to delete ${seen.join(" ")}`;
  }
}
