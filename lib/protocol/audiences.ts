/**
 * The audience of a name: who can read a file there, apart from the owner and keys. It decides which files an upload
 * leaves out (`records/excluded_names.ts`). The server finds it (`lib/files/access/path_audiences.ts`).
 */

/**
 * - `visitors`: everybody, or people with a password of a `_headers`.
 * - `guests`: people with a share link.
 * - `nobody`: neither of them.
 * - `unknown`: the name is not published, but the server cannot say more.
 */
export const audienceKinds = ["visitors", "guests", "nobody", "unknown"] as const;
export type Audience = typeof audienceKinds[number];

/** A file, a folder with a slash at its end, or all files; and its audience. */
export interface PathAudience {
  readonly place: string;
  readonly audience: Audience;
}
