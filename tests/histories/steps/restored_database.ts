/** A step in which a mirrored database comes back from a backup, in a new ring. It has to get the log of the backup. */
import { Buffer } from "node:buffer";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import { mirrorFiles } from "../mirror_run.ts";
import { Ring } from "../servers.ts";
import type { StepKind } from "./step.ts";

/** The first bytes of each file, by which a mirror knows it. */
const starts = { "x.db": Buffer.from("SQLite format 3\0"), "x.db-wal": Buffer.from("377f0682002de218", "hex") };
type Leaf = keyof typeof starts;
const leaves: readonly Leaf[] = ["x.db", "x.db-wal"];

interface RestoredDatabase {
  /** The files in the backup, and those that are written afterwards. */
  readonly backed: readonly Leaf[];
  readonly changed: readonly Leaf[];
}

/** One machine writes the database, and another one only mirrors it. The ring of the history stays as it is. */
export const restoredDatabase: StepKind<RestoredDatabase> = {
  weight: 1,
  choose: (dice) => ({
    backed: dice.pick<readonly Leaf[]>([["x.db"], leaves]),
    changed: dice.pick<readonly Leaf[]>([["x.db"], ["x.db-wal"], leaves]),
  }),
  plan: ({ id, backed, changed }, scene) =>
    scene.setup.hasBreaks ? undefined : {
      async run() {
        await using ring = await Ring.start({ servers: 1, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        const actor = scene.actor.with({ server: ring.at(0), person: ring.at(0).owner });
        const [writer, reader] = [`writer${id}`, `reader${id}`];
        const mirror = (folder: string) => mirrorFiles(actor, { ring, folder, place: "Books/", leaves });
        const write = async (written: readonly Leaf[], text: string) => {
          actor.say(`# in a new ring, a program writes ${written.join(" and ")}`);
          for (const leaf of written) Deno.writeFileSync(`${writer}/${leaf}`, contentOf(leaf, text));
          await mirror(writer);
        };
        for (const folder of [writer, reader]) Deno.mkdirSync(folder);
        await write(backed, "rows");
        await actor.ring("backup", `backup${id}`);
        await write(changed, "a mistake");
        await mirror(reader);
        await actor.ring("restore", "Books/", "--from", `backup${id}`, "--yes");
        await mirror(reader);
        const wrongVersions = leaves.filter((leaf) => {
          const found = ifFound(() => Deno.readFileSync(`${reader}/${leaf}`));
          return backed.includes(leaf) ? !found || !contentOf(leaf, "rows").equals(found) : found !== undefined;
        }).map((leaf) => `${leaf} in the mirror differs from the restored backup`);
        scene.actor.server.crashes.push(...actor.server.crashes);
        return { isOk: true, text: "", wrongVersions };
      },
    },
};

function contentOf(leaf: Leaf, text: string): Buffer {
  return Buffer.concat([starts[leaf], Buffer.from(text)], 512);
}
