/** Compares deploys of a site to three servers: `ring sync`, and rsync with a symbolic link that is switched. */
import { Machine, type ServerProcess } from "../../../e2e/ring_process.ts";
import type { Comparison, Row } from "../comparison.ts";
import { timed } from "../large_file.ts";
import { startRsync } from "../peers/sync_peers.ts";
import { warmUp, writeFiles } from "./sync_folder.ts";

const servers = 3;
const peer = "rsync and a switched link";
const works = [
  "deploy a site of 3,000 files to 3 servers",
  "same, when nothing has changed",
  "same, when one file has changed",
  "same, roll back the first deploy of another 3,000 files",
];
const rows: readonly Row[] = works.map((work) => ({ work, peer, unit: "s" }));

export const deploy: Comparison = {
  rows,
  programs: ["rsync"],
  roundsMax: 3,
  fairness: "The same folder, from the start of the command to its end, to three servers on the same machine " +
    "and disk. ring: `ring sync`, after which all three have synced every file, and `ring undo`. rsync: " +
    "to three folders at once, each time into a new one with hard links; then a symbolic link is " +
    "replaced in each, which is all that a roll back does. It does not sync the disk.",
  async measure() {
    await using machine = await Machine.create();
    const site = machine.path("site");
    await writeFiles(site);
    const [server] = await machine.startRing(servers);
    if (server === undefined) throw new Error("There is no server");
    await warmUp(server);
    const ours = await measureSteps(site, {
      deploy: () => sync(server, site),
      rollBack: () => server.runClient(["--undo", "--quiet"]),
    });
    await server.stop("SIGTERM");
    const other = machine.path("other");
    await writeFiles(other);
    const { process, command } = await startRsync(machine, other);
    await using _ = process;
    const target = command.at(-1) ?? "";
    const releases = new Releases(machine.path("rsync"), { folder: other, target });
    const theirs = await measureSteps(other, { deploy: () => releases.deploy(), rollBack: () => releases.rollBack() });
    return new Map(rows.map((row, index) => [row, { ours: ours[index] ?? NaN, theirs: theirs[index] ?? NaN }]));
  },
};

type Result = Awaited<ReturnType<Parameters<typeof timed>[0]>>;

/** Deploys a folder three times, changes all of its files, deploys them, and rolls back. */
async function measureSteps(
  folder: string,
  { deploy, rollBack }: { deploy: () => Promise<Result>; rollBack: () => Promise<Result> },
): Promise<readonly number[]> {
  const [first, same] = [await timed(deploy), await timed(deploy)];
  await Deno.writeTextFile(`${folder}/0/0.bin`, "changed");
  const one = await timed(deploy);
  await writeFiles(folder);
  await timed(deploy);
  return [first, same, one, await timed(rollBack)];
}

function sync(server: ServerProcess, site: string): Promise<Result> {
  return server.runClient(["--sync", site, "--quiet", "--yes"]);
}

/** Folders with one release each, and a link to the current one, three times. */
class Releases {
  readonly #root: string;
  readonly #source: { readonly folder: string; readonly target: string };
  #count = 0;

  constructor(root: string, source: { folder: string; target: string }) {
    this.#root = root;
    this.#source = source;
  }

  async deploy(): Promise<Result> {
    const { folder, target } = this.#source;
    const [release, previous] = [++this.#count, this.#count - 1];
    const links = previous === 0 ? [] : [`--link-dest=../${previous}`];
    const results = await Promise.all(Array.from({ length: servers }, async (_, server) => {
      await Deno.mkdir(`${this.#root}/${server}`, { recursive: true });
      const args = ["-a", ...links, `${folder}/`, `${target}${server}/${release}/`];
      const { code, stderr } = await new Deno.Command("rsync", { args }).output();
      return { code, stderr: new TextDecoder().decode(stderr) };
    }));
    await this.#switchTo(release);
    return results.find(({ code }) => code !== 0) ?? { code: 0, stderr: "" };
  }

  async rollBack(): Promise<Result> {
    await this.#switchTo(this.#count - 1);
    return { code: 0, stderr: "" };
  }

  async #switchTo(release: number): Promise<void> {
    for (let server = 0; server < servers; server++) {
      const link = `${this.#root}/${server}/current`;
      await Deno.symlink(`${release}`, `${link}.new`);
      await Deno.rename(`${link}.new`, link);
    }
  }
}
