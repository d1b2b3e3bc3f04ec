/**
 * Exchanges an invitation (`invitation.ts`) for the ring's secret, or for the key of a computer: both sides.
 *
 *     server    -> {"type":"SECRET","secret":S}, unless the machine has asked for a key, and can get one:
 *     server    -> {"type":"INVITED","fingerprints":[…]}
 *     computer  -> {"type":"JOIN","name":"laptop",…}
 *     server    -> {"type":"JOINED","name":"laptop-2","password":P,"replaces":[…]}
 */
import { parseAddress } from "../../ring/address.ts";
import { objectOf, readBoolean, textThat } from "../field.ts";
import { keyNameIn } from "../internal_files/access_key.ts";
import { type Applicant, applicantFields } from "../internal_files/computer.ts";
import { ConnectionError, FrameConnection } from "./connection.ts";
import { type Fingerprint, fingerprintsOf, readFingerprints } from "./fingerprint.ts";
import { encodeFrame, type JsonObject } from "./frame.ts";
import type { Invitation } from "./invitation.ts";
import { greetInTime, open } from "./opening.ts";
import { HandshakeError, NoTlsError } from "./protocol_error.ts";
import { Secret } from "./secret.ts";

/** The result of {@linkcode redeem}. */
export interface Redeemed {
  /** The ring's secret, or the password of the `computer`. */
  readonly secret: Secret;
  /** The local IP address of the connection to the ring. */
  readonly localHost: string;
  readonly computer?: Pick<Applicant, "name" | "replaces"> & { readonly fingerprints: readonly Fingerprint[] };
  /** Why the server has sent the secret in place of a key. */
  readonly obstacle?: string;
}

/** The request of a computer. Unless the user has `isNamed` it, it keeps the name of an earlier key. */
export type Application = Applicant & { readonly isNamed: boolean };

/** Describes this computer, for the ring whose secret has these fingerprints. */
export type Apply = (fingerprints: readonly Fingerprint[]) => Omit<Application, "host">;

const readApplication = objectOf({ ...applicantFields, isNamed: readBoolean });

const readJoined = objectOf({
  name: applicantFields.name,
  replaces: applicantFields.replaces,
  password: textThat((text) => keyNameIn(text) !== undefined, "the password of a key"),
});

/** Sends the secret to an invited machine. */
export async function tellSecret(
  connection: FrameConnection,
  { secret, obstacle }: { secret: Secret; obstacle: string | undefined },
): Promise<void> {
  await connection.send(encodeFrame({ type: "SECRET", secret: secret.reveal(), obstacle }));
}

/** Asks an invited computer who it is. */
export async function askApplicant(connection: FrameConnection, secret: Secret): Promise<Application> {
  await connection.send(encodeFrame({ type: "INVITED", fingerprints: fingerprintsOf(secret) }));
  connection.expectAnswer();
  return readApplication(await receive(connection), "JOIN");
}

/** Sends a computer its key. */
export async function tellKey(
  connection: FrameConnection,
  { password, ...computer }: Pick<Applicant, "name" | "replaces"> & { password: Secret },
): Promise<void> {
  await connection.send(encodeFrame({ type: "JOINED", ...computer, password: password.reveal() }));
}

/**
 * Asks a server for the ring's secret with an invitation; with `apply`, for the key of a computer.
 *
 * @throws {HandshakeError} if the server refuses the invitation, or does not belong to the ring.
 * @throws {Error} if the server cannot be reached.
 */
export async function redeem(
  { address, key, end }: Invitation,
  { signal, apply }: { signal: AbortSignal; apply?: Apply | undefined },
): Promise<Redeemed> {
  const target = parseAddress(address);
  if (target === undefined) throw new TypeError(`${address} is no address`);
  const party = { secret: key, id: "", invitation: end, wantsKey: apply !== undefined };
  const opened = await open({ ...target, party, signal }).catch((cause) => {
    if (!(cause instanceof NoTlsError)) throw cause;
    throw new HandshakeError("The server does not accept invitations: it has no secret", { cause });
  });
  const connection = new FrameConnection(opened.stream);
  const close = () => connection.close();
  signal.addEventListener("abort", close);
  try {
    await greetInTime(connection, opened.party, signal);
    const { localHost } = opened;
    const { type, secret, obstacle, ...invited } = await receive(connection);
    if (type === "INVITED" && apply !== undefined) {
      const fingerprints = readFingerprints(invited.fingerprints, type);
      await connection.send(encodeFrame({ type: "JOIN", ...apply(fingerprints), host: localHost }));
      const { password, ...computer } = readJoined(await receive(connection), "JOINED");
      return { secret: new Secret(password), localHost, computer: { ...computer, fingerprints } };
    }
    if (typeof secret !== "string") throw new HandshakeError("The server did not send the secret");
    return { secret: new Secret(secret), localHost, ...(typeof obstacle === "string" && { obstacle }) };
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

async function receive(connection: FrameConnection): Promise<JsonObject> {
  const { value } = await connection.receive() ?? {};
  if (value === undefined) throw new ConnectionError("the other side closed the connection");
  if (value.type === "ERROR" && typeof value.error === "string") throw new HandshakeError(value.error);
  return value;
}
