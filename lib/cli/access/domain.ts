/** `ring domain`: gives the ring's sites their host names and settings (`lib/protocol/internal_files/sites.ts`). */
import { isIP } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import { emptyFile, isPublished, isTopFolder, markNameOf, siteMarks } from "../../protocol/internal_files/privacy.ts";
import {
  authorityLengthMax,
  filesOfSettings,
  namesMax,
  type SiteAuthority,
  siteFiles,
  type SiteSettings,
} from "../../protocol/internal_files/sites.ts";
import { quotePath, quoteText, toName } from "../../protocol/records/name.ts";
import type { ListedFile, StatusAnswer } from "../../protocol/requests.ts";
import type { DomainHealth } from "../../protocol/wire/health_messages.ts";
import { mayBeServed } from "../../status/domain_problems.ts";
import { describeDomain, describeServers, describeSettings } from "../../status/domain_sentences.ts";
import { planAccess } from "../../sync/access/access_plan.ts";
import { assertConsent } from "../../sync/consent.ts";
import { readTextFile } from "../../sync/folder/read_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import { hasFiles, putText } from "../../sync/ring_files.ts";
import { assertUpgraded, readSites } from "../../sync/ring_sites.ts";
import { assertAccepted, judge } from "../../sync/send/judge.ts";
import { sendAll } from "../../sync/send/send.ts";
import { stepOfLine } from "../../sync/send/step.ts";
import { shellWord } from "../../sync/words.ts";
import type { Command } from "../command.ts";
import { flagsWithDefaults, yesFlag } from "../connection/common_flags.ts";
import { assertNoKey } from "../connection/credential_files.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { exitCode } from "../errors.ts";
import type { Flag, GivenFlags } from "../flags/parse_flags.ts";
import { readRingFolder } from "../flags/ring_names.ts";
import {
  domainNameIn,
  isPublicName,
  readAuthorityFlags,
  readCacheControl,
  readOrigin,
  termsRefusal,
} from "../flags/site_values.ts";
import { noteLastCommand } from "../steps/last_command.ts";
import { setAcl } from "./private.ts";

/** How long `add` waits for the certificate, and how often it asks, in milliseconds. */
const waitMs = 20_000;
const pollMs = 250;

const settingFlags: readonly Flag[] = [
  { name: "spa", isLasting: true, help: "for single-page apps: serve index.html for missing pages" },
  { name: "no-clean-urls", isLasting: true, help: "do not serve about.html at /about" },
  { name: "listing", isLasting: true, help: "list the files of folders that have no index.html" },
  { name: "cache-control", isLasting: true, value: "TEXT", help: "the Cache-Control header of files (no-cache)" },
  { name: "cors", isLasting: true, value: "ORIGIN", help: "allow web pages of this origin, or *, to read the site" },
];

const authorityFlags: readonly Flag[] = [
  { name: "agree", help: "agree to the terms of the certificate authority; once for a ring" },
  { name: "email", value: "ADDRESS", help: "your email address for that authority" },
  { name: "acme", value: "URL", help: "its ACME directory (Let's Encrypt)" },
  { name: "acme-ca", value: "FILE", help: "CA certificate for connections to it", needs: ["acme"] },
];

const addCommand: Command = {
  ...subcommand(add),
  argument: { value: "NAME" },
  flags: [
    { name: "folder", value: "FOLDER/", isInRing: true, help: "publish this folder at the name (the site folder)" },
    { name: "www", help: "also redirect www.NAME to NAME" },
    ...settingFlags,
    ...authorityFlags,
    yesFlag,
  ],
};

const listCommand = subcommand(list);

/** `ring domain`. Its help is that of `ring domain add`, which has all flags. */
export const domainCommand: Command = {
  ...addCommand,
  argument: { value: "NAME", optional: true },
  run(context, given) {
    const [word] = given.argument.texts;
    if (word === undefined && !addCommand.flags?.some(({ name }) => given.has(name))) {
      return listCommand.run(context, given);
    }
    throw given.error("A subcommand is missing: add, set or remove, as in `ring domain add example.org`");
  },
  subcommands: {
    add: addCommand,
    set: {
      ...subcommand(set),
      argument: { value: "NAME", optional: true },
      flags: [...settingFlags, ...authorityFlags],
    },
    remove: { ...subcommand(remove), argument: { value: "NAME" } },
    list: listCommand,
  },
};

