/** The missing files in `ring forget`: asks before they are given up, and then notes that in the ring. */
import type { RingClient } from "../../client/client.ts";
import { RingError, unlessFailed } from "../../client/ring_error.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { repositoryOf, repositoryOfPack } from "../../protocol/records/program_files.ts";
import type { StatusAnswer } from "../../protocol/requests.ts";
import { isLive, type MemberId } from "../../ring/membership/member.ts";
import { countText } from "../../runtime/counts.ts";
import { isIdMeant, isMeant } from "../../server/peers/leaving_members.ts";
import { findForgotten, idForGivingUp } from "../../status/given_up.ts";
import { findMissingAt, type MissingFiles } from "../../status/missing_files.ts";
import { assertConsent } from "../../sync/consent.ts";
import { putText } from "../../sync/ring_files.ts";
import type { CommandContext, JsonFields } from "../context.ts";
import { noteLastCommand } from "../history/last_command.ts";
import { readDismissals } from "./health.ts";

/** The missing files that the owner has agreed to give up. */
export interface Loss {
  /** The server that has them. */
  readonly id: MemberId;
  /** Whether an earlier command has forgotten that server. */
  readonly isForgotten: boolean;
  readonly missing: MissingFiles;
  /** The ID of the note that gives the files up. */
  readonly note: string;
  /** The folders of restic's repositories that may have some of the files. */
  readonly repositories: readonly string[];
}

const deletion = "Programs that sync from the ring will delete their copies";

/**
 * Asks if the server with this name has missing files, or if the ring cannot know that. Returns the files that are
 * known to be missing.
 *
 * @throws {LocalError} without consent.
 */
export async function confirmLoss(
  context: CommandContext,
  { status: { members, completeness }, name, yes }: { status: StatusAnswer; name: string; yes: boolean },
): Promise<Loss | undefined> {
  if (completeness === undefined) return undefined;
  const forgotten = findForgotten(completeness, members);
  const gone = members.filter((member) => !isLive(member) && isMeant(member, name)).map(({ id }) => id);
  const [id, second] = gone.length > 0 ? gone : forgotten.filter((id) => isIdMeant(id, name));
  const isUnsure = [...completeness.uncompared, ...completeness.awaited ?? []].includes(id ?? "");
  // The server refuses a name that fits several members.
  if (id === undefined || second !== undefined || !isUnsure) return undefined;
  const isForgotten = forgotten.includes(id);
  const loss = await context.ask((client) => findLoss(client, { id, isForgotten }));
  if (loss === undefined && isForgotten) return undefined;
  const restore = `ring restore / ${loss?.missing.count ? "--lost" : "--dry-run"} --from BACKUP`;
  const advice = yes ? "Keep its data folder" : `First try to start that server, or else run: ${restore}`;
  context.warn(`${loss === undefined ? describeDoubt(name) : describeLoss(loss.missing, name)}. ${advice}`);
  const refusal = "Nothing was forgotten, as files may be given up";
  assertConsent(isForgotten ? "Give them up?" : "Forget it anyway?", { yes, refusal });
  return loss;
}

function describeDoubt(name: string): string {
  return `The ring cannot know whether files are only on ${name}: it may have run while the others were off. ` +
    `${deletion} of such files`;
}

function describeLoss({ count, hasUnknown, folders }: MissingFiles, name: string): string {
  const places = folders.length === 0 ? "" : ` (${folders.map(({ name, count }) => `${count} in ${name}`).join(", ")})`;
  const files = hasUnknown
    ? `Files are missing that only ${name} has, and the ring cannot know how many`
    : `${countText(count, ["file is", "files are"])} missing that only ${name} has${places}`;
  return `${files}. This command gives them up. ${deletion}`;
}

async function findLoss(
  client: RingClient,
  { id, isForgotten }: Pick<Loss, "id" | "isForgotten">,
): Promise<Loss | undefined> {
  const status = await client.status({ withHealth: true });
  const missing = findMissingAt(status, { holder: id, isDismissed: await readDismissals(client) });
  if (missing === undefined || status.completeness === undefined) return undefined;
  const repositories = await unlessFailed(findRepositories(client, missing)) ?? [];
  return { id, isForgotten, missing, note: idForGivingUp(id, status.completeness), repositories };
}

/** The repositories with a missing pack; or all, if the names of the missing files are not known. */
async function findRepositories(client: RingClient, { hasUnknown }: MissingFiles): Promise<readonly string[]> {
  const [lost, found] = [new Set<string>(), new Set<string>()];
  for await (const { name, sha256 } of client.list("", { lost })) {
    const folder = lost.has(sha256) ? repositoryOfPack(name) : hasUnknown ? repositoryOf(name) : undefined;
    if (folder !== undefined) found.add(folder);
  }
  return [...found];
}

/** Gives up the files of a forgotten server. Returns the fields for `--json`. */
export async function giveUp(context: CommandContext, loss: Loss): Promise<JsonFields> {
  const { id, missing: { count, hasUnknown }, note, repositories } = loss;
  try {
    await context.ask((client) => putText(client, internalNames.dismissed + note));
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    const advice = `Remove the cause, and run \`ring forget ${id.slice(0, 8)}\` again`;
    const message = `The server is forgotten, but its files are not given up. ${error.message}. ${advice}`;
    throw new RingError(error.kind, message, { cause: error });
  }
  if (loss.isForgotten) await noteLastCommand(context, `forget ${id.slice(0, 8)}`);
  context.print(`gave up ${hasUnknown ? "its missing files" : countText(count, "missing file")}`);
  for (const folder of repositories) {
    context.warn(
      `The restic repository in ${folder || "/"} ${hasUnknown ? "may have" : "has"} an index of data that is gone. ` +
        "Run `restic rebuild-index` there before the next backup: otherwise new snapshots cannot be restored either",
    );
  }
  return { givenUp: hasUnknown ? "unknown" : count, ...(repositories.length > 0 && { repositories }) };
}
