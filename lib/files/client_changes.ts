/**
 * Changes by clients: which client makes a write, and in which command.
 *
 * Each record stores both in its field `more` (`lib/protocol/records/origin.ts`). The server's log shows how many files
 * each client has replaced and deleted.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { FileAnswer, ListedFile, UnreachedServer } from "../protocol/requests.ts";
import { BoundedMap } from "../runtime/bounded_map.ts";
import { commandId } from "../protocol/records/command_id.ts";
import { isInternalFile } from "../protocol/records/name.ts";
import { type Origin } from "../protocol/records/origin.ts";

/** How long changes are collected before they are logged together, in milliseconds. */
export const gatherMs = 5000;

/** After a pause of this length, the next write begins a new command, in milliseconds. */
export const commandPauseMs = 10_000;

/** How many clients are remembered at a time. */
const clientsMax = 1000;

/** Calls `write` as the server itself, during the request of a client. */
export function withoutRequester<Result>(write: () => Result): Result {
  return requester.exit(write);
}

/** The client whose request is being handled. */
export interface Requester extends Origin {
  /** Its IP address, or the name of its key. */
  readonly by: string;
  /** The ID of the computer that has asked for the login of this browser. */
  readonly computerId?: string | undefined;
  /** Whether it has a link: its files are only data (`lib/protocol/records/guest_files.ts`). */
  readonly isGuest?: boolean;
  /** Present if it has a key or a link: whether that may read a path. */
  readonly mayRead?: (place: string) => boolean;
  /** Whether its request is a stream of HTTP/2: a body that is not read blocks the others of its connection. */
  readonly sharesConnection?: true;
  /** Whether its command makes a preview. */
  readonly forPreview?: true;
  /** Whether the server merges the deploys of a partition. That locks the files which it would open. */
  readonly isMerge?: true;
  /** Gets the sentences about the links that its writes have moved or ended. */
  readonly linkNews?: string[];
  /** Gets the servers that have not stored one of its revocations. */
  readonly noteUnreached?: (servers: readonly UnreachedServer[]) => void;
}

const requester = new AsyncLocalStorage<Requester>();

/** Calls `handle`. Until it ends, {@linkcode currentRequester} returns this client. */
export function handleFor<Result>(client: Requester, handle: () => Result): Result {
  return requester.run(client, handle);
}

/** The client whose request is being handled; `undefined` if the server itself writes. */
export function currentRequester(): Requester | undefined {
  return requester.getStore();
}

/**
 * Creates command IDs for writes that have none, such as those over HTTP. The writes of one program belong to one
 * command until the program pauses for {@linkcode commandPauseMs}.
 */
export class ImpliedCommands {
  /** The current command of each client and program. The one with the latest write is last. */
  readonly #latest = new BoundedMap<string, { readonly id: string; readonly writtenAt: number }>(clientsMax);

  /** The command ID for a write at the time `now`, in milliseconds since 1970. */
  idFor({ by, computer = "", login = "", what = "" }: Requester, now: number): string {
    const key = `${by}/${computer}/${login}/${what}`;
    const latest = this.#latest.get(key);
    const isSame = latest !== undefined && Math.abs(now - latest.writtenAt) < commandPauseMs;
    const id = isSame ? latest.id : commandId(now);
    this.#latest.set(key, { id, writtenAt: now });
    return id;
  }
}

/** The changes of one client within a short time. */
export interface ClientChanges {
  /** Its IP address. */
  readonly client: string;
  readonly computer?: string;
  readonly replaced: number;
  readonly deleted: number;
  /** The name of the first file. */
  readonly name: string;
}

/** One sentence for the log: `10.0.0.7 has replaced 3 files and deleted 12 files`. */
export function describeChanges({ client, computer = client, replaced, deleted, name }: ClientChanges): string {
  const files = (count: number) => {
    if (replaced + deleted === 1) return JSON.stringify(name);
    return count === 1 ? "1 file" : `${count} files`;
  };
  const actions = [
    ...(replaced === 0 ? [] : [`replaced ${files(replaced)}`]),
    ...(deleted === 0 ? [] : [`deleted ${files(deleted)}`]),
  ];
  return `${computer} has ${actions.join(" and ")}`;
}

/** Collects the changes of all clients of one server, and reports them together. */
export class ChangeCounter {
  readonly #onChanges: (changes: ClientChanges) => void;
  readonly #clients = new Map<string, ClientChanges>();
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(onChanges: (changes: ClientChanges) => void) {
    this.#onChanges = onChanges;
  }

  /** Counts the answer to a write. A new file does not count as a change. */
  note({ type, status, item: name }: FileAnswer): void {
    if (status !== 200 || type === "GET" || type === "CHANGE") return;
    this.add([type === "PUT" ? { name, sha256: "" } : { name }]);
  }

  /**
   * Counts files that the current client has replaced, or deleted if they have no `sha256`. Returns how many there are
   * without the internal files, which do not count.
   */
  add(files: readonly Pick<ListedFile, "name" | "sha256">[]): number {
    const changed = files.filter(({ name }) => !isInternalFile(name));
    const [first] = changed;
    const { by: client, computer } = currentRequester() ?? {};
    if (client === undefined || first === undefined) return changed.length;
    const { replaced = 0, deleted = 0, name = first.name } = this.#clients.get(computer ?? client) ?? {};
    const { length: gone } = changed.filter(({ sha256 }) => sha256 === undefined);
    this.#clients.set(computer ?? client, {
      client,
      ...(computer && { computer }),
      name,
      replaced: replaced + changed.length - gone,
      deleted: deleted + gone,
    });
    if (this.#clients.size >= clientsMax) this.flush();
    else this.#timer ??= setTimeout(() => this.flush(), gatherMs);
    return changed.length;
  }

  /** Reports the collected changes. */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const all = [...this.#clients.values()];
    this.#clients.clear();
    for (const changes of all) this.#onChanges(changes);
  }
}
