/** `--dry-run`: prints the steps that a command would take. */
import { sizeText } from "../../runtime/counts.ts";
import type { Upload } from "../../sync/send/step.ts";
import type { CommandContext, JsonFields } from "../context.ts";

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
