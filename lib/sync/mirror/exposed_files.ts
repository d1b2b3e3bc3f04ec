/**
 * Warns about a private file that may have come back renamed and changed. A mirror knows a renamed file by its content, so
 * a changed one counts as new, and is public. Only the user knows whether it is the same file.
 *
 * A file that comes back unchanged stays private. It may have had a name meanwhile that takes no part, such as `a.txt~`.
 */
import { basename, extname } from "node:path";
import { isPublished } from "../../protocol/own_files/privacy.ts";
import { foldersOf, parentOf } from "../../protocol/records/name.ts";
import { emptySha256 } from "../../ring/file_record.ts";
import { isProtected } from "../public_places.ts";
import { namesText, shellWord } from "../words.ts";
import type { MirrorParts } from "./bookkeeping.ts";
import type { Put, RingStep } from "./plan.ts";

/** How long before or after the deletion a new file is suspected, in milliseconds: any, and one with the same ending. */
const suspectedMs = { any: 60_000, sameEnding: 3_600_000 };

/** How many deleted and new files are remembered. */
const rememberedMax = 100;

/** A name, and when it was deleted or added, by the monotonic clock. */
interface Dated {
  readonly name: string;
  readonly sha256: string;
  readonly at: number;
}

/** The new and the deleted files of one mirror. */
export class ExposedFiles {
  readonly #parts: MirrorParts;
  #added: readonly Dated[] = [];
  /** Only private files. */
  #deleted: readonly Dated[] = [];

  constructor(parts: MirrorParts) {
    this.#parts = parts;
  }

  /**
   * Gives a new file an old name, so that it stays as private as that: the name of a deleted private file or of a conflict
   * with the same content, or the same name in a folder that is gone.
   */
  withOldNames(steps: readonly RingStep[]): readonly RingStep[] {
    const { place, folder, state, tree } = this.#parts;
    const isNew = (step: RingStep): step is Put => step.type === "put" && !step.replaces && !step.from && !step.oldName;
    const leaves = new Set(steps.filter(isNew).map(({ name }) => basename(name)));
    if (place.isPrivate || leaves.size === 0) return steps;
    const byContent = new Map([...readLosers(this.#parts), ...this.#deleted].map(({ sha256, name }) => [sha256, name]));
    byContent.delete(emptySha256);
    const gone = folder.changed.keys().filter((name) =>
      name.includes("/") && leaves.has(basename(name)) && state.findFile(name) &&
      tree.look(parentOf(name)).type === "absent"
    );
    const byLeaf = Map.groupBy(gone, (name) => basename(name));
    return steps.map((step) => {
      if (!isNew(step)) return step;
      const oldName = byContent.get(step.sha256) ?? withLongestEnd(byLeaf.get(basename(step.name)), step.name) ??
        step.name;
      return oldName === step.name ? step : { ...step, oldName };
    });
  }

  /** Notes steps before they are carried out. */
  async noteSteps(steps: readonly RingStep[]): Promise<void> {
    const { remote, ring, place, clock } = this.#parts;
    if (place.isPrivate) return;
    const at = clock.now();
    const puts = steps.filter((step) => step.type === "put");
    await this.#tellPublished(puts);
    const renamed = new Set(puts.map(({ from, oldName }) => from ?? oldName));
    const added = puts.filter(({ replaces, from, oldName }) => !replaces && !from && !oldName);
    this.#added = [...this.#added, ...added.map(({ name, sha256 }) => ({ name, sha256, at }))].slice(-rememberedMax);
    const deleted = steps.filter(({ type, name }) => type === "remove" && !renamed.has(name)).slice(0, rememberedMax);
    if (deleted.length === 0) return;
    const closed = await remote.ask((client) =>
      Promise.all(
        deleted.map(async ({ name, sha256 }) =>
          await isProtected(client, ring.nameInRing(name)) ? [{ name, sha256, at }] : []
        ),
      )
    );
    this.#deleted = [...this.#deleted, ...closed.flat()].slice(-rememberedMax);
  }

  /** In a ring with a site folder, a move into a public folder publishes. Only a mirror of the whole ring can make one. */
  async #tellPublished(puts: readonly Put[]): Promise<void> {
    const { remote, place, report, notes } = this.#parts;
    const moved = puts.filter(({ name, from, oldName }) => (from ?? oldName ?? name) !== name);
    if (place.prefix !== "" || moved.length === 0) return;
    const status = await remote.status();
    const names = moved.filter(({ name, from, oldName }) =>
      status.site !== undefined && isPublished(status, name) && !isPublished(status, from ?? oldName ?? name)
    ).map(({ name }) => name);
    const [name] = names;
    if (name === undefined) return;
    report.note(`Everybody can read what was moved or copied into a public folder${namesText(names)}`);
    notes.noteEvent({ type: "exposure", name, count: names.length });
  }

  /** Warns once about each suspected file that the ring has by now. */
  async warn(): Promise<void> {
    const { remote, report, ring, state, notes } = this.#parts;
    const sourceOf = (added: Dated) =>
      this.#deleted.findLast(({ name, at }) =>
        Math.abs(added.at - at) <= suspectedMs[extname(name) === extname(added.name) ? "sameEnding" : "any"]
      );
    const suspects = this.#added.filter((added) => sourceOf(added) && state.findFile(added.name));
    if (suspects.length === 0) return;
    const closed = await remote.ask((client) =>
      Promise.all(suspects.map(({ name }) => isProtected(client, ring.nameInRing(name))))
    );
    this.#added = this.#added.filter((added) => !suspects.includes(added));
    const open = suspects.filter((_, index) => !closed[index]);
    const [first] = open;
    if (first === undefined) return;
    report.note(
      `The private file ${sourceOf(first)?.name} is gone, and everybody can read what is new${
        namesText(open.map(({ name }) => name))
      }. ` + `If it was renamed and changed, close it again: ring private ${shellWord(ring.nameInRing(first.name))}`,
    );
    notes.noteEvent({ type: "exposure", name: first.name, count: open.length });
  }
}

/** The name among these that ends with the most folders of `name`. */
function withLongestEnd(names: readonly string[] = [], name: string): string | undefined {
  const ends = foldersOf(name).map((folder) => name.slice(folder.length));
  return ends.values().map((end) => names.find((other) => other.endsWith(end))).find(Boolean);
}

/** A content that has lost a conflict for this name. */
type Loser = Pick<Dated, "name" | "sha256">;

/** Remembers the content of a conflict copy: under a name of the user's, it has to be as private as its file. */
export function noteLoser(parts: MirrorParts, loser: Loser): void {
  if (parts.place.isPrivate) return;
  parts.state.noteFact("losers", JSON.stringify([...readLosers(parts), loser].slice(-rememberedMax)));
}

function readLosers({ state }: MirrorParts): readonly Loser[] {
  return JSON.parse(state.fact("losers") || "[]");
}
