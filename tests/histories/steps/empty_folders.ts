/**
 * A step in which the owner makes, renames, shares and deletes folders in a new ring, and undoes that. Most folders are
 * empty. Its model is the set of all names, with the place of one link: an undo returns to the state before its command.
 */
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import type { Actor, Result } from "../actor.ts";
import { skip } from "../clock.ts";
import { foldersOf, isFolder, isWithin, parentOf } from "../names.ts";
import { visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import { hasProgramWritten } from "../typed_commands.ts";
import type { StepKind } from "./step.ts";

const names = ["Album/", "Album/Lake/", "Album/Lake/Day/", "pond/", "pond/Day/", "trip/"];

/** The web UI names its commands, and WebDAV does not. */
const doors = ["page", "dav", "cli"] as const;
type Door = typeof doors[number];

/** The numbers of an event choose among the folders that there are, and among `names`. */
const events = {
  make: (home: Home, { to }: Choice) => home.make(to),
  put: (home: Home, { folder }: Choice) => home.put(folder),
  rename: (home: Home, choice: Choice) => home.rename(choice),
  delete: (home: Home, choice: Choice) => home.delete(choice),
  share: (home: Home, { folder }: Choice) => home.share(folder),
  undo: (home: Home, { via }: Choice) => home.undo(via),
  redo: (home: Home, { via }: Choice) => home.redo(via),
  gain: (home: Home, { via }: Choice) => home.undoAfterGain(via),
  close: (home: Home, { via }: Choice) => home.undoAfterClosing(via),
  open: (home: Home, { via }: Choice) => home.undoAfterOpening(via),
  restart: (home: Home) => home.restart(),
  undelete: (home: Home, { via }: Choice) => home.deleteAndUndelete(via),
  restore: (home: Home, { via }: Choice) => home.renameAndRestore(via),
  overtake: (home: Home, { via }: Choice) => home.undoOvertaken(via),
};

type Event = readonly [name: keyof typeof events, via: Door, folder: number, to: number];

interface Choice {
  readonly via: Door;
  readonly folder: string | undefined;
  readonly to: string;
}

/** Plays the events at two servers in turn. The ring of the history stays as it is. */
export const emptyFolders: StepKind<{ readonly hasSite: boolean; readonly events: readonly Event[] }> = {
  weight: 4,
  choose(dice) {
    const often = ["make", "rename", "rename", "delete", "undo", "undo", "redo"] as const;
    const comebacks = ["undelete", "restore", "overtake"] as const;
    const all = [
      ...often,
      ...often,
      "put",
      "share",
      "share",
      "gain",
      "close",
      "open",
      "restart",
      ...comebacks,
    ] as const;
    const number = () => dice.pick(names.keys());
    return {
      hasSite: dice.chance(0.6),
      events: Array.from(
        { length: 16 },
        (_, at) => [at < 2 ? "make" : dice.pick(all), dice.pick(doors), number(), number()],
      ),
    };
  },
  plan: ({ id, hasSite, events: chosen }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring of two servers${hasSite ? " with --site www/" : ""}:`);
        await using ring = await Ring.start(
          { servers: 2, ...(hasSite && { site: "www/" }) },
          `${Deno.cwd()}/ring${id}`,
        );
        const home = new Home(ring, { actor, hasSite });
        for (const [name, via, folder, to] of chosen) {
          await events[name](home, { via, folder: home.folderAt(folder), to: names[to] ?? "" });
          await home.check(name);
          if (Object.values(home.findings).flat().length > 0) break;
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", ...home.findings };
      },
    },
};

/** All files and folders, and the folder that the link opens. */
interface State {
  readonly places: ReadonlySet<string>;
  readonly link?: string | undefined;
}

/** A command, and the state to which its undo returns. */
interface Command {
  readonly id: string;
  readonly before: State;
  readonly isUndo: boolean;
}

/** The owner's ring, and its model. */
class Home {
  readonly findings: Record<"wrongFolders" | "revertedPermissions" | "lostLinks", string[]> = {
    wrongFolders: [],
    revertedPermissions: [],
    lostLinks: [],
  };
  readonly #ring: Ring;
  readonly #actor: Actor;
  readonly #hasSite: boolean;
  #state: State = { places: new Set() };
  /** The commands that an undo reverts exactly, the last one at the end. */
  #done: Command[] = [];
  /** The last command, if it is an undo. */
  #undo: Command | undefined;
  #linkName: string | undefined;
  /** Counts the commands. */
  #count = 0;

  constructor(ring: Ring, { actor, hasSite }: { readonly actor: Actor; readonly hasSite: boolean }) {
    [this.#ring, this.#actor, this.#hasSite] = [ring, actor, hasSite];
  }

  /** One of the folders that events share. */
  folderAt(index: number): string | undefined {
    const folders = [...this.#state.places].filter((place) => isFolder(place) && !place.startsWith("own")).sort();
    return folders[index % folders.length];
  }

  /** Makes a folder with those above it, as the web UI does. */
  async make(folder: string): Promise<void> {
    const made = foldersOf([folder]).filter((one) => !this.#state.places.has(one));
    if (made.length === 0) return;
    await this.#change(this.#with(made), async (actor) => {
      const fields = named(`make ${folder}`);
      for (const path of made.slice(0, -1)) await actor.http({ method: "MKCOL", path, fields });
      return await actor.http({ method: "MKCOL", path: folder, fields });
    });
  }

  async put(folder: string | undefined, leaf = `${this.#count}.txt`): Promise<void> {
    if (folder === undefined) return;
    const path = folder + leaf;
    await this.#change(
      this.#with([path]),
      (actor) => actor.http({ method: "PUT", path, body: path, fields: named(`put ${path}`) }),
    );
  }

  async rename({ folder: from, to, via }: Choice): Promise<void> {
    const { places, link } = this.#state;
    const isFree = !places.has(to) && (parentOf(to) === "" || places.has(parentOf(to)));
    if (from === undefined || !isFree || isWithin(to, from)) return;
    const moved = (place: string) => isWithin(place, from) ? to + place.slice(from.length) : place;
    // A link remembers only its last stay at a name, so the undo of an earlier move need not bring it back.
    if (link && moved(link) !== link && this.#done.some(({ before }) => before.link === moved(link))) return;
    const fields = { destination: `/${to}`, overwrite: "F", ...(via === "page" && named(`rename ${from} to ${to}`)) };
    await this.#change(
      { places: new Set(places.values().map(moved)), link: link && moved(link) },
      (actor) => this.#isTyped(via) ? actor.ring("move", from, to) : actor.http({ method: "MOVE", path: from, fields }),
    );
  }

  async delete({ folder: path, via }: Omit<Choice, "to">): Promise<void> {
    if (path === undefined) return;
    const { places, link } = this.#state;
    const stays = (place: string) => !isWithin(place, path);
    const fields = via === "page" || !isFolder(path) ? named(`delete ${path}`) : {};
    await this.#change(
      { places: new Set(places.values().filter(stays)), link: link && stays(link) ? link : undefined },
      (actor) => this.#isTyped(via) ? actor.ring("delete", path) : actor.http({ method: "DELETE", path, fields }),
    );
  }

  /** Makes the one link. Without a site folder, a link follows only a private folder. */
  async share(folder: string | undefined): Promise<void> {
    if (folder === undefined || this.#linkName !== undefined) return;
    this.#linkName = "Oma";
    const path = `_ring/share?kind=add&name=Oma&folder=${folder}${this.#hasSite ? "" : "&private"}`;
    await this.#run((actor) => actor.http({ method: "POST", path }));
    this.#settle({ ...this.#state, link: folder });
  }

  async undo(via: Door): Promise<void> {
    const command = this.#done.pop();
    if (command !== undefined) this.#undo = await this.#revert(command, via);
  }

  async redo(via: Door): Promise<void> {
    if (this.#undo !== undefined) this.#done.push(await this.#revert(this.#undo, via));
    this.#undo = undefined;
  }

  /** A new folder gains a file before its undo. So it is still there after that file is deleted. */
  async undoAfterGain(via: Door): Promise<void> {
    const { folder, id } = await this.#makeOwn();
    await this.put(folder, "gained.txt");
    await this.#run((actor) => sendUndo(actor, { id, via }));
    await this.delete({ folder: `${folder}gained.txt`, via: "dav" });
    this.#settle(this.#state);
  }

  /** The owner makes a new folder private, and then asks for every undo and restore that could revert that. */
  async undoAfterClosing(via: Door): Promise<void> {
    const { folder, id } = await this.#makeOwn();
    await this.#run((actor) => actor.ring("public", folder));
    await this.#setAndUndo("private", { folder, id, via });
  }

  /** The same for a private folder that the owner has deleted, and then makes public. */
  async undoAfterOpening(via: Door): Promise<void> {
    const { folder } = await this.#makeOwn();
    await this.#run((actor) => actor.ring("private", folder));
    await this.delete({ folder, via: "dav" });
    await this.#setAndUndo("public", { folder, id: this.#done.at(-1)?.id ?? "", via });
  }

  /** A deleted folder comes back from the trash with its empty folder. */
  async deleteAndUndelete(via: Door): Promise<void> {
    const folder = await this.#makeTree();
    const before = this.#state;
    await this.delete({ folder, via });
    await this.#run((actor) =>
      via === "page"
        ? actor.http({ method: "POST", path: `_ring/undelete?name=${folder}` })
        : actor.ring("restore", folder, "--deleted", "--yes")
    );
    this.#settle(before);
  }

  /** The restore of a time takes back the rename of an empty folder. */
  async renameAndRestore(via: Door): Promise<void> {
    const folder = await this.#makeTree();
    skip(1000);
    const [before, at] = [this.#state, new Date(Date.now()).toISOString()];
    await this.rename({ folder: `${folder}empty/`, to: `${folder}later/`, via });
    await this.#run((actor) => actor.ring("restore", folder, "--at", at, "--yes"));
    this.#settle(before);
  }

  /** The undo of the first of two renames changes nothing. */
  async undoOvertaken(via: Door): Promise<void> {
    const folder = await this.#makeTree();
    const [second, third] = [folder.replace("/", "b/"), folder.replace("/", "c/")];
    await this.rename({ folder, to: second, via });
    const id = this.#done.at(-1)?.id ?? "";
    await this.rename({ folder: second, to: third, via });
    await this.#run((actor) => sendUndo(actor, { id, via }));
    this.#settle(this.#state);
  }

  async restart(): Promise<void> {
    const server = this.#ring.at(this.#count + 1);
    this.#actor.say(`# restart ${server.name}`);
    await server.stop();
    await server.start();
    await this.#ring.settle();
  }

  /** Compares each server with the model. */
  async check(event: string): Promise<void> {
    const { places, link } = this.#state;
    for (const server of this.#ring.servers) {
      const found = new Set((await listAll(server, "")).filter((place) => place !== "www/"));
      for (const place of found.symmetricDifference(places)) {
        this.findings.wrongFolders.push(
          `after ${event}, ${server.name} ${found.has(place) ? "has" : "lacks"} ${place}`,
        );
      }
      const { shares }: { shares: { add: string[] }[] } = await readJson(server, "shares.json");
      const opened = shares[0]?.add[0];
      if (opened === link) continue;
      this.findings.lostLinks.push(`after ${event}, the link opens ${opened ?? "nothing"}, not ${link ?? "nothing"}`);
    }
  }

  async #setAndUndo(
    access: "private" | "public",
    { folder, id, via }: { readonly folder: string; readonly id: string; readonly via: Door },
  ): Promise<void> {
    skip(1000);
    const at = new Date().toISOString();
    await this.#run((actor) => actor.ring(access, folder));
    const [logged = ""] = await this.#readLog();
    // The first undo has to stop at the permission.
    if ((await this.#run((actor) => actor.ring("undo", "--yes"))).isOk) {
      this.findings.revertedPermissions.push(`\`ring undo\` succeeds after \`ring ${access} ${folder}\``);
    }
    for (const one of new Set([id, logged].filter((one) => one >= id))) {
      await this.#run((actor) => sendUndo(actor, { id: one, via }));
    }
    await this.#run((actor) => actor.ring("restore", folder, "--at", at));
    this.#settle(this.#with([folder]));
    await this.check(`the undos of ${access}`);
    await this.put(folder, "probe.txt");
    const { status } = await this.#ring.at(0).get(visitors.stranger, `${folder}probe.txt`);
    if ((status === 200) !== (access === "public")) {
      this.findings.revertedPermissions.push(`a stranger gets ${status} in ${folder}, which was made ${access}`);
    }
    this.#settle(this.#state);
  }

  /** Makes a folder that no other event uses. */
  async #makeOwn(): Promise<{ readonly folder: string; readonly id: string }> {
    const folder = `own${this.#count}/`;
    await this.make(folder);
    return { folder, id: this.#done.at(-1)?.id ?? "" };
  }

  /** The same with a file and an empty folder in it. */
  async #makeTree(): Promise<string> {
    const { folder } = await this.#makeOwn();
    await this.make(`${folder}empty/`);
    await this.put(folder);
    return folder;
  }

  /** Commands leave the folders that have a permission where they are. */
  #isTyped(via: Door): boolean {
    return via === "cli" && (this.#hasSite || this.#linkName === undefined);
  }

  #with(added: readonly string[]): State {
    return { ...this.#state, places: this.#state.places.union(new Set(added)) };
  }

  /** Goes on from a state that no earlier command knows. */
  #settle(state: State): void {
    [this.#state, this.#done, this.#undo] = [state, [], undefined];
  }

  async #change(after: State, act: (actor: Actor) => Promise<Result>): Promise<void> {
    this.#done.push(await this.#runLogged({ after, isUndo: false }, act));
    this.#undo = undefined;
  }

  /** `ring undo` needs an ID only for an undo, and for a program's write. */
  async #revert({ id, before, isUndo }: Command, via: Door): Promise<Command> {
    const needsId = isUndo || await hasProgramWritten(this.#ring.at(0), { since: id });
    return await this.#runLogged(
      { after: before, isUndo: true },
      (actor) => via === "cli" && !needsId ? actor.ring("undo", "--yes") : sendUndo(actor, { id, via }),
    );
  }

  /** Runs a command that has to succeed, and has to be in the log. */
  async #runLogged(
    { after, isUndo }: { readonly after: State; readonly isUndo: boolean },
    act: (actor: Actor) => Promise<Result>,
  ): Promise<Command> {
    const [before, known] = [this.#state, await this.#readLog()];
    const { isOk, text } = await this.#run(act);
    const [id = "", ...others] = (await this.#readLog()).filter((id) => !known.includes(id));
    if (!isOk) this.findings.wrongFolders.push(`a command fails: ${text}`);
    else if (id === "" || others.length > 0) this.findings.wrongFolders.push("a command is not one line of the log");
    this.#state = after;
    return { id, before, isUndo };
  }

  /** Runs a command at the next server. */
  async #run(act: (actor: Actor) => Promise<Result>): Promise<Result> {
    skip(1000);
    const server = this.#ring.at(++this.#count);
    const result = await act(this.#actor.with({ server, person: server.owner, triesFirst: false }));
    await this.#ring.settle();
    return result;
  }

  /** The IDs of the last commands, the newest first. */
  async #readLog(): Promise<readonly string[]> {
    const { commands }: { commands: { id: string }[] } = await readJson(this.#ring.at(0), "log.json");
    return commands.map(({ id }) => id);
  }
}

function sendUndo(actor: Actor, { id, via }: { readonly id: string; readonly via: Door }): Promise<Result> {
  return via === "page" ? actor.http({ method: "POST", path: `_ring/undo?id=${id}` }) : actor.ring("undo", id);
}

/** The field with which the web UI names a command. */
function named(what: string): { readonly "ring-command": string } {
  return { "ring-command": `${commandId(Date.now())} ${encodeURIComponent(what)}` };
}

/** All files and folders in a folder, as the web UI lists them. */
async function listAll(server: Server, folder: string): Promise<readonly string[]> {
  const { entries }: { entries: { name: string }[] } = await readJson(server, `folder.json?name=${folder}`);
  const places = entries.map(({ name }) => folder + name);
  for (const inner of places.filter(isFolder)) places.push(...await listAll(server, inner));
  return places;
}

async function readJson(server: Server, path: string) {
  const { status, text } = await server.get(server.owner, `_ring/${path}`);
  if (status !== 200) throw new Error(`${path} gets ${status}: ${text}`);
  return JSON.parse(text);
}
