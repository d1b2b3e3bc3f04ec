/**
 * A family with a rented server that is short of files, a complete server at home, and a laptop that mirrors `docs/`.
 * Each method plays one event, lets the model follow, and notes what the event has done wrong.
 */
import { existsSync, readdirSync } from "node:fs";
import { originOf } from "../../../lib/protocol/records/origin.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { isLive } from "../../../lib/ring/membership/member.ts";
import { sha256Of } from "../../storage/sample.ts";
import { Actor, type Result } from "../actor.ts";
import { hurry, passTime, waitUntil } from "../clock.ts";
import { newestIn } from "../mirror_run.ts";
import { isWithin, parentOf } from "../names.ts";
import { type Person, visitors } from "../people.ts";
import type { Ring, Server } from "../servers.ts";
import { followLink } from "../steps/access.ts";
import { put } from "../steps/visits.ts";
import { deletions, localChanges, transfers, uploads } from "./doors.ts";
import { type Copy, type DueFinding, DueModel, type DueRule, type KnownFile, labelsIn } from "./model.ts";
import { readAll, topFolders } from "./reads.ts";
import { type Cause, Shortage } from "./shortage.ts";

/** The folders on which events act, with their first names. Only `notes` has small files. */
const firstFolders = { notes: "docs/notes/", tax: "docs/tax/", trip: "photos/trip/" };

/** One of these folders. It keeps this word when it is moved. */
export type Topic = keyof typeof firstFolders;

/** One of the two servers. */
export type Place = "home" | "rented";

/** In milliseconds: until a write has ended, servers have listed, or one has found that the other is gone. */
const pausesMs = { write: 500, list: 4000, death: 8000 };

/** How long a catch-up and a mirror may take, in milliseconds. */
const limitsMs = { catchUp: 60_000, mirror: 20_000 };

const mirrored = "docs/";

/** The parts of a {@linkcode Family}. */
export interface FamilyOptions extends Readonly<Record<Place, Server>> {
  readonly actor: Actor;
  readonly ring: Ring;
  readonly cause: Cause;
  /** The local folder of the mirror. */
  readonly laptop: string;
}

/** The two servers, the laptop, and the model. */
export class Family implements Disposable {
  readonly found: DueFinding[] = [];
  /** Whether the model no longer knows the names of the files. */
  hasEnded = false;
  readonly #options: FamilyOptions;
  readonly #model = new DueModel();
  readonly #folders = { ...firstFolders };
  /** The guests of the albums, by their folders. */
  readonly #guests = new Map<string, Person>();
  #shortage: Shortage | undefined;
  /** The last command, if it has deleted a folder. */
  #deletion: { readonly command: string; readonly names: readonly string[] } | undefined;
  /** The newest records when the server at home was stopped. */
  #recordsAtStop: ReadonlyMap<string, FileRecord | undefined> = new Map();
  /** Makes new names, and tells programs apart. */
  #count = 0;

  constructor(options: FamilyOptions) {
    this.#options = options;
  }

  /** Gives both servers and the laptop all files. Then the shortage begins. */
  async begin(): Promise<void> {
    const { home, rented } = this.#options;
    const names = Object.values(firstFolders).flatMap((folder) => [`${folder}a.txt`, `${folder}b.txt`]);
    for (const name of [...names, ...topFolders.map((folder) => `${folder}about.txt`)]) {
      const text = this.#model.newText({ isLarge: name.endsWith("/a.txt") && !isWithin(name, firstFolders.notes) });
      await put(home, { [name]: text });
      this.#model.write(name, { text, copy: "stored" });
    }
    for (const [index, folder] of topFolders.entries()) {
      const path = `_ring/share?folder=${folder}&kind=album&name=album${index}`;
      const { text } = await home.send(home.owner, { method: "POST", path });
      const guest: Person = { ...visitors.stranger, name: "guest", link: JSON.parse(text).link };
      await followLink(rented, guest);
      this.#guests.set(folder, guest);
    }
    await this.mirror("rented");
    await this.beginOrEndShortage();
  }

