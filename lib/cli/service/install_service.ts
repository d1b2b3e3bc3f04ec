/**
 * `ring service --install`: makes a server the service of this machine.
 *
 * 1. Adds the flags to the settings in `/etc/ring.env`, and checks them all. Nothing is written if they are not valid.
 * 2. Writes the settings and the fixed unit, and makes the user.
 * 3. Ends the lasting flags that the settings lack, and restarts the service. If it does not become ready, the former
 *    files come back.
 * 4. Removes the invitation from the settings. With it, a server without its data disk would join as a new one.
 * 5. Waits for the first certificate and the test message, and prints the problems of the ring. They do not change the
 *    exit code: a failure means that nothing was installed.
 */

import { setTimeout as delay } from "node:timers/promises";
import { Remote } from "../../client/remote.ts";
import { optional } from "../../protocol/field.ts";
import { printable, quotePath, quoteText } from "../../protocol/records/name.ts";
import type { StatusAnswer, WebhookState } from "../../protocol/requests.ts";
import { isHidden } from "../../ring/address.ts";
import { ignoring } from "../../runtime/errors.ts";
import { readVariable } from "../../runtime/permissions.ts";
import { leftFile, serviceFolder } from "../../runtime/system/service_files.ts";
import { type LastingFlag, ServerError, type ServerOptions } from "../../server/options.ts";
import { describeFlags, readLastingFlags } from "../../server/start/lasting_flags.ts";
import { findOverruled, type SiteFlags, siteFlagsOf } from "../../server/domains/site_flags.ts";
import { describeOthersFlags } from "../../status/problems.ts";
import { exists, readPrivateFile, writePrivateFile } from "../../sync/folder/write_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import { readSites } from "../../sync/ring_sites.ts";
import { readCredentials, type TlsFiles } from "../connection/credential_files.ts";
import { findRing } from "../connection/find_ring.ts";
import type { CommandContext } from "../context.ts";
import { UsageError } from "../errors.ts";
import { describeFailure } from "../failure.ts";
import { flagsOf, parseFlags } from "../flags/parse_flags.ts";
import { variableOf } from "../flags/variables.ts";
import { verdictLines } from "../members/health.ts";
import { followAddress, joinDomains } from "../server/address_domains.ts";
import { isNewcomer, parseServerCommand, serverFlags } from "../server/server_flags.ts";
import { isServerFolder, readServiceSettings, readSettings } from "../connection/server_folder.ts";
import { assertNoDataLeft, dataFolderOf, unlessUnreadable } from "../server/service_data.ts";
import { checkFiles, textsOf, writtenFolders } from "./service_flags.ts";
import { assertSystemd, execute, type Files, isPackaged, packagedProgram, systemctl, writeFiles } from "./systemctl.ts";
import { fixedUnit, foldersDropIn, settingsFile, unitFolder } from "./systemd_units.ts";

const unitFile = `${unitFolder}/ring.service`;
const dropInFile = `${unitFile}.d/folders.conf`;

/** The variables of a server that stand for no flag. */
const otherVariables = ["RING_SECRET", "RING_NET"];

/** How long to wait for the first certificate, in milliseconds. An order takes some seconds. */
const certificateMsMax = 60_000;

/** The pause between two requests for the health, and their timeout, in milliseconds. */
const pauseMs = 500;
const timeoutMs = 10_000;

/** The flags that outlast their lines in the settings: the server remembers them, or the ring has them. */
const outlastingFlags = /^(keep-.*|domain|spa|no-clean-urls|cache-control)$/;

/** The flags that need `--domain`. The server remembers them with its host names. */
const authorityFlags = flagsOf(serverFlags).filter(({ needs }) => needs?.includes("domain")).map(({ name }) => name);

/**
 * Installs and starts the service with these flags of `ring server`.
 *
 * @throws {LocalError} if that fails. A service that ran before runs again then.
 */
