/** `ring private` and `ring public`: say and change who may read a folder or a file. */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { type Acl, factOf, withFacts } from "../../protocol/facts.ts";
import { foldersOf, markerFolder, printable, quoteText } from "../../protocol/name.ts";
import { factsBesideOrigin } from "../../protocol/origin.ts";
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import type { ListedFile } from "../../ring/request.ts";
import { type ExitCode, exitCode, LocalError } from "../errors.ts";
import type { FlagTable } from "../flags/parse_flags.ts";
import { isFolderName, readNames } from "../flags/ring_names.ts";
import { printLine, printNote } from "../output.ts";
import { runCommand } from "../run_command.ts";
import type { ClientContext } from "./client_context.ts";
import { findKnownRing, ringFlags } from "./known_ring.ts";
import { findRecord } from "./list.ts";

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
  const places: string[] = [];
  for await (const marker of client.list(markerFolder)) {
    if (isPrivate(marker)) places.push(`${marker.name.slice(markerFolder.length)}/`);
  }
  for await (const file of client.list()) if (isPrivate(file)) places.push(file.name);
  for (const place of places.sort()) printLine(printable(`private  ${place}`));
  if ((await client.status()).isPrivate) {
    printNote("Everything is private, as the server was started with --private");
  } else if (places.length === 0) {
    printNote("Nothing is private by itself: `ring private photos/` makes a folder private");
  }
}

function isPrivate(record: FileRecord): boolean {
  return factOf(record, "acl") === "private";
}

/**
 * Sets who may read folders and files: all of them, or none.
 *
 * @throws {LocalError} If that would have no effect.
 */
async function setAcl(
  context: ClientContext,
  names: readonly string[],
  acl: Acl,
): Promise<void> {
  const verb = acl === "private" ? "private" : "public";
  context.beginCommand(`${verb} ${names.join(" ")}`);
  await context.ask(async (client) => {
    const { changes, keepsPrivate, isPrivate } = await client.status();
    if (client.secret === undefined) {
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
    const lines: ListedFile[] = [];
    for (const name of names) lines.push(await lineOf(client, name, acl));
    await client.change(lines);
    for (const { name } of lines) {
      const place = name.startsWith(markerFolder) ? `${name.slice(markerFolder.length)}/` : name;
      printLine(printable(`${verb} ${place}`));
    }
    if (isPrivate && acl !== "private") {
      printNote("It stays private as long as the servers are started with --private");
    }
  });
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
    const { sha256, size, contentType, modified, stamp } = file;
    if (factOf(file, "mounted")) {
      throw new LocalError(`${quoteText(name)} is in a bucket: make its folder private`);
    }
    return {
      ...{ name, replaces: stamp, sha256, size, contentType },
      ...(modified !== undefined && { modified }),
      more: withFacts(factsBesideOrigin(file), { acl, aclFrom: undefined }),
    };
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
  return {
    name: markerFolder + folder,
    ...{ sha256: emptySha256, size: 0, contentType: "" },
    more: withFacts(undefined, { acl }),
  };
}

/** The folders among these that everybody can read. Each has a slash at its end, or is empty for all files. */
export async function findPublic(
  client: RingClient,
  folders: readonly string[],
): Promise<readonly string[]> {
  const { isPrivate, sites } = await client.status();
  if (isPrivate || sites === undefined) return [];
  const found: string[] = [];
  for (const folder of folders) {
    if (await findPrivateAbove(client, folder) === undefined) found.push(folder);
  }
  return found;
}

/** The private folder that contains a folder, with a slash at its end. */
async function findPrivateAbove(client: RingClient, folder: string): Promise<string | undefined> {
  for (const above of foldersOf(folder)) {
    const marker = await findRecord(client, markerFolder + above);
    if (marker !== undefined && isPrivate(marker)) return `${above}/`;
  }
  return undefined;
}
