/** Steps with backups of a new ring: from a server that lacks files, and night after night. */
import { readBackupList } from "../../../lib/sync/folder/backup_list.ts";
import { listBackups } from "../../../lib/features/backup/kept_backups.ts";
import { exists } from "../../../lib/sync/folder/write_file.ts";
import { withHeldPages } from "../../server/held_pages.ts";
import type { Actor, Result } from "../actor.ts";
import { waitUntil } from "../clock.ts";
import { mountedFolder } from "../names.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";

interface LackingBackup {
  /** The room of the server that joins. Without it, the server has room, and gets no records in time. */
  readonly bytesMax?: number;
  /** A file that is deleted after the first backup. */
  readonly deleted: string;
  readonly keeps: boolean;
  /** The things that happen to the server later. Each is followed by a backup. */
  readonly events: readonly ("restart" | "forget" | "gc")[];
}

/**
 * Copies the ring into a new one, and backs that up. Then a server joins it, and the complete one stops before it has
 * passed on everything. The backups go on. The ring of the history stays as it is.
 */
export const lackingBackup: StepKind<LackingBackup> = {
  weight: 2,
  choose: (dice) => ({
    ...(dice.chance(0.6) && { bytesMax: dice.pick([1, 30]) }),
    deleted: dice.file(),
    keeps: dice.chance(0.5),
    events: dice.pick([[], ["restart"], ["restart", "forget", "gc"], ["forget", "gc", "restart"]] as const),
  }),
  plan({ id, bytesMax, deleted, keeps, events }, { actor, files, model, setup }) {
    // The ring may refuse to delete it.
    if (model.rules.hasPasswords(deleted)) return undefined;
    if (!files.has(deleted) || deleted.startsWith(mountedFolder) || setup.hasLittleRoom) return undefined;
    const folder = `nights${id}/`;
    const run = async (): Promise<Result> => {
      const saved = await actor.ring("backup", `backup${id}/`);
      if (!saved.isOk) return saved;
      await using ring = await Ring.start({ servers: 1 }, `${Deno.cwd()}/ring${id}`);
      const whole = ring.at(0);
      const failures: Result[] = [];
      const type = async (server: Server, ...words: string[]) => {
        const result = await actor.with({ server, person: server.owner }).ring(...words);
        if (!result.isOk) failures.push(result);
      };
      const backUp = async (server: Server) => {
        await type(server, "backup", folder, "--yes", ...keeps ? ["--keep", "1"] : []);
        return await contentsOf(folder);
      };
      actor.say("# in a new ring:");
      await type(whole, "restore", "/", "--from", `backup${id}/`);
      const expected = [...await backUp(whole)].filter(([name]) => name !== deleted);
      await type(whole, "delete", deleted);
      const server = await leaveNewcomer(ring, { actor, bytesMax });
      const lostInBackup: string[] = [];
      for (const event of [undefined, ...events]) {
        if (event === "restart") {
          actor.say(`# restart ${server.name}`);
          await server.stop();
          await server.start();
          await ring.settle();
        } else if (event !== undefined) await type(server, event, ...event === "forget" ? [whole.address] : []);
        const found = await backUp(server);
        for (const [name, content] of expected) if (found.get(name) !== content) lostInBackup.push(name);
      }
      actor.server.crashes.push(...whole.crashes, ...server.crashes);
      return { ...failures[0] ?? { isOk: true, text: "" }, lostInBackup };
    };
    return { run, mustSucceed: true };
  },
};

interface Night {
  readonly keep?: number;
  /** Whether all files are replaced by others before this backup. */
  readonly cleansUp?: boolean;
  readonly yes?: boolean;
}

/** Makes several kept backups. The newest stay, as the last `--keep` has said, and the last one before each cleanup. */
export const nights: StepKind<{ readonly nights: readonly Night[] }> = {
  weight: 1,
  choose: (dice) => ({
    nights: [0, 1, 2, 3].map((night) => ({
      ...((night === 0 || dice.chance(0.3)) && { keep: dice.pick([1, 2]) }),
      cleansUp: dice.chance(0.3),
      yes: dice.chance(0.2),
    })),
  }),
  plan: ({ id, nights }, { actor }) => ({
    async run() {
      await using ring = await Ring.start({ servers: 1 }, `${Deno.cwd()}/ring${id}`);
      const [server, folder] = [ring.at(0), `nights${id}/`];
      const owner = actor.with({ server, person: server.owner });
      actor.say("# in a new ring:");
      let [expected, held, kept] = [[] as string[], [] as string[], 0];
      for (const [night, { keep, cleansUp, yes }] of nights.entries()) {
        if (cleansUp && night > 0) await owner.ring("delete", "/", "--yes");
        for (const name of cleansUp || night === 0 ? ["a", "b", "c", "d"] : []) {
          await server.send(server.owner, { method: "PUT", path: name + night, body: name + night });
        }
        const flags = [...keep === undefined ? [] : ["--keep", `${keep}`], ...yes ? ["--yes"] : []];
        const { isOk } = await owner.ring("backup", folder, ...flags);
        kept = keep ?? kept;
        held = yes ? [] : [...held, ...cleansUp ? expected.slice(-1) : []];
        const found = listBackups(folder);
        const all = [...expected, found.at(-1) ?? ""];
        expected = all.filter((path, index) => held.includes(path) || index >= all.length - kept);
        if (found.join() === expected.join() && isOk === (held.length === 0)) continue;
        const finding = `backup ${night} ${isOk ? "succeeds" : "fails"}, and leaves ${found} instead of ${expected}`;
        return { isOk: true, text: "", wrongRotation: [finding] };
      }
      return { isOk: true, text: "" };
    },
  }),
};

/** Lets a server join a ring of one, and stops the first server before the newcomer has everything. */
async function leaveNewcomer(
  ring: Ring,
  { actor, bytesMax }: { readonly actor: Actor; readonly bytesMax: number | undefined },
): Promise<Server> {
  const whole = ring.at(0);
  const flag = bytesMax === undefined ? "" : ` with --max-bytes ${bytesMax}`;
  actor.say(`# start a new server${flag}, and stop ${whole.name} while it catches up`);
  const join = async () => {
    const server = await ring.startNewcomer(bytesMax === undefined ? {} : { bytesMax });
    if (bytesMax === undefined) await server.whenCatchingUp(2);
    else {
      await waitUntil(`${server.name} has all that fits`, async () => {
        const status = await server.ask(server.owner, (client) => client.status());
        return status?.readOnly === true || status?.completeness?.isComplete === true;
      });
    }
    await whole.stop();
    await ring.settle();
  };
  await (bytesMax === undefined ? withHeldPages(join) : join());
  return ring.at(0);
}

/** The contents in the newest backup of a folder, by their names. The markers of folders are among them. */
async function contentsOf(given: string): Promise<ReadonlyMap<string, string>> {
  const folder = listBackups(given).at(-1) ?? given;
  const lines = (await readBackupList(folder) ?? []).filter(({ path, text }) =>
    text !== undefined || exists(`${folder}/${path}`)
  );
  return new Map(lines.map(({ name, path, text }) => [name, text ?? Deno.readTextFileSync(`${folder}/${path}`)]));
}