export async function installServer(
  context: CommandContext,
  { args, program }: { readonly args: readonly string[]; readonly program: string },
): Promise<void> {
  assertSystemd();
  const before: Files = new Map([settingsFile, unitFile, dropInFile].map((path) => [path, readPrivateFile(path)]));
  const settings = chooseSettings(before.get(settingsFile) ?? "", args);
  const variables = parseSettings(settings);
  const command = parseServerCommand([], (name) => variables.get(name));
  assertNoFlagLost(before.get(unitFile) ?? "", variables);
  const hasPackageUnit = isPackaged(program);
  if (!hasPackageUnit && isPackaged(packagedProgram)) {
    throw new LocalError(
      `Nothing was installed: ${quotePath(program)} is used instead of the ring from the Debian package. ` +
        "Remove that file, and repeat this command",
    );
  }
  makeUser();
  checkFiles(command, { folder: "/", report: context });
  assertNoDataLeft(command);
  const wasActive = systemctl("is-active", "--quiet", "ring");
  const after: Files = new Map([
    [settingsFile, settings],
    [unitFile, hasPackageUnit ? undefined : fixedUnit(program)],
    [dropInFile, foldersDropIn(writtenFolders(command, "/"))],
  ]);
  const data = dataFolderOf(command);
  const kept = findRecorded(data, { onlyRetention: true }).filter(({ name }) => !variables.has(variableOf(name)));
  const ended = findRecorded(data).filter(({ name }) =>
    ![...command.lastingFlags, ...kept].some((flag) => flag.name === name) &&
    (!authorityFlags.includes(name) || variables.has(variableOf("domain"))) &&
    (!outlastingFlags.test(name) || name.startsWith("keep-") || command.options.endedFlags?.includes(name))
  );
  const startedAt = Math.floor(Date.now() / 1000);
  writeFiles(after);
  const hadLeft = exists(leftFile);
  if (hadLeft) Deno.removeSync(leftFile);
  const hasJoined = isNewcomer(command) && (data === undefined || !isServerFolder(data));
  if (systemctl("enable", "--quiet", "ring") && systemctl("restart", "ring")) {
    // A server in memory joins at each start.
    if (data !== undefined && command.invitation !== undefined) {
      writePrivateFile(settingsFile, withoutInvitation(settings));
    }
    const print = (line: string) => context.printExactly(line);
    print(`the service runs with the settings in ${settingsFile}; sudo ring status shows its ring`);
    if (ended.length > 0) print(`it no longer has ${printable(describeFlags(ended))}`);
    return await printServiceHealth(print, {
      hasJoined,
      ...optional("siteFlags", siteFlagsIn(before.get(settingsFile) ?? "", command.options)),
      testsWebhook: args.some((word) => /^--?notify(=|$)/.test(word)),
      hasDomain: command.authority !== undefined,
      tls: command.tls,
    });
  }
  const reason = lastError(startedAt);
  systemctl(...before.get(unitFile) === undefined && !hasPackageUnit ? ["disable", "--now"] : ["stop"], "ring");
  writeFiles(before);
  if (hadLeft) writePrivateFile(leftFile, "");
  const outcome = wasActive && systemctl("start", "ring")
    ? "It runs with its former settings"
    : "Nothing was installed";
  throw new LocalError(`The server did not start: ${reason}. ${outcome}`);
}

/**
 * Merges the flags into the saved settings, with the former domains. A saved domain that is the server's address follows that address.
 */
export function chooseSettings(saved: string, args: readonly string[]): string {
  const place = { folder: Deno.cwd(), variables: readVariable };
  const isNamed = args.some((word) => /^--?domain(=|$)/.test(word)) || Boolean(readVariable(variableOf("domain")));
  const isTidied = !isNamed && !parseSettings(saved).has(variableOf("domain"));
  const merged = mergeSettings(isTidied ? withoutFlags(saved, authorityFlags) : saved, { ...place, args });
  const variables = parseSettings(merged);
  const data = dataFolderOf(parseServerCommand([], (name) => variables.get(name)));
  const own = data === undefined ? undefined : unlessUnreadable(() => readSettings(data));
  const addressesIn = (variables: ReadonlyMap<string, string>) => ({
    ip: variables.get(variableOf("ip")) ?? own?.ip,
    advertise: variables.get(variableOf("advertise")) ?? own?.advertise,
  });
  const [before, after] = [addressesIn(parseSettings(saved)), addressesIn(variables)];
  const given = isNamed ? domainsIn(merged) : followAddress(domainsIn(merged), { before, after });
  // The server may have run by hand, or from a printed unit. If no domain is left, the installation names these.
  const noted = given.length === 0 ? [] : findRecorded(data).find(({ name }) => name === "domain")?.texts ?? [];
  const domains = given.length === 0 ? [] : joinDomains([...noted, ...domainsIn(saved)], given);
  return mergeSettings(merged, {
    ...place,
    args: domains.map((text) => `--domain=${text}`),
    variables: () => undefined,
  });
}

/** The flags about sites in the new and in the saved settings; `undefined` if those have none, or are not valid. */
function siteFlagsIn(saved: string, options: Partial<ServerOptions>): ServiceOptions["siteFlags"] {
  const variables = parseSettings(saved);
  const former = ignoring([UsageError], () => parseServerCommand([], (name) => variables.get(name)));
  const start = { last: undefined, hasRun: false, pagePort: undefined };
  const last = former && siteFlagsOf(former.options, start);
  if (last === undefined || last.domains.length + Object.keys(last.settings).length === 0) return undefined;
  return { own: siteFlagsOf(options, start), last };
}

