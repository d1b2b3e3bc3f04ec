/**
 * Finds the redirects, header fields and passwords in a site's `netlify.toml`. The servers apply none of them, so the
 * pages under its passwords would be public.
 *
 * The file lies in the deployed folder, or in the project's folder above it, where `publish` names the site's folder.
 */
import { dirname, join, relative, resolve, sep } from "node:path";
import { ReaderMap } from "../../client/reader_map.ts";
import type { Remote } from "../../client/remote.ts";
import { isContent } from "../../files/site/documents.ts";
import { readLines, withoutSlash } from "../../files/site/path_table.ts";
import { redirectsName } from "../../files/site/redirects.ts";
import { addressesOf, SiteHeaders } from "../../files/site/site_headers.ts";
import { headersName, isWithin, type Named, namesText, quotePath, toName } from "../../protocol/records/name.ts";
import { isJsonObject } from "../../protocol/wire/frame.ts";
import { countText } from "../../runtime/counts.ts";
import { ignoring } from "../../runtime/errors.ts";
import { decodeText } from "../../runtime/text.ts";
import { PasswordRules } from "../access/password_rules.ts";
import type { LocalFile } from "../folder/local_files.ts";
import { readFile, readPasswords } from "../folder/site_rule_files.ts";
import { LocalError } from "../local_error.ts";
import { findPublic } from "../public_paths.ts";
import type { WantedDeploy } from "./observe.ts";
import { isDeclaredOpen } from "./password_gaps.ts";

const settingsName = "netlify.toml";

/** The upload of a local folder to the folder `prefix` of the ring. */
interface FolderUpload extends Pick<WantedDeploy, "folder" | "prefix"> {
  /** All files of the command, which may have other folders, too. */
  readonly files: readonly LocalFile[];
  /** The paths that it makes private, and the files that it deletes. */
  readonly places: readonly string[];
  readonly deleted?: readonly Named[];
  /** The readers of the ring's files, if the command has listed them. */
  readonly before?: ReaderMap;
}

/** The settings of a `netlify.toml` for the live site. */
interface Settings {
  /** The site's folder, relative to the file. Absent if Netlify's dashboard has it. */
  readonly publish: string | undefined;
  readonly redirects: readonly { readonly from: string; readonly to: string }[];
  /** The names of the `fields` are in lower case. */
  readonly headers: readonly { readonly path: string; readonly fields: readonly string[] }[];
}

/**
 * A warning for each `netlify.toml` of an upload with rules that its `_redirects` and `_headers` lack.
 *
 * @throws {LocalError} If everybody could read a file under one of its passwords.
 */
export async function checkNetlifyRules(remote: Remote, upload: FolderUpload): Promise<readonly string[]> {
  const folder = realPathOf(upload.folder);
  const sentences: string[] = [];
  for (const project of foldersUpFrom(folder, upload.folder)) {
    const path = join(project, settingsName);
    const text = readText(path);
    if (text === undefined) continue;
    const settings = await decodeSettings(text);
    const root = siteRootOf(folder, { project, publish: settings?.publish });
    if (root === undefined) continue;
    if (settings === undefined) {
      sentences.push(`${quotePath(path)} is not valid TOML. The servers will ignore any rules and passwords in it`);
      continue;
    }
    await assertProtected(remote, { ...upload, path, names: namesUnderPasswords(settings, { upload, folder, root }) });
    const count = countLacking(settings, root);
    if (count === 0) continue;
    sentences.push(
      `The servers will ignore ${countText(count, "rule")} in ${quotePath(path)}: ` +
        `write its redirects into ${redirectsName}, and its header fields into ${headersName}`,
    );
  }
  return sentences;
}

/** The real paths of a folder and of those above it. If the folder is a link, those above the link count, too. */
function foldersUpFrom(...paths: readonly string[]): ReadonlySet<string> {
  const folders = new Set<string>();
  for (const path of paths) {
    for (let at = resolve(path), below = ""; at !== below; [at, below] = [dirname(at), at]) folders.add(realPathOf(at));
  }
  return folders;
}

/** The folder at which the paths of a project's rules begin; `undefined` if the deployed `folder` is another site. */
function siteRootOf(
  folder: string,
  { project, publish }: { readonly project: string; readonly publish: string | undefined },
): string | undefined {
  if (publish === undefined) {
    return [folder, dirname(folder), realPathOf(".")].includes(project) ? folder : undefined;
  }
  // Netlify also reads `/dist` as a folder in the project.
  const root = realPathOf(join(project, publish));
  const isThere = ignoring([Error], () => Deno.statSync(root).isDirectory);
  if (isThere && (isInside(root, folder) || isInside(folder, root))) return root;
  // A build may have copied the file into its output.
  return project === folder ? folder : undefined;
}

/** The names in the ring of the deployed files that Netlify would ask a password for. */
function namesUnderPasswords(
  { headers }: Settings,
  { upload: { files, prefix }, folder, root }: { upload: FolderUpload; folder: string; root: string },
): readonly string[] {
  const patterns = headers.filter(({ fields }) => fields.includes("basic-auth")).map(({ path }) => patternOf(path));
  if (patterns.length === 0) return [];
  return files.filter(({ name }) => {
    if (!name.startsWith(prefix)) return false;
    const [local, top] = [join(toName(folder), name.slice(prefix.length)), toName(root)];
    const addresses = addressesOf(`/${relative(top, local).replaceAll(sep, "/")}`);
    return isContent(name) && isInside(local, top) &&
      patterns.some((pattern) => addresses.some((address) => pattern.test(address)));
  }).map(({ name }) => name);
}

