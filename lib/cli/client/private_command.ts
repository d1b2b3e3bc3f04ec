/** `ring private` and `ring public`: say and change who may read a folder or a file. */
import type { RingClient } from "../../client/client.ts";
import { ChangedError, RingError } from "../../client/ring_error.ts";
import { lineOfRecord } from "../../protocol/change_list.ts";
import { type Acl, factOf, withFacts } from "../../protocol/facts.ts";
import { markerLine } from "../../protocol/marker.ts";
import { foldersOf, printable, quoteText } from "../../protocol/name.ts";
import { placeOf } from "../../protocol/own_files.ts";
import type { ListedFile } from "../../ring/request.ts";
import { type ExitCode, exitCode, LocalError } from "../errors.ts";
import { isWithin } from "../files/private_list.ts";
import type { FlagTable } from "../flags/parse_flags.ts";
import { isFolderName, readNames } from "../flags/ring_names.ts";
import { namesText, printLine, printNote } from "../output.ts";
import { runCommand } from "../run_command.ts";
import { compareAndChange } from "./change.ts";
import type { ClientContext } from "./client_context.ts";
import { findKnownRing, ringFlags } from "./known_ring.ts";
import { findRecord } from "./list.ts";
import { type Opening, planOpening, reportOpening } from "./opened_files.ts";
import { findPrivateAbove, listPrivateFolders } from "./public_places.ts";

const flags = [{ title: "Flags, with defaults in brackets", flags: ringFlags }];

/** The flags of `ring private`, and its help. */
export const privateFlags: FlagTable = {
  command: "ring private",
  stem: {
    name: "private",
    value: "FOLDER/",
    many: true,
    optional: true,
    help: "the folders or files",
  },
  introduction: `\
ring private: let only people with the ring's secret read a folder, or with a key for it

Usage
  ring private photos/       also for files that come later
  ring private               list what is private
  ring public photos/        let everybody read it again
`,
  groups: flags,
};

/** The flags of `ring public`, and its help. */
export const publicFlags: FlagTable = {
  command: "ring public",
  stem: { name: "public", value: "FOLDER/", many: true, help: "the folders or files" },
  introduction: `\
ring public: let everybody read a private folder again who can reach a server

Usage
  ring public photos/

This lists the files that it opens. Secrets that a deploy would leave out stay private,
such as .env, *.kdbx and private keys.
`,
  groups: flags,
};

/** Runs `ring private` with the arguments that follow these words; returns the exit code. */
export function runPrivate(args: readonly string[]): Promise<ExitCode> {
  return runCommand(args, privateFlags, async (given) => {
    const value = given.value("private");
    const names = value === undefined ? [] : readNames(value);
    const context = findKnownRing(given);
    if (names.length === 0) await context.ask(listPrivate);
    else await setAcl(context, names, "private");
    return exitCode.done;
  });
}

/** Runs `ring public` with the arguments that follow these words; returns the exit code. */
export function runPublic(args: readonly string[]): Promise<ExitCode> {
  return runCommand(args, publicFlags, async (given) => {
    const value = given.value("public");
    await setAcl(findKnownRing(given), value === undefined ? [] : readNames(value), "public-read");
    return exitCode.done;
  });
}

async function listPrivate(client: RingClient): Promise<void> {
  const folders = await listPrivateFolders(client);
  const places = new Map([...folders].map((folder) => [folder, "private"]));
  for await (const file of client.list()) {
    const acl = factOf(file, "acl");
    const isException = acl === "public-read" &&
      foldersOf(file.name).some((folder) => folders.has(`${folder}/`));
    if (acl === "private" || isException) {
      places.set(file.name, isException ? "public " : "private");
    }
  }
  for (const place of [...places.keys()].sort()) {
    printLine(printable(`${places.get(place)}  ${place}`));
  }
  if ((await client.status()).isPrivate) {
    printNote("Everything is private, as the server was started with --private");
  } else if (places.size === 0) {
    printNote("Nothing is private by itself: `ring private photos/` makes a folder private");
  }
}

/**
 * Sets who may read folders and files: all of them, or none.
 *
 * @throws {LocalError} If that would have no effect.
 */
