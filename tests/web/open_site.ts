/** A site that listens on free ports, over a fake backend. */
import { Secret } from "../../lib/protocol/wire/secret.ts";
import type { Service } from "../../lib/web/http/connection.ts";
import { WebServer } from "../../lib/web/http/web_server.ts";
import { Site } from "../../lib/web/site.ts";
import type { Side } from "../../lib/web/web_options.ts";
import type { WebOptions } from "../../lib/web/web_options.ts";
import { ask, type HttpAnswer, HttpConnection, type HttpRequest } from "./exchange.ts";
import { FakeBackend } from "./fake_backend.ts";

/** A site under test; closed at the end of its scope, with `await using`. */
export interface OpenSite {
  readonly backend: FakeBackend;
  readonly site: Site;
  /** Where the files are. */
  readonly port: number;
  /** Where `/_ring/` is: at the same port, unless it has one of its own. */
  readonly ringPort: number;
  /** How many connections have a request that is being answered. */
  readonly underWay: number;
  /** Sends one request on a connection of its own; a text is the target of a GET. */
  ask(request: HttpRequest | string): Promise<HttpAnswer>;
  /** Sends one to where `/_ring/` is. */
  askRing(request: HttpRequest | string): Promise<HttpAnswer>;
  /** Opens a connection. */
  connect(): Promise<HttpConnection>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Opens a site, with `files` in its store. */
export async function openSite(
  options: WebOptions = {},
  files: Readonly<Record<string, string | Uint8Array>> = {},
): Promise<OpenSite> {
  const backend = new FakeBackend();
  for (const [name, content] of Object.entries(files)) backend.put(name, content);
  const sides: readonly Side[] = options.ringHttpPort === undefined ? ["whole"] : ["files", "ring"];
  const webs = await Promise.all(sides.map(() => WebServer.listen({ ip: "127.0.0.1", port: 0, firstPort: 0 })));
  const [port = 0, ringPort = port] = webs.map(({ port }) => port);
  backend.files = `http://127.0.0.1:${port}/`;
  backend.web = `http://127.0.0.1:${ringPort}/`;
  backend.privacy.isRequested = options.isPrivate ?? false;
  const site = new Site(backend, options);
  webs.forEach((web, index) => {
    const side = sides[index] ?? "whole";
    web.serve(serviceOf(site, side), backend.activity.traffic);
  });
  return {
    backend,
    site,
    port,
    ringPort,
    get underWay() {
      return webs.flatMap(({ openRequests }) => openRequests).filter(({ kind }) => kind !== "expected").length;
    },
    ask: (request) => ask(port, request),
    askRing: (request) => ask(ringPort, request),
    connect: () => HttpConnection.open(port),
    [Symbol.asyncDispose]: async () => {
      await Promise.all(webs.map((web) => web.close()));
      await site.close();
    },
  };
}

/** As {@linkcode openSite}. A private ring gets a secret, and each request of `ask` has it. */
export async function openSiteAsOwner(options: WebOptions, files: Readonly<Record<string, string>>): Promise<OpenSite> {
  if (!options.isPrivate) return await openSite(options, files);
  const text = Secret.generate();
  const site = await openSite({ ...options, secret: new Secret(text) }, files);
  const askAsOwner: OpenSite["ask"] = (asked) => {
    const request = typeof asked === "string" ? { target: asked } : asked;
    return site.ask({ ...request, headers: { ...request.headers, Authorization: `Bearer ${text}` } });
  };
  return { ...site, ask: askAsOwner };
}

/** Lets a site answer the requests of a web server. */
export function serviceOf(site: Site, side: Side = "whole"): Service {
  return site.serviceOf(side, undefined);
}
