/**
 * Progress reports: the receiver of a body tells the sender that it is still receiving.
 *
 *     sender    -> {"type":"PUT",…,"size":S,"progressMs":2500}, and S bytes
 *     receiver  -> {"type":"PROGRESS","receiving":true}     every 2.5 s while it reads the body
 *     receiver  -> {"type":"PROGRESS","receiving":false}    at the end of the body, if it has sent a report
 *
 * The sender cannot see this by itself. Its system accepts at once what a slow line carries in a minute, and then
 * accepts nothing for a long time. Only the receiver sees each packet, so it decides whether a body is too slow
 * (`stall.ts`). Older releases ignore `progressMs`, and never ask for reports.
 */
import type { FrameConnection } from "./connection.ts";
import { encodeFrame, type JsonObject } from "./frame.ts";

/** How many reports a sender asks for within its timeout. Some may be late. */
export const reportsPerTimeout = 4;

/** The shortest and the longest interval between two reports, in milliseconds. */
const progressMsMin = 50;
const progressMsMax = 60_000;

/** Sends the progress reports of one connection. */
export class ProgressReporter {
  readonly #connection: FrameConnection;
  /** The body that is being received, if its sender has asked for reports. */
  #body: { readonly progressMs: number; isReported: boolean } | undefined;
  /** Outlasts a body, so that a series of short bodies is reported, too. */
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(connection: FrameConnection) {
    this.#connection = connection;
  }

  /** Notes a frame that a body follows. */
  beginBody({ progressMs }: JsonObject): void {
    if (typeof progressMs !== "number") return;
    this.#body = { progressMs: Math.min(Math.max(progressMs, progressMsMin), progressMsMax), isReported: false };
  }

  /** Schedules a report. Without reads, as when the disk hangs, the reports end and the sender times out. */
  noteRead(): void {
    if (this.#body !== undefined) this.#timer ??= setTimeout(() => this.#report(), this.#body.progressMs);
  }

  endBody(): void {
    if (this.#body?.isReported) this.#send({ receiving: false });
    this.#body = undefined;
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #report(): void {
    this.#timer = undefined;
    if (this.#body === undefined) return;
    this.#body.isReported = true;
    this.#send({ receiving: true });
    if (this.#connection.isMidway) this.noteRead();
  }

  #send(report: { receiving: boolean }): void {
    // A failure also ends the next read.
    void this.#connection.send(encodeFrame({ type: "PROGRESS", ...report }));
  }
}
