/** Guesses who gains files by moves and restores, for a server without `namesGains`. It misses revived links. */
import { ReaderMap } from "../../../client/reader_map.ts";
import type { Remote } from "../../../client/remote.ts";
import { isPublished } from "../../../protocol/internal_files/privacy.ts";
import { folderAbove, isWithin } from "../../../protocol/records/name.ts";
import type { StatusAnswer, Verdict } from "../../../protocol/requests.ts";
import { commonName } from "../../places.ts";
import type { Step } from "../step.ts";

/** With `assumesWorst`, each folder may have a link if the ring shows none, as to a key. */
export async function guessVerdict(
  remote: Remote,
  steps: readonly Step[],
  { status, assumesWorst }: { readonly status: StatusAnswer; readonly assumesWorst?: boolean },
): Promise<Verdict> {
  const arrivals = steps.flatMap((step) => arrivalOf(step) ?? []);
  if (arrivals.length === 0) return {};
  const [readers, to] = [new ReaderMap(), commonName(arrivals.map(({ name }) => name))];
  for (const place of [to, commonName(arrivals.map(({ from }) => from))]) {
    await remote.ask((client) => client.list(place, { readers }).next());
  }
  const { keys = assumesWorst ? [{ name: "", places: [folderAbove(to)] }] : [] } = readers;
  const gains = Map.groupBy(keys, ({ name }) => name).entries().flatMap(([name, parts]) => {
    const reaches = (file: string) =>
      file !== "" && parts.some(({ places }) => places.some((one) => isWithin(file, one)));
    const names = arrivals.filter((file) => reaches(file.name) && !reaches(file.from)).map((file) => file.name);
    const isLink = parts.some((part) => "isLink" in part);
    return names.length > 0 && (isLink || assumesWorst)
      ? [{ name, isLink: true, count: names.length, names } as const]
      : [];
  });
  const names = arrivals.filter(({ name, from }) =>
    status.site !== undefined && from !== "" && isPublished(status, name) && !isPublished(status, from)
  ).map(({ name }) => name);
  return { gains: [...gains], ...(names.length > 0 && { opened: { count: names.length, names } }) };
}

/** The new name of a file, and the name that it comes from; empty if it was deleted. */
function arrivalOf(step: Step): { readonly name: string; readonly from: string } | undefined {
  const name = step.name.normalize();
  const from = step.type === "restore"
    ? step.replaces === "" && step.version.name.normalize() === name ? "" : step.version.name
    : step.type === "move"
    ? step.from.name
    : "old" in step && step.old?.name;
  return typeof from === "string" ? { name, from: from.normalize() } : undefined;
}
