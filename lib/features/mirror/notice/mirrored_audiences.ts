/**
 * The audiences in the folder of a mirror (`lib/protocol/audiences.ts`). Where no visitor or guest can read a name, a
 * mirror that is not private takes the same files as a private one.
 *
 * The mirror asks at each comparison, after a marker, every few minutes, and before it uploads to such a name: somebody may have
 * published or shared the folder. The state keeps the answer, so a start without a network leaves out the same files.
 */
import type { RingClient } from "../../../client/client.ts";
import { audienceRule } from "../../../file_kinds/secret_paths.ts";
import { isPublished } from "../../../protocol/internal_files/privacy.ts";
import type { Privacy } from "../../../protocol/requests.ts";
import type { Clock } from "../../../runtime/clock.ts";
import type { MirrorState } from "../note/state.ts";
import type { MirroredPath } from "../start/mirrored_path.ts";

/** How often the mirror asks without a reason, in milliseconds: a share link may have ended. */
const askMs = 5 * 60_000;

/** The closed names of one mirror. */
export class MirroredAudiences {
  readonly #place: MirroredPath;
  readonly #clock: Clock;
  #text: string;
  #askedAt = -Infinity;
  #privacy: Privacy | undefined;

  constructor(place: MirroredPath, { state, clock }: { readonly state: MirrorState; readonly clock: Clock }) {
    this.#place = place;
    this.#clock = clock;
    this.#text = place.isPrivate ? "" : state.fact("audiences");
  }

  /** The last answer, for the state; empty if no name is closed. */
  get text(): string {
    return this.#text;
  }

  /** Whether the last answer is some minutes old. */
  get isDue(): boolean {
    return this.#clock.now() - this.#askedAt >= askMs;
  }

  /** Whether the ring is known to have no site folder. There a private file stays private when a mirror moves it. */
  get hasMarks(): boolean {
    return this.#privacy !== undefined && this.#privacy.site === undefined;
  }

  /** Returns a test for the names of the folder: whether the last answer gives one no visitors and guests. */
  closedRule(): ((name: string) => boolean) | undefined {
    if (this.#text === "") return undefined;
    const audienceOf = audienceRule(JSON.parse(this.#text));
    return (name) => audienceOf(this.#place.prefix + name) === "nobody";
  }

  /** Whether the passwords of a `_headers` at a closed name could let visitors in. */
  obeysPasswords(name: string): boolean {
    return this.#place.isPrivate || isPublished(this.#privacy ?? {}, this.#place.prefix + name);
  }

  /** Asks the ring. Returns whether the answer has changed. */
  async ask(client: RingClient): Promise<boolean> {
    if (this.#place.isPrivate) return false;
    const [audiences, before] = [await client.findAudiences(this.#place.prefix), this.#text];
    this.#askedAt = this.#clock.now();
    this.#text = audiences.some(({ audience }) => audience === "nobody") ? JSON.stringify(audiences) : "";
    if (this.#text !== "") this.#privacy = await client.status();
    return this.#text !== before;
  }
}
