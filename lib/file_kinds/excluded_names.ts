/**
 * The names of files that do not belong on the web: secrets, version control, and files of the operating system or an
 * editor. Commands and the web UI leave them out when a whole folder is uploaded. Where no visitor or guest can read the
 * files, they leave out only a few.
 */
import { isHashedName } from "./hashed_name.ts";
import { folderAbove } from "../protocol/records/name.ts";

/** Why a file is left out. */
export type ExclusionReason =
  | "key"
  | "ringSecret"
  | "password"
  | "confidential"
  | "otherHost"
  | "versionControl"
  | "system"
  | "ring"
  | "mirror"
  | "unfinished"
  | "conflict"
  | "packages"
  | "dotFile";

/** The server code of Cloudflare Pages: a file, or a folder. */
export const workerName = "_worker.js";

/** The names that a deploy leaves out at its top (`lib/sync/deploy/other_hosts.ts`). */
export const otherHostNames: readonly string[] = [workerName, "netlify.toml", "wrangler.toml"];

/** The copy that a mirror makes of the loser of a conflict (`lib/features/mirror/act/conflict_copies.ts`). */
const conflictCopy = / \(conflict \S+ -?\d+-\d\d-\d\d \d\d\.\d\d( \d+)?\)/;

/** Whether a file has the name of a mirror's copy of the loser of a conflict. */
export function isConflictCopy(name: string): boolean {
  return conflictCopy.test(name);
}

/** The name of the file of which this is a conflict copy; for other files, their own. */
export function originalOf(name: string): string {
  return name.replace(conflictCopy, "");
}

