/** `ring private` and `ring public`: say and change who may read a folder or a file. */
import type { RingClient } from "../../client/client.ts";
import { isPublished, isPublishedAlone } from "../../protocol/own_files/privacy.ts";
import { type Acl, factOf } from "../../protocol/records/facts.ts";
import { foldersOf, isFolderName, isWithin, quoteText } from "../../protocol/records/name.ts";
import { assertClosed, planAccess } from "../../sync/access/access_plan.ts";
import { type Opening, reportOpening } from "../../sync/access/opened_files.ts";
import { describePrivacy, describePrivacyChange } from "../../sync/access/private_ring.ts";
import { listPrivateFolders } from "../../sync/public_places.ts";
import { compareAndChange } from "../../sync/send/compare_again.ts";
import { sendAll } from "../../sync/send/send.ts";
import { namesText } from "../../sync/words.ts";
import type { ExitCode } from "../errors.ts";
import { dryRunFlag, type FlagTable } from "../flags/parse_flags.ts";
import { readNames } from "../flags/ring_names.ts";
import type { ClientContext } from "./client_context.ts";
import { ringFlags, type RingResult, runAtRing } from "./known_ring.ts";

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
