/** The mirror in a history with troubles. Its folder is empty: only its reports matter here. */
import { mirrorFolder } from "../../../lib/features/mirror/cli/mirror.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { CollectingContext } from "../../cli/owner.ts";
import { parseMirror } from "../../cli/parse.ts";
import { hurry, passTime, waitUntil } from "../clock.ts";
import type { Server } from "../servers.ts";

/** How long a report may take, in milliseconds. */
const reportMs = 6000;

/** The context of a command with the present secret. */
export function contextAt(server: Server): CollectingContext {
  const secret = new Secret(server.owner.login?.password ?? "");
  return new CollectingContext({ ...parseMirror(["."]).settings, addresses: [server.address], secret });
}

/** Runs `ring mirror` with the present secret, and ends it. With `losesFolder`, its folder is away at the end. */
export async function runMirror(server: Server, { losesFolder = false, folder = "laptop" } = {}): Promise<void> {
  const { flags } = parseMirror([folder, "--to", `${folder}/`, "--yes", "--new-ring"]);
  const context = contextAt(server);
  const end = new AbortController();
  const running = mirrorFolder(context, flags, { signal: end.signal, watchFs: Deno.watchFs });
  const untilReported = async (text: string) => {
    await Promise.race([running, waitUntil(`the mirror says "${text}"`, () => context.output.includes(text))]);
    await passTime(reportMs);
  };
  try {
    await untilReported("equal with the ring");
    if (losesFolder) {
      Deno.renameSync(folder, "moved");
      await untilReported("is gone");
    }
  } finally {
    end.abort();
    await hurry("the mirror ends", running);
  }
  if (losesFolder) Deno.renameSync("moved", folder);
  await passTime(reportMs);
}
