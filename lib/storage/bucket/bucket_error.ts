/** Errors of object stores. */
import { quoteText } from "../../protocol/records/name.ts";
import type { BucketAddress } from "./bucket_types.ts";

/** The kinds of errors that a caller can distinguish. */
export type BucketErrorKind =
  /** The store does not answer, or cannot do it now. A write may have happened. Try again later. */
  | "unavailable"
  /** There is no such bucket. */
  | "noBucket"
  /** The access key is unknown, has expired or may not do this, or the secret key is wrong. */
  | "refused"
  /** The clock of this computer, or that of the store, is wrong. */
  | "clock"
  /** The object is not the one that the request was about: somebody else has changed it. */
  | "conflict"
  /** It cannot be done as asked; trying again will not help. */
  | "failed";

/** A request to a store failed. The message is one sentence. */
export class BucketError extends Error {
  override readonly name = "BucketError";
  /** The code of the store, such as `InvalidRange`; absent if it has not given one. */
  readonly code: string | undefined;
  /** The HTTP status of the store; absent if it has not answered. */
  readonly status: number | undefined;

  constructor(
    readonly kind: BucketErrorKind,
    message: string,
    { code, status, ...options }: ErrorOptions & Partial<StoreReason> = {},
  ) {
    super(message, options);
    this.code = code;
    this.status = status;
  }

  /** The HTTP status for a client whose write the store will always refuse; `undefined` if it may succeed later. */
  get lastingStatus(): number | undefined {
    const { kind, code, status } = this;
    if (kind === "refused") return 403;
    if (kind !== "failed") return undefined;
    if (status === 507 || code === "QuotaExceeded") return 507;
    return status === 400 || status === 413 ? status : undefined;
  }

  /** Whether the store has no such object, or cannot have one with this key. */
  get isMissing(): boolean {
    return this.status === 404 ? this.kind !== "noBucket" : invalidKeyCodes.has(this.code ?? "");
  }
}

/** The reason that a store gives for an error. */
export interface StoreReason {
  readonly status: number;
  readonly code: string | undefined;
  readonly message?: string | undefined;
  /** The date of the answer. */
  readonly date?: string | undefined;
}

/**
 * The kinds of the codes of S3 (Amazon S3 API Reference, "Error responses"), and of some that only other stores have.
 */
const kinds: ReadonlyMap<string, BucketErrorKind> = new Map([
  ["NoSuchBucket", "noBucket"],
  ["AccessDenied", "refused"],
  ["AccountProblem", "refused"],
  ["AllAccessDisabled", "refused"],
  ["ExpiredToken", "refused"],
  ["InvalidAccessKeyId", "refused"],
  ["InvalidToken", "refused"],
  ["SignatureDoesNotMatch", "refused"],
  ["RequestTimeTooSkewed", "clock"],
  ["ConditionalRequestConflict", "conflict"],
  ["OperationAborted", "conflict"],
  ["PreconditionFailed", "conflict"],
  // Ceph sends it with status 403, though the key is not the reason.
  ["QuotaExceeded", "failed"],
  ["InternalError", "unavailable"],
  ["RequestTimeout", "unavailable"],
  ["ServiceUnavailable", "unavailable"],
  ["SlowDown", "unavailable"],
  ["SlowDownRead", "unavailable"],
  ["SlowDownWrite", "unavailable"],
  ["ThrottlingException", "unavailable"],
]);

/** The codes for a key that a store cannot have. */
const invalidKeyCodes: ReadonlySet<string> = new Set([
  "KeyTooLongError",
  "XMinioInvalidObjectName",
  "XMinioInvalidResourceName",
]);

/** The kinds of answers without a known code. */
function kindOfStatus(status: number): BucketErrorKind {
  if (status === 401 || status === 403) return "refused";
  if (status === 409 || status === 412) return "conflict";
  return status === 429 || (status >= 500 && status !== 501 && status !== 507) ? "unavailable" : "failed";
}

/** The message if a condition does not hold. */
export const changedMeanwhile = "Somebody else has changed the object in the meantime";

/** The error for an answer without success. */
export function errorOfAnswer(reason: StoreReason, { address, accessKey, now }: {
  readonly address: BucketAddress;
  readonly accessKey: string;
  /** Milliseconds since 1970. */
  readonly now: number;
}): BucketError {
  const { code, status } = reason;
  const kind = kinds.get(code ?? "") ?? kindOfStatus(status);
  const { host } = address.endpoint;
  const key = quoteText(accessKey);
  const said = describeReason(reason);
  const describe = (): string => {
    switch (kind) {
      case "noBucket":
        return `There is no bucket ${quoteText(address.bucket)} at ${host}: create it, or correct the name`;
      case "refused":
        if (code === "InvalidAccessKeyId") return `The store at ${host} has no access key ${key}`;
        if (code === "SignatureDoesNotMatch") {
          return `The secret key does not belong to the access key ${key} of the store at ${host}`;
        }
        if (code === "ExpiredToken") return `The access key ${key} has expired at ${host}`;
        return `The access key ${key} may not do this in the bucket ${quoteText(address.bucket)} at ${host} (${said})`;
      case "clock":
        return `The clock of this computer and that of the store at ${host} differ${
          describeDifference(reason.date, now)
        }: correct the one that is wrong`;
      case "conflict":
        return changedMeanwhile;
      case "unavailable":
        return `The store at ${host} cannot do this now (${said}): try again later`;
      case "failed":
        return `The store at ${host} cannot do this: ${said}`;
    }
  };
  return new BucketError(kind, describe(), { code, status });
}

/** The longest reason that is repeated, in characters. */
const reasonLengthMax = 200;

function describeReason({ code, status, message }: StoreReason): string {
  if (code === undefined) return `status ${status}, without an S3 error code`;
  return message ? `${code}, ${quoteText(message.slice(0, reasonLengthMax))}` : code;
}

function describeDifference(date: string | undefined, now: number): string {
  const millis = Math.abs(Date.parse(date ?? "") - now);
  return Number.isNaN(millis) ? "" : ` by ${Math.round(millis / 60_000)} minutes`;
}