function subcommand(act: (context: CommandContext, given: GivenFlags) => Promise<Outcome>): Command {
  return {
    headline: "ring domain: give a site a host name with HTTPS, at all servers",
    usage: `\
  ring domain add example.org --www --agree     for the site folder
  ring domain add shop.example --folder shop/   a second site, with its own passwords
  ring domain set shop.example --spa            change a setting; --no-spa ends it
  ring domain remove shop.example               its files keep their readers
  ring domain                                   list the names, and who serves them
`,
    flags: [],
    flagsTitle: flagsWithDefaults,
    async run(context, given) {
      assertNoKey((await context.connectOptions()).secret, "list or change domains");
      return await act(context, given);
    },
  };
}

/** The ring with its domains. */
async function askRing(context: CommandContext): Promise<StatusAnswer & { domains: readonly DomainHealth[] }> {
  const status = await context.ask((client) => client.status({ withHealth: true }));
  return { ...status, domains: status.health?.domains ?? [] };
}

async function list(context: CommandContext): Promise<Outcome> {
  const [ring, { settings }] = [await askRing(context), await context.ask(readSites)];
  const domains = ring.domains.map((domain) => {
    const stored = domain.redirect ? undefined : settings.get(domain.folder === ring.site ? "" : domain.folder);
    context.print([describeDomain(domain, ring), ...describeSettings(stored ?? {})].join("  "));
    for (const line of describeServers(domain, ring)) context.print(`  ${line}`);
    return { ...domain, folder: domain.folder || (ring.site ?? ""), ...optional("settings", stored) };
  });
  if (domains.length === 0) context.remark("The ring has no domain: `ring domain add example.org --agree` adds one");
  return { json: { domains } };
}

async function add(context: CommandContext, given: GivenFlags): Promise<Outcome> {
  const name = readName(given);
  const names = given.has("www") ? [name, `www.${name}`] : [name];
  if (!names.every(isPublicName) || (given.has("www") && name.startsWith("www."))) {
    throw given.error(`--www does not go with ${name}: give the name without www.`);
  }
  const changed = readSettings(given);
  const ring = await askChangeable(context);
  const folder = readFolder(given, { ring, known: ring.domains.find((domain) => domain.name === name) });
  if (new Set([...ring.domains.map(({ name }) => name), ...names]).size > namesMax) {
    throw new LocalError(`Nothing was changed, as a ring can have at most ${namesMax} names`);
  }
  const records = await context.ask(readSites);
  const isAgreed = records.authority !== undefined || ring.domains.length > 0;
  const authority = await readAuthority(given, { stored: records.authority, isAgreed });
  const moved = ring.domains.find((domain) =>
    names.includes(domain.name) && !domain.redirect && (domain.folder === ring.site ? "" : domain.folder) !== folder
  );
  if (moved !== undefined) {
    const shown = moved.folder || (ring.site ?? "/");
    const refusal = `Nothing was changed, as ${moved.name} shows ${shown}`;
    assertConsent(`Take ${shown} away from ${moved.name}?`, { yes: given.has("yes"), refusal });
  }
  const opens = folder !== "" && !isPublished(ring, folder);
  if (opens) await confirmOpening(context, { folder, yes: given.has("yes") });

  context.beginCommand(`domain add ${name}`, { type: "other" });
  if (authority !== undefined) await store(context, siteFiles.authority, authority);
  // A new site gets no setting from the flags of a server.
  const isNew = folder !== "" && !ring.domains.some((domain) => domain.folder === folder);
  const defaults = isNew && { spa: false, cleanUrls: true, cacheControl: "", ...records.settings.get(folder) };
  await storeSettings(context, folder, { ...defaults, ...changed });
  await store(context, siteFiles.names + name, { folder });
  if (given.has("www")) await store(context, `${siteFiles.names}www.${name}`, { redirect: name });
  if (folder !== "" && ring.site !== undefined) {
    // The server decides when a folder that is public already can do without the passwords of the site folder.
    const marks = opens ? siteMarks : ["namedOnly"] as const;
    await sendLines(context, marks.map((mark) => emptyFile(markNameOf(mark, folder))));
  }
  await noteLastCommand(context, `domain add ${name}`, { type: "other" });
  const readers = opens ? await setAcl(context, [folder], "public-read") : {};

  const after = await awaitServers(context, names);
  const domains = after.domains.filter((domain) => names.includes(domain.name));
  for (const domain of domains) {
    context.print(describeDomain(domain, after));
    for (const line of describeServers(domain, after, { listsAll: true })) context.print(`  ${line}`);
  }
  if (folder !== "" && after.site === undefined) {
    context.warn(`${folder} is inside the first site, whose passwords count for it. \`ring site www/\` separates them`);
  }
  const isServed = domains.length > 0 && domains.every(mayBeServed);
  if (!isServed) context.warn(`The ring has ${name} now, but no server serves it yet. \`ring status\` says what to do`);
  return {
    json: { name, folder: folder || (ring.site ?? ""), domains, ...readers },
    exitCode: isServed ? undefined : exitCode.failed,
  };
}

