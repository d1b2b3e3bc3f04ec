/**
 * A step in which published folders are renamed, moved, deleted and brought back in a new ring of two servers, while
 * others use their names. Its model is the set of the files, and that of the published folders.
 */
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import type { Actor, Result } from "../actor.ts";
import { hurry, passTime, skip } from "../clock.ts";
import { cookiesIn } from "../http_connection.ts";
import { contentsIn, isWithin, textOf } from "../names.ts";
import { personWithKey, visitors } from "../people.ts";
import { Ring } from "../servers.ts";
import { partition } from "../troubles/partition.ts";
import type { StepKind } from "./step.ts";

const names = ["media/", "press/", "news/"];
const verbs = [
  "publish",
  "put",
  "rename",
  "renameByKey",
  "nest",
  "delete",
  "empty",
  "undo",
  "invite",
  "split",
] as const;

/** The numbers choose among `names`. */
type Event = readonly [verb: typeof verbs[number], via: "cli" | "page", folder: number, to: number];

/** Plays the events. The ring of the history stays as it is. */
export const publishedFolders: StepKind<{ readonly events: readonly Event[] }> = {
  weight: 2,
  choose: (dice) => ({
    events: Array.from({ length: 12 }, (_, at): Event => {
      const verb = at === 0 ? "publish" : dice.pick([...verbs, "put", "rename", "delete", "undo", "undo"] as const);
      return [verb, dice.pick(["cli", "page"] as const), dice.pick(names.keys()), dice.pick(names.keys())];
    }),
  }),
  plan: ({ id, events }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say("# in a new ring of two servers with --site www/:");
        await using ring = await Ring.start({ servers: 2, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        const folders = new Folders(ring, actor);
        for (const event of events) {
          await folders.play(event);
          // The rest of the model does not know a file that is private in a published folder.
          if (folders.wrong.length > 0 || folders.hasSplit) break;
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", wrongPublications: folders.wrong };
      },
    },
};

/** A command that has taken a folder away. */
interface Removal {
  readonly id: string;
  readonly folder: string;
  readonly to: string | undefined;
  /** The files that it has moved or deleted, by their old names. */
  readonly files: readonly string[];
  readonly wasPublished: boolean;
}

/** The owner's ring, and its model. */
class Folders {
  readonly wrong: string[] = [];
  hasSplit = false;
  readonly #ring: Ring;
  readonly #actor: Actor;
  readonly #files = new Set<string>();
  readonly #published = new Set<string>();
  /** The folders at the top that exist without files. */
  readonly #made = new Set<string>();
  /** The last removal. Only uploads under its old name have followed it. */
  #last: Removal | undefined;
  #count = 0;

  constructor(ring: Ring, actor: Actor) {
    [this.#ring, this.#actor] = [ring, actor];
  }

  async play([verb, via, index, toIndex]: Event): Promise<void> {
    const used = names.filter((name) => this.#filesIn(name).length > 0);
    const folder = ["publish", "put"].includes(verb) ? names[index] : used[index % used.length];
    const to = names[toIndex] ?? "";
    const isFree = this.#filesIn(to).length === 0 && !this.#made.has(to) && !this.#published.has(to);
    if (verb === "undo") await this.#undo(via);
    else if (folder === undefined) return;
    else if (verb === "publish") await this.#publish(folder);
    else if (verb === "put") await this.#put(via === "page" ? this.#last?.folder ?? folder : folder);
    else if (verb === "delete") await this.#remove(folder, { via });
    else if (verb === "nest") await this.#remove(folder, { via, to: `old${this.#count}/${folder}` });
    else if (verb === "empty") await this.#empty(folder);
    else if (verb === "invite") await this.#invite(folder);
    else if (!isFree) return;
    else if (verb === "split") return await this.#renameApart(folder, to);
    else await this.#remove(folder, { via, to, isByKey: verb === "renameByKey" });
    await this.#check(verb);
  }

  /** The owner, at the two servers in turn. */
  get #owner(): Actor {
    skip(100);
    const server = this.#ring.at(++this.#count);
    return this.#actor.with({ server, person: server.owner });
  }

  #filesIn(folder: string): readonly string[] {
    return [...this.#files].filter((name) => isWithin(name, folder));
  }

  #expect({ isOk, text }: Result, sentence = ""): void {
    if (!isOk) this.wrong.push(`it fails without a reason: ${text}`);
    else if (!text.includes(sentence)) this.wrong.push(`it does not say: ${sentence}`);
  }

  async #publish(folder: string): Promise<void> {
    await this.#put(folder);
    this.#expect(await this.#owner.ring("public", folder));
    this.#published.add(folder);
    this.#made.add(folder);
    this.#last = undefined;
  }

  async #put(folder: string, owner = this.#owner): Promise<string> {
    const name = `${folder}${this.#count}.txt`;
    this.#expect(await owner.http({ method: "PUT", path: name, body: textOf("text1") }));
    this.#files.add(name);
    if (folder !== this.#last?.folder) this.#last = undefined;
    return name;
  }

  /** Deletes all files, as a program does before it uploads new ones. */
  async #empty(folder: string): Promise<void> {
    for (const name of this.#filesIn(folder)) {
      this.#expect(await this.#owner.http({ method: "DELETE", path: name }));
      this.#files.delete(name);
    }
    if (folder !== this.#last?.folder) this.#last = undefined;
  }

  /** Moves or deletes a folder. */
  async #remove(
    folder: string,
    { via, to, isByKey = false }: { via: Event[1]; to?: string; isByKey?: boolean },
  ): Promise<void> {
    const actor = isByKey ? await this.#withKey() : this.#owner;
    const [files, wasPublished] = [this.#filesIn(folder), this.#published.delete(folder)];
    const isKept = wasPublished && to !== undefined && names.includes(to) && !isByKey;
    const sentence = isKept ? `"${to}" is now public` : wasPublished ? `"${folder}" is no longer public` : "";
    if (via === "cli") {
      this.#expect(await (to ? actor.ring("move", folder, to) : actor.ring("delete", folder)), sentence);
    } else {
      const fields = { "ring-parents": "T", ...(to && { destination: `/${to}` }) };
      this.#expect(await actor.http({ method: to ? "MOVE" : "DELETE", path: folder, fields }));
    }
    for (const name of files) {
      this.#files.delete(name);
      if (to !== undefined) this.#files.add(to + name.slice(folder.length));
    }
    if (isKept) this.#published.add(to);
    // A private folder may keep the marker that it had while it was published.
    if (wasPublished) this.#made.delete(folder);
    if (to !== undefined) this.#made.add(to);
    const { more = "{}" } = actor.server.store.look(files[0] ?? "") ?? {};
    this.#last = { id: JSON.parse(more).command, folder, to, files, wasPublished };
  }

  async #withKey(): Promise<Actor> {
    const [owner, name] = [this.#owner, `all${this.#count}`];
    const { text } = await owner.ring("key", "add", name, "--write", "/", "--json");
    const { password } = JSON.parse(/^\{.*/m.exec(text)?.[0] ?? text);
    return owner.with({ person: personWithKey(name, { password, grant: { kind: "write", place: "" } }) });
  }

  async #undo(via: Event[1]): Promise<void> {
    if (this.#last === undefined) return;
    const [{ id, folder, to, files, wasPublished }, owner] = [this.#last, this.#owner];
    const fields = { "ring-command": `${commandId(Date.now())} ${encodeURIComponent(`undo ${id}`)}` };
    this.#expect(
      await (via === "cli"
        ? owner.ring("undo", id, "--yes")
        : owner.http({ method: "POST", path: `_ring/undo?id=${id}`, fields })),
    );
    if (wasPublished && this.#filesIn(folder).length === 0) this.#published.add(folder);
    for (const name of files) {
      this.#files.add(name);
      if (to !== undefined) this.#files.delete(to + name.slice(folder.length));
    }
    if (to !== undefined) this.#published.delete(to);
    this.#made.add(folder);
    this.#last = undefined;
  }

  /** Asks the page of an upload-only link who reads the uploads. */
  async #invite(folder: string): Promise<void> {
    const owner = this.#owner;
    const { text } = await owner.http({ method: "POST", path: `_ring/share?name=guest&folder=${folder}&kind=add` });
    const { link, name } = JSON.parse(text);
    const cookie = cookiesIn(await owner.server.get(visitors.stranger, link));
    const { uploadReaders } = JSON.parse(
      (await owner.server.get(visitors.stranger, "_ring/status.json", { cookie })).text,
    );
    if ((uploadReaders === "everybody") !== this.#published.has(folder)) {
      this.wrong.push(`a guest is told that ${uploadReaders ?? "nobody"} reads the uploads to ${folder}`);
    }
    await owner.http({ method: "POST", path: `_ring/unshare?name=${name}` });
    this.#made.add(folder);
    this.#last = undefined;
  }

  /** Renames a folder at one server, while the other one stores a private file under the new name. */
  async #renameApart(folder: string, to: string): Promise<void> {
    if (!this.#published.has(folder)) return;
    this.hasSplit = true;
    let secret: string;
    {
      this.#actor.say("# the network between the servers fails");
      using _ = partition();
      await passTime(6000);
      await this.#remove(folder, { via: "cli", to });
      secret = await this.#put(to);
    }
    this.#actor.say("# the network returns");
    await passTime(20_000);
    await this.#check("the partition", secret);
    await this.#owner.http({ method: "PUT", path: secret, body: textOf("text2") });
    await this.#check("a new version", secret);
    const { text } = await this.#owner.http({ method: "GET", path: `_ring/folder.json?name=${to}` });
    const locked = JSON.parse(text).entries.filter(({ isPrivate }: { isPrivate?: true }) => isPrivate);
    if (locked.length !== 1) this.wrong.push(`the web UI shows ${locked.length} private files in ${to}`);
    this.#expect(await this.#owner.ring("public", secret));
    await this.#check("ring public");
  }

  async #check(event: string, secret?: string): Promise<void> {
    for (const server of this.#ring.live) {
      const published = server.privacy.published?.filter((folder) => folder !== "www/") ?? [];
      if (this.#published.symmetricDifference(new Set(published)).size > 0) {
        this.wrong.push(`after ${event}, "${published}" is published instead of "${[...this.#published]}"`);
      }
      for (const name of this.#files) {
        const { text } = await hurry("a stranger asks", server.get(visitors.stranger, name));
        const isDue = name !== secret && this.#published.values().some((folder) => isWithin(name, folder));
        if (isDue === contentsIn(text).length > 0) continue;
        this.wrong.push(`after ${event}, a stranger ${isDue ? "does not get" : "gets"} ${name} from ${server.name}`);
      }
    }
  }
}

/** Uploads the contents of a local folder to a new ring whose site is `/`, and which has a private folder of that name. */
export const privateNamesake: StepKind<{ readonly command: "put" | "sync" }> = {
  weight: 1,
  choose: (dice) => ({ command: dice.pick(["put", "sync"] as const) }),
  plan: ({ id, command }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say("# in a new ring with --site /:");
        await using ring = await Ring.start({ servers: 1 }, `${Deno.cwd()}/ring${id}`);
        const server = ring.at(0);
        const owner = actor.with({ server, person: server.owner });
        owner.save(`photos${id}/baby.txt`, "text1");
        await owner.ring("private", `photos${id}/`);
        await owner.ring(command, `photos${id}/`);
        const { status } = await server.get(visitors.stranger, "baby.txt");
        return { isOk: true, text: "", wrongPublications: status === 200 ? ["a stranger gets baby.txt"] : [] };
      },
    },
};