  /** Replaces `a.txt` in a folder, or adds a file. */
  async write(topic: Topic, { at, isNew }: { readonly at: Place; readonly isNew: boolean }): Promise<void> {
    const name = this.#folders[topic] + (isNew ? `new${++this.#count}.txt` : "a.txt");
    if (!this.#options[at].isRunning) return;
    // Small bodies arrive with the list.
    const text = this.#model.newText({ isLarge: topic !== "notes" || this.#has("catchUp") });
    const isRefusable = at === "rented" && this.#has("disk");
    if (at === "home") this.#shortage?.withhold(text);
    const result = await this.#change(at, (actor) => uploads.dav(actor, { name, text }));
    const isLacking = at === "home" ? this.#shortage !== undefined : isRefusable;
    if (result.isOk) this.#model.write(name, { text, copy: isLacking ? "due" : "stored" });
    else if (!isRefusable) this.found.push(["unaffected", `the upload of ${name} is refused: ${result.text}`]);
  }

  /** Uploads the content that a file has already to the rented server. A due file has to be stored, or refused. */
  async uploadAgain(topic: Topic, door: keyof typeof uploads): Promise<void> {
    const [model, { rented }] = [this.#model, this.#options];
    const files = model.filesAt(this.#folders[topic]);
    const [name, file] = files.findLast(([, { copy }]) => copy === "due") ?? files[0] ?? [];
    if (name === undefined || file === undefined || model.isGivenUp(parentOf(name))) return;
    const person = door === "link" ? this.#guestOf(name) : rented.owner;
    const [before, { text }] = [this.#records, file];
    this.#allowFetches([file]);
    const result = await this.#change("rented", (actor) => uploads[door](actor.with({ person }), { name, text }));
    if (!result.isOk) {
      const mayFail = this.#has("disk") || model.outcomeFor([[name, file]]) !== "works";
      if (!mayFail) this.found.push(["unaffected", `the upload of ${name} is refused: ${result.text}`]);
      return;
    }
    // The web UI and links replace no file: they may give the upload a name with a number.
    const [stored = name] = this.#namesWrittenSince(before).filter((one) => one.startsWith(name.slice(0, -4)));
    model.write(stored, { text, copy: model.isAlone ? "stored" : this.#copyAfterFetch(file) });
    if (model.isAlone && rented.store.look(stored)?.sha256 !== sha256Of(text)) {
      this.found.push(["dueCopies", `the upload of ${name} succeeds, and no running server has stored it`]);
    }
  }

  /** Moves or copies a folder. */
  async transfer(topic: Topic, { at, door }: { at: Place; door: keyof typeof transfers }): Promise<void> {
    const [model, folder] = [this.#model, this.#folders[topic]];
    const [files, to] = [model.filesAt(folder), `${parentOf(folder)}${topic}${++this.#count}/`];
    if (files.length === 0 || !this.#options[at].isRunning || model.isGivenUp(folder)) return;
    const [outcome, before] = [model.outcomeFor(files), this.#records];
    const isMissed = at === "home" && this.#has("catchUp");
    if (!isMissed) this.#allowFetches(files.map(([, file]) => file));
    const result = await this.#change(at, (actor) => transfers[door](actor, { folder, to }));
    if (!result.isOk) {
      if (outcome === "works") this.found.push(["unaffected", `${door} of ${folder} is refused: ${result.text}`]);
      return this.#checkWrites(before, "wholeFolders");
    }
    if (outcome === "fails") this.found.push(["wholeFolders", `${door} of ${folder} succeeds, although a file is due`]);
    // A server that refuses a move for its due file may not have stored the deletions either.
    const isRefused = files.some(([, file]) => this.#copyAfterFetch(file) === "due");
    for (const [name, file] of files) {
      // In a broken catch-up, even a record that needs no fetch may wait behind a stalled one.
      const copy = isMissed ? (file.copy === "due" ? "due" : "either") : this.#copyAfterFetch(file);
      model.write(to + name.slice(folder.length), { text: file.text, copy });
      if (door !== "COPY") model.remove(name, isMissed || isRefused ? "either" : "stored");
    }
    if (door !== "COPY") this.#folders[topic] = to;
  }

  /** Deletes or purges a folder, with its due files. */
  async delete(topic: Topic, { at, door }: { at: Place; door: keyof typeof deletions }): Promise<void> {
    const [model, folder] = [this.#model, this.#folders[topic]];
    const files = model.filesAt(folder);
    if (files.length === 0 || !this.#options[at].isRunning || model.isGivenUp(folder)) return;
    const names = files.map(([name]) => name);
    const result = await this.#change(at, (actor) => deletions[door](actor, { folder, names }));
    if (!result.isOk) {
      const rule = model.outcomeFor(files) === "works" ? "unaffected" : "wholeFolders";
      return void this.found.push([rule, `the deletion of ${folder} fails: ${result.text}`]);
    }
    const isMissed = at === "home" && this.#has("catchUp");
    for (const [name, file] of files) {
      model.remove(name, isMissed ? "either" : "stored");
      // A full disk gives up its deleted files.
      model.trash.set(name, isMissed || this.#has("disk") ? { ...file, copy: "either" } : file);
    }
    if (door === "purge") {
      for (const name of model.trash.keys()) if (isWithin(name, folder)) model.trash.delete(name);
      return;
    }
    const tombstone = this.#options[at].store.look(names[0] ?? "");
    const { command } = tombstone === undefined ? {} : originOf(tombstone);
    this.#deletion = command === undefined ? undefined : { command, names };
  }

  /** Undoes the last command at the rented server, if it has deleted a folder. */
  async undo(): Promise<void> {
    const { command, names } = this.#deletion ?? {};
    if (command !== undefined && names !== undefined) await this.#bringBack(names, ["undo", command, "--yes"]);
  }

  /** Restores a folder from the trash, at the rented server. */
  async undelete(topic: Topic): Promise<void> {
    const folder = this.#folders[topic];
    const names = [...this.#model.trash.keys()].filter((name) => isWithin(name, folder));
    if (names.length > 0) await this.#bringBack(names, ["restore", folder, "--deleted"]);
  }

  /** Runs the mirror of the laptop until it says that it is equal. With `saves`, the laptop has a new file. */
  async mirror(at: Place, { saves = false } = {}): Promise<void> {
    const [model, { laptop, [at]: server }] = [this.#model, this.#options];
    if (!server.isRunning || model.isGivenUp(mirrored)) return;
    // A mirror that has named its server stays there.
    if (saves && this.#shortage !== undefined && (at === "home" || this.#has("disk"))) return;
    if (at === "rented") this.#allowFetches(model.filesAt(mirrored).map(([, file]) => file));
    const before = this.#records;
    if (saves) {
      const [leaf, text] = [`laptop${++this.#count}.txt`, model.newText({ isLarge: false })];
      Deno.writeTextFileSync(laptop + leaf, text);
      model.write(mirrored + leaf, { text, copy: "stored" });
      this.#deletion = undefined;
    }
    const texts = model.filesAt(mirrored).map(([, { text }]) => text);
    const onDisk = new Set(texts.filter((text) => this.#options.rented.store.hasBody(sha256Of(text))));
    const text = await this.#runMirror(at);
    this.#checkWrites(before, "dueMirrors");
    if (model.isAlone) this.#checkMissingOfLaptop(onDisk);
    const isEqual = /equal with the ring$/m.test(text);
    for (const name of this.#differencesOfLaptop()) {
      const file = model.files.get(name);
      if (isEqual) this.found.push(["dueMirrors", `the mirror says that it is equal, and differs in ${name}`]);
      else if (file === undefined ? !model.isAlone : model.outcomeFor([[name, file]]) === "works") {
        this.found.push(["unaffected", `the mirror has not transferred ${name}: ${text}`]);
      }
    }
  }

  /**
   * Changes a folder on the laptop, which has not seen the newest contents of its files. When all faults have ended,
   * these have to be in the ring, under any name. The model does not follow, so this is the last event.
   */
  async changeUnawares(topic: Topic, change: keyof typeof localChanges): Promise<void> {
    const [model, folder, { laptop, home }] = [this.#model, this.#folders[topic], this.#options];
    const path = laptop + folder.slice(mirrored.length);
    if (!isWithin(folder, mirrored) || model.isForgotten || !existsSync(`${path}a.txt`)) return;
    const local = new Set(this.#filesOfLaptop().values());
    const unseen = model.filesAt(folder).map(([, { text }]) => text).filter((text) => !local.has(text));
    const edited = model.newText({ isLarge: false });
    localChanges[change](path, edited);
    this.#allowFetches(model.filesAt(mirrored).map(([, file]) => file));
    await this.#runMirror("rented");
    this.hasEnded = true;
    await this.#endFaults();
    await passTime(limitsMs.catchUp);
    await this.#runMirror("rented");
    const hashes = home.store.scan({ prefix: mirrored, limit: 1000, tombstones: false }).map(({ sha256 }) => sha256);
    for (const text of [...unseen, ...change === "edit" ? [edited] : []]) {
      if (!hashes.includes(sha256Of(text))) this.found.push(["dueMirrors", `no file has ${labelsIn(text)} any more`]);
    }
  }

  /**
   * Lets the laptop get a due file, and changes it again at home while the rented server is off. The servers then take
   * turns, so the laptop uploads an outdated version. The later change has to stand. This is the last event.
   */
  async outdateLaptop(topic: Topic, change: "edit" | "delete"): Promise<void> {
    const [model, { home, rented }, name] = [this.#model, this.#options, `${this.#folders[topic]}a.txt`];
    if (!isWithin(name, mirrored) || model.isAlone) return;
    await this.write(topic, { at: "home", isNew: false });
    await this.mirror("home");
    await this.#stop(rented, { isKilled: false });
    const [actor, text] = [this.#ownerAt("home"), model.newText({ isLarge: false })];
    const { isOk } = await hurry(
      "a change ends",
      change === "edit" ? uploads.dav(actor, { name, text }) : actor.ring("delete", name, "--yes"),
    );
    if (isOk && change === "edit") model.write(name, { text, copy: "due" });
    else if (isOk) model.remove(name, "due");
    await this.#stop(home, { isKilled: false });
    await rented.start();
    model.isAlone = true;
    await this.#letMeet();
    await this.#runMirror("rented");
    await this.#endFaults();
  }

  async stopOrStartHome({ isKilled }: { readonly isKilled: boolean }): Promise<void> {
    const { home } = this.#options;
    this.#recordsAtStop = this.#records;
    if (home.isRunning) await this.#stop(home, { isKilled });
    else await home.start();
    [this.#model.isAlone, this.#model.isForgotten] = [!home.isRunning, false];
    await this.#letMeet();
  }

  async restartRented(): Promise<void> {
    const { rented } = this.#options;
    await this.#stop(rented, { isKilled: true });
    await rented.start();
    await this.#letMeet();
  }

  async beginOrEndShortage(): Promise<void> {
    const { rented, home: holder, cause } = this.#options;
    this.#shortage?.[Symbol.dispose]();
    this.#shortage = this.#shortage === undefined ? new Shortage(rented, { cause, holder }) : undefined;
    for (const { text, copy } of this.#model.files.values()) if (copy === "due") this.#shortage?.withhold(text);
    if (this.#has("disk")) {
      for (const [name, { text }] of this.#model.trash) this.#model.trash.set(name, { text, copy: "either" });
    }
    await this.#letMeet();
  }

  /** Forgets the server at home, which gives up its files. It may still return. */
  async forget(): Promise<void> {
    if (this.#model.outcomeFor([...this.#model.files]) !== "fails" || this.#model.isForgotten) return;
    await hurry("ring forget ends", this.#ownerAt("rented").ring("forget", this.#options.home.id));
    this.#model.isForgotten = true;
    this.#deletion = undefined;
    await passTime(pausesMs.list);
  }

  /** Ends all faults. Then both servers and the laptop have to have every file. */
  async heal(): Promise<void> {
    await this.#endFaults();
    await this.mirror("rented");
    await this.check("home");
  }

  /** Compares all answers of a server with the model. */
  async check(at: Place): Promise<void> {
    const server = this.#options[at];
    const actor = new Actor({ id: 0, server, person: server.owner, transcript: [] });
    const guestOf = (name: string) => this.#guestOf(name);
    const model = this.#model;
    const read = () => readAll(actor, { model, isStalled: this.#has("catchUp"), guestOf });
    const found = await read();
    // The body of a refused write may stay on the disk for a while. A lone server then stores the file when it is read.
    const late = model.isAlone && this.#has("reserve")
      ? [...model.files].filter(([name, { copy }]) => copy === "due" && this.#isNewest(name, server.store.look(name)))
      : [];
    for (const [, { text }] of late) model.noteMayHave(text);
    this.found.push(...late.length === 0 ? found : [...found.filter(([rule]) => rule === "current"), ...await read()]);
  }

  /** Lets the next check read the due files of a folder in a broken catch-up. That stores them. */
  allowReads(topic: Topic): void {
    this.#allowFetches(this.#model.filesAt(this.#folders[topic]).map(([, file]) => file));
  }

  [Symbol.dispose](): void {
    this.#shortage?.[Symbol.dispose]();
  }

  /** Runs the mirror until it says that it is equal, or has had enough time. Returns its output. */
  async #runMirror(at: Place): Promise<string> {
    const [actor, end] = [this.#ownerAt(at), Date.now() + limitsMs.mirror];
    const words = ["mirror", this.#options.laptop, "--to", mirrored, "--private"];
    const running = actor.start(words);
    await waitUntil("the mirror rests", () => running.output.includes("equal with the ring") || Date.now() > end)
      .finally(() => running.interrupt());
    const { text } = await hurry("the mirror ends", actor.finish(words, running));
    await passTime(pausesMs.write);
    return text;
  }

  /**
   * The rented server has to store each missing file of the laptop that fits beside its reserve, with the record that it
   * had at home. `onDisk` has the texts that it had before.
   */
  #checkMissingOfLaptop(onDisk: ReadonlySet<string>): void {
    const [model, local] = [this.#model, this.#filesOfLaptop()];
    const held = model.filesAt(mirrored).filter(([name, { text, copy }]) => copy === "due" && local.get(name) === text);
    for (const [name, { text }] of held) {
      const stored = this.#options.rented.store.look(name);
      if (this.#has("reserve") && !onDisk.has(text)) {
        if (this.#isNewest(name, stored)) this.found.push(["dueMirrors", `the missing ${name} has taken the reserve`]);
        continue;
      }
      model.noteMayHave(text);
      if (this.#has("disk")) continue;
      if (!this.#isNewest(name, stored)) this.found.push(["dueMirrors", `the laptop has ${name}, which stays missing`]);
      else if (stored?.stamp === this.#recordsAtStop.get(name)?.stamp) model.write(name, { text, copy: "stored" });
      else this.found.push(["dueMirrors", `the laptop has uploaded the missing ${name} as an edit`]);
    }
  }

  async #endFaults(): Promise<void> {
    if (this.#shortage !== undefined) await this.beginOrEndShortage();
    if (this.#model.isAlone) await this.stopOrStartHome({ isKilled: false });
  }

  /** Each file has to come back with its last content, or stay deleted while the command fails. */
  async #bringBack(names: readonly string[], words: readonly string[]): Promise<void> {
    const model = this.#model;
    if (model.isForgotten) return;
    const files = [...model.trash].filter(([name]) => names.includes(name));
    const before = this.#records;
    this.#allowFetches(files.map(([, file]) => file));
    let { isOk, text } = await this.#change("rented", (actor) => actor.ring(...words));
    // Each server has its own trash. The command names the one that has more files, and the owner asks that.
    const mayLack = !model.isAlone && files.some(([, { copy }]) => copy !== "stored");
    if (mayLack && !this.#has("catchUp") && text.includes("more deleted file")) {
      ({ isOk, text } = await this.#change("home", (actor) => actor.ring(...words)));
    }
    const written = this.#namesWrittenSince(before);
    for (const [name, file] of files) {
      if (written.includes(name)) model.write(name, { ...file, copy: this.#copyAfterFetch(file) });
      else if (model.outcomeFor(files) === "works") this.found.push(["unaffected", `${name} stays deleted: ${text}`]);
      else if (isOk && words[0] === "undo") this.found.push(["dueUndo", `the undo succeeds without ${name}`]);
    }
    this.#checkWrites(before, "dueUndo");
  }

  /** Makes a change at a server. In a broken catch-up, the rented server is off during a change at home. */
  async #change(at: Place, act: (actor: Actor) => Promise<Result>): Promise<Result> {
    const { rented } = this.#options;
    const isMissed = at === "home" && this.#has("catchUp");
    if (isMissed) await this.#stop(rented, { isKilled: false });
    const result = await hurry("a change ends", act(this.#ownerAt(at)));
    if (isMissed) await rented.start().then(() => this.#whenMet());
    await passTime(isMissed ? pausesMs.list : pausesMs.write);
    this.#deletion = undefined;
    return result;
  }

  async #stop(server: Server, how: { readonly isKilled: boolean }): Promise<void> {
    await server.stop(how);
    this.#shortage?.endFetches();
  }

  /** Waits until the servers have listed their files. Without a shortage, the rented one has to fetch them all. */
  async #letMeet(): Promise<void> {
    const [model, { rented }] = [this.#model, this.#options];
    if (!model.isAlone) await this.#whenMet();
    await passTime(model.isAlone ? pausesMs.death : pausesMs.list);
    if (model.isAlone || this.#shortage !== undefined || this.hasEnded) return;
    const lacking = () => [...model.files.keys()].filter((name) => !this.#isNewest(name, rented.store.look(name)));
    const end = Date.now() + limitsMs.catchUp;
    while (lacking().length > 0 && Date.now() < end) await passTime(pausesMs.list);
    if (lacking().length > 0) this.found.push(["current", `${rented.name} has room, and still lacks ${lacking()}`]);
    await passTime(pausesMs.list);
    model.noteCaughtUp();
  }

  async #whenMet(): Promise<void> {
    for (const server of this.#options.ring.live) {
      await waitUntil(`${server.name} sees the other server`, async () => {
        const { members = [] } = await hurry("the status ends", server.ask(server.owner, (one) => one.status())) ?? {};
        return members.filter(isLive).length === 2;
      });
    }
  }

  #guestOf(name: string): Person {
    return this.#guests.get(name.slice(0, name.indexOf("/") + 1)) ?? visitors.stranger;
  }

  #has(cause: Cause): boolean {
    return this.#shortage !== undefined && this.#options.cause === cause;
  }

  /** Lets files arrive in a broken catch-up, if home is on: a read or a command would wait for them. */
  #allowFetches(files: readonly KnownFile[]): void {
    if (this.#model.isAlone || !this.#has("catchUp")) return;
    for (const { text } of files) {
      this.#shortage?.allow(text);
      this.#model.noteMayHave(text);
    }
  }

  /** The copy of a file that a successful command has written with the content of `file`. */
  #copyAfterFetch({ copy }: KnownFile): Copy {
    if (copy === "stored" || this.#model.isAlone || this.#shortage === undefined) return "stored";
    return this.#has("disk") ? copy : "either";
  }

  /** The newest records of the private files on the running servers. They show what a command has written. */
  get #records(): ReadonlyMap<string, FileRecord | undefined> {
    const { ring } = this.#options;
    const records = ring.live.flatMap(({ store }) =>
      topFolders.flatMap((prefix) => store.scan({ prefix, limit: 1000, tombstones: true }))
    );
    return new Map(records.map(({ name }) => [name, newestIn(ring, name)]));
  }

  #namesWrittenSince(before: ReadonlyMap<string, FileRecord | undefined>): string[] {
    return [...this.#records].flatMap(([name, record]) => record?.stamp === before.get(name)?.stamp ? [] : name);
  }

  /** All that was written since `before` has to agree with the model. */
  #checkWrites(before: ReadonlyMap<string, FileRecord | undefined>, rule: DueRule): void {
    for (const name of this.#namesWrittenSince(before)) {
      if (!name.endsWith(".txt") || this.#isNewest(name, newestIn(this.#options.ring, name))) continue;
      const [right = "no file"] = labelsIn(this.#model.files.get(name)?.text ?? "");
      this.found.push([rule, `${name} was written, and is not ${right}`]);
    }
  }

  #isNewest(name: string, record: FileRecord | undefined): boolean {
    const file = this.#model.files.get(name);
    return (record?.deleted ? undefined : record?.sha256) === (file && sha256Of(file.text));
  }

  /** The texts on the laptop, by their names in the ring. */
  #filesOfLaptop(): ReadonlyMap<string, string> {
    const { laptop } = this.#options;
    const paths = readdirSync(laptop, { recursive: true, encoding: "utf8" }).filter((path) => /^\w.*\.txt$/.test(path));
    return new Map(paths.map((path) => [mirrored + path, Deno.readTextFileSync(laptop + path)]));
  }

  /** The names whose files on the laptop differ from the model. */
  #differencesOfLaptop(): string[] {
    const local = this.#filesOfLaptop();
    const names = new Set([...local.keys(), ...this.#model.filesAt(mirrored).map(([name]) => name)]);
    return [...names].filter((name) => local.get(name) !== this.#model.files.get(name)?.text);
  }

  /** The writes of one program within ten seconds are one command. So each actor is another program. */
  #ownerAt(at: Place): Actor {
    const { actor, [at]: server } = this.#options;
    return actor.with({ id: ++this.#count, server, person: server.owner });
  }
}