async function set(context: CommandContext, given: GivenFlags): Promise<Outcome> {
  const name = given.argument.texts.length === 0 ? undefined : readName(given);
  const changed = readSettings(given);
  const ring = await askChangeable(context);
  const { folder = "", redirect } = name === undefined ? {} : findDomain(ring, name);
  if (redirect !== undefined) throw new LocalError(`${name} only redirects: change the settings of ${redirect}`);
  const records = await context.ask(readSites);
  const authority = await readAuthority(given, { stored: records.authority, isAgreed: true });
  if (authority === undefined && Object.keys(changed).length === 0) throw given.error("Name a setting, such as --spa");
  if (authority !== undefined) {
    await store(context, siteFiles.authority, authority);
    context.print(`certificates come from ${new URL(authority.directory).host}`);
  }
  const own = folder === ring.site ? "" : folder;
  const settings = { ...records.settings.get(own), ...changed };
  if (Object.keys(changed).length > 0) {
    await storeSettings(context, own, changed);
    context.print(`${folder || ring.site || "/"}  ${describeSettings(settings).join("  ") || "has the defaults"}`);
  }
  await noteLastCommand(context, "domain set", { type: "other" });
  for (const { name, flags = [] } of ring.health?.servers ?? []) {
    for (const flag of ["listing", "cors"].filter((flag) => given.ends(flag) && flags.includes(flag))) {
      context.warn(`${name} still has its own --${flag}: start it with --no-${flag}`);
    }
  }
  return { json: { folder: folder || (ring.site ?? ""), settings } };
}

async function remove(context: CommandContext, given: GivenFlags): Promise<Outcome> {
  const name = readName(given);
  const ring = await askChangeable(context);
  const { folder } = findDomain(ring, name);
  const { removed = [], kept = [] } = Object.groupBy(
    ring.domains,
    (domain) => domain.name === name || domain.redirect === name ? "removed" : "kept",
  );
  // The redirects come first, so that a repeated command finds what is left.
  for (const domain of removed.toSorted((a, b) => Number(a.name === name) - Number(b.name === name))) {
    await store(context, siteFiles.names + domain.name, {});
    context.print(`removed ${domain.name}`);
  }
  if (folder !== "" && folder !== ring.site && !kept.some((domain) => domain.folder === folder)) {
    if (isPublished(ring, folder)) {
      context.remark(`${folder} stays public: \`ring private ${shellWord(folder)}\` closes it`);
    } else if (ring.site) await sendLines(context, siteMarks.map((mark) => ({ name: markNameOf(mark, folder) })));
  }
  await noteLastCommand(context, `domain remove ${name}`, { type: "other" });
  return { json: { removed: removed.map(({ name }) => name) } };
}

/** @throws {LocalError} If the ring cannot have records of sites. */
async function askChangeable(context: CommandContext): ReturnType<typeof askRing> {
  const ring = await askRing(context);
  if (!ring.rotates) {
    throw new LocalError("Nothing was changed, as a domain needs a ring with a secret: start its servers with --ip");
  }
  assertUpgraded(ring);
  return ring;
}

