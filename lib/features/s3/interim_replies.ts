/**
 * Interim replies: keep `aws` and boto3 from timing out while an object is copied over a slow line.
 *
 * These clients give up after 60 s without a byte, and send the object again, which makes the line slower still. They
 * skip up to 99 "100 Continue" (RFC 9110, section 15.2). Other clients get none: Go's before 1.23 accepts five.
 */
import { Readable } from "node:stream";
import type { WebRequest } from "../../web/http/request.ts";

/** The time between two interim replies, in milliseconds. */
export const interimMs = 25_000;

/** The most interim replies after a body: one more precedes it, and Python's `http.client` fails at the hundredth. */
export const interimRepliesMax = 98;

/** Repeats "100 Continue" after the body of a request has arrived, until the result is disposed of. */
export function keepWaiting(request: WebRequest): Disposable | undefined {
  const { sendContinue, headers } = request;
  if (sendContinue === undefined || !/\b(?:aws-cli|botocore)\//i.test(headers["user-agent"] ?? "")) return undefined;
  let count = 0;
  const timer = setInterval(() => {
    if (request instanceof Readable && request.complete && count++ < interimRepliesMax) sendContinue();
  }, interimMs);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
