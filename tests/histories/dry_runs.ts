/**
 * The rule that a dry run foretells the real command: its exit code, which files it opens or protects,
 * and which links gain files.
 */
import type { Gain } from "../../lib/protocol/requests.ts";
import { isWithin, leafOf, mountedFolder } from "./names.ts";
import { isReaderOf } from "./people.ts";
import type { Evidence } from "./rules.ts";

/** The kinds of steps whose command is first typed with `--dry-run --json`. */
export const foretoldKinds: ReadonlySet<string> = new Set([
  "put",
  "password",
  "delete",
  "move",
  "sync",
  "publish",
  "undo",
  "restore",
  "recover",
  "purge",
  "private",
  "public",
]);

/** The parts of the result of a dry run that foretell something. */
export interface Foretold {
  readonly exitCode: number;
  readonly refusal?: string;
  readonly opened?: readonly string[];
  readonly addedWithPassword?: number;
  readonly gains?: readonly Gain[];
}

/** The differences between a dry run and its command. */
export function* wrongDryRuns(evidence: Evidence): Generator<string> {
  const { result, intent, setup, person, before, after } = evidence;
  const { foretold, isOk } = result;
  if (foretold === undefined) return;
  const { exitCode, refusal, opened = [], addedWithPassword = 0 } = foretold;
  // The manual says that a dry run checks neither the room nor what a bucket's store accepts.
  const isUnchecked = setup.hasLittleRoom || intent.writes?.some(({ name }) => name.startsWith(mountedFolder));
  if (exitCode !== (result.exitCode ?? exitCode) && (isOk || !isUnchecked)) {
    yield `the command exits with ${result.exitCode}, but its dry run with ${exitCode}`;
  }
  if (!isOk) return;
  if (refusal !== undefined) yield `the command succeeds, but its dry run has said: ${refusal}`;
  if (["move", "undo", "restore"].includes(result.command ?? "")) yield* wrongGains(evidence);
  if (result.command === "sync") {
    const added = [...after.files].filter(([name, { readers }]) =>
      !before.files.has(name) && leafOf(name) !== "_headers" && readers.size > 0 && !readers.has("stranger")
    );
    if (added.length !== addedWithPassword) {
      yield `the dry run has counted ${addedWithPassword} new files with a password, but there are ${added.length}`;
    }
  }
  for (const [name, { readers }] of after.files) {
    if (leafOf(name) === "_headers" || !isReaderOf(person, name)) continue;
    const [isPublic, wasClosed] = [readers.has("stranger"), before.files.get(name)?.readers.has("stranger") === false];
    if (opened.includes(name) && !isPublic) yield `the dry run has named ${name}, which stays closed`;
    // The accents of a key in a bucket may be listed in their other encoding.
    const isNamed = opened.some((other) => other.normalize() === name.normalize());
    if (!isNamed && isPublic && wasClosed) yield `the dry run has not said that ${name} is opened`;
  }
}

/** The links that a move or a restore shows further files without a word, and those that it names without a reason. */
function* wrongGains({ result, person, model, before, after }: Evidence): Generator<string> {
  const { gains = [] } = result.foretold ?? {};
  for (const guest of model.guests.values().filter(({ link }) => link !== undefined)) {
    const places = [guest.grant?.place, ...guest.moves?.places ?? []].flatMap((place) => place ?? []);
    const left = [...before.files].filter(([name, { content }]) =>
      after.files.get(name)?.content !== content && places.some((place) => isWithin(name, place))
    );
    const [gained] = after.files.entries().find(([name, { content }]) =>
      !before.files.has(name) && isReaderOf(guest, name) && !left.some(([, file]) =>
        file.content === content
      )
    ) ?? [];
    // A key is told no names.
    const gain = gains.find(({ name }) => name === guest.name || person.name !== "owner");
    if (gained !== undefined && gain === undefined) yield `the dry run has not said that ${guest.name} gains ${gained}`;
    for (const name of gain?.name === guest.name ? gain.names : []) {
      if (!isReaderOf(guest, name)) yield `the dry run has named ${name}, which ${guest.name} does not read`;
    }
  }
}
