/**
 * A step in which a mirrored note is edited at one server of a new ring, and others write it at the second server. If
 * the servers take turns, as in a partition, the edit has to stay in the folder. Otherwise there is no conflict copy.
 */
import type { Actor } from "../actor.ts";
import { passTime } from "../clock.ts";
import { mirrorFiles } from "../mirror_run.ts";
import { Ring } from "../servers.ts";
import type { StepKind } from "./step.ts";

const note = "Notes/note.txt";

/** The writes of others. `local` is a folder on their machine, with a note of the content `body`. */
const writes = {
  phone: (other, { body }) => other.http({ method: "PUT", path: note, body }),
  async office(other, { body }) {
    await other.http({ method: "PUT", path: "Notes/~1.tmp", body });
    await other.http({ method: "MOVE", path: "Notes/~1.tmp", fields: { destination: `/${note}` } });
  },
  delete: (other) => other.http({ method: "DELETE", path: note }),
  put: (other, { local }) => other.ring("put", local, "--to", "Notes/"),
  sync: (other, { local }) => other.ring("sync", local, "--to", "Notes/", "--yes"),
  async undo(other, file) {
    await other.ring("put", file.local, "--to", "Notes/");
    await other.ring("undo", "--yes");
  },
} satisfies Record<string, (other: Actor, file: { body: string; local: string }) => Promise<unknown>>;

type Write = keyof typeof writes;

interface SplitEdits {
  readonly isSplit: boolean;
  /** Whether a phone continues the edit at its server, and the mirror gets that. */
  readonly isContinued: boolean;
  /** The writes at the second server. */
  readonly there: readonly Write[];
  /** The writes at the first server when both run again, while the mirror is still off. */
  readonly later: readonly Write[];
}

/** The ring of the history stays as it is. */
export const splitEdits: StepKind<SplitEdits> = {
  weight: 1,
  choose(dice) {
    const some = (counts: readonly number[]) =>
      Array.from({ length: dice.pick(counts) }, () => dice.pick(Object.keys(writes) as Write[]));
    const [isSplit, isContinued] = [dice.pick([true, false]), dice.pick([true, false, false])];
    return { isSplit, isContinued, there: some([1, 2, 3]), later: some([0, 0, 1, 2]) };
  },
  plan: ({ id, isSplit, isContinued, there, later }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring of two servers that ${isSplit ? "take turns" : "both run"}, a mirror edits ${note}`);
        await using ring = await Ring.start({ servers: 2, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        const [first, second, folder, local] = [ring.at(0), ring.at(1), `notes${id}`, `other${id}/`];
        const [here, far] = [first, second].map((server) => actor.with({ server, person: server.owner })) as [
          Actor,
          Actor,
        ];
        const mirror = () => mirrorFiles(here, { ring, folder, place: "Notes/", leaves: ["note.txt"] });
        let count = 0;
        const write = async (other: Actor, kinds: readonly Write[]) => {
          for (const kind of kinds) {
            await passTime(20);
            Deno.writeTextFileSync(`${local}note.txt`, `other ${++count}`);
            await writes[kind](other, { body: `other ${count}`, local });
          }
        };
        for (const path of [folder, local]) Deno.mkdirSync(path);
        Deno.writeTextFileSync(`${folder}/note.txt`, "milk");
        await mirror();
        if (isSplit) await second.stop();
        Deno.writeTextFileSync(`${folder}/note.txt`, "milk, from Ada");
        await mirror();
        if (isContinued) await here.http({ method: "PUT", path: note, body: "milk, from Ada, eggs" }).then(mirror);
        if (isSplit) await first.stop().then(() => second.start()).then(() => ring.settle());
        await write(far, there);
        if (isSplit) await first.start().then(() => ring.settle());
        await write(here, later);
        await mirror();
        actor.server.crashes.push(...first.crashes, ...second.crashes);
        return { isOk: true, text: "", unseenEdits: judge(folder, { isSplit }) };
      },
    },
};

function judge(folder: string, { isSplit }: Pick<SplitEdits, "isSplit">): readonly string[] {
  const names = Array.from(Deno.readDirSync(folder)).filter(({ isFile }) => isFile).map(({ name }) => name);
  if (!isSplit) return names.filter((name) => name.includes("conflict")).map(() => "successive writes make a copy");
  const isKept = names.some((name) => Deno.readTextFileSync(`${folder}/${name}`).includes("from Ada"));
  return isKept ? [] : ["an edit that the winner has not seen is in no file of the folder"];
}
