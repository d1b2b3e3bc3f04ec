/**
 * Saves the state of a server and its list of members. A server cannot refuse this write, so it tries three places:
 *
 * 1. The database, if need be with the reserve (`../space/disk_space.ts`).
 * 2. If other programs have taken the reserve: the file `ring.members`, whose space is set aside. While it has a state, that
 *    counts instead of the one in the database.
 * 3. If even that file cannot be written, as with copy-on-write: memory. A restart then finds an earlier state, as if the
 *    data came from a backup.
 *
 * The state returns to the database when there is space.
 */
import { listOf, objectOf, readCount, readId, readStamp, readWeb } from "../../protocol/field.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { memberFields } from "../../protocol/wire/status_messages.ts";
import { membersMax } from "../../ring/membership/member.ts";
import type { SavedRing } from "../../ring/step.ts";
import { ignoring } from "../../runtime/errors.ts";
import { readCompleteness } from "../database/schema.ts";
import { ifSpace } from "../system/disk_error.ts";
import { SetAsideFiles, SetAsideText } from "./set_aside.ts";
import type { StoreParts } from "./store_parts.ts";

/** The space of one state, in bytes: enough for `membersMax` servers. */
const stateBytes = 32 * 1024;

const action = "save the list of members";

const readMembers = listOf(objectOf(memberFields, { web: readWeb }), membersMax);

const readState = objectOf(
  { id: readId, incarnation: readCount, members: readMembers, stampCeiling: readStamp },
  { completeness: readCompleteness },
);

/** The due records have files of their own (`due_space.ts`). */
type RingState = Omit<SavedRing, "due">;

/** The saved state of one store. */
export class SavedRingState {
  readonly #parts: StoreParts;
  readonly #file: SetAsideText;
  /** The last state, if the database lacks it. */
  #postponed: RingState | undefined;

  constructor(directory: string, parts: StoreParts) {
    this.#parts = parts;
    const files = new SetAsideFiles(directory, "the list of members");
    this.#file = new SetAsideText(files, { name: "ring.members", halfBytes: stateBytes });
    const found = ignoring([SyntaxError, ProtocolError], () => readState(JSON.parse(this.#file.text ?? ""), "members"));
    if (found === undefined) return;
    const { id, ...state } = found;
    // The database may be another one by now, or a release that does not know the file may have used it since.
    if (id === parts.id && state.incarnation >= parts.server.incarnation()) this.#postponed = state;
  }

  /** Whether the database lacks the last state. */
  get isPostponed(): boolean {
    return this.#postponed !== undefined;
  }

  load(): RingState {
    const { server } = this.#parts;
    return this.#postponed ?? {
      incarnation: server.incarnation(),
      members: server.members(),
      stampCeiling: server.stampCeiling(),
      ...server.completeness(),
    };
  }

  /** Saves a state, and makes all earlier commits durable. */
  save({ incarnation, members, stampCeiling, completeness }: RingState): void {
    const { id, server, space, transactions } = this.#parts;
    const state = { incarnation, members, stampCeiling, ...(completeness && { completeness }) };
    const write = () => (transactions.run(() => server.save(state)), true);
    const isSaved = ifSpace(action, () => space.withReserve(action, write));
    this.#postponed = isSaved ? undefined : state;
    if (!isSaved) {
      this.#parts.syncNow();
      this.#file.write(JSON.stringify({ id, ...state }));
      return;
    }
    space.noteTransaction();
    if (!this.#file.text) {
      if (!space.isFull) this.#file.allocate();
    } else if (!this.#file.write("")) this.#postponed = state;
  }

  /** Moves the last state into the database, if that lacks it, and the disk has space. */
  resume(): void {
    if (this.#postponed !== undefined && !this.#parts.space.isFull) this.save(this.#postponed);
  }
}
