/** Tells the ring the result of a backup, for `ring status`, the page and `--notify` (`backup_states.ts`). */
import { basename, resolve } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { RingError, unlessFailed } from "../../client/ring_error.ts";
import type { Explained } from "../../protocol/codes.ts";
import { optional } from "../../protocol/field.ts";
import { fitText } from "../../protocol/internal_files/mirror_list.ts";
import { hostName } from "../../sync/host_name.ts";

const dayMs = 86_400_000;

/** Reports a backup to a folder. Without a `failure`, it is complete. */
export async function reportBackup(
  remote: Remote,
  { folder, failure, held, isNightly }: {
    readonly folder: string;
    readonly failure?: Explained | undefined;
    /** The folder of a backup that stays after a large cleanup. */
    readonly held?: string | undefined;
    readonly isNightly: boolean;
  },
): Promise<void> {
  const backup = {
    ...optional("machine", hostName()),
    path: fitText(resolve(folder)),
    ...optional("failure", failure && fitText(failure.error)),
    ...optional("code", failure?.code),
    ...(failure === undefined && held !== undefined &&
      { failure: `most files were deleted after the backup ${basename(held)}`, held: basename(held) }),
    ...(isNightly && { periodMs: dayMs }),
  };
  // The server may be gone. Without reports, the ring says that the backup is late.
  await unlessFailed(remote.ask((client) => client.watch("", "", { backup })));
}

/**
 * Tells the ring to expect a backup in a folder every night, and none in the one that it `replaces`.
 *
 * @throws {RingError} unless the ring has noted that.
 */
export function reportInstallation(
  remote: Remote,
  { folder, replaces }: { readonly folder: string; readonly replaces?: string | undefined },
): Promise<void> {
  const installedBackup = {
    ...optional("machine", hostName()),
    path: fitText(resolve(folder)),
    ...optional("replaces", replaces && fitText(resolve(replaces))),
    periodMs: dayMs,
  };
  return remote.ask(async (client) => {
    if (client.secret?.user !== undefined) {
      throw new RingError(
        "forbidden",
        "A backup cannot run with a key that is limited to folders: " +
          "join this computer with an invitation from `ring invite`",
      );
    }
    await client.watch("", "", { installedBackup });
  });
}
