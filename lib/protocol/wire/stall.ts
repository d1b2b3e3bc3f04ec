/**
 * Detects stalled connections.
 *
 * A connection stalls when data is expected, but none is transferred for too long: the rest of a message, an answer, or
 * the acceptance of written bytes. TCP retransmits lost packets after ever longer pauses (exponential backoff). So an
 * old connection can stay silent for many seconds after the network works again, while a new one would work at once. A
 * connection that transfers only a byte now and then also counts as stalled. Otherwise it could stay open for ever, and
 * use up one of the connections that a server accepts.
 *
 * On a slow line, two more things count as signs of life: the reports of the receiver (`progress.ts`), and transfers on
 * other connections to the same side ({@linkcode Route}).
 */
import { every } from "../../runtime/shared_timer.ts";

/** The default timeout for a stalled connection at the ring's port, in milliseconds. */
export const stallMs = 30_000;

/** How many bytes have to be transferred within `stallMs`. */
export const stepBytes = 4096;

/** The lowest speed that is assumed where nobody reports progress, in bytes a millisecond (0.8 Mbit/s). */
export const slowRateMin = 100;

/** The longest interval between two checks of a connection, in milliseconds. */
const lookMsMax = 1000;

/** The fewest checks before a connection counts as stalled. */
const looksMin = 3;

/** Measures for how long a connection has made no progress. Call `look` at regular intervals. */
export class StallDetector {
  /** How many bytes have to be transferred to count as progress. */
  bytesMin = stepBytes;
  #movedAt = performance.now();
  #bytes = 0;

  /** The time since `look` has last seen progress, in milliseconds. */
  get stalledMs(): number {
    return performance.now() - this.#movedAt;
  }

  /**
   * Returns for how long the connection has made no progress, in milliseconds.
   *
   * @param bytes How many bytes were transferred since the last call.
   * @param isDue Whether any data is expected. If not, the measurement starts again.
   */
  look({ bytes, isDue }: { bytes: number; isDue: boolean }, now = performance.now()): number {
    this.#bytes += bytes;
    if (!isDue || this.#bytes >= this.bytesMin) {
      this.#movedAt = now;
      this.#bytes = 0;
    }
    return now - this.#movedAt;
  }
}

/** How much later a connection may time out while others keep its route busy, in milliseconds. */
export const crowdedMsMax = 60_000;

/**
 * The network path that all connections between a client and a server share. On a slow line, some connections fill the
 * router's queue, and the packets of the others are delayed or dropped. Their silence then says nothing about the other
 * side, and a new connection would not be faster.
 */
export class Route {
  #busyAt = -Infinity;

  /** Notes that a transfer makes progress. */
  noteBusy(): void {
    this.#busyAt = performance.now();
  }

