/**
 * The model of empty folders. Each has a name of its own at the top of the mirrored folder, and never gets a file.
 * After a rest, all machines have the same ones, and none is gone that nobody has deleted.
 */
import { internalNames, placeOf } from "../../../lib/protocol/internal_files/names.ts";
import type { Ring } from "../servers.ts";
import type { Machine } from "./machine.ts";

/** The empty folders of one history. Their names end in a slash. */
export class EmptyFolders {
  /** All that people have made. */
  readonly made = new Set<string>();
  /** Those that no person has deleted. */
  readonly kept = new Set<string>();
  readonly #ring: Ring;
  readonly #prefix: string;
  /** The stamps of all markers in the mirrored folder, by their folders. */
  #marked: ReadonlyMap<string, string> = new Map();

  constructor(ring: Ring, prefix: string) {
    [this.#ring, this.#prefix] = [ring, prefix];
  }

  /** Reads the markers of the ring. Returns whether they have changed. */
  follow({ isByMirror }: { readonly isByMirror: boolean }): boolean {
    const before = this.#marked;
    const query = { prefix: internalNames.markers + this.#prefix, limit: 1000, tombstones: false };
    const marked = this.#marked = new Map(
      this.#ring.at(0).store.scan(query).map((
        { name, stamp },
      ) => [placeOf(name)?.slice(this.#prefix.length) ?? "", stamp]),
    );
    for (const name of isByMirror ? [] : before.keys()) {
      if (!marked.has(name)) this.kept.delete(name);
    }
    return [...before.keys(), ...marked.keys()].some((name) => before.get(name) !== marked.get(name));
  }

  /** Whether the ring has a marker at or below this name of the ring. No file can have the name then. */
  isMarked(name: string): boolean {
    return this.#marked.keys().some((folder) => (this.#prefix + folder).startsWith(`${name}/`));
  }

  /** Lets a person change a folder. A backup that replaces it takes the empty folders that only this machine has. */
  change({ folder }: Machine, act: () => void): void {
    const unsent = [...this.kept].filter((name) => !this.#marked.has(name) && folder.typeOf(name));
    act();
    for (const name of unsent) if (folder.typeOf(name) === undefined) this.kept.delete(name);
  }

  /** Describes the folders that some of the machines lack, although all are at rest. */
  *differences(machines: readonly Machine[]): Generator<string> {
    for (const name of this.made) {
      const lacking = machines.filter(({ folder }) => folder.typeOf(name) === undefined);
      if (lacking.length === machines.length && !this.kept.has(name)) continue;
      for (const machine of lacking) {
        yield `${machine.name} is at rest, but lacks the folder ${name}`;
      }
    }
  }
}
