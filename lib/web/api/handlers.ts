/** The handlers of a site, by the key of the client. Those of a key have only the files that the key may use. */
import type { Key } from "../../files/access/key.ts";
import { keyFiles } from "../../files/access/key_files.ts";
import { statusForMonitors } from "../../files/access/chosen_fields.ts";
import type { Files } from "../../files/backend.ts";
import { LinkQuota } from "../../files/uploads/link_quota.ts";
import { overlay } from "../../files/view.ts";
import { Admission } from "../../status/traffic/admission.ts";
import type { Authorization } from "../auth/authorization.ts";
import type { Reads } from "../files/reads.ts";
import { Control, type ControlOptions } from "./control.ts";
import { guestListenersMax, listenersMax } from "./event_stream.ts";
import type { WebOptions } from "../web_options.ts";

/** The handlers for all clients that may use the same files. */
export interface Handlers {
  readonly files: Files;
  readonly control: Control;
}

/** Makes the handlers of each key when they are first needed. */
export class HandlersByKey {
  /** For clients without the ring's secret, and without a key. */
  readonly openControl: Control;
  /** The same with the totals of all files, for the owner's page of another server. */
  readonly countingControl: Control;
  /** The same for the metrics. */
  readonly metricsControl: Control;
  /** Keeps the folders of links within their limits. */
  readonly quota: LinkQuota;
  readonly #backend: Files;
  readonly #options: WebOptions;
  readonly #authorization: Authorization;
  // Limits that hold for all clients together, whatever keys they have.
  readonly #listeners: Admission;
  readonly #guestListeners: Admission;
  /** For clients without a key. */
  readonly #handlers: Handlers;
  readonly #handlersOfKeys = new WeakMap<Key, Handlers>();

  constructor(
    backend: Files,
    { options, authorization, reads }: { options: WebOptions; authorization: Authorization; reads: Reads },
  ) {
    this.#backend = backend;
    this.#options = options;
    this.#authorization = authorization;
    const { listenersPerAddressMax: perAddressMax } = options;
    this.#listeners = new Admission({ connectionsMax: listenersMax, perAddressMax });
    this.#guestListeners = new Admission({ connectionsMax: guestListenersMax, perAddressMax });
    this.quota = new LinkQuota(backend);
    this.#handlers = this.#makeHandlers();
    const { passwords, rules } = reads;
    const { openFiles } = passwords;
    const forVisitors: ControlOptions = {
      ...options,
      listeners: this.#listeners,
      isForVisitors: true,
      isClosed: (name) => rules.isProtected(name),
      searchHere: (query) => passwords.searchOpenFiles(query),
    };
    this.openControl = new Control(openFiles, forVisitors);
    const countedFiles = overlay(openFiles, { status: () => backend.status() });
    this.countingControl = new Control(countedFiles, forVisitors);
    const monitored = overlay(openFiles, { status: () => statusForMonitors(backend) });
    this.metricsControl = new Control(monitored, forVisitors);
  }

  #makeHandlers(key?: Key): Handlers {
    const options = {
      ...this.#options,
      listeners: key?.isLink ? this.#guestListeners : this.#listeners,
      authorization: this.#authorization,
      key,
      ...key && { secret: key.secret, takesInvitations: false },
    };
    const files = key === undefined ? this.#backend : this.quota.limited(keyFiles(this.#backend, key), key);
    return {
      files,
      control: new Control(files, {
        ...options,
        // A server that is catching up may not have got the revocation of the key yet.
        isClosed: (name) => key !== undefined && !(files.server.isCurrent && key.mayRead(name)),
        key,
        searchHere: (query) => files.search(query),
      }),
    };
  }

  /** The handlers for the clients with a key, or for those without one. */
  of(key: Key | undefined): Handlers {
    if (key === undefined) return this.#handlers;
    return this.#handlersOfKeys.getOrInsertComputed(key, () => this.#makeHandlers(key));
  }
}
