/**
 * The rule that a mirror never destroys the last copy of a content. A content that leaves its folder can still be read
 * somewhere: as a file or a version in the ring, in a folder, or in a `.ring/replaced/`. That holds after a purge, too.
 *
 * A copy in `.ring/replaced/` may end only after 30 days, or when three later ones have its name. No disk is short
 * here.
 */
import { isInternalFile } from "../../../lib/protocol/records/name.ts";
import { type Content, hashOf } from "../names.ts";
import type { Ring } from "../servers.ts";
import type { Replaced } from "./folder.ts";
import type { Machine } from "./machine.ts";

const keptMs = 30 * 86_400_000;
const copiesMax = 3;

/** More records than a history makes. */
const limit = 1000;

/** The contents on the disk of one machine. */
interface Seen {
  readonly files: ReadonlyMap<string, Content>;
  readonly replaced: readonly Replaced[];
}

/** Watches the disks of all machines of a history. */
export class DestroyedContents {
  readonly #ring: Ring;
  readonly #machines: readonly Machine[];
  readonly #seen = new Map<Machine, Seen>();
  /** When a mirror has first set each content aside, by the date of its machine. */
  readonly #asideAt = new Map<Content, number>();

  constructor(ring: Ring, machines: readonly Machine[]) {
    [this.#ring, this.#machines] = [ring, machines];
  }

  /** Accepts the disk of a machine as it is: its person has changed it. */
  accept(machine: Machine): Seen {
    const seen = { files: machine.folder.filesByPath, replaced: machine.folder.replaced };
    this.#seen.set(machine, seen);
    return seen;
  }

  /** Describes what the mirror of a machine has done wrong since the last look at its disk. */
  check(machine: Machine): string[] {
    const before = this.#seen.get(machine) ?? { files: new Map<string, Content>(), replaced: [] };
    const after = this.accept(machine);
    const date = Date.now() + machine.now;
    for (const { content } of after.replaced) this.#asideAt.getOrInsert(content, date);
    const countOf = (name: string) => after.replaced.filter((copy) => copy.name === name).length;
    const isDue = ({ name, content }: Replaced) => {
      const at = this.#asideAt.get(content) ?? date;
      const isOldest = before.replaced.find((copy) => copy.name === name)?.content === content;
      return date - at >= keptMs || (isOldest && countOf(name) === copiesMax);
    };
    const held = [...before.files].map(([name, content]) => ({ name, content }));
    const here = contentsOf(after);
    const destroyed = [...held, ...before.replaced.filter((copy) => !isDue(copy))].filter(({ content }) =>
      !here.has(content) && !this.#isReadable(content)
    );
    const added = after.replaced.filter(({ content }) => before.replaced.every((copy) => copy.content !== content));
    return [
      ...destroyed.map(({ name, content }) => `${machine.name} has destroyed the last copy of ${content}, in ${name}`),
      ...added.filter(({ name }) => countOf(name) > copiesMax).map(({ name }) =>
        `${machine.name} keeps ${countOf(name)} copies of ${name}`
      ),
    ];
  }

  #isReadable(content: Content): boolean {
    const sha256 = hashOf(content);
    const isInRing = this.#ring.live.some(({ store }) => {
      const records = [...store.scan({ limit, tombstones: false }), ...store.versions({ limit })];
      const body = records.some((one) => one.sha256 === sha256 && !isInternalFile(one.name)) && store.openBody(sha256);
      if (body) body.close();
      return Boolean(body);
    });
    return isInRing ||
      this.#machines.some(({ folder }) => contentsOf({ files: folder.files, replaced: folder.replaced }).has(content));
  }
}

function contentsOf({ files, replaced }: Seen): ReadonlySet<Content> {
  return new Set([...files.values(), ...replaced.map(({ content }) => content)]);
}
