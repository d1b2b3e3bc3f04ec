/** `ring private` and `ring public`: say and change who may read a folder or a file. */
import type { RingClient } from "../../client/client.ts";
import { ChangedError, RingError } from "../../client/ring_error.ts";
import { listedFilesMax } from "../../protocol/change_list.ts";
import { markerLine } from "../../protocol/own_files/marker.ts";
import { placeOf } from "../../protocol/own_files/own_files.ts";
import { isPublished, isPublishedAlone } from "../../protocol/own_files/privacy.ts";
import { type Acl, factOf } from "../../protocol/records/facts.ts";
import { foldersOf, isWithin, quoteText } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { LocalError } from "../../sync/local_error.ts";
import { findPrivateAbove, listPrivateFolders } from "../../sync/public_places.ts";
import { findRecord } from "../../sync/ring_files.ts";
import { compareAndChange } from "../../sync/send/compare_again.ts";
import { assertHasSecret, assertKeepsPrivate } from "../../sync/send/private_places.ts";
import { sendAll } from "../../sync/send/send.ts";
import { factsChangeOf, type Step, stepOfLine } from "../../sync/send/step.ts";
import { namesText, numberText } from "../../sync/words.ts";
import type { ExitCode } from "../errors.ts";
import { dryRunFlag, type FlagTable } from "../flags/parse_flags.ts";
import { isFolderName, readNames } from "../flags/ring_names.ts";
import type { ClientContext } from "./client_context.ts";
import { ringFlags, type RingResult, runAtRing } from "./known_ring.ts";
import { type Opening, planOpening, reportOpening } from "./opened_files.ts";
import {
  type AccessChange,
  canPublish,
  describePrivacy,
  describePrivacyChange,
  planPrivacy,
} from "./private_ring.ts";

const flags = [{ title: "Flags, with defaults in brackets", flags: [dryRunFlag, ...ringFlags] }];

/** The flags of `ring private`, and its help. */
export const privateFlags: FlagTable = {
  command: "ring private",
  stem: {
    name: "private",
    value: "FOLDER/",
    many: true,
    optional: true,
    isInRing: true,
    help: "the folders or files",
  },
  introduction: `\
ring private: let only people with the ring's secret read a folder, or with a key for it

Usage
  ring private photos/       also for files that come later
  ring private /             the whole ring, at every server
  ring private               list what is private
  ring public photos/        let everybody read it again
`,
  groups: flags,
};

/** The flags of `ring public`, and its help. */
export const publicFlags: FlagTable = {
  command: "ring public",
  stem: {
    name: "public",
    value: "FOLDER/",
    many: true,
    isInRing: true,
    help: "the folders or files",
  },
  introduction: `\
ring public: let everybody read a private folder again who can reach a server

Usage
  ring public photos/    also one folder of a ring that is private as a whole
  ring public /          the whole ring; folders that were made private stay private

This lists the files that it opens. Secrets that a deploy would leave out stay private,
such as .env, *.kdbx and private keys.
`,
  groups: flags,
};

/** Runs `ring private` with the arguments that follow these words; returns the exit code. */
export function runPrivate(args: readonly string[]): Promise<ExitCode> {
  return runAtRing(args, privateFlags, async (context, given) => {
    const value = given.value("private");
    const names = value === undefined ? [] : readNames(value);
    if (names.length === 0) return await context.ask((client) => listPrivate(client, context));
    if (given.has("dry-run")) return await printAccess(context, names, "private");
    await setAcl(context, names, "private");
    return { names };
  });
}

/** Runs `ring public` with the arguments that follow these words; returns the exit code. */
export function runPublic(args: readonly string[]): Promise<ExitCode> {
  return runAtRing(args, publicFlags, async (context, given) => {
    const value = given.value("public");
    const names = value === undefined ? [] : readNames(value);
    if (given.has("dry-run")) return await printAccess(context, names, "public-read");
    await setAcl(context, names, "public-read");
    return { names };
  });
}

async function listPrivate(client: RingClient, context: ClientContext): Promise<RingResult> {
  const status = await client.status();
  const folders = await listPrivateFolders(client);
  const isInPrivate = (name: string) => foldersOf(name).some((path) => folders.has(`${path}/`));
  const places = new Map([...folders].map((folder) => [folder, "private"]));
  for (const place of status.published ?? []) {
    if (isFolderName(place) && !isInPrivate(place)) places.set(place, "public ");
  }
  for await (const file of client.list()) {
    const acl = factOf(file, "acl");
    const isException = acl === "public-read" &&
      (isPublished(status, file.name)
        ? isInPrivate(file.name)
        : isPublishedAlone(status, file.name));
    if (acl === "private" || isException) {
      places.set(file.name, isException ? "public " : "private");
    }
  }
  if (status.isPrivate && status.withPrivateFlag !== undefined) context.print("private  /");
  const names = [...places.keys()].sort();
  for (const name of names) context.print(`${places.get(name)}  ${name}`);
  for (const sentence of describePrivacy(status)) context.note(sentence);
  if (!status.isPrivate && places.size === 0) {
    context.remark("Nothing is private by itself: `ring private photos/` makes a folder private");
  }
  return {
    isRingPrivate: status.isPrivate === true,
    places: names.map((name) => ({ name, isPrivate: places.get(name) === "private" })),
  };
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
  using _ = context.keepConnection();
  const { change, openings } = await compareAndChange(context, async () => {
    const plan = await context.ask((client) => planAccess(client, names, acl));
    await sendAll(context, plan.steps, {
      mode: "whole",
      report: context,
      status: plan.change.status,
    });
    if (acl === "private") await context.ask((client) => assertClosed(client, plan.change.places));
    return plan;
  });
  await context.ask(async (client) => {
    for (const place of change.places) {
      context.print(`${verb} ${place || "/"}`);
      const opening = openings.find(({ folder }) => folder === place);
      if (acl !== "private") await reportClosed(context, client, { place, opening });
    }
    for (const sentence of describePrivacyChange(client, change)) context.note(sentence);
  });
}

