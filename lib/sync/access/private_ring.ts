/**
 * The part of `ring private` and `ring public` that is about a ring that is private as a whole
 * (`lib/protocol/internal_files/privacy.ts`).
 */
import type { RingClient } from "../../client/client.ts";
import { isPublished, privacyLines } from "../../protocol/internal_files/privacy.ts";
import type { Acl } from "../../protocol/records/facts.ts";
import type { ListedFile, StatusAnswer } from "../../protocol/requests.ts";
import { describeAbsence } from "../../ring/abilities.ts";
import { localAddressOf } from "../../ring/address.ts";
import { LocalError } from "../local_error.ts";

/** A request to give places a permission. The empty place is the whole ring. */
export interface AccessChange {
  readonly places: readonly string[];
  readonly acl: Acl;
  /** The status before the change. */
  readonly status: StatusAnswer;
}

/**
 * The lines that change the privacy of the ring.
 *
 * @throws {LocalError} If the change is for the whole ring, and the server cannot store that.
 */
export function planPrivacy(client: RingClient, change: AccessChange): readonly ListedFile[] {
  const { places, acl, status } = change;
  if (places.includes("") && status.withPrivateFlag === undefined) {
    throw new LocalError(
      `${describeAbsence("withPrivateFlag", localAddressOf(status.address))}: ` +
        `upgrade it, or start all servers ${acl === "private" ? "with" : "without"} --private`,
    );
  }
  return places.filter((place) => place === "" || canPublish(client, status)).flatMap((place) =>
    privacyLines(status, place, acl)
  );
}

/** Whether a client can open a part of a private ring. */
export function canPublish(client: RingClient, { withPrivateFlag }: StatusAnswer): boolean {
  return withPrivateFlag !== undefined && client.secret?.user === undefined;
}

/** Sentences about the effects of a change that its user may not expect. */
export function* describePrivacyChange(client: RingClient, { places, acl, status }: AccessChange): Generator<string> {
  const { isPrivate, published = [], withPrivateFlag = [], older = [] } = status;
  if (acl === "private") {
    if (!places.includes("")) return;
    yield published.length === 0
      ? "Reading now needs the ring's secret or a key. `ring public www/` makes one folder public"
      : `These are no longer public: ${published.join(" ")}`;
    return;
  }
  if (places.every((place) => isPublished(status, place))) {
    if (!isPrivate && places.includes("")) yield "The ring was public already";
    return;
  }
  if (!canPublish(client, status)) {
    yield status.withPrivateFlag === undefined
      ? `It stays private, as ${describeAbsence("withPrivateFlag", localAddressOf(status.address))}: upgrade it`
      : "It stays private, as the whole ring is: you need the ring's secret to make a part of it public";
    return;
  }
  for (const address of withPrivateFlag) {
    if (older.includes(address)) {
      yield `${localAddressOf(address)} does not show the public files to visitors, as ` +
        `${describeAbsence("withPrivateFlag", "it")}: upgrade it`;
    } else if (places.includes("")) {
      yield `${localAddressOf(address)} was started with --private. ` +
        "It is public now, too, but its next start makes the whole ring private again: remove the flag";
    }
  }
}

/** Sentences about a private ring, and about the servers that do not keep it private. */
export function* describePrivacy(status: StatusAnswer): Generator<string> {
  const { isPrivate, published = [], withPrivateFlag, older = [], address } = status;
  if (!isPrivate) return;
  if (withPrivateFlag === undefined) {
    yield `Everything is private at ${localAddressOf(address)}, which was started with --private. ` +
      `${
        describeAbsence("withPrivateFlag", "It")
      }: servers without the flag show the files. Upgrade it, or start all servers with --private`;
    return;
  }
  const open = older.filter((address) => !withPrivateFlag.includes(address));
  for (const address of open) {
    yield `${localAddressOf(address)} shows the files to everybody, as ` +
      `${describeAbsence("withPrivateFlag", "it")}: upgrade it, or start it with --private`;
  }
  if (open.length > 0) return;
  yield published.length === 0
    ? "Everything is private: `ring public www/` publishes one folder, `ring public /` the whole ring"
    : "The ring is private: only what is listed as public can be read without the secret or a key";
}