/** The addresses that a rule matches. Netlify allows more than `PathTable`: a host, several `*`, and any case. */
function patternOf(rule: string): RegExp {
  const encoded = rule.trim().replace(/^(?:https?:\/\/[^/]*)?\/?/i, "/");
  const path = ignoring([URIError], () => decodeURI(encoded)) ?? encoded;
  const parts = withoutSlash(toName(path)).split(/(\/\*$|\*|(?<=\/):\w+)/).map((part, index) =>
    index % 2 === 0 ? RegExp.escape(part) : part === "/*" ? "(?:/.*)?" : part === "*" ? ".*" : "[^/]+"
  );
  return new RegExp(`^${parts.join("")}/?$`, "isu");
}

/** Throws unless each of these files is private, has a password in the ring, or has `! Basic-Auth`. */
async function assertProtected(
  remote: Remote,
  { files, places, deleted = [], path, names, ...upload }: FolderUpload & { path: string; names: readonly string[] },
): Promise<void> {
  if (names.length === 0) return;
  const [passwordOf, before] = [readPasswords(files), upload.before ?? await findReaders(remote, upload.prefix)];
  const lacking = names.filter((name) =>
    passwordOf(name) === undefined && before.files.get(name) !== "nobody" &&
    !places.some((place) => isWithin(name, place))
  );
  if (lacking.length === 0) return;
  const shown = await remote.ask((client) => findPublic(client, lacking));
  const stored = await PasswordRules.download(remote, shown);
  const { prefix } = upload;
  // A key cannot download the `_headers` above its folder, but the server has told it who reads there.
  if (before.places.get(prefix) === "password" && stored.passwordOf(prefix) === undefined) return;
  const rules = stored.after([...deleted, ...files]);
  const open = shown.filter((name) => !rules.passwordOf(name) && !isDeclaredOpen(name, { rules, within: "" }));
  if (open.length === 0) return;
  throw new LocalError(
    `Nothing was changed, as the servers ignore the passwords in ${quotePath(path)}, and everybody could read these ` +
      `files${namesText(open)}. Write each path with its Basic-Auth into ${
        quotePath(join(upload.folder, headersName))
      }. To make the files public, take the passwords out of ${settingsName}`,
  );
}

async function findReaders(remote: Remote, prefix: string): Promise<ReaderMap> {
  const readers = new ReaderMap();
  await remote.ask((client) => Array.fromAsync(client.list(prefix, { readers })));
  return readers;
}

/** How many rules are not repeated in the `_redirects` and `_headers` of the folder `root`. */
function countLacking({ redirects, headers }: Settings, root: string): number {
  const lines = readLines(readText(join(root, redirectsName)) ?? "");
  const pairs = new Set(lines.map(({ text }) => text.split(/\s+/, 2).join(" ")));
  const own = new SiteHeaders(readText(join(root, headersName)) ?? "");
  const isRepeated = ({ path, fields }: Settings["headers"][number]) => {
    const names = Object.keys(own.find(path)).map((name) => name.toLowerCase());
    return fields.every((name) => name === "basic-auth" ? own.protectionOf(path) : names.includes(name));
  };
  return redirects.filter(({ from, to }) => !pairs.has(`${from} ${to}`)).length +
    headers.filter((rule) => !isRepeated(rule)).length;
}

/** Parses a `netlify.toml`; `undefined` if it is not TOML. Ignores the settings for Netlify's previews and branches. */
async function decodeSettings(text: string): Promise<Settings | undefined> {
  const { parse, TomlError } = await import("smol-toml");
  const all = ignoring([TomlError], () => parse(text, { integersAsBigInt: "asNeeded" }));
  if (all === undefined) return undefined;
  const [build, live] = [tableOf(all.build), tableOf(tableOf(all.context).production)];
  const [base, publish] = ["base", "publish"].map((key) => textOf(live[key] ?? build[key]));
  const rulesOf = (key: string) => [all[key] ?? [], live[key] ?? []].flat().map(tableOf);
  return {
    publish: publish === undefined ? undefined : withBase(publish, base),
    redirects: rulesOf("redirects").map(({ from, to }) => ({ from: textOf(from) ?? "", to: textOf(to) ?? "" })),
    headers: rulesOf("headers").flatMap((rule) => {
      const path = textOf(rule.for);
      const fields = Object.keys(tableOf(rule.values)).map((name) => name.toLowerCase());
      return path === undefined ? [] : { path, fields };
    }),
  };
}

/** `publish` begins at the folder `base`. In older projects, it repeats that folder. */
function withBase(publish: string, base = ""): string {
  return isInside(join(sep, publish), join(sep, base)) ? publish : join(base, publish);
}

function tableOf(value: unknown): Readonly<Record<string, unknown>> {
  return isJsonObject(value) ? value : {};
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}

/** The text of a regular file; `undefined` if there is none that can be read. */
function readText(path: string): string | undefined {
  const bytes = ignoring([Error], () => Deno.statSync(path).isFile) ? readFile(path) : undefined;
  return bytes && decodeText(bytes);
}

function realPathOf(path: string): string {
  return ignoring([Error], () => Deno.realPathSync(path)) ?? resolve(path);
}

/** Whether an absolute path is a folder, or lies in it. */
function isInside(path: string, folder: string): boolean {
  return join(path, sep).startsWith(join(folder, sep));
}