  /**
   * How many more milliseconds a connection gets whose timeout has ended `overdueMs` ago: until all transfers have been
   * still for `quietMs`.
   */
  graceMs(
    { overdueMs, quietMs, overdueMsMax = crowdedMsMax }: { overdueMs: number; quietMs: number; overdueMsMax?: number },
  ): number {
    return Math.max(0, Math.min(overdueMsMax - overdueMs, this.#busyAt + quietMs - performance.now()));
  }
}

/** The state of a connection that shows whether data is expected, and whether any is transferred. */
export interface Watched {
  readonly bytesReceived: number;
  readonly bytesWritten: number;
  /** Whether a write is pending, because the stream has not accepted all of its bytes yet. */
  readonly isWriting: boolean;
  /** Whether the caller waits for the rest of a frame or body that has arrived in part. */
  readonly isMidway: boolean;
}

/** Settings of {@linkcode StallTimer}. */
export interface StallOptions {
  /** How long no data may be transferred while some is expected, in milliseconds. By default there is no limit. */
  readonly stallMs?: number;
  /** Called when the connection is closed because it stalls. */
  readonly onStall?: () => void;
}

/** Checks one connection at regular intervals while data is expected on it. */
export class StallTimer {
  /** The route that the connection shares with others, if it is known. */
  route: Route | undefined;
  readonly #connection: Watched;
  readonly #onStall: (stallMs: number) => void;
  readonly #detector = new StallDetector();
  #stallMs = Infinity;
  /** The timeout for the expected answer, in milliseconds; `undefined` if no answer is expected. */
  #answerMs: number | undefined;
  /**
   * The deadline for late reports, as behind a deep queue, in milliseconds of `performance.now()`. It leaves enough of
   * the answer's timeout to try one new connection.
   */
  #patientUntil = 0;
  /** Whether the other side has reported that it is receiving a body. Its next report is due before the answer. */
  #isReportDue = false;
  /** Ends the regular checks. Absent while no data is expected. */
  #stop: (() => void) | undefined;
  #lookMs = lookMsMax;
  #lookedAt = 0;
  #wasLate = false;
  /** The state of the connection at the last check. */
  #last: Watched = { bytesReceived: 0, bytesWritten: 0, isWriting: false, isMidway: false };

  /** `onStall` is called with the timeout that was exceeded, in milliseconds. */
  constructor(connection: Watched, stallMs: number, onStall: (stallMs: number) => void) {
    this.#connection = connection;
    this.#onStall = onStall;
    this.stallMs = stallMs;
  }

  /**
   * How long no data may be transferred while some is expected, in milliseconds. With a shorter timeout, fewer bytes
   * count as progress.
   */
  get stallMs(): number {
    return this.#stallMs;
  }

  set stallMs(milliseconds: number) {
    this.#stallMs = milliseconds;
    this.#detector.bytesMin = Math.min(stepBytes, stepBytes * milliseconds / stallMs);
  }

  /** Starts the timeout for an answer: `answerMs` milliseconds without progress. */
  expectAnswer(answerMs = this.#stallMs): void {
    if (this.#answerMs === undefined) this.#detector.look({ bytes: 0, isDue: false });
    this.#answerMs = answerMs;
    this.#patientUntil = performance.now() + answerMs - this.#stallMs;
    this.start();
  }

  /** Ends the timeout for an answer. The next transfer has its own timeout, even if the answer took long. */
  noteAnswer(): void {
    if (this.#answerMs !== undefined) this.#detector.look({ bytes: 0, isDue: false });
    this.#answerMs = undefined;
    this.#patientUntil = 0;
    this.#isReportDue = false;
  }

  /** Restarts the timeout after a progress report (`progress.ts`). */
  noteProgress({ isReceiving }: { isReceiving: boolean }): void {
    this.#detector.look({ bytes: 0, isDue: false });
    this.#isReportDue = isReceiving;
    this.route?.noteBusy();
  }

  /** Checks the connection from now on, until no data is expected. */
  start(): void {
    if (this.#stop !== undefined || this.#stallMs === Infinity) return;
    this.#lookMs = Math.min(lookMsMax, this.#stallMs / looksMin);
    this.#last = stateOf(this.#connection);
    this.#lookedAt = performance.now();
    this.#detector.look({ bytes: 0, isDue: false }, this.#lookedAt);
    this.#stop = every(this.#lookMs, () => this.look());
  }

  stop(): void {
    this.#stop?.();
    this.#stop = undefined;
  }

  /**
   * Checks the connection. Stops the timer if no data is expected, and calls `onStall` if the connection has stalled.
   */
  look(): void {
    const now = performance.now();
    const last = this.#last;
    const state = stateOf(this.#connection);
    const isDue = state.isWriting || state.isMidway || this.#answerMs !== undefined;
    // Written bytes count only while the system's send buffer is full. Otherwise they may only have filled the buffer,
    // and do not prove that the other side receives anything. A receiver need not send reports.
    const written = last.isWriting && state.isWriting ? state.bytesWritten - last.bytesWritten : 0;
    const bytes = state.bytesReceived - last.bytesReceived + written;
    const stillMs = this.#detector.look({ bytes, isDue }, now);
    if (state.isMidway && stillMs === 0) this.route?.noteBusy();
    // A late check means that this process itself was suspended. It first has to read the data that has arrived
    // meanwhile.
    const isLate = !this.#wasLate && now - this.#lookedAt > looksMin * this.#lookMs;
    this.#last = state;
    this.#lookedAt = now;
    this.#wasLate = isLate;
    if (!isDue) return this.stop();
    const limitMs = this.#isReportDue ? this.#stallMs : this.#answerMs ?? this.#stallMs;
    // The check that is nearest to the limit decides, even if it comes a little before the limit.
    if (isLate || stillMs < limitMs - this.#lookMs / 2) return;
    if (this.#isReportDue && now < this.#patientUntil - this.#lookMs / 2) return;
    const graceMs = this.route?.graceMs({ overdueMs: stillMs - limitMs, quietMs: this.#stallMs }) ?? 0;
    if (graceMs > this.#lookMs / 2) return;
    this.stop();
    this.#onStall(limitMs);
  }
}

function stateOf({ bytesReceived, bytesWritten, isWriting, isMidway }: Watched): Watched {
  return { bytesReceived, bytesWritten, isWriting, isMidway };
}
