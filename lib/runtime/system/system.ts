/**
 * The differences between Linux, macOS and Windows: one record for each system. Other code asks {@linkcode system}, and
 * never which system it is. The records only decide, so all three are tested on Linux; `files.ts` and `processes.ts`
 * act.
 *
 * Inside the program, local paths have slashes, which Windows accepts too. They are converted where they come in: from
 * the command line, from the environment, from events, and from `realPath`.
 */
import { linux, macOs } from "./unix.ts";
import { windows } from "./windows.ts";

/** Reads an environment variable. */
export type Variables = (name: string) => string | undefined;

/** The rules of one operating system. */
export interface System {
  /** Its name, for messages. */
  readonly name: "Linux" | "macOS" | "Windows";

  /** The separator in the paths that users type. */
  readonly separator: "/" | "\\";
  /** Converts a path of the system to one with slashes. */
  portablePath(path: string): string;
  /** Reads a path from the command line. */
  typedPath(text: string, variables: Variables): string;
  /** Whether the shell has replaced patterns such as `*.jpg` by paths. */
  readonly expandsPatterns: boolean;
  /** Quotes a word of a command that the user may copy into a shell. */
  shellWord(word: string): string;
  /** The environment variables that the program reads only on this system. */
  readonly variables: readonly string[];
  /** The user's folder for settings or for caches; `undefined` if the environment names none. */
  userFolder(kind: "config" | "cache", variables: Variables): string | undefined;

  /** Whether a file or a folder can have this name, which may have slashes. A disk may refuse more names. */
  allowsName(name: string): boolean;
  /** Whether files have permissions for their owner, their group and others. Deno invents them on Windows. */
  readonly hasModes: boolean;
  /** Whether a hard link can be removed while a program has the file open. */
  readonly unlinksOpenFiles: boolean;
  /** Whether a folder can be locked like a file. */
  readonly locksFolders: boolean;
  /** Whether a file or a folder has to be open for writing to be synced. */
  readonly syncNeedsWrite: boolean;
  /** The numbers of the errors of a disk that cannot sync, and of a full disk or quota. */
  readonly errors: Readonly<Record<"noSync" | "full", readonly number[]>>;
  /**
   * The folders that together have all local files. A server gets its permissions for these, as Deno cannot revoke a
   * part of an unlimited permission.
   */
  readonly fileRoots: readonly string[];
  /** Why a server cannot store its files on a disk; absent if it can. */
  readonly whyNoStore?: string;

  /** The behaviour of `Deno.watchFs`. */
  readonly watcher: {
    /** Whether one watch costs the same for a whole tree as for one folder. */
    readonly coversTrees: boolean;
    /** Whether an event says that a writer has closed a file. */
    readonly reportsClose: boolean;
    /** Whether a watch may end without an error when many files change at once. */
    readonly mayStop: boolean;
  };
  /** Converts the path of an event to one that begins with the watched `root`. */
  eventPath(root: string, path: string): string;

  /** The command that lists the programs with their ports. */
  readonly portsCommand: string;
}

/** The rules of a system. Other kinds of Unix count as Linux. */
export function systemOf(os: typeof Deno.build.os): System {
  return os === "windows" ? windows : os === "darwin" ? macOs : linux;
}

/** The rules of this machine. */
export const system: System = systemOf(Deno.build.os);
