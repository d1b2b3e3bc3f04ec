/**
 * Decides which names take part in a mirror, in both directions: those that `ring sync` would upload, without the mirror's
 * own folder and the data of ring servers.
 */
import { basename } from "node:path";
import { type ExclusionReason, isForNewFiles } from "../../protocol/excluded_names.ts";
import { isDataDirectory } from "../../storage/data_directory.ts";
import { type FolderRules, readFolderRules } from "../files/excluded_files.ts";
import { type LocalTree, ownFolder, parentOf } from "./local_tree.ts";
import type { MirroredRing } from "./mirrored_ring.ts";
import type { MirrorState } from "./state.ts";

const rulesName = ".ringignore";

/** Why a name is left out; `ignored` if the user's list says so. */
export type Reason = ExclusionReason | "ignored";

/** The names of one mirror. */
export class Selection {
  readonly #tree: LocalTree;
  readonly #state: MirrorState;
  readonly #ring: MirroredRing;
  #rules: FolderRules | undefined;
  #version = "";
  /** Folders with the data of ring servers. */
  readonly #serverFolders = new Set<string>();
  /** The reasons for the folders that were asked about since {@linkcode refresh}. */
  readonly #folders = new Map<string, Reason | undefined>();

  constructor({ tree, state, ring }: { tree: LocalTree; state: MirrorState; ring: MirroredRing }) {
    this.#tree = tree;
    this.#state = state;
    this.#ring = ring;
  }

  /** A text that is another one after `.ringignore` has changed; empty without that file. */
  get version(): string {
    return this.#version;
  }

  /**
   * Reads `.ringignore` if it has changed. Returns whether it has.
   *
   * @throws {LocalError} if it cannot be read.
   */
  async refresh(): Promise<boolean> {
    this.#folders.clear();
    const found = this.#tree.look(rulesName);
    const version = found.type === "absent" ? "" : JSON.stringify(found);
    if (this.#rules !== undefined && version === this.#version) return false;
    this.#rules = await readFolderRules(this.#tree.root, { prefix: "", all: false });
    this.#version = version;
    return true;
  }

  /** Notes that the folder has this name: it may show that its parent has the data of a server. */
  noteName(name: string): void {
    if (!isDataDirectory([basename(name)])) return;
    this.#serverFolders.add(parentOf(name));
    this.#folders.clear();
  }

  /** Why a file is left out; `undefined` if it takes part. */
  reasonForFile(name: string): Reason | undefined {
    const reason = this.#reasonFor(name, "");
    const isKnown = isOnlyIfNew(reason) &&
      (this.#state.findFile(name) !== undefined || this.#ring.hasNew(name));
    return isKnown ? undefined : reason;
  }

  /** Why all files in a folder are left out; `undefined` if some may take part. */
  reasonForFolder(name: string): Reason | undefined {
    const reason = this.#reasonFor(name, "/");
    return isOnlyIfNew(reason) && this.#state.hasFolder(name) ? undefined : reason;
  }

  /** Whether the user's list names a file to upload, whatever it contains. */
  isWanted(name: string): boolean {
    return this.#version !== "" && this.#rules?.isWanted(name) === true;
  }

  /** The strongest reason to leave out a name or one of its folders. `ending` is a slash for a folder. */
  #reasonFor(name: string, ending: "" | "/"): Reason | undefined {
    const parent = parentOf(name);
    if (this.#serverFolders.has(parent) || this.#serverFolders.has(name)) return "ring";
    if (parent === "" && [ownFolder, rulesName].includes(name.toLowerCase())) return "ignored";
    if (parent !== "" && !this.#folders.has(parent)) {
      this.#folders.set(parent, this.#reasonFor(parent, "/"));
    }
    const above = this.#folders.get(parent);
    if (above !== undefined && !isOnlyIfNew(above)) return above;
    if (this.#version !== "" && this.#rules?.isIgnored(name + ending)) return "ignored";
    return this.#rules?.reasonFor(name + ending) ?? above;
  }
}

/** Whether files are left out for this reason only while the ring does not have them. */
function isOnlyIfNew(reason: Reason | undefined): boolean {
  return reason !== undefined && reason !== "ignored" && isForNewFiles(reason);
}
