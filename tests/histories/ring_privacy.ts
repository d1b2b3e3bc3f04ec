/**
 * The privacy of the whole ring, as the manual has it. It hides files besides the rules of their places, and changes
 * none of these rules: a folder that was made private is still private when the ring becomes public. With a site
 * folder, it is the only rule besides passwords.
 */
import { isFolder, isWithin, parentOf } from "./names.ts";

/** The privacy at one moment. */
export class RingPrivacy {
  static readonly public = new RingPrivacy(false, []);
  static readonly closed = new RingPrivacy(true, []);

  private constructor(readonly isPrivate: boolean, readonly published: readonly string[], readonly site?: string) {}

  /** The privacy of a ring with a site folder, and these other public folders. */
  static withSite(site: string, others: readonly string[] = []): RingPrivacy {
    return new RingPrivacy(true, [site, ...others.filter((folder) => folder !== site)], site);
  }

  /** The same public folders, in a private ring without a site folder. */
  withoutSite(): RingPrivacy {
    return this.site === undefined ? this : new RingPrivacy(true, this.published);
  }

  /** The privacy after published folders were moved, deleted or brought back. */
  withPublished({ ended, begun }: Record<"ended" | "begun", readonly string[]>): RingPrivacy {
    return new RingPrivacy(true, [...this.published.filter((place) => !ended.includes(place)), ...begun], this.site);
  }

  /** Whether it keeps all visitors from a file or a folder. */
  hides(name: string): boolean {
    return this.isPrivate && !this.published.some((place) => isWithin(name, place));
  }

  /** The privacy after the owner has opened or closed a place in the ring. */
  after({ opens, closes, keepsOpened }: { opens?: string; closes?: string; keepsOpened?: boolean }): RingPrivacy {
    if (this.site !== undefined) {
      const isTop = opens !== undefined && isFolder(opens) && opens !== "" && parentOf(opens) === "";
      if (isTop && this.hides(opens)) return RingPrivacy.withSite(this.site, [...this.published, opens]);
      if (closes === undefined || closes === this.site || !this.published.includes(closes)) return this;
      return RingPrivacy.withSite(this.site, this.published.filter((folder) => folder !== closes));
    }
    if (opens !== undefined && this.hides(opens)) {
      return new RingPrivacy(true, [...this.published, opens]);
    }
    if (closes === undefined || keepsOpened) return this;
    const rest = this.published.filter((place) => !isWithin(place, closes));
    return rest.length === this.published.length ? this : new RingPrivacy(true, rest);
  }
}
