/**
 * A TLS stream on top of another stream.
 *
 * It uses `node:tls`, as `Deno.listenTls` and `Deno.connectTls` do not fit:
 *
 * - They cannot ask a client for its certificate.
 * - They need a new listener for a new certificate. Connections in between are refused, which other servers take as
 *   proof that this server is dead.
 * - They have no timeout, and always trust the authorities of browsers, too.
 *
 * In Deno 2.9 `node:tls` ignores backpressure: it reads while nobody consumes the data, and completes writes before the
 * socket has accepted them. A slow peer would fill the memory. So the stream below is a `ByteDuplex`, which can be
 * paused and reports when it is drained.
 */
import type { Buffer } from "node:buffer";
import { isIP } from "node:net";
import { connect, type ConnectionOptions, createServer, type PeerCertificate, type TLSSocket } from "node:tls";
import { selfSignedName } from "../../certificates/certificate.ts";
import { isFault } from "../../runtime/system_faults.ts";
import { optional } from "../field.ts";
import { ByteDuplex, ConnectionError, SocketStream } from "./byte_stream.ts";
import { type Credentials, type CredentialTexts, dayOf } from "./credentials.ts";
import { HandshakeError, hasNoSecret, HttpAnswerError, NoTlsError } from "./protocol_error.ts";

/** An encrypted stream. */
class TlsStream extends SocketStream {
  readonly #below: ByteDuplex;
  #hasReceived = false;

  /** Takes over the socket, whose handshake is over, and closes it. */
  constructor(socket: TLSSocket, below: ByteDuplex) {
    super(socket);
    this.#below = below;
    below.reuseBuffer();
  }

  get bytesArrived(): number {
    return this.#below.bytesArrived;
  }

  override async write(bytes: Uint8Array): Promise<number> {
    const count = await super.write(bytes);
    await this.#below.drained();
    return count;
  }

