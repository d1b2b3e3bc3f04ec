/**
 * The exceptions of the model: all cases in which it accepts more than one result. Each has the sentence of the manual
 * that allows it, and `exceptions_test.ts` finds that sentence in `docs/`.
 *
 * A failing history is no reason for a new row: mend the product, unless the manual has always promised less.
 */

/** The exceptions by which a step may make marks, where the site is `/`. */
const aboutReaders = {
  copyStaysPrivate: "A copy or a moved file stays private, unless only the same people could read its new path.",
  folderOfCopies: "A new folder that gets the files of a private folder becomes private itself.",
  privateList: "`put`, `sync` and `mirror` keep everything private that `.ringprivate` lists.",
  privateBackup: "If you restore only a part, or the ring has no secret, the restored files become private instead.",
  privateMirror: "A private mirror makes its folder private.",
} as const;

/** The exceptions about the files that a step changes. */
const aboutFiles = {
  race: "Two simultaneous writes, or two on both sides of a partition, are both acknowledged, and the newer one wins.",
  changedSince: "An undo skips a file that somebody has since changed, or replaced with a folder.",
  onlyCopy: "If a moved or deleted file cannot come back, both commands keep every file that may be its only copy.",
  outOfBucket: "Undo and restore keep files that were moved out of a bucket, as these are the only copies",
  loser: "An undo or a restore can bring back the loser of a conflict.",
  headersAbove:
    "A restore of one folder also restores the `_headers` of the folders above it, if the ring lacks these.",
  fileAndFolder:
    "If S3 has stored a file with the name of a folder, WebDAV and commands may take that name for either.",
  /**
   * Nobody knows whether a file is a guest's or a deploy's: it was in a bucket, or two writers had the same content.
   */
  either: "A mounted bucket records no uploader",
  equalUpload: "Identical files are not stored again, and files that you choose together never replace each other.",
  sparedInSite: "In the site folder, it keeps the folders of other deploys (`--to www/docs/`), mounts and mirrors.",
  sparedElsewhere:
    "Elsewhere, it keeps the folders of other deploys, files such as `.env`, everything private, and everything that a mirror, a share link, the web UI or a program has created.",
  /** The files of such a folder may move to the new site folder, or stay. No address may have other readers. */
  usedFolder:
    "Public folders whose paths others depend on stay, and are published by name: buckets, mounts, and the folders of other domains, mirrors, share links and programs.",
  oneCommand: "The writes of one program count as one command as long as they are less than ten seconds apart.",
  catchingUp: "A server that is catching up may refuse a file until it knows who may read it.",
} as const;

/** The reasons for which the ring may refuse a step, besides those about files. */
const aboutRefusals = {
  noRight: "A key or a share link grants access to the folders that it names.",
  linkLimit: "it accepts files until the folder has the size that you choose",
  noSpace: "A server that is `full` in `ring status` refuses new files, while the others accept them.",
  takenName: "A new file cannot have the name of a folder, or be below a file, except over S3.",
  privateInBucket:
    "Objects have no ACL of their own, so a file that has to stay private is refused in a public folder.",
  noUndoInBucket: "There is no undo, and no backup.",
  formerName: "Take them out of its local folder, or the server refuses the deploy.",
  sitePassword: "It refuses while only a password of the site protects files in another public folder.",
  keptPassword: "The servers refuse a write that would make a password-protected file public.",
  renamedPrivate:
    "A deploy is refused if it would publish a private file or folder that you have renamed on your disk.",
  beforePublic: "No undo or restore publishes a version from before `ring public`.",
  laterDeploy: "If a later deploy has changed any file of that folder, the undo changes nothing",
  lostPast: "A server evicts older versions to make space for new files.",
  beforeSite:
    "`ring undo` and `ring restore --at` do not revert the move, and a whole backup from before it can be restored only into a ring without a site folder.",
} as const;

/** The cases in which a link may work or not. The model takes the ring's result, and all doors then have to agree. */
const aboutLinks = {
  linkComesBack: "It works again after an undo or `ring restore --at`, if the path has no other files",
  emptiedLink:
    "A link to a folder without files may stop working when a command, an undo or a mirror changes that folder or one above it.",
} as const;

/** The reasons for which a mirror may differ from the ring. The mirror has to name the file, or say that it waits. */
const aboutMirrors = {
  dotFile: "New files whose names begin with a dot (except `.well-known`)",
  olderThanPurge: "A file that was last modified before the ring's copy was purged, or deleted more than 30 days ago.",
  ignoredBefore: "On the laptop, the files in `rome/raw/` are stuck until you change the line.",
  deletedBefore: "A file whose name is deleted in the ring, if the ring has had the same content under that name.",
  nameClash: "A file with the name of a folder stays only in the ring, and is reported as stuck",
  openDatabase: "It moves with a renamed folder; any other change from the ring is stuck until it is closed.",
  heldBack:
    "So the mirror holds back the new files that appear while something private is missing, or within an hour after.",
  openedFolder: "uploads nothing while it is public",
  goneFolder:
    "If the mirrored folder itself is renamed or deleted in the ring, the mirror keeps its files, and prints how to continue.",
} as const;

/** The sentences of the manual, by the names of the exceptions that they allow. */
export const exceptions = { ...aboutReaders, ...aboutFiles, ...aboutRefusals, ...aboutLinks, ...aboutMirrors };

/** The name of an exception. */
export type Exception = keyof typeof exceptions;

/** The name of an exception that allows a mark. */
export type ReaderException = keyof typeof aboutReaders;
