/**
 * The privacy of the whole ring, as the manual has it. It hides files besides the rules of their places, and changes none
 * of these rules: a folder that was made private is still private when the ring becomes public.
 */
import { isWithin } from "./names.ts";

/** The privacy at one moment. */
export class RingPrivacy {
  static readonly public = new RingPrivacy(false, []);
  static readonly closed = new RingPrivacy(true, []);

  private constructor(readonly isPrivate: boolean, readonly published: readonly string[]) {}

  /** Whether it keeps all visitors from a file or a folder. */
  hides(name: string): boolean {
    return this.isPrivate && !this.published.some((place) => isWithin(name, place));
  }

  /** The privacy after the owner has opened or closed a place in the ring. */
  after({ opens, closes, keepsOpened }: { opens?: string; closes?: string; keepsOpened?: boolean }): RingPrivacy {
    if (opens !== undefined && this.hides(opens)) {
      return new RingPrivacy(true, [...this.published, opens]);
    }
    if (closes === undefined || keepsOpened) return this;
    const rest = this.published.filter((place) => !isWithin(place, closes));
    return rest.length === this.published.length ? this : new RingPrivacy(true, rest);
  }
}
