/**
 * Stores the settings of a server in its folder, each only after it has worked. So a start with a mistake changes
 * nothing that the next start would use.
 *
 * 1. While the server is in no ring, nothing is stored.
 * 2. When it is in a ring, the settings that it can try alone are stored, such as its address.
 * 3. When the ring has accepted it, those that only other servers can try are stored, too.
 */
import { optional } from "../../protocol/field.ts";
import { logger } from "../../runtime/log.ts";
import { LocalError } from "../../sync/local_error.ts";
import { readSettings, type SavedSettings, saveFlags, savePort, saveSecret } from "../connection/server_folder.ts";

const log = logger("server");

/** The settings with which a server was started. */
export class SettingsOnTrial {
  #folder: string | undefined;
  #settings: SavedSettings = {};
  #state: "starting" | "inRing" | "accepted" = "starting";

  /** Names the folder of the server. Without one, nothing is stored. */
  useFolder(folder: string | undefined): void {
    this.#folder = folder;
  }

  /** Adds settings, or replaces them. */
  add(settings: SavedSettings): void {
    this.#settings = { ...this.#settings, ...settings };
    this.#save();
  }

  /** Notes that the server is in a ring. The other servers may be off, or refuse it. */
  noteRing(): void {
    if (this.#state !== "starting") return;
    this.#state = "inRing";
    this.#save();
  }

  /** Notes that the ring has accepted the server (`onAccepted` in its options). */
  noteAccepted(): void {
    this.#state = "accepted";
    this.#save();
  }

  /** The server goes on if this fails, as on a full disk. */
  #save(): void {
    const folder = this.#folder;
    if (folder === undefined || this.#state === "starting") return;
    try {
      const saved = readSettings(folder);
      const { secret, port, ...flags } = this.#state === "accepted"
        ? this.#settings
        : triedAlone(this.#settings, saved);
      saveFlags(folder, flags);
      if (port !== undefined) savePort(folder, port);
      // A secret in the folder may be newer: `ring secret change` writes it.
      if (secret !== undefined && saved.secret === undefined) saveSecret(folder, secret);
    } catch (error) {
      if (!(error instanceof LocalError)) throw error;
      log.warn(`${error.message}: start this server with the same flags next time`);
    }
  }
}

/** The settings that have worked without another server. The others keep their saved values, unless they have ended. */
function triedAlone({ secret: _, advertise, secretFile, tls, ...tried }: SavedSettings, saved: SavedSettings) {
  const settings: SavedSettings = {
    ...tried,
    ...optional("advertise", advertise && saved.advertise),
    ...optional("secretFile", secretFile && saved.secretFile),
    ...optional("tls", tls && saved.tls),
  };
  return settings;
}