export async function setAcl(
  context: ClientContext,
  names: readonly string[],
  acl: Acl,
): Promise<void> {
  const verb = acl === "private" ? "private" : "public";
  context.beginCommand(`${verb} ${names.join(" ")}`);
  await context.ask(async (client) => {
    const { changes, keepsPrivate, isPrivate } = await client.status();
    // A copy of a file with a password can be private in a ring without a secret, too.
    if (client.secret === undefined && acl === "private") {
      throw new LocalError(
        "This ring has no secret, so everybody can read and change everything. Start its servers with the " +
          "machine's own address (ring server --ip 10.0.0.1), or with --secret-file FILE",
      );
    }
    if (!changes || !keepsPrivate) {
      throw new LocalError(
        "A server of an older version is in the ring, which would show private files: update it first",
      );
    }
    const { lines, openings } = await compareAndChange(context, async () => {
      const lines: ListedFile[] = [];
      for (const name of names) lines.push(await lineOf(client, name, acl));
      const openings = acl === "private" ? [] : await planOpenings(client, lines);
      await client.change([...openings.flatMap(({ lines }) => lines), ...lines]);
      if (acl === "private") await assertClosed(client, lines);
      return { lines, openings };
    });
    for (const { name } of lines) {
      const place = placeOf(name) ?? name;
      context.print(`${verb} ${place}`);
      const opening = openings.find(({ folder }) => folder === place);
      if (acl !== "private") await reportClosed(context, client, { place, opening });
    }
    if (isPrivate && acl !== "private") {
      printNote("It stays private as long as the servers are started with --private");
    }
  });
}

/** Plans to open those folders of a change that are private now. */
async function planOpenings(client: RingClient, lines: readonly ListedFile[]): Promise<Opening[]> {
  const openings: Opening[] = [];
  const named = lines.map(({ name }) => placeOf(name) ?? name);
  for (const place of named) {
    const isPrivate = isFolderName(place) && await findPrivateAbove(client, place) !== undefined;
    if (isPrivate) openings.push(await planOpening(client, place, { named }));
  }
  return openings;
}

/**
 * Checks that files are private after they were closed. An upload at the same moment may have missed the change.
 *
 * @throws {ChangedError} If such an upload has replaced one of them.
 */
async function assertClosed(client: RingClient, lines: readonly ListedFile[]): Promise<void> {
  for (const { name } of lines) {
    const file = placeOf(name) === name ? await findRecord(client, name) : undefined;
    if (file === undefined || factOf(file, "acl") === "private") continue;
    throw new ChangedError([name]);
  }
}

/** Prints the files that `ring public` has opened, and the files and folders that are still protected. */
async function reportClosed(
  context: ClientContext,
  client: RingClient,
  { place, opening }: { readonly place: string; readonly opening: Opening | undefined },
): Promise<void> {
  const found = new Set<string>();
  for await (const { name } of client.list(place, { places: found })) {
    if (!isWithin(name, place)) break;
  }
  if (opening !== undefined) reportOpening(context, opening, [...found]);
  for (const secret of opening?.secrets ?? []) found.delete(secret);
  const { true: around = [], false: inside = [] } = Object.groupBy(
    [...found].filter((closed) => isWithin(closed, place) || isWithin(place, closed)),
    (closed) => `${isWithin(place, closed)}` as const,
  );
  if (around.length > 0) {
    context.note(`${quoteText(place)} still needs a password: remove it from _headers`);
  }
  if (inside.length === 0) return;
  context.note(
    `Not everything in ${quoteText(place)} is public${namesText(inside)}. ` +
      "Open each with `ring public NAME`, or remove its password from _headers",
  );
}

/** The line of a change that sets the permission of a file; or of a folder, by its marker. */
async function lineOf(client: RingClient, name: string, acl: Acl): Promise<ListedFile> {
  if (name === "/") {
    const verb = acl === "private" ? "private" : "public";
    throw new LocalError(
      `To make everything ${verb}, start the servers ${acl === "private" ? "with" : "without"} ` +
        "--private. Otherwise name a folder",
    );
  }
  const file = isFolderName(name) ? undefined : await findRecord(client, name);
  if (file !== undefined) {
    if (factOf(file, "mounted")) {
      throw new LocalError(`${quoteText(name)} is in a bucket: make its folder private`);
    }
    const line = lineOfRecord(file);
    const more = withFacts(line.more, { acl, aclFrom: undefined });
    return { ...line, name, replaces: file.stamp, more };
  }
  const folder = name.replace(/\/$/, "");
  if (!isFolderName(name) && (await client.list(`${folder}/`).next()).done) {
    throw new RingError(
      "notFound",
      `There is no file ${quoteText(name)}; for a new folder, write ${quoteText(`${folder}/`)}`,
    );
  }
  const above = await findPrivateAbove(client, folder);
  if (acl === "public-read" && above !== undefined) {
    throw new LocalError(
      `${quoteText(`${folder}/`)} stays private, as it is in ${quoteText(above)}, which is private`,
    );
  }
  return markerLine(`${folder}/`, acl);
}
