/**
 * A step in which a lone server starts several times with a wrong clock. When the clock is right again, its versions and
 * deleted files have to be there. After weeks of ordinary life, they have to be gone.
 */
import { replaceMethod } from "../../server/double.ts";
import { hurry, passLongTime, skip } from "../clock.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";
import { put } from "./visits.ts";

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

interface WrongClock {
  /** By how many days the clock is ahead at each start. */
  readonly days: readonly number[];
  /** Whether the data is from a release that has not recorded its last date. */
  readonly isUpgrade?: true;
  /** For how many days the server is off between its later runs. */
  readonly offDays: number;
}

/** Plays this in a new ring. The ring of the history stays as it is. */
export const wrongClock: StepKind<WrongClock> = {
  weight: 0,
  choose: (dice) => ({
    days: dice.pick([[365], [40, 40], [365, 730, 365], [-365, 3650], [365, 0, 365]]),
    ...(dice.chance(0.3) && { isUpgrade: true }),
    offDays: dice.pick([10, 42]),
  }),
  plan: ({ id, days, isUpgrade, offDays }, { actor }) => ({
    lastsMs: days.length * 2 * hourMs + 4 * offDays * dayMs,
    async run() {
      actor.say(
        `# in a new ring, a letter is replaced and deleted; then the clock is ahead by ${days} days at the starts`,
      );
      await using ring = await Ring.start({ servers: 1 }, `${Deno.cwd()}/ring${id}`);
      const server = ring.at(0);
      for (const text of ["draft", "precious"]) await put(server, { "letter.txt": text });
      await server.send(server.owner, { method: "DELETE", path: "letter.txt" });
      await server.stop();
      if (isUpgrade) Deno.removeSync(`${server.directory}/ring.clock`);
      for (const ahead of days) {
        using _ = replaceMethod(Date, "now", (now) => () => now() + ahead * dayMs);
        await runFor(server, 2 * hourMs);
      }
      const found: string[] = [];
      const kept = await runFor(server, 0);
      if (kept.join() !== "precious,draft") found.push(`a wrong clock has left only these versions: ${kept}`);
      actor.say(`# the server runs for a minute every ${offDays} days`);
      let left = kept;
      for (const _ of [1, 2, 3, 4]) {
        skip(offDays * dayMs);
        left = await runFor(server, 60_000);
      }
      if (left.length > 0) found.push(`these versions have not expired after ${4 * offDays} days: ${left}`);
      actor.server.crashes.push(...server.crashes);
      return { isOk: true, text: "", wrongAges: found };
    },
  }),
};

/** Starts the server, and stops it later. Returns the older contents of the letter that it sends in the end. */
async function runFor(server: Server, ms: number): Promise<readonly string[]> {
  await server.start();
  if (ms > 0) await passLongTime(ms);
  const texts: string[] = [];
  for (const { stamp } of server.store.versions({ name: "letter.txt", limit: 9 })) {
    texts.push(await hurry("a download ends", server.download(server.owner, "letter.txt", stamp)));
  }
  await server.stop();
  return texts;
}