  override close(): void {
    // Session tickets that the server sends after the handshake (RFC 8446, section 4.6.1) may be unread.
    if (!this.#hasReceived) this.#below.destroyGently();
    super.close();
  }

  protected override onReadable(): void {
    this.#below.hold();
  }

  protected override take(): Uint8Array | undefined {
    const bytes = super.take();
    if (bytes === undefined) this.#below.release();
    else this.#hasReceived = true;
    return bytes;
  }
}

/** An encrypted stream on a connection that the other side has opened. */
export interface Accepted {
  readonly stream: TlsStream;
  /** Whether the TLS client has sent a valid certificate of the authority; `false` if there is no authority. */
  readonly isCertified: boolean;
  /** Whether the TLS client has sent any certificate, valid or not. It sends none unless this side asks for one. */
  readonly hasCertificate: boolean;
}

/**
 * Encrypts a connection that the other side has opened. If there is an authority, this side also asks for a client
 * certificate. There is no timeout here: the caller limits the time, by closing the stream `below`.
 *
 * @throws {HandshakeError} if the TLS handshake fails. The connection is then closed.
 * @throws {ConnectionError} if the connection ends during the handshake, for example because the other side has waited
 * for too long.
 */
export function acceptTls(below: ByteDuplex, credentials: Credentials): Promise<Accepted> {
  const requestCert = credentials.authority !== undefined;
  return new Promise((resolve, reject) => {
    const onEnd = () => {
      below.destroy();
      reject(new ConnectionError("the other side ended the connection during the TLS handshake"));
    };
    // Each connection gets its own `Server` object, so a renewed certificate is used at once.
    const server = createServer({
      ...optionsOf(credentials),
      requestCert,
      // The caller rejects clients without a valid certificate, so that they get an error message.
      rejectUnauthorized: false,
      allowHalfOpen: true,
    }, (socket) => {
      // In Deno `authorized` is also true if no certificate was requested.
      const isCertified = requestCert && socket.authorized;
      // Without a certificate, Node returns an empty object, but Deno may return none.
      const peerCertificate: Partial<PeerCertificate> = socket.getPeerCertificate() ?? {};
      const hasCertificate = peerCertificate.fingerprint256 !== undefined;
      below.off("end", onEnd);
      resolve({ stream: new TlsStream(socket, below), isCertified, hasCertificate });
    });
    below.once("end", onEnd);
    server.on("tlsClientError", (cause) => {
      const isCut = below.errored !== null;
      below.destroy();
      reject(isCut ? interrupted(cause) : new HandshakeError(acceptReason(cause), { cause }));
    });
    below.once("close", () => reject(new ConnectionError("the connection was closed during the TLS handshake")));
    server.emit("connection", below);
  });
}

/** An encrypted stream on a connection that this side has opened. */
export interface Connected {
  readonly stream: TlsStream;
  /** The SHA-256 of the other side's certificate. */
  readonly endPoint: string;
}

/** Options of {@linkcode connectTls}. */
export interface SecureOptions {
  /** If absent, the server needs a self-signed certificate, which the proofs of the secret then include. */
  readonly credentials: Credentials | undefined;
  /** The host that this side connects to. The server's certificate has to be valid for it. */
  readonly host: string;
}

/**
 * Encrypts a connection that this side has opened. The server needs a certificate for its host from the given
 * authority, or from one that browsers trust. Without credentials any self-signed certificate is accepted: then the
 * proofs of the secret have to include it (`handshake.ts`). TLS itself proves that the server has the certificate's
 * key.
 *
 * The connection is closed after any of these errors.
 *
 * @throws {NoTlsError} if the server does not use TLS.
 * @throws {HttpAnswerError} if a web server answers.
 * @throws {HandshakeError} if the server's certificate is not accepted, or the TLS handshake fails.
 * @throws {ConnectionError} if the connection ends during the handshake.
 */
export function connectTls(below: ByteDuplex, { credentials, host }: SecureOptions): Promise<Connected> {
  return new Promise((resolve, reject) => {
    const options: ConnectionOptions & { allowHalfOpen: boolean } = {
      socket: below,
      host,
      ...(isIP(host) === 0 ? { servername: host } : {}),
      ...optionsOf(credentials),
      // The certificate is checked after the handshake (see below), when the reason for a rejection is known.
      rejectUnauthorized: false,
      allowHalfOpen: true,
    };
    const socket = connect(options);
    const fail = (cause: Error) => {
      const reason = below.errored === null
        ? connectReason(cause, { socket, host, hasAuthority: credentials?.authority !== undefined })
        : undefined;
      // Ignores later errors.
      socket.on("error", () => {});
      socket.destroy();
      below.destroy();
      if (reason === undefined) reject(interrupted(cause));
      else if (codeOf(cause) !== notTlsCode) reject(new HandshakeError(reason, { cause }));
      else if (below.firstByte === httpAnswerByte) reject(new HttpAnswerError());
      // Without an authority, a server uses TLS if, and only if, it has a secret.
      else reject(new NoTlsError(credentials === undefined ? hasNoSecret : reason, { cause }));
    };
    const close = () => fail(new ConnectionError("the server ended the connection"));
    socket.once("error", fail);
    socket.once("end", close);
    below.once("close", close);
    if (below.destroyed) close();
    socket.once("secureConnect", () => {
      // Check the certificate before anything is sent.
      const fault = credentials === undefined ? selfSignedFault(socket) : authorityFault(socket);
      if (fault !== undefined) return fail(Object.assign(new Error(String(fault)), { code: String(fault) }));
      socket.off("error", fail);
      socket.off("end", close);
      below.off("close", close);
      const endPoint = socket.getPeerCertificate().fingerprint256;
      resolve({ stream: new TlsStream(socket, below), endPoint });
    });
  });
}

/** The credentials as options of `node:tls`. */
function optionsOf(
  { certificate, key, authority }: CredentialTexts = {},
): Pick<ConnectionOptions, "cert" | "key" | "ca"> {
  return { ...optional("cert", certificate), ...optional("key", key), ...optional("ca", authority) };
}

/** The error for a connection that has failed during the TLS handshake. This says nothing about certificates. */
function interrupted(cause: Error): ConnectionError {
  return new ConnectionError(`the TLS handshake was interrupted: ${cause.message}`, { cause });
}

/** The error code if the server's certificate is not valid. The types of `node:tls` promise an `Error` instead. */
function authorityFault({ authorized, authorizationError }: TLSSocket): unknown {
  return authorized ? undefined : authorizationError;
}

/** An error code if the server's certificate is from an authority; `undefined` if the server has signed it itself. */
function selfSignedFault(socket: TLSSocket): unknown {
  return socket.getPeerCertificate().subject.CN === selfSignedName ? undefined : certifiedCode;
}

/**
 * Encrypts a connection that this side has opened. Closes the connection if `signal` aborts before the end of the TLS
 * handshake.
 *
 * @throws {ConnectionError} after a timeout, and otherwise the errors of {@linkcode connectTls}.
 */
export async function secure(
  conn: Deno.TcpConn,
  { credentials, host, signal }: SecureOptions & { signal: AbortSignal },
): Promise<Connected> {
  const below = new ByteDuplex(conn);
  const close = () => below.destroy();
  if (signal.aborted) close();
  signal.addEventListener("abort", close);
  try {
    const handshake = () => connectTls(below, { credentials, host });
    return await (credentials === undefined ? handshake() : serialize(credentials, handshake));
  } catch (cause) {
    // A timeout is not a refusal, so it is not a `HandshakeError`.
    if (signal.aborted) throw new ConnectionError("the TLS handshake took too long", { cause });
    throw cause;
  } finally {
    signal.removeEventListener("abort", close);
  }
}

/** Settled when the last serialized handshake has ended. */
let lastHandshake: Promise<unknown> = Promise.resolve();

/**
 * Performs handshakes that use neither a certificate nor an authority of our own one after the other. Deno 2.9 stores
 * the result of their certificate checks in one shared place, so parallel handshakes could read each other's result.
 */
function serialize<T>({ certificate, authority }: Credentials, handshake: () => Promise<T>): Promise<T> {
  if (certificate !== undefined || authority !== undefined) return handshake();
  const result = lastHandshake.then(handshake);
  lastHandshake = result.catch(() => {});
  return result;
}

/** The first byte of a TLS record that contains a handshake message (RFC 8446, section 5.1). */
const handshakeRecord = 0x16;

/** The first byte of an HTTP response. */
const httpAnswerByte = "H".charCodeAt(0);

/** Whether the first received bytes of a connection are the beginning of a TLS handshake. */
export function beginsTls(bytes: Uint8Array | Buffer): boolean {
  return bytes[0] === handshakeRecord;
}

/** The code of `node:tls` for a connection that does not use TLS. */
const notTlsCode = "ERR_SSL_WRONG_VERSION_NUMBER";
const wrongHostCode = "ERR_TLS_CERT_ALTNAME_INVALID";

/** Our own error code: the server's certificate is from an authority, but this side has no credentials to check it. */
const certifiedCode = "ERR_RING_CERTIFIED";

/** The advice for a certificate of an unknown authority. */
export const needsAuthority = "This ring requires TLS: name its authority with --tls-ca (a server also needs its " +
  "own certificate, with --tls-cert and --tls-key)";

/** The error codes of `node:tls` for a certificate from an unknown authority. */
const unknownAuthority: ReadonlySet<unknown> = new Set([
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
]);

/** Explains why a TLS connection to a server failed; `undefined` if the connection was only closed or interrupted. */
function connectReason(
  error: Error,
  { socket, host, hasAuthority }: { socket: TLSSocket; host: string; hasAuthority: boolean },
): string | undefined {
  const code = codeOf(error);
  // Without a certificate, Node returns an empty object, but Deno may return none.
  const peerCertificate: Partial<PeerCertificate> = socket.getPeerCertificate() ?? {};
  const { valid_from: from, valid_to: to, subjectaltname: hosts } = peerCertificate;
  if (code === notTlsCode) {
    return "The server does not use TLS: start it with --tls-cert and --tls-key, or connect without TLS";
  }
  if (code === certifiedCode) return needsAuthority;
  if (error instanceof ConnectionError || code === "ECONNRESET") return undefined;
  if (code === wrongHostCode) {
    return `The server's certificate is for ${
      hosts || "no host"
    }, and not for ${host}: create a certificate for ${host}`;
  }
  if (to !== undefined && new Date(to).getTime() < Date.now()) {
    return `The server's certificate expired on ${dayOf(new Date(to))}: renew it on the server`;
  }
  if (from !== undefined && new Date(from).getTime() > Date.now()) {
    return `The server's certificate is not valid before ${dayOf(new Date(from))}: is the clock of this machine right?`;
  }
  if (unknownAuthority.has(code)) {
    return hasAuthority
      ? "The server's certificate is not from the authority that --tls-ca names"
      : "The server's certificate is from an unknown authority: name the ring's authority with --tls-ca";
  }
  return `The TLS handshake with the server has failed: ${error.message}`;
}

/** Explains why a TLS connection to this server failed. */
export function acceptReason(error: Error): string {
  // The other side has sent a TLS alert.
  if (isFault(error, "certificateRejected")) {
    return "The other side does not accept this server's certificate: is it from an authority that the other side " +
      "trusts, for the host that it connects to, and not expired?";
  }
  return `The TLS handshake has failed: ${error.message}`;
}

function codeOf(error: Error): unknown {
  return "code" in error ? error.code : undefined;
}