function domainsIn(settings: string): readonly string[] {
  return parseSettings(settings).get(variableOf("domain"))?.replace(/^false$/, "").match(/\S+/g) ?? [];
}

/** The lasting flags of the server's last start. The settings replace them, so a damaged file does not matter. */
function findRecorded(data: string | undefined, { onlyRetention = false } = {}): readonly LastingFlag[] {
  return (data === undefined ? undefined : ignoring([ServerError], () => readLastingFlags(data, { onlyRetention }))) ??
    [];
}

/**
 * The text of the settings, with these flags and the variables of this process. Keeps all other settings, unless a flag
 * excludes them: a forgotten `--data` would start an empty ring.
 *
 * @throws {LocalError} if systemd would drop a line of the text, or join it with the next.
 */
export function mergeSettings(
  text: string,
  { args, folder, variables }: {
    readonly args: readonly string[];
    readonly folder: string;
    readonly variables: (name: string) => string | undefined;
  },
): string {
  const saved = parseSettings(text);
  const read = (name: string) => variables(name) || saved.get(name);
  const given = parseFlags(args, serverFlags, read);
  const values = new Map(otherVariables.map((name) => [name, read(name)]));
  for (const flag of flagsOf(serverFlags)) {
    const texts = textsOf(given, { flag, folder });
    const unusable = texts?.find((text) => (flag.many ? /\s/ : /[\r\n]/).test(text));
    if (unusable !== undefined) {
      throw new LocalError(
        `Cannot save --${flag.name} ${quoteText(unusable)} in ${settingsFile}: the value must not contain ` +
          `${flag.many ? "spaces" : "line breaks"}`,
      );
    }
    values.set(variableOf(flag.name), texts && (flag.value ? texts.join(" ") : texts.length > 0 ? "2" : "true"));
    if (given.ends(flag.name) && outlastingFlags.test(flag.name)) values.set(variableOf(flag.name), "false");
  }
  // systemd would take a byte order mark for a part of the first name.
  const kept = text.replace(/^\uFEFF/, "").split("\n").filter((line) =>
    line.trim() !== "" && !values.has(settingPattern.exec(line)?.[1] ?? "")
  );
  const own = [...values].flatMap(([name, value]) => value ? `${name}="${value.replace(/["\\$`]/g, "\\$&")}"` : []);
  return [...kept, ...own].map((line) => `${line}\n`).join("");
}

/** The text of the settings without `--join`, and without `--merge`, which needs that flag. */
export function withoutInvitation(text: string): string {
  return withoutFlags(text, ["join", "merge"]);
}

function withoutFlags(text: string, flags: readonly string[]): string {
  const names = flags.map(variableOf);
  return text.split("\n").filter((line) => !names.includes(settingPattern.exec(line)?.[1] ?? "")).join("\n");
}

const settingPattern = /^\s*(\w+)\s*=\s*(.*)$/s;

/** A name, and a value that ends on its line: its quotes are closed, and it has no backslash at its end. */
const wholeSetting = /^[A-Za-z_]\w*\s*=\s*(?!\s)(?:'[^']*'|"(?:[^"\\]|\\.)*"|(?!["'])(?:[^\\]|\\.)*)$/;

