/** Rings for tests of S3, with a signing client for each server. */
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { Ring, type RingOptions } from "../../server/ring.ts";
import type { HttpAnswer } from "../../web/exchange.ts";
import { s3Client } from "./s3_client.ts";

export const secretKey: string = Secret.generate();

/** Starts servers with a secret. */
export function startS3Ring(
  { size = 1, web = {}, server }: Pick<RingOptions, "size" | "server"> & { web?: WebOptions } = {},
) {
  const secret = new Secret(secretKey);
  return Ring.start({ size, server: { ...server, secret, web: { ip: "127.0.0.1", port: 0, secret, ...web } } });
}

/** The HTTP port of a server. */
export function portOf(ring: Ring, index = 0): number {
  return Number(new URL(ring.server(index).web ?? "").port);
}

/** Signs requests for a server. */
export function clientOf(ring: Ring, index = 0) {
  return s3Client(portOf(ring, index), { secretKey });
}

/** The texts of all elements of this name in the answer. */
export function textsIn({ text }: Pick<HttpAnswer, "text">, name: string): string[] {
  const pattern = new RegExp(`<${name}>([^<]*)</${name}>`, "g");
  return [...text.matchAll(pattern)].map(([, content = ""]) => content);
}
