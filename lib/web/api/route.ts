/** A route under `/_ring/`, and the parts of a site that its handler may use. `../routing/routes.ts` has the table. */
import { gzipSync } from "node:zlib";
import type { Key } from "../../files/access/key.ts";
import type { SiteRules } from "../../files/access/site_rules.ts";
import type { ProxyServer } from "../../files/backend.ts";
import type { ThumbnailStore } from "../../storage/store.ts";
import type { Authorization } from "../auth/authorization.ts";
import type { Keys } from "../auth/keys.ts";
import type { Login } from "../auth/login.ts";
import type { Logins } from "../auth/logins.ts";
import type { Passwords } from "../files/passwords.ts";
import type { Previews } from "../files/previews.ts";
import { acceptedCodings } from "../http/codings.ts";
import { type Reply, withFields } from "../http/reply.ts";
import { allowReading, type WebRequest } from "../http/request.ts";
import type { Origins } from "../origins.ts";
import type { Side } from "../web_options.ts";
import type { HandlersByKey } from "./handlers.ts";
import type { SiteOptions } from "../sites.ts";

/** The shortest list that is compressed, in characters. A shorter one fits into the first packets anyway. */
const compressedLengthMin = 8 * 1024;

/** The parts of a site that its routes use. Those for logins and keys are absent in a ring without a secret. */
export interface RouteParts {
  readonly options: SiteOptions;
  readonly authorization: Authorization;
  readonly handlers: HandlersByKey;
  readonly passwords: Passwords;
  readonly rules: SiteRules;
  readonly previews: Previews;
  readonly origins: Origins;
  readonly keys: Keys | undefined;
  readonly login: Login | undefined;
  readonly logins: Logins | undefined;
  readonly findProxy: (() => ProxyServer | undefined) | undefined;
  readonly thumbnails: ThumbnailStore | undefined;
  /** Answers the PUT of one file of a pack, with all checks of the site. */
  readonly putOne: (put: WebRequest, side: Side) => Reply | Promise<Reply>;
}

/** A request that has passed the checks of its route. */
export interface Call {
  readonly request: WebRequest;
  /** Without the slash at its beginning: `_ring/health`. */
  readonly path: string;
  readonly side: Side;
  /** The key of the client, if it has one. */
  readonly key: Key | undefined;
}

/** One route. The optional fields widen it: without them, only clients without a key reach it, at the page's port. */
export interface Route<Owner> {
  readonly path: string;
  /** Whether it also has all paths that begin with `path`. */
  readonly isFolder?: true;
  /** The value of `Allow`; `any` if the handler decides. */
  readonly methods: string;
  /**
   * - `none`: everybody reaches the handler, which may have checks of its own.
   * - `list`: clients that may see the page.
   * - `write`: clients that may write. Only they may see deleted files, links and previews.
   * - `secret`: like `write`, but no key has this right.
   */
  readonly right: "none" | "list" | "write" | "secret";
  /** Whether keys and links may use it. Its handler must then show only the files of the key. */
  readonly forKeys?: true | ((key: Key, request: WebRequest) => boolean);
  /** The ports that have it besides that of the page: a site that has its own login, or every port. */
  readonly ports?: "site" | "all";
  /** Whether a ticket in the query replaces the login: browsers send no password with a stream of another origin. */
  readonly takesTicket?: true;
  /** Whether its answer names no files, so that a ring without a secret sends it under any host name. */
  readonly hasNoNames?: true;
  /** Whether it takes files. The site's address of a ring with a site folder does not. */
  readonly isUpload?: true;
  /** Whether only a ring with a secret has it. */
  readonly needsSecret?: true;
  /** Whether a server answers it although it has not learned the permissions yet: to all, or to the ring's secret. */
  readonly whileCatchingUp?: "all" | "secret";
  readonly handle: Handle<Owner>;
}

type Handle<Owner> = (owner: Owner, call: Call) => Reply | Promise<Reply>;

/** The fields of a route that say who may use it. */
export type Access = Omit<Route<never>, "path" | "handle">;

export const forReaders: Access = { methods: allowReading, right: "list", forKeys: true };

/**
 * Compresses the replies with gzip if the client accepts that. A reply has to be one page of a list, because this blocks
 * the event loop: a page of 1,000 files takes a few milliseconds.
 */
export function compressed<Owner>(handle: Handle<Owner>): Handle<Owner> {
  return async (owner, call) => {
    const reply = await handle(owner, call);
    if ("detail" in reply || typeof reply.body !== "string" || reply.body.length < compressedLengthMin) return reply;
    if (!acceptedCodings(call.request.headers["accept-encoding"]).includes("gzip")) return reply;
    return withFields({ ...reply, body: gzipSync(reply.body) }, {
      "Content-Encoding": "gzip",
      "Vary": "Accept-Encoding",
    });
  };
}
