/**
 * The uplink: tells a server whose own line is down from one whose peers are.
 *
 * An offline server takes the others for dead. Its alarm would arrive just when the line is back, before the ring has
 * reconnected, and be wrong. So when a member dies, the server opens a TCP connection to its webhook, and sends
 * nothing on it. If that fails, alarms wait until it has worked again for some time.
 */
import { connectTcp } from "../../../protocol/wire/opening.ts";
import { isLive, type Member } from "../../../ring/membership/member.ts";
import { messageOf } from "../../../runtime/errors.ts";
import { logger } from "../../../runtime/log.ts";

/** How long a connection may take, in milliseconds. */
const connectMsMax = 5000;

/** The pause between two connections that fail, as a multiple of `settleMs`. */
const retryTimes = 1 / 10;

/** The longest wait beside a live member, as a multiple of `settleMs`. The webhook itself may be down. */
const waitTimesMax = 10;

const log = logger("server");

/** Dependencies and settings of {@linkcode Uplink}. */
export interface UplinkOptions {
  /** The URL of the webhook. */
  readonly url: string;
  readonly others: () => readonly Member[];
  /** A monotonic clock, and how long the ring gets to reconnect, in milliseconds. */
  readonly now: () => number;
  readonly settleMs: number;
}

/** The line from one server to its webhook. */
export class Uplink {
  readonly #options: UplinkOptions;
  /** The dead members at the last connection. */
  #dead: string | undefined;
  /** Whether a connection has ever worked. Behind an HTTP proxy none does, so a failure means nothing. */
  #hasWorked = false;
  /** Present while connections fail. */
  #downSince: number | undefined;
  #failedAt = -Infinity;

  constructor(options: UplinkOptions) {
    this.#options = options;
  }

  /** Whether members may only seem dead, as this server is offline, or was a moment ago. */
  async isInDoubt(signal: AbortSignal): Promise<boolean> {
    const { now, settleMs } = this.#options;
    const others = this.#options.others();
    if (others.length === 0) return false;
    const dead = others.filter(({ status }) => status === "dead").map(({ id }) => id).sort().join();
    const isTooLong = others.some(isLive) && now() - (this.#downSince ?? Infinity) > waitTimesMax * settleMs;
    const isRetryDue = this.#downSince !== undefined && !isTooLong && now() >= this.#failedAt + retryTimes * settleMs;
    if (dead !== this.#dead || isRetryDue) await this.#check(signal);
    this.#dead = dead;
    return dead !== "" && now() < this.#failedAt + settleMs;
  }

  async #check(signal: AbortSignal): Promise<void> {
    const url = new URL(this.#options.url);
    try {
      await this.connect(url, signal);
      [this.#hasWorked, this.#downSince] = [true, undefined];
    } catch (error) {
      const text = `Cannot connect to ${url.host} (--notify): ${messageOf(error)}`;
      if (!this.#hasWorked || signal.aborted) return log.debug(text);
      if (this.#downSince === undefined) log.warn(`${text}. This machine may be offline. The server keeps trying`);
      this.#failedAt = this.#options.now();
      this.#downSince ??= this.#failedAt;
    }
  }

  /** Opens a connection, and closes it. Throws unless the host answers; a refusal is an answer. */
  async connect({ hostname, port, protocol }: URL, signal: AbortSignal): Promise<void> {
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(new Error("it does not answer")), connectMsMax);
    try {
      using _ = await connectTcp({
        host: hostname.replace(/^\[|\]$/g, ""),
        port: Number(port) || (protocol === "https:" ? 443 : 80),
        signal: AbortSignal.any([signal, timeout.signal]),
      });
    } catch (error) {
      if (!(error instanceof Deno.errors.ConnectionRefused)) throw error;
    } finally {
      clearTimeout(timer);
    }
  }
}
