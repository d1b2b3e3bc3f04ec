/**
 * The events without data in `/_ring/events`. Each names what the web UI has to read again.
 *
 * - `folder`: the folders, and who can read a folder or a file.
 * - `share`: links, keys, logins, computers and invitations.
 * - `past`: deploys, previews, and the older versions after a purge.
 * - `status`: mirrors, backups, domains, and dismissed problems.
 */
export const topics = ["folder", "share", "past", "status"] as const;

/** One of {@linkcode topics}. */
export type Topic = typeof topics[number];