/** Prints what {@linkcode setAcl} would do. */
async function printAccess(
  context: ClientContext,
  names: readonly string[],
  acl: Acl,
): Promise<RingResult> {
  const { change, openings } = await context.ask((client) => planAccess(client, names, acl));
  const verb = acl === "private" ? "private" : "public";
  for (const place of change.places) context.print(`would make ${place || "/"} ${verb}`);
  const opened = [...new Set(openings.flatMap(({ files }) => files))];
  for (const name of opened) context.print(`would open ${name}`);
  return { names, dryRun: true, opened };
}

/** Plans the steps that set who may read folders and files. */
async function planAccess(
  client: RingClient,
  names: readonly string[],
  acl: Acl,
): Promise<{ change: AccessChange; openings: readonly Opening[]; steps: readonly Step[] }> {
  const status = await client.status();
  // `ring public` needs no secret: a ring without one also makes copies of files with a password private.
  if (acl === "private") assertHasSecret(client);
  assertKeepsPrivate(status);
  const named: Step[] = [];
  for (const name of names) if (name !== "/") named.push(await stepOf(client, name, acl));
  const places = named.map(({ name }) => placeOf(name) ?? name);
  const change = { places: names.includes("/") ? ["", ...places] : places, acl, status };
  const ofRing = planPrivacy(client, change).map(stepOfLine);
  const openings = acl === "private" ? [] : await planOpenings(client, change);
  // The openings of a folder and of the whole ring can have the same secrets.
  const all = [...openings.flatMap(({ steps }) => steps), ...named, ...ofRing];
  const steps = [...new Map(all.map((step) => [step.name, step])).values()];
  // With several lists, a folder could be open before its secrets are closed.
  if (steps.length <= listedFilesMax) return { change, openings, steps };
  throw new LocalError(`Cannot change more than ${numberText(listedFilesMax)} files at once`);
}

/** Plans to open those folders of a change that are private now: by themselves, or with the whole ring. */
async function planOpenings(
  client: RingClient,
  { places: named, status }: AccessChange,
): Promise<Opening[]> {
  const openings: Opening[] = [];
  for (const place of named.filter((place) => place === "" || isFolderName(place))) {
    const isClosed = await findPrivateAbove(client, place) !== undefined;
    const isPublishing = !isPublished(status, place) && canPublish(client, status);
    if (!isClosed && !isPublishing) continue;
    const inner = [...await listPrivateFolders(client, place)].filter((folder) =>
      !named.includes(folder)
    );
    const isOpened = (file: FileRecord) => {
      const acl = factOf(file, "acl");
      const wasHidden = !isPublished(status, file.name);
      if (acl !== undefined) {
        return acl === "public-read" && wasHidden && !isPublishedAlone(status, file.name);
      }
      return isClosed || (wasHidden && !inner.some((folder) => isWithin(file.name, folder)));
    };
    const opening = await planOpening(client, place, { named, isOpened });
    // The secrets stay private if the ring is opened later.
    openings.push(isPublished(status, place) || isPublishing ? opening : { ...opening, files: [] });
  }
  return openings;
}

/**
 * Checks that files are private after they were closed. An upload at the same moment may have missed the change.
 *
 * @throws {ChangedError} If such an upload has replaced one of them.
 */
async function assertClosed(client: RingClient, places: readonly string[]): Promise<void> {
  for (const name of places) {
    const file = name === "" || isFolderName(name) ? undefined : await findRecord(client, name);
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
    context.note(`${quoteText(place || "/")} still needs a password: remove it from _headers`);
  }
  if (inside.length === 0) return;
  context.note(
    `Not everything in ${quoteText(place || "/")} is public${namesText(inside)}. ` +
      "Open each with `ring public NAME`, or remove its password from _headers",
  );
}

/** The step that sets the permission of a file; or of a folder, by its marker. */
async function stepOf(client: RingClient, name: string, acl: Acl): Promise<Step> {
  const file = isFolderName(name) ? undefined : await findRecord(client, name);
  if (file !== undefined) {
    if (factOf(file, "mounted")) {
      throw new LocalError(`${quoteText(name)} is in a bucket: make its folder private`);
    }
    return factsChangeOf(file, { acl, aclFrom: undefined });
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
  return stepOfLine(markerLine(`${folder}/`, acl));
}
