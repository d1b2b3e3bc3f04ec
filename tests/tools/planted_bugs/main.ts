/**
 * `deno task planted`: finds the checks that cannot fail. Plants each bug of the histories and each mutant of the
 * simulator, and plays the script or the seed that has found it before (`finds.txt`). The exit code is 1 if a bug
 * survives.
 */
import { parseArgs } from "@std/cli";
import { plantedBugs } from "../../histories/planted_bugs.ts";
import { Player } from "../../histories/players.ts";
import { mutants } from "../../simulator/mutants/mutants.ts";
import { readFinds, saveFind } from "./finds.ts";
import { type Hunt, huntInHistories, huntInSimulator } from "./hunts.ts";

const usage = `\
deno task planted [FLAGS] [TEXT…]

  TEXT          plant only the bugs whose name or file has one of these texts
  --histories   only those of the histories
  --simulator   only those of the simulator
  --share I/N   only every Nth bug, from the Ith on
  --seeds N     how many seeds to search if the stored find fails (500 histories, 2,000 simulations)
  --save        store each find of a search in tests/tools/planted_bugs/finds.txt
  --jobs N      how many bugs are hunted at a time (one more than there are cores)
`;

if (import.meta.main) Deno.exit(await main(Deno.args));

async function main(args: readonly string[]): Promise<number> {
  const flags = parseArgs(args, {
    string: ["share", "seeds", "jobs"],
    boolean: ["histories", "simulator", "save", "help"],
  });
  const [share = 0, shares = 0] = String(flags.share ?? "1/1").split("/").map(Number);
  const seeds = flags.seeds === undefined ? undefined : Number(flags.seeds);
  const jobs = Number(flags.jobs ?? navigator.hardwareConcurrency + 1);
  const texts = flags._.length > 0 ? flags._.map(String) : [""];
  const finds = readFinds();
  const chosen = [
    ...(flags.simulator ? [] : plantedBugs).map((bug) => ({ bug, hunt: (how: Hunt) => huntInHistories(bug, how) })),
    ...(flags.histories ? [] : mutants).map((bug) => ({ bug, hunt: (how: Hunt) => huntInSimulator(bug, how) })),
  ].filter(({ bug }) => texts.some((text) => `${bug.file}: ${bug.name}`.includes(text)))
    .filter((_, index) => index % shares === share - 1);
  if (flags.help || chosen.length === 0 || !(jobs > 0) || Number.isNaN(seeds)) {
    console.log(flags.help ? usage : `These arguments choose no bug.\n\n${usage}`);
    return flags.help ? 0 : 2;
  }

  const [began, waiting] = [performance.now(), chosen.values()];
  const survivors: string[] = [];
  let searched = 0;
  await Promise.all(Array.from({ length: jobs }, async () => {
    await using sound = new Player();
    for (const { bug: { name }, hunt } of waiting) {
      const [stored, start] = [finds.get(name), performance.now()];
      const found = await hunt({ stored, seeds, sound });
      const outcome = found === undefined ? "SURVIVES" : found.find === stored ? "found" : "SEARCHED";
      console.log(
        `${outcome.padEnd(9)} ${secondsSince(start).padStart(7)}  ${(found?.check ?? "").padEnd(13)} ${name}`,
      );
      if (found === undefined) survivors.push(name);
      else if (found.find === stored) continue;
      else if (flags.save) saveFind(name, found.find);
      else searched++;
    }
  }));
  if (searched > 0) console.log(`${searched} needed a search. Run again with --save, and commit finds.txt.`);
  for (const name of survivors) console.log(`Nothing finds that ${name}.`);
  console.log(
    `${chosen.length - survivors.length} of ${chosen.length} planted bugs were found in ${secondsSince(began)}`,
  );
  return survivors.length === 0 ? 0 : 1;
}

function secondsSince(start: number): string {
  return `${((performance.now() - start) / 1000).toFixed(1)} s`;
}
