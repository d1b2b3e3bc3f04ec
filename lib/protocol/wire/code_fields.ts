/** Reads the code of a refusal (`../codes.ts`). An invalid field is dropped, as the sentence is enough. */
import type { Code, Coded } from "../codes.ts";
import { errorLengthMax, readError, type ReadersOf } from "../field.ts";
import { isJsonObject } from "./frame.ts";

/** The most arguments of a code. */
const argumentsMax = 8;

/** Accepts the codes of later releases, too. */
export function readCode(value: unknown): string | undefined {
  return typeof value === "string" && /^[a-zA-Z]{1,32}$/.test(value) ? value : undefined;
}

function readArguments(value: unknown): Coded["args"] {
  if (!isJsonObject(value)) return undefined;
  const entries = Object.entries(value).flatMap(([name, one]) =>
    typeof one === "number" || typeof one === "boolean" || isText(one) ? [[name, one] as const] : []
  );
  return Object.fromEntries(entries.slice(0, argumentsMax));
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value.length <= errorLengthMax;
}

/** The optional fields beside a sentence. */
export const codeFields = {
  code: readCode,
  args: readArguments,
  summary: (value: unknown) => isText(value) ? value : undefined,
} satisfies ReadersOf<Coded>;

/** The optional fields of an answer that may be a refusal. */
export const errorFields = { error: readError, ...codeFields };

/** The sentences that 2.0.0 sends without a code, and matches itself. Ours keep these words while it may read them. */
const oldSentences: readonly (readonly [RegExp, Code])[] = [
  [/^This server is leaving the ring; ask another$/, "stopping"],
  [/: this message type is unknown$/, "unknownRequest"],
  [/\bno room left\b/, "noSpace"],
  [/ is up to date in this folder.*\bno live server has\b/, "onlyInMirror"],
  [/\bno live server has\b.*: start the server that is off$/i, "missing"],
  [/^files of the ring are missing$/, "backupIncomplete"],
];

/** The code for a sentence of a server, a mirror or a backup of 2.0.0. This is the only reader of such sentences. */
export function codeOfOldSentence(text: string): Coded {
  const [, code] = oldSentences.find(([pattern]) => pattern.test(text)) ?? [];
  return code === undefined ? {} : { code };
}
