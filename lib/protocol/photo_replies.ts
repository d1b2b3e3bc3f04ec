/** The replies about photos, which the server sends to clients and to the web UI. */

/**
 * Dates as in ISO 8601, and the lengths of videos, by the names of files. `next` is present if the folder has more
 * files.
 */
export interface DatePage {
  readonly taken: Readonly<Record<string, string>>;
  readonly seconds: Readonly<Record<string, number>>;
  readonly next?: string | undefined;
}

/** The facts on the cover of a folder. They include its subfolders. */
export interface Cover {
  /** The files of one shot count once. */
  readonly photos: number;
  readonly films: number;
  /** Whether the folder has more files than were counted. */
  readonly isMore: boolean;
  /** The dates of some of its photos, by their names. */
  readonly taken: Readonly<Record<string, string>>;
  readonly photo?: {
    readonly name: string;
    readonly size: number;
    readonly contentType: string;
    readonly sha256?: string | undefined;
    readonly etag?: string | undefined;
  };
}

/** The two kinds of links that remove GPS positions. Documents are the files that are no photos, videos or sidecars. */
export const gpsRemovals = ["sendsDocuments", "holdsDocuments"] as const;
export type GpsRemoval = typeof gpsRemovals[number];

/** Some of the files that a link holds back. `next` is present if there are more to check. */
export interface HeldBackPage {
  readonly names: readonly string[];
  /** How many files cannot be read now. */
  readonly unread: number;
  readonly next?: string | undefined;
}
