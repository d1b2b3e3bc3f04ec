/** Starts and stops a well-behaved client, which runs in a worker (`bystander_worker.ts`). */
import type { Target } from "./target.ts";

/** The message that starts the worker. */
export interface BystanderTask {
  readonly seed: string;
  /**
   * Whether the client repeats a request after a wrong answer until the answer is right. If there were several writes
   * to a name, the one with the greatest stamp counts, even if it was not the last.
   */
  readonly isPatient: boolean;
  readonly servers: readonly { readonly address: string; readonly web: string }[];
}

/** The worker's report after its last answer. */
export interface BystanderResult {
  /** The time until each right answer, in milliseconds. */
  readonly times: readonly number[];
  /** Descriptions of wrong and missing answers. */
  readonly failures: readonly string[];
  /** How many requests the client had to repeat. */
  readonly retries: number;
  /**
   * The expected content of each file: the last acknowledged write or, if the client is patient, the
   * write with the greatest stamp.
   */
  readonly contents: ReadonlyMap<string, string>;
}

/** The maximum time for 99 % of the answers, in milliseconds. */
export const answerMsTarget = 100;

/** A running client. */
export class Bystander implements Disposable {
  readonly #worker: Worker;
  readonly #result: Promise<BystanderResult>;

  constructor(target: Target, { seed, isPatient }: Pick<BystanderTask, "seed" | "isPatient">) {
    const url = new URL("bystander_worker.ts", import.meta.url);
    this.#worker = new Worker(url, { type: "module" });
    this.#result = new Promise((resolve, reject) => {
      this.#worker.onmessage = ({ data }: MessageEvent<BystanderResult>) => resolve(data);
      this.#worker.onerror = (event) => reject(new Error(event.message));
    });
    const servers = target.servers.map(({ address, web }) => ({ address, web }));
    this.#worker.postMessage({ seed, isPatient, servers } satisfies BystanderTask);
  }

  /** Stops the client after its last answer. */
  async stop(): Promise<BystanderResult> {
    this.#worker.postMessage("stop");
    return await this.#result;
  }

  [Symbol.dispose](): void {
    this.#worker.terminate();
  }
}

/** For example `1200 answers: p50 2.1 ms, p99 20.3 ms, longest 31.0 ms; asked again 0 times`. */
export function describeTimes({ times, retries }: BystanderResult): string {
  const [p50, p99, longest] = [0.5, 0.99, 1].map((part) => percentile(times, part).toFixed(1));
  return `${times.length} answers: p50 ${p50} ms, p99 ${p99} ms, longest ${longest} ms; ` +
    `asked again ${retries} times`;
}

/** The time within which a share of the answers arrived. */
export function percentile(times: readonly number[], part: number): number {
  const sorted = times.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(part * sorted.length))] ?? 0;
}
