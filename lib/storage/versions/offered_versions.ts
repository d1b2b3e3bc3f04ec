/** Chooses among the versions of another server, if this one has no space for all: as a tight disk would drop them. */
import type { FileRecord } from "../../ring/file_record.ts";
import { Turns } from "../../runtime/turn.ts";
import { SortedNames } from "../sorted_list.ts";
import type { EndedVersion, Store } from "../store.ts";
import { ExpiryClock } from "./expiry_clock.ts";
import { bytesOf, chooseVersions, type KeptVersions, takeCensus } from "./version_choice.ts";
import { compareStamps } from "./version_rules.ts";

/** How many versions are compared: about 100 MB of records. The caller chooses among further ones by their age. */
export const offeredMax = 200_000;

/** The part of a store that the choice depends on. */
type OwnStore = Pick<Store, "look" | "hasBody" | "protection">;

/** The versions that another server offers. */
export class OfferedVersions {
  readonly #byName = new Map<string, EndedVersion[]>();
  /** How many versions have each body. */
  readonly #users = new Map<string, number>();
  #count = 0;

  add(version: EndedVersion): void {
    if (++this.#count > offeredMax) return;
    const { name, sha256 } = version.record;
    this.#byName.getOrInsert(name, []).push(version);
    this.#users.set(sha256, (this.#users.get(sha256) ?? 0) + 1);
  }

  /** The bodies to leave out, so as to save `bytes`; and how many bytes that saves. Protected versions stay. */
  async chooseSurplus(
    bytes: number,
    store: OwnStore,
  ): Promise<{ readonly bodies: ReadonlySet<string>; readonly bytes: number }> {
    const [kept, turns] = [this.#asKeptIn(store), new Turns()];
    const steps = takeCensus(kept, { wantedBytes: bytes });
    let step = steps.next();
    for (; !step.done; step = steps.next()) await turns.share();
    const chosen = chooseVersions(bytes, { census: step.value, kept, upTo: "lastCopies" });
    return { bodies: new Set(chosen.map(({ record }) => record.sha256)), bytes: bytesOf(chosen) };
  }

  /** The versions as if this store had them. */
  #asKeptIn(store: OwnStore): KeptVersions {
    for (const versions of this.#byName.values()) versions.sort((a, b) => compareStamps(a.record, b.record));
    const names = new SortedNames([...this.#byName.keys()]);
    const versionsOf = (name: string) => this.#byName.get(name) ?? [];
    return {
      expiry: new ExpiryClock({}),
      keepAtLeastMs: store.protection.ms,
      // Leaving out a version loses nothing: the other server keeps it.
      lastCopies: undefined,
      edges: { hasFirstContent: () => true },
      recordsOf: (name): FileRecord[] => [store.look(name) ?? [], versionsOf(name).map(({ record }) => record)].flat(),
      page({ after, limit }) {
        const page: EndedVersion[] = [];
        for (const name of names.within({ after })) {
          if (page.length >= limit) break;
          for (const version of versionsOf(name)) page.push(version);
        }
        return page;
      },
      has: () => true,
      look: (name) => store.look(name),
      useOf: ({ sha256, size }) => ({
        user: store.hasBody(sha256) ? "file" : "versions",
        versions: this.#users.get(sha256) ?? 1,
        bytes: size,
      }),
      isHeld: () => false,
      dependentsOf: () => [],
    };
  }
}
