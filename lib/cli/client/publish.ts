/** `ring publish`: makes a preview live. Also prints the address of a new preview, for `ring sync --preview`. */
import { collectFiles } from "../../client/files_limit.ts";
import { ChangedError, RingError } from "../../client/ring_error.ts";
import type { StatusAnswer } from "../../ring/request.ts";
import { OldPasswords, reportOpened } from "../../sync/deploy/removed_passwords.ts";
import { urlOf } from "../../sync/places.ts";
import { countText, namesText, numberText } from "../../sync/words.ts";
import { exitCode } from "../errors.ts";
import type { ClientAction } from "../flags/client_actions.ts";
import type { ClientContext, Outcome } from "./client_context.ts";
import { confirmDrastic } from "./delete.ts";
import { printPlanned } from "./dry_run.ts";
import { showPlace } from "./place.ts";

/** How many digits of a hash are the ID of a preview. */
const idDigits = 12;

/** Changes all files of a preview at one moment, if nobody else has changed them since the preview was made. */
export async function publishPreview(
  context: ClientContext,
  { id, yes, dryRun }: ClientAction & { type: "publish" },
): Promise<Outcome> {
  const short = id.slice(0, idDigits);
  context.beginCommand(`publish ${short}`);
  const { sha256, facts, files } = await context.ask((client) => client.preview(id));
  const { folder = "", files: localFiles = files.length } = facts;
  const status = await context.ask((client) => client.status());
  const records = await context.ask((client) => collectFiles(client.list(folder)));
  let gone = new Set(files.filter(({ sha256 }) => sha256 === undefined).map(({ name }) => name));
  const deleted = records.filter(({ name }) => gone.has(name));
  if (dryRun) {
    const planned = printPlanned(context, [
      ...files.filter(({ name }) => !gone.has(name)).map((
        { name, size },
      ) => ({ type: "put", name, size } as const)),
      ...deleted.map(({ name }) => ({ type: "delete", name } as const)),
    ]);
    return { exitCode: exitCode.done, json: { command: "publish", id: short, ...planned } };
  }
  const known = { deleted, ringFiles: records.length, localFiles, status };
  if (!yes) confirmDrastic(known, { source: "the preview", notDone: "published" });
  const passwords = await OldPasswords.read(context, files);
  try {
    const { replaced = 0, copies, stamp, refused = [] } = await context.ask((client) =>
      client.publish(sha256)
    );
    const put = files.filter(({ name }) => !gone.has(name)).map(({ name, size }) => ({
      name,
      size,
    }));
    // Others had deleted some of the files already.
    gone = gone.difference(new Set(refused.map(({ item }) => item)));
    for (const { name } of put) context.print(`put ${name}`);
    for (const name of gone) context.print(`deleted ${name}`);
    const counts = `${numberText(put.length)} put, ${numberText(gone.size)} deleted`;
    context.print(`${short}: ${counts}, ${countText(copies ?? 1, ["copy", "copies"])}`);
    const opened = reportOpened(context, await passwords.findOpened());
    const json = {
      command: "publish",
      id: short,
      files: put,
      deleted: [...gone],
      copies,
      stamp,
      ...opened,
    };
    return await showPlace(context, {
      outcome: { exitCode: exitCode.done, json },
      ...{ names: [folder], deleted },
      ...{ hasChanged: files.length > 0, hasReplaced: replaced > 0 },
    });
  } catch (error) {
    if (!(error instanceof ChangedError)) throw error;
    const names = namesText(error.changed);
    throw new RingError(
      "conflict",
      `Nothing was changed, as somebody else has changed files since the preview was made${names}. ` +
        "Make the preview again: ring sync FOLDER --preview",
      { cause: error },
    );
  }
}

/** Prints the address of a preview and how to publish it, and adds both to the result. */
export function showPreview(
  context: ClientContext,
  { outcome, sha256, folder, status }: {
    readonly outcome: Outcome;
    /** The hash of its list. */
    readonly sha256: string;
    readonly folder: string;
    readonly status: StatusAnswer;
  },
): Outcome {
  const id = sha256.slice(0, idDigits);
  const urls = previewUrls(sha256, { folder, status });
  context.print(`to make this live, within a week: ring publish ${id}`);
  for (const url of urls) context.print(url);
  if (urls.length === 0) {
    context.note(`The server at ${status.address} shows no sites, so there is no address`);
  }
  const [preview] = urls;
  return { ...outcome, json: { ...outcome.json, id, preview, address: status.address } };
}

/** The addresses of a preview: of the site that has the folder, or of all sites in it. */
export function previewUrls(
  sha256: string,
  { folder, status }: {
    readonly folder: string;
    readonly status: Pick<StatusAnswer, "sites" | "members" | "id">;
  },
): readonly string[] {
  const place = urlOf(folder, status);
  const sites = place === undefined
    ? (status.sites ?? []).filter((site) => site.folder.startsWith(folder)).map(({ url }) => url)
    : [place];
  return sites.map((site) =>
    new URL(`/_ring/preview/${sha256}${new URL(site).pathname}`, site).href
  );
}
