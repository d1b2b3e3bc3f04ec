/** The mirror in a history with troubles. Its folder is empty: only its reports matter here. */
import { mirrorFolder } from "../../../lib/cli/mirror/mirror.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { CollectingContext } from "../../cli/owner.ts";
import { parseMirror } from "../../cli/parse.ts";
import { hurry, passTime, waitUntil } from "../clock.ts";
import type { Server } from "../servers.ts";

/** How long a report may take, in milliseconds. */
const reportMs = 6000;

/** Runs `ring mirror` with the present secret, and ends it. With `losesFolder`, its folder is away at the end. */
export async function runMirror(server: Server, { losesFolder }: { readonly losesFolder: boolean }): Promise<void> {
  const { flags, settings } = parseMirror(["laptop", "--to", "laptop/", "--yes", "--new-ring"]);
  const secret = new Secret(server.owner.login?.password ?? "");
  const context = new CollectingContext({ ...settings, addresses: [server.address], secret });
  const end = new AbortController();
  const running = mirrorFolder(context, flags, { signal: end.signal, watchFs: Deno.watchFs });
  const untilReported = async (text: string) => {
    await Promise.race([running, waitUntil(`the mirror says "${text}"`, () => context.output.includes(text))]);
    await passTime(reportMs);
  };
  try {
    await untilReported("equal with the ring");
    if (losesFolder) {
      Deno.renameSync("laptop", "moved");
      await untilReported("is gone");
    }
  } finally {
    end.abort();
    await hurry("the mirror ends", running);
  }
  if (losesFolder) Deno.renameSync("moved", "laptop");
  await passTime(reportMs);
}