/** Vim; Emacs, and others that add a tilde; Word; LibreOffice; an interrupted `ring get`. */
const editorFiles = /^(\..*\.sw[g-p]|\.sw[g-p]|.*~|#.*#|\.#.*|~\$.*|\.~lock\..*#|lu\w+\.tmp|\.ring-[0-9a-f]+\.part)$/;

/** Downloads of Firefox and yt-dlp, Chrome, rclone, and WinSCP. The temporary files of rsync begin with a dot. */
const downloads = /^.+\.(part|crdownload|partial|filepart)$/i;

/** Files and folders that are left out because of their names. The first pattern counts. */
const patterns: readonly (readonly [ExclusionReason, RegExp])[] = [
  ["confidential", /^(\.env.*|\.dev\.vars.*|\.ssh|\.gnupg|\.password-store|\.vault-token|.*\.kdbx)$/i],
  ["confidential", /^(\.netrc|_netrc|\.pgpass|\.my\.cnf|\.mylogin\.cnf|\.ht(passwd|digest))$/i],
  ["confidential", /^\.(git-credentials|npmrc|yarnrc(\.yml)?|pypirc|gem|cargo|m2|dockercfg|docker)$/i],
  // Copies of a site's rules, which may have passwords.
  ["confidential", /^_headers(\.(bak|backup|old|off|orig|save)|[ -]+copy.*)$/i],
  // Editors: their settings can have the passwords of servers.
  ["confidential", /^\.(vscode|idea|vs|fleet|zed)$/i],
  // Clouds, and programs that upload a site.
  ["confidential", /^(\.aws|\.azure|\.gcloud|\.kube|\.s3cfg|\.boto|\.?rclone\.conf|\.ftp(config|pass))$/i],
  ["confidential", /^(sftp-config.*\.json|\.remote-sync\.json|ftpsync\.settings|winscp\.ini)$/i],
  // Terraform and WordPress; the histories of shells and databases.
  ["confidential", /^(.*\.tfstate(\..*)?|.*\.tfvars(\.json)?|\.terraform(rc)?|wp-config\.php.*)$/i],
  ["confidential", /^\.(.+_history|history|lesshst|viminfo)$/i],
  ["versionControl", /^(\.git|\.hg|\.svn|\.jj|\.bzr|\.sl|\.pijul|_darcs|\.fslckout|_fossil_)$/i],
  // macOS. The icon of a folder is the file "Icon" with a carriage return, which Samba replaces.
  ["system", /^(\.ds_store|\._.*|icon[\r\uf00d]|\.appledouble|\.apdisk|__macosx|\.lsoverride)$/i],
  ["system", /^\.(spotlight-v100|trashes|fseventsd|documentrevisions-v100|temporaryitems)$/i],
  ["system", /^(\.volumeicon\.icns|\.appledb|\.appledesktop|network trash folder)$/i],
  // Windows
  ["system", /^(thumbs\.db|ehthumbs(_vista)?\.db|desktop\.ini|\$recycle\.bin|system volume information)$/i],
  // Linux
  ["system", /^(\.trash-.*|\.directory|\.nfs[0-9a-f]{8,}|\.fuse_hidden.*|lost\+found)$/i],
  ["system", editorFiles],
  ["unfinished", downloads],
  ["conflict", conflictCopy],
  ["packages", /^node_modules$/],
  // Programs look for files in `.well-known` (RFC 8615).
  ["dotFile", /^\.(?!well-known$)/],
];

/** Scripts, styles, and their source maps. */
const codeEnding = /\.(?:m?js|css)(?:\.map)?$/;

/** Vite names a chunk after the folder `node_modules/.pnpm/`. That name is proof enough, even if the hash is like a word. */
const pnpmChunk = /(?:^|\/)\.pnpm[-.](?![a-z]{8})[\w-]{8}\.(?:js|css)(?:\.map)?$/;

/** The folder in which pnpm keeps the files of all packages. */
const pnpmFolder = /(?:^|\/)node_modules\/\.pnpm\/$/;

/** A folder that is uploaded. */
export interface UploadedFolder {
  /** Its name in the ring: empty, or with a slash at its end. */
  readonly top: string;
  /** Whether no visitor or guest can read a name. An open folder in a closed one is a top, too, as `www/` is. */
  readonly isClosed: (name: string) => boolean;
  /** Whether it has the file with this name in the ring. */
  readonly hasFile: (name: string) => boolean;
}

/**
 * Whether a file or a folder is the output of a build, and so is uploaded in spite of this reason. `name` is its whole
 * name in the ring, with a slash at the end for a folder.
 */
export function isBuilt(
  name: string,
  { reason, top, isClosed, hasFile }: UploadedFolder & { reason: ExclusionReason },
): boolean {
  const parent = folderAbove(name);
  // Expo copies the fonts and pictures of packages to `assets/node_modules/`, with the paths that they have there.
  if (reason === "packages") {
    return parent !== top && !isClosed(folderAbove(parent)) && !hasFile(`${parent}package.json`);
  }
  if (reason !== "dotFile") return false;
  return pnpmFolder.test(name) || pnpmChunk.test(name) || (codeEnding.test(name) && isHashedName(name));
}

/** How a name is judged. */
export interface ExclusionOptions {
  /** Whether the patterns for temporary files are skipped, as for a folder in a mirror. */
  readonly isLasting?: boolean;
  /** Whether a private folder gets the files of version control, too. */
  readonly hasRepositories?: boolean | undefined;
}

/** The reason why files and folders of this name are left out; `undefined` if they are not. */
export function exclusionReason(name: string, options: ExclusionOptions = {}): ExclusionReason | undefined {
  return patternsFor(options).find(([, pattern]) => pattern.test(name))?.[0];
}

function patternsFor({ isLasting }: ExclusionOptions): typeof patterns {
  return isLasting ? patterns.filter(([, pattern]) => pattern !== editorFiles && pattern !== downloads) : patterns;
}

/** Reasons that hold only for a web site. */
const siteReasons: readonly ExclusionReason[] = ["confidential", "conflict", "packages", "dotFile"];

/** Lock files and temporary files that a site leaves out as hidden ones. */
const passingNames = /^([.~].*\.(tmp|lock|lck)|.*\.kdbx\.lock|\.goutputstream-.*)$/i;

/**
 * As {@linkcode exclusionReason}, for a private folder: it has all of a person's files, but not the state of a mirror.
 */
export function privateExclusionReason(name: string, options: ExclusionOptions = {}): ExclusionReason | undefined {
  if (name.toLowerCase() === ".ring" || (!options.isLasting && passingNames.test(name))) return "system";
  const found = patternsFor(options).find(([reason, pattern]) => !siteReasons.includes(reason) && pattern.test(name));
  return found?.[0] === "versionControl" && options.hasRepositories ? undefined : found?.[0];
}

/**
 * Whether files are left out for this reason only if they are new. Those that the ring has already are part of a site,
 * and go on being updated.
 */
export function isForNewFiles(reason: ExclusionReason): boolean {
  return ["dotFile", "packages", "unfinished", "conflict"].includes(reason);
}

/** Whether a text has something like the secret that ring generates. Any of them may be the secret of this ring. */
export function hasGeneratedSecret(text: string): boolean {
  return /\bring\.[\w-]{43}(?![\w-])/.test(text);
}
