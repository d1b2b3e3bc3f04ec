/**
 * Measures how long a store takes to write a file of 1 KiB: one record, committed alone, and synced. Measures one
 * process alone, and several at once, each with its own store on the same disk.
 *
 * Run as a program, it opens a store in the directory in its first argument. For each byte on stdin it
 * makes one write, and answers with a byte.
 */
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import { StampClock, stampZero } from "../../../lib/ring/stamp.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { median } from "./statistics.ts";

const bodyBytes = 1024;
const namesMax = 1000;
const warmUp = 50;
const writes = 250;

/** The median of some writes to a new store, in milliseconds. */
export function measureSync(directory: string): number {
  const store = openDiskStore(directory);
  const times: number[] = [];
  try {
    const write = writerTo(store);
    for (let count = 0; count < warmUp + writes; count++) {
      const start = performance.now();
      write();
      times.push(performance.now() - start);
    }
  } finally {
    store.close();
  }
  return median(times.slice(warmUp));
}

/**
 * The median time in which `processes` processes complete one write each, started at the same moment, in
 * milliseconds.
 */
export async function measureSyncs(directory: string, processes: number): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const others = Array.from({ length: processes }, (_, index) => {
    return stack.use(new Writer(`${directory}-${index}`));
  });
  const times: number[] = [];
  for (let count = 0; count < warmUp + writes; count++) {
    const start = performance.now();
    await Promise.all(others.map((other) => other.write()));
    times.push(performance.now() - start);
  }
  return median(times.slice(warmUp));
}

/** A running process of this program. */
class Writer implements AsyncDisposable {
  readonly #child: Deno.ChildProcess;
  readonly #questions: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>>;
  readonly #answers: ReadableStreamDefaultReader<Uint8Array<ArrayBuffer>>;

  constructor(directory: string) {
    const program = fileURLToPath(import.meta.url);
    this.#child = new Deno.Command(Deno.execPath(), {
      args: ["run", "--quiet", "--allow-read", "--allow-write", program, directory],
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    this.#questions = this.#child.stdin.getWriter();
    this.#answers = this.#child.stdout.getReader();
  }

  async write(): Promise<void> {
    await this.#questions.write(new Uint8Array(1));
    const { done } = await this.#answers.read();
    if (done) throw new Error("A process that writes has ended");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#questions.close();
    await this.#answers.cancel();
    await this.#child.status;
  }
}

/** Returns a function that stores a new body at each call, under a few names in turn. */
function writerTo(store: DiskStore): () => void {
  const stamps = new StampClock(store.id, stampZero);
  let count = 0;
  return () => {
    const body = crypto.getRandomValues(new Uint8Array(bodyBytes));
    const record = {
      name: `file-${count++ % namesMax}`,
      stamp: stamps.next(Date.now()),
      sha256: createHash("sha256").update(body).digest("hex"),
      size: bodyBytes,
      contentType: "text/plain",
    };
    store.write([{ record, body }]);
  };
}

if (import.meta.main) {
  const [directory = ""] = Deno.args;
  const store = openDiskStore(directory);
  const write = writerTo(store);
  for await (const bytes of Deno.stdin.readable) {
    for (let count = 0; count < bytes.length; count++) write();
    await Deno.stdout.write(bytes);
  }
  store.close();
}
