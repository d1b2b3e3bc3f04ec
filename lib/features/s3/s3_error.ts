/** Errors of S3: each has one of the codes that AWS documents, and is sent as XML. */
import { type Problem, type ReplyFields, StatusError } from "../../files/problem.ts";
import { XmlError } from "../../runtime/xml.ts";
import { BodyError } from "../../web/http/request.ts";
import { writeLeaf, writeXml } from "./xml.ts";

/** The codes that this server uses, with their statuses (Amazon S3 API Reference, "Error responses"). */
const statuses = {
  AccessControlListNotSupported: 400,
  AccessDenied: 403,
  AuthorizationHeaderMalformed: 400,
  AuthorizationQueryParametersError: 400,
  BadDigest: 400,
  BucketAlreadyOwnedByYou: 409,
  BucketNotEmpty: 409,
  EntityTooLarge: 400,
  EntityTooSmall: 400,
  IncompleteBody: 400,
  InsufficientStorage: 507,
  InternalError: 500,
  InvalidAccessKeyId: 403,
  InvalidArgument: 400,
  InvalidBucketName: 400,
  InvalidBucketState: 409,
  InvalidDigest: 400,
  InvalidPart: 400,
  InvalidPartOrder: 400,
  InvalidPolicyDocument: 400,
  InvalidRange: 416,
  InvalidRequest: 400,
  InvalidURI: 400,
  KeyTooLongError: 400,
  MalformedACLError: 400,
  MalformedPOSTRequest: 400,
  MalformedTrailerError: 400,
  MalformedXML: 400,
  MetadataTooLarge: 400,
  MethodNotAllowed: 405,
  MissingContentLength: 411,
  NoSuchBucket: 404,
  NoSuchBucketPolicy: 404,
  NoSuchCORSConfiguration: 404,
  NoSuchKey: 404,
  NoSuchLifecycleConfiguration: 404,
  NoSuchPublicAccessBlockConfiguration: 404,
  NoSuchTagSet: 404,
  NoSuchUpload: 404,
  NoSuchVersion: 404,
  NoSuchWebsiteConfiguration: 404,
  NotImplemented: 501,
  ObjectLockConfigurationNotFoundError: 404,
  OperationAborted: 409,
  OwnershipControlsNotFoundError: 404,
  PreconditionFailed: 412,
  ReplicationConfigurationNotFoundError: 404,
  RequestTimeTooSkewed: 403,
  ServerSideEncryptionConfigurationNotFoundError: 404,
  ServiceUnavailable: 503,
  SignatureDoesNotMatch: 403,
  SlowDown: 503,
  XAmzContentSHA256Mismatch: 400,
} as const;

/** The code of an error. */
export type S3Code = keyof typeof statuses;

/** A request fails; the message is one sentence for the user. */
export class S3Error extends Error {
  override readonly name = "S3Error";
  constructor(readonly code: S3Code, message: string, options?: ErrorOptions) {
    super(message, options);
  }

  get status(): number {
    return statuses[this.code];
  }
}

/** The codes for errors that the rest of the server reports by their statuses. */
const codes: ReadonlyMap<number, S3Code> = new Map([
  [400, "InvalidRequest"],
  [401, "AccessDenied"],
  [403, "AccessDenied"],
  [404, "NoSuchKey"],
  // Clients repeat a request after `OperationAborted`, and these refusals last.
  [409, "InvalidBucketState"],
  [412, "PreconditionFailed"],
  [413, "EntityTooLarge"],
  [423, "OperationAborted"],
  [429, "SlowDown"],
  [500, "InternalError"],
  [507, "InsufficientStorage"],
]);

/** The error for an HTTP status that the ring or a WebDAV lock has returned. */
export function errorOfStatus(status: number, detail = "The ring could not do this"): S3Error {
  return new S3Error(codes.get(status) ?? "ServiceUnavailable", detail);
}

/** The error for the client; `undefined` for an unexpected one, which the caller logs. */
export function knownError(error: unknown): S3Error | undefined {
  if (error instanceof S3Error) return error;
  if (error instanceof StatusError) return errorOfStatus(error.status, error.message);
  if (error instanceof XmlError) return new S3Error("MalformedXML", error.message);
  if (!(error instanceof BodyError)) return undefined;
  return new S3Error(error.kind === "tooLarge" ? "EntityTooLarge" : "IncompleteBody", error.message);
}

/** The XML of an error. */
export function describeError({ code, message }: S3Error, requestId: string): string {
  return writeXml(
    "Error",
    writeLeaf("Code", code) + writeLeaf("Message", message) + writeLeaf("RequestId", requestId),
  );
}

/** The reply with an error. */
export function errorReply(
  error: S3Error,
  { requestId, headers }: { readonly requestId: string; readonly headers?: ReplyFields },
): Problem {
  return {
    status: error.status,
    detail: error.message,
    ...(headers && { headers }),
    document: { contentType: "application/xml", text: describeError(error, requestId) },
  };
}

/** The error if a condition of the request does not hold. */
export function preconditionFailed(): S3Error {
  return new S3Error("PreconditionFailed", "The object does not meet the conditions of the request");
}