function readName(given: GivenFlags): string {
  const { text } = given.argument;
  const name = /[=/?#\\]/.test(text) ? "" : domainNameIn(text);
  if (isPublicName(name)) return name;
  if (isIP(name) !== 0) throw given.error(`An IP address belongs to one server: start that with --domain ${name}`);
  const meant = URL.parse(text.includes("://") ? text : `https://${text}`)?.hostname ?? "";
  const advice = isPublicName(meant) ? `did you mean ${meant}?` : "give one such as example.org";
  throw given.error(`${quoteText(text)} is no public host name; ${advice}`);
}

function findDomain({ domains }: { domains: readonly DomainHealth[] }, name: string): DomainHealth {
  const domain = domains.find((domain) => domain.name === name);
  if (domain === undefined) {
    throw new RingError("notFound", `The ring has no domain ${name}; \`ring domain\` lists them`);
  }
  return domain;
}

/** The folder of a name; empty for the site folder. */
function readFolder(
  given: GivenFlags,
  { ring, known }: { ring: StatusAnswer; known: DomainHealth | undefined },
): string {
  const value = given.value("folder");
  const folder = value === undefined ? known?.folder ?? "" : toName(readRingFolder(value));
  if (value !== undefined && ring.site !== undefined && !isTopFolder(folder)) {
    throw given.error(`--folder needs a top-level folder, such as shop/, and not ${quoteText(folder || "/")}`);
  }
  return folder === ring.site ? "" : folder;
}

/** The settings that the flags set or end. */
function readSettings(given: GivenFlags): SiteSettings {
  const isOn = (flag: string) => given.has(flag) || (given.ends(flag) ? false : undefined);
  const [cacheControl, cors, hasNoCleanUrls] = [
    given.value("cache-control"),
    given.value("cors"),
    isOn("no-clean-urls"),
  ];
  return {
    ...optional("spa", isOn("spa")),
    ...optional("cleanUrls", hasNoCleanUrls === undefined ? undefined : !hasNoCleanUrls),
    ...optional("cacheControl", given.ends("cache-control") ? "" : cacheControl && readCacheControl(cacheControl)),
    ...optional("listing", isOn("listing")),
    ...optional("cors", given.ends("cors") ? "" : cors && readOrigin(cors)),
  };
}

/** The authority to store; `undefined` if the ring keeps the one that it has. */
async function readAuthority(
  given: GivenFlags,
  { stored, isAgreed }: { stored: SiteAuthority | undefined; isAgreed: boolean },
): Promise<SiteAuthority | undefined> {
  const { authorityFile: path, directory, contact } = readAuthorityFlags(given);
  if (isAgreed && !given.has("acme")) return stored && contact ? { ...stored, contact } : undefined;
  if (directory !== stored?.directory && !given.has("agree")) throw given.error(termsRefusal("The ring", directory));
  const authority = path && await readTextFile(path, "CA certificate");
  if (path && !(authority?.includes("-----BEGIN CERTIFICATE-----") && authority.length <= authorityLengthMax)) {
    throw new LocalError(`--acme-ca needs a few certificates in PEM format, and ${quotePath(path)} is no such file`);
  }
  const kept = directory === stored?.directory ? stored : {};
  return { ...kept, directory, ...optional("contact", contact), ...optional("authority", authority) };
}

/** Throws unless the ring accepts to publish a folder, and the user agrees to that if it has files. */
async function confirmOpening(
  context: CommandContext,
  { folder, yes }: { folder: string; yes: boolean },
): Promise<void> {
  const { steps } = await context.ask((client) => planAccess(client, [folder], "public-read"));
  assertAccepted(await judge(context, steps, { mode: "whole" }));
  if (!await context.ask((client) => hasFiles(client, folder))) return;
  const refusal = `Nothing was changed, as ${folder} has private files`;
  assertConsent(`Let everybody read the files in ${folder}?`, { yes, refusal });
}

async function store(context: CommandContext, file: string, record: object): Promise<void> {
  await context.ask((client) => putText(client, file, { text: JSON.stringify(record) }));
}

async function storeSettings(context: CommandContext, folder: string, settings: SiteSettings): Promise<void> {
  for (const { file, fields } of filesOfSettings(folder, settings)) await store(context, file, fields);
}

async function sendLines(context: CommandContext, lines: readonly ListedFile[]): Promise<void> {
  await sendAll(context, lines.map(stepOfLine), { mode: "whole", status: await context.status(), report: context });
}

/** Waits until each server has a certificate for these names, or a reason why not. */
async function awaitServers(context: CommandContext, names: readonly string[]): ReturnType<typeof askRing> {
  for (const end = performance.now() + waitMs;; await delay(pollMs)) {
    const ring = await askRing(context);
    const isPending = ring.domains.some(({ name, servers, failure }) =>
      names.includes(name) && failure === undefined && servers.some(({ state }) => state === "uncertified")
    );
    if (!isPending || performance.now() > end) return ring;
  }
}
