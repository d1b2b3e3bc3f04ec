/** The requests about the deploys of sites (`lib/server/backend/changes/deploy_records.ts`), and their answers. */
import { nameBytesMax } from "../../ring/file_record.ts";
import {
  asName,
  listOf,
  type Message,
  objectOf,
  oneOf,
  readCount,
  readDigest,
  readLabel,
  readStamp,
  readTrue,
  textUpTo,
} from "../field.ts";
import { readDeployLabel, readPreviewName } from "../records/deploy_names.ts";
import { readComputerName } from "../records/facts.ts";
import { whatBytesMax } from "../records/origin.ts";
import { inCommand, readCommandId } from "./history_messages.ts";
import { readFiles, readVerdict } from "./judge_messages.ts";

/** The most deploys in one answer, and the most previews. */
export const listedDeploysMax = 100;

const cursorLengthMax = 128;

const readFolder = asName(textUpTo(nameBytesMax));

export const deployRequests = {
  /** Lists the deploys and previews of the folders that begin with `prefix`, and that the client may write. */
  DEPLOYS: objectOf({ prefix: readFolder }, {
    /** The `next` of the page before. Only deploys follow. */
    before: readStamp,
    /** The `nextPreview` of the page before, or empty for the first page. Only previews follow. */
    previewsAfter: textUpTo(cursorLengthMax),
    /** The server asks no other one for the previews that it has missed. */
    onlyHere: readTrue,
  }),
  /** Makes the files of a site as they were at the deploy `id`. */
  ROLLBACK: objectOf({ id: readCommandId }, {
    dryRun: readTrue,
    /** Only from a server that asks for a key: the stamp from which the key may read the past. */
    keyFrom: readStamp,
    ...inCommand,
  }),
};

/** A deploy of a folder that visitors can read. `made` is in milliseconds since 1970. */
export type ListedDeploy = ReturnType<typeof readListedDeploy>;
const readListedDeploy = objectOf({ id: readCommandId, folder: readFolder, made: readCount }, {
  /** The IP address of the client, or the name of its key. */
  by: readLabel,
  computer: readComputerName,
  /** Its command, such as `publish 2angy9bmt8`. */
  what: textUpTo(whatBytesMax),
  label: readDeployLabel,
  /** It is the last deploy of its folder, and its files are as it has left them. */
  isLive: readTrue,
  /** It cannot be made live, as the server no longer has all its files. */
  isGone: readTrue,
});

/** A preview that can be published. */
export type ListedPreview = ReturnType<typeof readListedPreview>;
const readListedPreview = objectOf({
  /** The hash of its list. It is also the key to the preview. */
  id: readDigest,
  /** The folder that it changes: empty for all files, else with a slash at its end. */
  folder: readFolder,
  /** When it was made, and until when it can be published, in milliseconds since 1970. */
  made: readCount,
  until: readCount,
}, {
  /** How many files there will be in the folder. */
  files: readCount,
  /** The IP address of the client that made it, or the name of its key. */
  by: readLabel,
  label: readDeployLabel,
  name: readPreviewName,
  typedName: readDeployLabel,
  /** Only for the newest preview of a name: `NAME-TOKEN`, which stands in its URL in place of `id`. */
  alias: textUpTo(128),
});

export const deployAnswers = {
  /** The newest come first. */
  DEPLOYS: objectOf({
    status: oneOf([200]),
    deploys: listOf(readListedDeploy, listedDeploysMax),
    previews: listOf(readListedPreview, listedDeploysMax),
  }, { next: readStamp, nextPreview: textUpTo(cursorLengthMax) }),
  /** A refusal is an ERROR: 404 for an unknown ID, 409 if a password would be lost, 410 if a version is gone. */
  ROLLBACK: objectOf({ status: oneOf([200]), folder: readFolder, put: readFiles, deleted: readFiles }, {
    label: readDeployLabel,
    /** The files of the deploy that are left out, as the owner has purged them. */
    purged: readFiles,
    /** The other files that stay in the folder. */
    kept: readFiles,
    /** Absent in a dry run, and if the site was like that already. */
    copies: readCount,
    stamp: readStamp,
    /** In a dry run, and if a `_headers` changes. */
    verdict: readVerdict,
  }),
};

export type DeploysRequest = Message<typeof deployRequests, "DEPLOYS">;
export type RollbackRequest = Message<typeof deployRequests, "ROLLBACK">;
export type DeploysAnswer = Message<typeof deployAnswers, "DEPLOYS">;
export type RollbackAnswer = Message<typeof deployAnswers, "ROLLBACK">;
