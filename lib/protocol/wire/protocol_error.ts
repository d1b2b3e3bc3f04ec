import { portDefault } from "../../ring/address.ts";
import { type Coded, CodedError } from "../codes.ts";

/**
 * The other side has sent something invalid. The reader answers with `status` and the message, then closes the
 * connection: after a bad frame it is unknown where the next one begins.
 */
export class ProtocolError extends CodedError {
  override readonly name = "ProtocolError";

  /** `status` is an HTTP status: 400 for malformed input, 413 above a limit, 401 without the secret. */
  constructor(readonly status: 400 | 401 | 413, message: string, options?: ErrorOptions & Coded) {
    super(message, options);
  }
}

/** The connection has ended in the middle of a message: the other side may have been stopped. */
export class IncompleteError extends ProtocolError {}

/** A web server has answered: the user has probably given the HTTP port. */
export class HttpAnswerError extends ProtocolError {
  constructor() {
    super(413, `This is an HTTP port; use the ring's port, which is ${portDefault} by default`);
  }
}

/** The handshake has failed: one of the two sides has not proven that it belongs to the ring, or TLS has failed. */
export class HandshakeError extends Error {
  override readonly name = "HandshakeError";
}

/** The other side does not use TLS. */
export class NoTlsError extends HandshakeError {}

/** The message for a client or a server with a secret, at a server that has none. */
export const hasNoSecret = "This server has no secret: start it with --secret-file, or leave out that flag here";
