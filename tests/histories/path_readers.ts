/**
 * The rules that a file has exactly the readers of its path. They have no exception. `rules.ts` holds every door against
 * the same readers.
 */
import type { Visitor } from "./people.ts";
import type { Evidence } from "./rules.ts";
import { changedNames, listOf } from "./view.ts";

/** The files with other readers than their top folders, and the addresses that `ring site` has changed. */
export function* wrongSiteReaders(evidence: Evidence): Generator<string> {
  const { model, intent, result } = evidence;
  if (result.isOk && (intent.setsSite || intent.endsSite)) yield* changedAddresses(evidence);
  if (model.privacy.site !== undefined) yield* wrongReaders(evidence);
}

/** The files with other readers than their marks allow, and the requests to publish that have had no effect. */
export function* wrongMarkedReaders(evidence: Evidence): Generator<string> {
  const { model, model: { privacy, rules }, intent: { opens }, result } = evidence;
  if (privacy.site !== undefined) return;
  yield* wrongReaders(evidence);
  if (!result.isOk || opens === undefined) return;
  const isClosed = model.files.has(opens) ? rules.markOf(opens) !== undefined : rules.closed.has(opens);
  if (isClosed) yield `it succeeds, but ${opens} is private`;
}

function* wrongReaders({ model, after }: Evidence): Generator<string> {
  for (const file of model.files.values()) {
    const [due, seen] = [model.readersOf(file), after.files.get(file.name)?.readers];
    if (seen?.symmetricDifference(due).size) yield `${listOf(seen)} reads ${file.name}, instead of ${listOf(due)}`;
  }
}

/** The requests for other readers than a top folder has, which a ring with a site folder has to refuse. */
export function* wrongNesting({ model: { privacy }, before, after, intent, result }: Evidence): Generator<string> {
  if (privacy.site === undefined || !result.isOk) return;
  const { closes, opens, writes = [] } = intent;
  if (closes !== undefined && !privacy.hides(closes)) yield `it succeeds, but ${closes} is public`;
  if (opens !== undefined && privacy.hides(opens)) yield `it succeeds, but ${opens} is private`;
  const changed = changedNames(before, after);
  for (const { name, source, isUploaded } of writes) {
    // A download lists its private files in `.ringprivate`.
    const isListed = isUploaded && source !== undefined && privacy.hides(source.name);
    if (isListed && !privacy.hides(name) && changed.includes(name)) {
      yield `the private ${source.name} is stored as the public ${name}`;
    }
  }
}

/** The addresses that have other readers after the ring has got or lost its site folder. */
function* changedAddresses({ model, before, after }: Evidence): Generator<string> {
  const { site = "" } = model.privacy;
  const changed = changedNames(before, after);
  for (const [name, { content, readers }] of before.files) {
    const names = [name, site + name].filter((one) => changed.includes(one) === (one !== name) || site === "");
    const files = names.flatMap((one) => after.files.get(one) ?? []).filter((file) => file.content === content);
    const now = files.reduce((all, file) => all.union(file.readers), new Set<Visitor>());
    if (files.length === 0) yield `${name} is gone`;
    if (now.symmetricDifference(readers).size > 0) {
      yield `${listOf(now)} reads the address of ${name}, instead of ${listOf(readers)}`;
    }
  }
}
