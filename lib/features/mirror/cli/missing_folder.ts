/** `ring mirror FOLDER --report-missing`: a service types this while it waits for the disk of its folder. */
import { hash } from "node:crypto";
import { basename, dirname, join, resolve } from "node:path";
import { optional } from "../../../protocol/field.ts";
import { fitText } from "../../../protocol/internal_files/mirror_list.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { system } from "../../../runtime/system/system.ts";
import { hostName } from "../../../sync/host_name.ts";
import { MirroredFolder } from "../notice/mirrored_folder.ts";
import { thisMachine } from "../../../cli/connection/find_ring.ts";
import type { CommandContext, Outcome } from "../../../cli/context.ts";

/** The most symbolic links in a row, as on Linux. */
const linksMax = 40;

/**
 * Tells the ring that a folder is missing, unless it has the state of a mirror. Only that state knows its ring, so all
 * joined rings are told.
 *
 * @throws {RingError} if one of them cannot be told.
 */
export async function reportMissing(context: CommandContext, folder: string): Promise<Outcome> {
  // A disk that is gone causes all kinds of errors.
  const isMissing = ignoring([Error], () => Deno.statSync(MirroredFolder.statePath(folder))) === undefined;
  if (!isMissing) return { json: { isMissing } };
  const path = fitText(system.portablePath(followLinks(resolve(folder))));
  const missingFolder = { ...optional("machine", hostName()), pathSha256: hash("sha256", path) };
  const errors: unknown[] = [];
  for (const joined of context.isJoined ? thisMachine.joined() : [undefined]) {
    if (joined !== undefined) context.useJoined(joined);
    await context.ask((client) => client.watch("", "", { missingFolder })).catch((error) => errors.push(error));
  }
  if (errors.length > 0) throw errors[0];
  return { json: { isMissing } };
}

/** The real path that a missing folder had: `~/Documents` may be a link to another disk. */
function followLinks(path: string, budget = { links: linksMax }): string {
  if (dirname(path) === path) return path;
  const parent = followLinks(dirname(path), budget);
  const here = join(parent, basename(path));
  const target = ignoring([Error], () => Deno.readLinkSync(here));
  return target === undefined || budget.links-- <= 0 ? here : followLinks(resolve(parent, target), budget);
}
