/**
 * The alarms and all-clears that one server has sent, and their way into the field `told` of the senders' shared file.
 *
 * Servers that are apart both write that file, and only one version survives. So each server also keeps its entries on
 * its own disk, with growing numbers. The field `included` has the last number of each server that `told` includes. A
 * server that finds a lower number there applies its later entries again. Older releases keep that field as it is.
 */
import { listOf, objectOf, readCount, readDate, textUpTo } from "../../protocol/field.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import type { MemberId } from "../../ring/membership/member.ts";
import { ignoring } from "../../runtime/errors.ts";
import type { Sent, Told } from "../../status/news.ts";
import { type Fields, objectIn } from "./shared_notes.ts";

/** The most entries. Each problem has at most one. */
const entriesMax = 200;

/** The entries, the oldest first. One without `sent` is the end of its problem. */
export type SentLog = readonly { readonly number: number; readonly key: string; readonly sent?: Sent }[];

const readText = textUpTo(64 * 1024);
const readSent = objectOf({ kind: readText, at: readDate }, { server: readText, id: readText, size: readCount });

/** Decodes the log in `health.json`. */
export const readSentLog = listOf(objectOf({ number: readCount, key: readText }, { sent: readSent }), entriesMax);

/** The problems in the shared file. Ignores invalid ones. */
export function toldIn({ told }: Fields): Told {
  return Object.fromEntries(
    Object.entries(objectIn(told)).flatMap(([key, value]) =>
      ignoring([ProtocolError], () => [[key, readSent(value, key)] as const]) ?? []
    ),
  );
}

/** The last number of a server that the shared file includes. */
export function numberIn({ included }: Fields, self: MemberId): number {
  const number = objectIn(included)[self];
  return typeof number === "number" ? number : 0;
}

/** The log after a message. The new entries come after `numberMin`, also if the log was lost. */
export function withMessage(
  log: SentLog,
  { before, after, numberMin }: { before: Told; after: Told; numberMin: number },
): SentLog {
  const number = Math.max(numberMin, log.at(-1)?.number ?? 0) + 1;
  const keys = Object.keys({ ...before, ...after }).filter((key) => before[key] !== after[key]);
  const entries = keys.map((key) => ({ number, key, ...(after[key] && { sent: after[key] }) }));
  return [...log.filter(({ key }) => !keys.includes(key)), ...entries].slice(-entriesMax);
}

/** The fields of the shared file that change with the entries which it lacks; `undefined` if it has all. */
export function mergeLog(fields: Fields, { log, self }: { log: SentLog; self: MemberId }): Fields | undefined {
  const lacked = log.filter(({ number }) => number > numberIn(fields, self));
  if (lacked.length === 0) return undefined;
  return {
    told: { ...toldIn(fields), ...Object.fromEntries(lacked.map(({ key, sent }) => [key, sent])) },
    included: { ...objectIn(fields.included), [self]: lacked.at(-1)?.number },
  };
}

/** The log without the alarms that another server has ended. Applied again, one would silence the next alarm. */
export function withoutEnded(log: SentLog, { fields, self }: { fields: Fields; self: MemberId }): SentLog {
  return log.filter(({ number, key, sent }) => !sent || number > numberIn(fields, self) || objectIn(fields.told)[key]);
}
