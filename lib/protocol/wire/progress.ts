/**
 * Progress reports: the receiver of a body tells the sender that it is still receiving.
 *
 *     sender    -> {"type":"PUT",…,"size":S,"progressMs":2500}, and S bytes
 *     receiver  -> {"type":"PROGRESS","receiving":true}     every 2.5 s while it reads the body
 *     receiver  -> {"type":"PROGRESS","receiving":false}    at the end of the body, if it has sent a report
 *
 * The sender cannot see this by itself. Its system accepts at once what a slow line carries in a minute, and then
 * accepts nothing for a long time. Only the receiver sees each packet, so it decides whether a body is too slow
 * (`stall.ts`). A program need not ask for reports.
 *
 * A server repeats the last report while it passes the body on to the other servers, or to a bucket. That line may be
 * slow, too.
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
  /** The interval that the other side has last asked for, in milliseconds. */
  #progressMs: number | undefined;
  /** Outlasts a body, so that a series of short bodies is reported, too. */
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(connection: FrameConnection) {
    this.#connection = connection;
  }

  /** Notes a frame that has arrived. */
  noteFrame({ progressMs }: JsonObject, { hasBody }: { hasBody: boolean }): void {
    if (typeof progressMs !== "number") return;
    this.#progressMs = Math.min(Math.max(progressMs, progressMsMin), progressMsMax);
    if (hasBody) this.#body = { progressMs: this.#progressMs, isReported: false };
  }

  /** Sends reports until `work` has ended, if the other side has asked for any. The work needs a timeout of its own. */
  async during<Result>(work: Promise<Result>): Promise<Result> {
    if (this.#progressMs === undefined) return await work;
    const timer = setInterval(() => this.#repeat(), this.#progressMs);
    return await work.finally(() => clearInterval(timer));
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

  /** Reports that work goes on, unless a read has scheduled a report. */
  #repeat(): void {
    if (this.#timer !== undefined && this.#body !== undefined) return;
    if (this.#body !== undefined) this.#body.isReported = true;
    this.#send({ receiving: this.#body !== undefined });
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
