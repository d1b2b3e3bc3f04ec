/**
 * Runs `Deno.watchFs` in a thread that can be given up.
 *
 * Deno opens each file that an event names. A named pipe blocks it there until a program writes into the pipe, and all
 * later calls of `watchFs` in the same thread block, too. So:
 *
 * 1. A worker makes the calls, and has to answer a ping every second.
 * 2. If it is silent, its watchers report that events were lost. The next watcher gets a new worker.
 * 3. `folder_survey.ts` finds the pipe then, and its folder is not watched again.
 *
 * Deno 2.9 needs this. To try a newer one, watch a folder with `Deno.watchFs`, run `mkfifo` in it, and then save a file
 * there. If the event of that file arrives, and a second `watchFs` returns, this thread can go.
 */
import { system } from "../../runtime/system/system.ts";
import type { FolderEvent, FolderEvents, WatchFs } from "./watches.ts";

/** The pause between two pings, in milliseconds. */
const pingMs = 1000;

/**
 * How many pings may stay without an answer: usually, while the worker opens a watch, and while it starts or watches
 * whole trees.
 */
const silentPingsMax = { usual: 3, opening: 5, long: 120 } as const;

/** How many blocked workers are replaced. Each keeps its memory until the process ends. */
const blockedMax = 16;

/** A message to the worker. */
type Call = { readonly type: "ping" } | { readonly type: "close"; readonly id: number } | {
  readonly type: "open";
  readonly id: number;
  readonly words: Parameters<WatchFs>;
};

/** An error, as it passes between threads. */
type Failure = Pick<Error, "name" | "message">;

/** A message from the worker. Without an ID, it answers a ping. */
interface News {
  readonly id?: number;
  /** Deno is not blocked, and the worker makes the call; or the call has ended, perhaps with a `failure`. */
  readonly stage?: "opening" | "opened";
  readonly event?: FolderEvent;
  readonly failure?: Failure;
}

let current: WatcherThread | undefined;
let blockedCount = 0;

/** Watches folders as `Deno.watchFs` does, but never blocks for good. Windows has no named pipes in folders. */
export const watchInThread: WatchFs = (...words) => {
  if (!system.hasModes) return Deno.watchFs(...words);
  if (blockedCount >= blockedMax) throw new Error("named pipes block the watcher again and again");
  return (current ??= new WatcherThread()).open(words);
};

/** One worker, from its first watcher to the end of its last. */
class WatcherThread {
  readonly #worker = new Worker(`data:text/javascript,${encodeURIComponent(`(${serveCalls})(globalThis)`)}`, {
    type: "module",
  });
  readonly #watchers = new Map<number, RelayedEvents>();
  readonly #timer = setInterval(() => this.#ping(), pingMs);
  /** How many more pings may stay without an answer. */
  #leftPings: number = silentPingsMax.long;
  #lastId = 0;

  constructor() {
    this.#worker.onmessage = ({ data: { id = 0, ...news } }: MessageEvent<News>) => {
      const watcher = this.#watchers.get(id);
      const work = news.stage !== "opening" ? "usual" : watcher?.isRecursive === false ? "opening" : "long";
      this.#leftPings = silentPingsMax[work];
      if (news.stage === "opened") watcher?.noteOpened(news.failure);
      else if (news.stage === undefined) watcher?.push(news);
    };
  }

  /** Begins to watch folders. A large tree takes seconds. */
  open(words: Parameters<WatchFs>): FolderEvents {
    const id = ++this.#lastId;
    const watcher = new RelayedEvents(words[1]?.recursive !== false, () => this.#close(id));
    this.#watchers.set(id, watcher);
    this.#send({ type: "open", id, words });
    return watcher;
  }

  #send(call: Call): void {
    this.#worker.postMessage(call);
  }

  #ping(): void {
    if (this.#leftPings-- > 0) this.#send({ type: "ping" });
    else this.#giveUp();
  }

  #close(id: number): void {
    if (!this.#watchers.delete(id)) return;
    if (this.#watchers.size > 0) this.#send({ type: "close", id });
    else this.#end();
  }

  #giveUp(): void {
    blockedCount++;
    for (const watcher of this.#watchers.values()) {
      watcher.noteOpened();
      watcher.push({ event: { kind: "other", paths: [], flag: "rescan" } });
    }
    this.#watchers.clear();
    this.#end();
  }

  #end(): void {
    clearInterval(this.#timer);
    this.#worker.terminate();
    current = undefined;
  }
}

/** The events of one watcher of the worker. */
class RelayedEvents implements FolderEvents {
  readonly #onClose: () => void;
  readonly #opening = Promise.withResolvers<void>();
  readonly opened = this.#opening.promise;
  #news: News[] = [];
  #readCount = 0;
  #isClosed = false;
  #wake = () => {};

  constructor(readonly isRecursive: boolean, onClose: () => void) {
    this.#onClose = onClose;
  }

  noteOpened(failure?: Failure): void {
    if (failure === undefined) return this.#opening.resolve();
    this.#opening.reject(errorOf(failure));
    this.close();
  }

  push(news: News): void {
    this.#news.push(news);
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<FolderEvent, void, void> {
    while (!this.#isClosed) {
      const { event, failure } = this.#news[this.#readCount++] ?? {};
      if (failure !== undefined) throw errorOf(failure);
      if (event !== undefined) yield event;
      else {
        [this.#news, this.#readCount] = [[], 0];
        await new Promise<void>((resolve) => this.#wake = resolve);
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#onClose();
    this.#wake();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

function errorOf({ name, message }: Failure): Error {
  const { NotFound, NotADirectory, PermissionDenied } = Deno.errors;
  const known = Object.entries({ NotFound, NotADirectory, PermissionDenied, TypeError });
  return new (known.find(([one]) => one === name)?.[1] ?? Error)(message);
}

/** The program of the worker. It is passed as text, and so can use nothing else of this module. */
function serveCalls(scope: { onmessage: (message: { data: Call }) => void; postMessage(news: News): void }): void {
  const watchers = new Map<number, { watcher: Deno.FsWatcher; relaying: Promise<void> }>();
  const failureOf = (error: unknown) =>
    error instanceof Error
      ? { name: error.name, message: error.message.slice(0, 150) }
      : { name: "Error", message: "the watcher has failed" };
  const relay = async (id: number, watcher: Deno.FsWatcher) => {
    try {
      for await (const event of watcher) scope.postMessage({ id, event });
    } catch (error) {
      scope.postMessage({ id, failure: failureOf(error) });
      // Deno cannot report a name that is not UTF-8, and goes on with the next event.
      if (error instanceof TypeError && error.message.includes("UTF-8")) await relay(id, watcher);
    }
  };
  const handle = async (call: Call) => {
    if (call.type === "close") {
      const { watcher, relaying } = watchers.get(call.id) ?? {};
      watchers.delete(call.id);
      watcher?.close();
      // Until then, Deno counts it as a watcher of its paths.
      return await relaying;
    }
    // This blocks if Deno's thread does.
    Deno.watchFs([]).close();
    if (call.type === "ping") return scope.postMessage({});
    const { id, words } = call;
    scope.postMessage({ id, stage: "opening" });
    try {
      const watcher = Deno.watchFs(...words);
      scope.postMessage({ id, stage: "opened" });
      watchers.set(id, { watcher, relaying: relay(id, watcher) });
    } catch (error) {
      scope.postMessage({ id, stage: "opened", failure: failureOf(error) });
    }
  };
  let handled = Promise.resolve();
  scope.onmessage = ({ data }) => handled = handled.then(() => handle(data));
}
