/**
 * The table of all commands. The runner, the help, the completion, the man page and the reference in the manual read
 * it.
 *
 * To add a command, add a row, and a file that exports its `Command` (`command.ts`). `members/gc.ts` is a short
 * example.
 */
import { assert } from "../ring/assert.ts";
import type { Row } from "./command.ts";

/** The commands, grouped by what people want to do. The most common ones come first. */
export const commandGroups: Readonly<Record<string, readonly Row[]>> = {
  "Start": [{
    name: "server",
    synonyms: ["serve", "start", "run", "up", "init"],
    help: "start the first server of a ring, or add one more",
    load: async () => (await import("./server/server.ts")).serverCommand,
  }, {
    name: "client",
    help: "upload with --put, download with --get: commands as flags",
    load: async () => (await import("./ring_client.ts")).clientCommand,
  }, {
    name: "join",
    synonyms: ["connect", "use"],
    help: "use this ring from now on; `ring invite` prints an invitation",
    load: async () => (await import("./access/join.ts")).joinCommand,
  }, {
    name: "status",
    synonyms: ["info", "ps", "members"],
    help: "show the servers, mirrors and health of the ring",
    load: async () => (await import("./members/status.ts")).statusCommand,
  }],
  "To the ring": [{
    name: "put",
    synonyms: ["upload", "push", "add", "copy", "cp"],
    help: "upload files and folders to the ring",
    load: async () => (await import("./files/put.ts")).putCommand,
  }, {
    name: "sync",
    synonyms: ["rsync", "deploy"],
    help: "deploy a folder: upload changes, delete other files",
    load: async () => (await import("./files/sync.ts")).syncCommand,
  }, {
    name: "publish",
    synonyms: ["promote", "release"],
    help: "make a preview live, or roll back to an earlier deploy",
    load: async () => (await import("./files/publish.ts")).publishCommand,
  }, {
    name: "deploys",
    synonyms: ["deployments", "previews"],
    help: "list the deploys and previews, and show which one is live",
    load: async () => (await import("./files/deploys.ts")).deploysCommand,
  }],
  "From the ring": [{
    name: "get",
    synonyms: ["download", "fetch", "pull", "cat"],
    help: "print a file; with -o, download files or a folder/",
    load: async () => (await import("./files/get.ts")).getCommand,
  }, {
    name: "backup",
    synonyms: ["dump", "export", "snapshot", "archive"],
    help: "back up the ring to a folder: download changes, delete other files",
    load: async () => (await import("../features/backup/cli/backup.ts")).backupCommand,
  }, {
    name: "list",
    synonyms: ["ls", "files"],
    help: "list all files, or those of a folder",
    load: async () => (await import("./files/list.ts")).listCommand,
  }],
  "Both ways": [{
    name: "mirror",
    synonyms: ["dropbox"],
    help: "sync a folder with the ring continuously, in both directions",
    load: async () => (await import("../features/mirror/cli/mirror.ts")).mirrorCommand,
  }],
  "Within the ring": [{
    name: "delete",
    synonyms: ["remove", "rm", "del", "unlink"],
    help: "delete files or a folder/",
    load: async () => (await import("./files/delete.ts")).deleteCommand,
  }, {
    name: "move",
    synonyms: ["mv", "rename"],
    help: "rename or move a file or a folder/",
    load: async () => (await import("./files/move.ts")).moveCommand,
  }, {
    name: "mount",
    synonyms: ["bucket", "s3"],
    help: "store a folder in an external S3 bucket",
    load: async () => (await import("../features/buckets/cli/mount.ts")).mountCommand,
  }, {
    name: "unmount",
    synonyms: ["umount"],
    help: "remove a mounted folder from the ring; its files stay in the bucket",
    load: async () => (await import("../features/buckets/cli/mount.ts")).unmountCommand,
  }],
  "Access control": [{
    name: "domain",
    synonyms: ["domains", "https"],
    help: "give a site a host name with HTTPS, at all servers",
    load: async () => (await import("./access/domain.ts")).domainCommand,
  }, {
    name: "site",
    help: "let visitors read the site folder, and nothing else",
    load: async () => (await import("./access/site.ts")).siteCommand,
  }, {
    name: "private",
    synonyms: ["close", "protect", "hide"],
    help: "make a folder private: reading it needs the secret or a key",
    load: async () => (await import("./access/private.ts")).privateCommand,
  }, {
    name: "public",
    synonyms: ["open"],
    help: "publish a private folder, so that everybody can read it",
    load: async () => (await import("./access/private.ts")).publicCommand,
  }, {
    name: "key",
    synonyms: ["user", "account", "password", "grant"],
    help: "create, list or revoke access keys and share links",
    load: async () => (await import("./access/key.ts")).keyCommand,
  }, {
    name: "login",
    synonyms: ["signin", "web", "browser", "share"],
    help: "print a link that logs your browser in to the web UI",
    load: async () => (await import("./access/login.ts")).loginCommand,
  }, {
    name: "access",
    synonyms: ["who", "devices", "sessions"],
    help: "list everything that has access to the ring, and how to revoke it",
    load: async () => (await import("./access/access.ts")).accessCommand,
  }],
  "History": [{
    name: "log",
    synonyms: ["history", "journal", "reflog"],
    help: "show the last commands: who has changed what",
    load: async () => (await import("./history/log.ts")).logCommand,
  }, {
    name: "versions",
    synonyms: ["revisions"],
    help: "list the versions of a file: when it was changed, and by whom",
    load: async () => (await import("./history/log.ts")).versionsCommand,
  }, {
    name: "undo",
    synonyms: ["revert", "rollback", "undelete"],
    help: "roll back this machine's last command, or another command by its ID",
    load: async () => (await import("./history/restore.ts")).undoCommand,
  }, {
    name: "restore",
    synonyms: ["recover", "checkout"],
    help: "restore files from a point in time, the trash, or a backup",
    load: async () => (await import("./history/restore.ts")).restoreCommand,
  }, {
    name: "purge",
    synonyms: ["erase", "wipe", "shred"],
    help: "permanently delete a file or a folder/ with all its versions",
    load: async () => (await import("./history/purge.ts")).purgeCommand,
  }],
  "Servers": [{
    name: "invite",
    synonyms: ["token"],
    help: "print an invitation for another machine",
    load: async () => (await import("./access/invite.ts")).inviteCommand,
  }, {
    name: "secret",
    help: "generate a secret, or rotate the secret of a running ring",
    load: async () => (await import("./access/secret.ts")).secretCommand,
  }, {
    name: "service",
    synonyms: ["systemd", "install"],
    help: "run a server, a backup or a mirror as a system service",
    load: async () => (await import("./service/service.ts")).serviceCommand,
  }, {
    name: "upgrade",
    synonyms: ["update"],
    help: "install a new release on a server, and roll back if it fails",
    load: async () => (await import("./service/upgrade.ts")).upgradeCommand,
  }, {
    name: "verify",
    synonyms: ["check", "fsck"],
    help: "check and repair the files on all servers, and compare them",
    load: async () => (await import("./members/verify.ts")).verifyCommand,
  }, {
    name: "leave",
    help: "make the server leave the ring and stop",
    load: async () => (await import("./members/leave.ts")).leaveCommand,
  }, {
    name: "forget",
    help: "revoke a lost computer, or remove a server that will not return",
    load: async () => (await import("./members/forget.ts")).forgetCommand,
  }, {
    name: "gc",
    help: "remove the tombstones of deleted files; all servers must be running",
    load: async () => (await import("./members/gc.ts")).gcCommand,
  }],
  "Learn": [{
    name: "lab",
    help: "break and repair a simulated ring in your browser",
    load: async () => (await import("./teaching/lab.ts")).labCommand,
  }, {
    name: "grade",
    synonyms: ["homework"],
    help: "test a ring that a student has written, in any language",
    load: async () => (await import("./teaching/grade.ts")).gradeCommand,
  }],
  "Other": [{
    name: "completion",
    synonyms: ["completions", "autocomplete"],
    help: "set up shell completion for commands, flags, and the ring's files",
    load: async () => (await import("./completion/completion.ts")).completionCommand,
  }],
};

/** All commands, in the order of the help. */
export const commands: readonly Row[] = Object.values(commandGroups).flat();

/** The row of a command that is known to exist. */
export function rowOf(name: "server" | "client"): Row {
  const row = commands.find((row) => row.name === name);
  assert(row !== undefined, `the table has the command ${name}`);
  return row;
}
