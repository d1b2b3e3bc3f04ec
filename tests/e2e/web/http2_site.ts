/** A real server with HTTPS and `--http2`. */
import { assertEquals } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Authority } from "../../support/certificate_authority.ts";
import type { Machine, ServerOptions, ServerProcess } from "../ring_process.ts";

/** The site of a server that is running. */
export interface Http2Site {
  readonly server: ServerProcess;
  readonly host: string;
  readonly port: number;
  readonly origin: string;
  /** The certificate of its authority. */
  readonly authority: string;
  /** The credentials of the owner. */
  readonly headers: { readonly Authorization: string };
  /** Puts a new file of the site. */
  put(name: string, body: BodyInit): Promise<void>;
}

/** Starts the server, with further `flags`. Unless they have `--site`, the whole ring is the site. */
export async function startHttp2Site(
  machine: Machine,
  { flags = [], ...options }: ServerOptions & { readonly flags?: readonly string[] } = {},
): Promise<Http2Site> {
  const [host, port, secret] = [machine.ip, 8043, Secret.generate()];
  await using authority = await Authority.create();
  const files = { secret, ...await authority.issue("a", { hosts: [`IP:${host}`] }) };
  for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(machine.path(name), text, { mode: 0o600 });
  const usual = "--http2 --secret-file secret --tls-cert certificate --tls-key key".split(" ");
  const site = flags.includes("--site") ? [] : ["--site", "/"];
  const server = await machine.startServer([...usual, ...site, ...flags], options);
  const headers = { Authorization: `Bearer ${secret}` };
  const caCerts = [authority.certificate];
  const folder = flags.includes("--site") ? `https://${host}:9043/www/` : `https://${host}:${port}/`;
  const put: Http2Site["put"] = async (name, body) => {
    using client = Deno.createHttpClient({ caCerts });
    const answer = await fetch(folder + name, { method: "PUT", headers, body, client });
    assertEquals(answer.status, 201, await answer.text());
  };
  return { server, host, port, origin: `https://${host}:${port}`, authority: authority.certificate, headers, put };
}