/** Reads variables as systemd does. */
export function parseSettings(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split("\n").map((line) => line.trim()).flatMap((line, index) => {
      if (/^(?:[#;]|$)/.test(line)) return [];
      // The message leaves out the line, which may have a secret.
      if (!wholeSetting.test(line)) {
        throw new LocalError(
          `systemd would drop or misread line ${index + 1} of ${settingsFile}: write NAME="value" on one line, ` +
            "without `export`, and without a comment behind it",
        );
      }
      const [, name = "", value = ""] = settingPattern.exec(line) ?? [];
      const inDoubleQuotes = /^"(.*)"$/.exec(value)?.[1]?.replace(/\\(["\\$`])/g, "$1");
      const plain = /^'(.*)'$/.exec(value)?.[1] ?? inDoubleQuotes ?? value.replace(/\\(.)/g, "$1");
      return [[name, plain] as const];
    }),
  );
}

/** Throws if the unit that is replaced has flags that the settings lack. */
function assertNoFlagLost(unit: string, variables: ReadonlyMap<string, string>): void {
  const start = /^ExecStart=.*$/m.exec(unit)?.[0] ?? "";
  const names = [...start.matchAll(/ --([a-z\d-]+)/g)].map(([, name = ""]) => name);
  if (/^EnvironmentFile=.*webhook-/m.test(unit)) names.push("notify");
  // The server remembers these.
  const lost = names.filter((name) => !["join", "public"].includes(name) && !variables.has(variableOf(name)));
  if (lost.length === 0) return;
  const flags = lost.map((name) => `--${name}`).join(", ");
  throw new LocalError(
    `${unitFile} has ${flags}, which would be lost: give them to this command, too, or remove that file first`,
  );
}

function makeUser(): void {
  if (execute("id", ["ring"])?.code === 0) return;
  const flags = ["--system", "--user-group", "--home-dir", serviceFolder, "--shell", "/usr/sbin/nologin"];
  const { code, stderr = "there is no useradd" } = execute("useradd", [...flags, "ring"]) ?? {};
  if (code !== 0) {
    throw new LocalError(
      `Cannot create the system user "ring": ${stderr.trim()}. Create that user and its group, and repeat this command`,
    );
  }
}

/** The last error of the server since a time, in seconds since 1970. */
function lastError(since: number): string {
  execute("journalctl", ["--sync"]);
  const flags = ["--identifier=ring", "--priority=err", `--since=@${since}`, "--lines=1", "--output=cat", "--quiet"];
  return execute("journalctl", flags)?.stdout.trim().replace(/^server: |\.$/g, "") || "`journalctl -u ring` says why";
}

interface ServiceOptions {
  /** Whether the server gets its certificate from an authority (`--domain`). */
  readonly hasDomain: boolean;
  /** Whether the command has told the server to join a ring. */
  readonly hasJoined?: boolean;
  readonly siteFlags?: { readonly own: SiteFlags; readonly last: SiteFlags };
  /** Whether the command has named `--notify`. A new URL is tested in any case. */
  readonly testsWebhook?: boolean;
  readonly tls?: TlsFiles | undefined;
  /** The folder in which the service runs, if that is not the usual one. */
  readonly root?: string;
  readonly waitMsMax?: number;
}

/** Prints the health of the service's ring. Never fails: the service is installed, whatever its health is. */
export async function printServiceHealth(print: (line: string) => void, options: ServiceOptions): Promise<void> {
  const { hasDomain, testsWebhook = false, waitMsMax = certificateMsMax } = options;
  try {
    const remote = remoteOf(options);
    const ask = () => remote.ask((client) => client.status({ withHealth: true, testsWebhook }));
    const giveUpAt = performance.now() + waitMsMax;
    let status = await ask();
    if (hasDomain && awaitsCertificate(status)) print("waiting for the certificate");
    const waits = () => (hasDomain && awaitsCertificate(status)) || awaitsTest(status.condition?.webhook);
    while (waits() && performance.now() < giveUpAt) {
      await delay(pauseMs);
      status = await ask();
    }
    const { condition, sites = [], health } = status;
    if (hasDomain && condition?.certificate === undefined) {
      for (const { url } of sites) print(`the site is at ${url}`);
    }
    for (const line of testLines(condition?.webhook)) print(line);
    if (health === undefined) return;
    const { siteFlags: flags } = options;
    const overruled = flags ? findOverruled(flags.own, { ...flags, records: await remote.ask(readSites) }) : [];
    if (overruled.length > 0) {
      print(
        `the server ignores ${
          overruled.join(", ")
        }, because a later command has changed that: use ring domain add or set`,
      );
    }
    const lacked = options.hasJoined
      ? describeOthersFlags(health, status.id, {
        isHidden: isHidden(status.address),
        stored: (await remote.ask(readSites)).settings.get(""),
      })
      : [];
    for (const line of [...lacked, ...verdictLines(health)]) print(line);
  } catch (error) {
    print(`cannot tell whether all is well: ${describeFailure(error).message}. Run sudo ring status later`);
  }
}

/** The result of the test message, if the server has to send one at this start. */
function testLines(webhook: WebhookState | undefined): string[] {
  if (awaitsTest(webhook)) {
    return ["the test message to the webhook is not sent yet; if it fails, sudo ring status will show that"];
  }
  if (webhook?.test === undefined) return [];
  const { failure } = webhook.test;
  return [
    failure === undefined
      ? "the webhook has accepted the test message"
      : `the test message to the webhook has failed: ${failure}`,
  ];
}

function awaitsTest({ state, test }: WebhookState = { state: "none" }): boolean {
  return test === undefined && (state === "untested" || state === "failing");
}

/** Whether a certificate is due, and no order has failed. After a failure, the next order is minutes away. */
function awaitsCertificate({ condition }: StatusAnswer): boolean {
  return condition?.certificate !== undefined && condition.certificate.failure === undefined;
}

/** The server of the service, even if root has joined another ring. */
function remoteOf({ tls, root }: ServiceOptions): Remote {
  const service = () => readServiceSettings(undefined, root);
  const { addresses, secret } = findRing({}, { settingsIn: () => undefined, joined: () => [], service });
  return new Remote({
    addresses,
    readOptions: async () => ({
      timeoutMs,
      ...optional("secret", secret),
      ...optional("credentials", tls && await readCredentials(tls)),
    }),
  });
}
