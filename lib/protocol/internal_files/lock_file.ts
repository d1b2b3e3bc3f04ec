/** The locks of a ring. It stores them in files of its own, as JSON (`internalNames.locks`). */

/** A lock. */
export interface Lock {
  /** Proves that a program has the lock. */
  readonly token: string;
  readonly isShared: boolean;
  /** Whether it includes everything in the folder. */
  readonly isDeep: boolean;
  /** When it ends, in milliseconds since 1970. */
  readonly until: number;
  /** The program's description of its user, as XML. */
  readonly owner: string;
  /** The JSON in which Terraform has asked for it. */
  readonly info?: string;
}

/** A lock with the path that it was taken for. */
export interface LockAtPath extends Lock {
  readonly path: string;
}

/** The current locks in a file. */
export function readLocks(text: string | undefined): readonly Lock[] {
  if (text === undefined) return [];
  const locks: readonly Lock[] = JSON.parse(text);
  return locks.filter(({ until }) => until > Date.now());
}

/** The user or program that has a lock, as text. */
export function ownerText({ owner, info }: Lock): string {
  const who: unknown = info === undefined ? undefined : JSON.parse(info).Who;
  if (typeof who === "string") return who;
  return unescapeXml(owner.replace(/<[^>]*>/g, " ")).replace(/\s+/g, " ").trim();
}

const entities: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">" };

/** Reads the XML that WebDAV has stored, which may also have numeric character references (`&#38;`). */
function unescapeXml(text: string): string {
  return text.replace(
    /&(?:#(\d+)|(amp|lt|gt));/g,
    (_, code: string, name: string) => entities[name] ?? String.fromCodePoint(Number(code)),
  );
}
