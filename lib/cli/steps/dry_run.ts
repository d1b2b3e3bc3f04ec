/** `--dry-run`: prints the steps that a command would take. */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { quoteText } from "../../protocol/records/name.ts";
import { sizeText } from "../../runtime/counts.ts";
import { findRecord } from "../../sync/ring_files.ts";
import type { Upload } from "../../sync/send/step.ts";
import type { CommandContext, JsonFields } from "../context.ts";
import type { RemoteFile } from "../files/list.ts";
import type { Tally } from "./tally.ts";

/** A step that a command would take. `from` is the old name of a moved file, `path` that of a local file. */
export interface PlannedStep {
  readonly type: "put" | "get" | "move" | "delete";
  readonly name: string;
  readonly size?: number | undefined;
  readonly from?: string;
  readonly path?: string;
}

/** The step that would upload a local file. */
export function plannedPut({ path, name, size }: Pick<Upload, "path" | "name" | "size">): PlannedStep {
  return { type: "put", path, name, size };
}

/** Prints a line for each step. Returns the properties for `--json`. */
export function printPlanned(context: CommandContext, steps: readonly PlannedStep[]): JsonFields {
  for (const { type, name, size, from } of steps) {
    const names = from === undefined ? name : `${from} to ${name}`;
    context.print(`would ${type} ${names}${size === undefined ? "" : ` ${sizeText(size)}`}`);
  }
  return {
    dryRun: true,
    files: steps.flatMap(({ type, ...file }) => type === "delete" ? [] : [file]),
    deleted: steps.flatMap(({ type, name }) => type === "delete" ? [name] : []),
  };
}

/** Looks up the files that the user has named one by one. Returns those that exist, and reports the others. */
export async function findExisting(
  client: RingClient,
  files: readonly RemoteFile[],
  tally: Tally,
): Promise<RemoteFile[]> {
  const existing: RemoteFile[] = [];
  for (const file of files) {
    const { name, record = await findRecord(client, name) } = file;
    if (record !== undefined) existing.push({ ...file, record });
    else tally.fail({ name }, new RingError("notFound", `There is no file ${quoteText(name)}`));
  }
  return existing;
}
