/**
 * Plays one history: random steps of an owner and of guests, at real servers with real stores, with all rules checked
 * after each step.
 *
 * 1. A kind of step (`steps/`) chooses plain data (`script.ts`) from the state of the model, or a script has them.
 * 2. The kind plans the step: what it should do, and how to do it. An actor (`actor.ts`) runs the real command in this
 *    process, or sends the request over loopback.
 * 3. A view (`view.ts`) reads which files the ring has now, and who can read them.
 * 4. The model (`model.ts`) follows, and works out who may read each version.
 * 5. Everybody asks for the names that the step has touched, at every door (`doors.ts`). After a step that can affect
 *    all files, and after the last one, they ask for all names.
 * 6. The rules (`rules.ts`) compare all this. The first step with a finding ends the history.
 *
 * In a history with mirrors, three machines take steps of their own between these (`mirrors/`), and nobody tries the
 * doors.
 *
 * To save time, the requests of 3 and 5 need no socket (`web_service.ts`), and the product takes `shortcuts.ts`.
 * Its clock (`clock.ts`) stands still while the process does, so a busy machine causes no timeouts.
 *
 * A seed fixes the choices, but not the order of events within a server, its IDs or the time of day. So a history
 * repeats exactly unless its result depends on a race.
 */
import { Random } from "../../lib/simulator/random.ts";
import { Actor } from "./actor.ts";
import { findWrongReports } from "./backup_reports.ts";
import { tryBrowsers } from "./browsers.ts";
import { hurry, resetClock, skip, withDeadline } from "./clock.ts";
import { type ComputerVisit, tryComputers } from "./computers.ts";
import { historiesFolder } from "./disk.ts";
import { isShadowed, type Sent, type Sightings, tryDoors } from "./doors.ts";
import { foretoldKinds } from "./dry_runs.ts";
import type { Exception } from "./exceptions.ts";
import { onFullDisks } from "./full_disk.ts";
import { KeptContents } from "./kept_contents.ts";
import { KeptPasswords } from "./kept_passwords.ts";
import { followLinks } from "./links.ts";
import { chooseMirrorSetup, MirrorDice } from "./mirrors/dice.ts";
import { Machines } from "./mirrors/machines.ts";
import { machineKinds, planBesideMirrors } from "./mirrors/steps.ts";
import { type Intent, Model } from "./model.ts";
import { contentsIn, isLarge, isWithin, passwordIn, site } from "./names.ts";
import { type Person, visitors } from "./people.ts";
import { pictureDoor } from "./photos.ts";
import { RingPrivacy } from "./ring_privacy.ts";
import { check, type Evidence } from "./rules.ts";
import {
  type Finding,
  littleRoomBytes,
  type Played,
  type Script,
  type Seeded,
  type Setup,
  type Step,
} from "./script.ts";
import { Ring, type Server } from "./servers.ts";
import { StatusModel } from "./status_model.ts";
import { builtSites } from "./steps/built_sites.ts";
import { rollbacks } from "./steps/rollbacks.ts";
import { splitDeploys } from "./steps/split_deploys.ts";
import { deploysAndFaults } from "./steps/deploys_and_faults.ts";
import { dueFiles } from "./steps/due_files.ts";
import { kinds } from "./steps/kinds.ts";
import { mount } from "./steps/servers.ts";
import { type ByGuest, Dice, NoChoice, type Plan, type Scene } from "./steps/step.ts";
import { Transfers } from "./transfers.ts";
import { truthAfter } from "./usual_troubles.ts";
import { changedNames, look, storeBucket, type View } from "./view.ts";

/** The names for which all doors are tried after a step. */
type Doors = "all" | "touched" | "none";

/** The time between two steps, in milliseconds: each has times and an ID of its own. */
const pauseMs = 10;

/** How many guests try the doors: the newest ones. */
const guestsMax = 2;

/** How many choices a step may take until one makes sense. */
const choicesMax = 1000;

/** Plays the history of a seed. */
export async function playSeed({ seed, steps, isQuick, hasMirrors, isLarge }: Seeded): Promise<Played> {
  const random = new Random(`${hasMirrors ? "mirrors" : "history"} ${seed}`);
  const ring = withSiteFolder(hasMirrors ? chooseMirrorSetup(random) : chooseSetup(random), random.fork("site"));
  const setup: Setup = {
    ...ring,
    ...(ring.servers > 1 && random.fork("hidden").chance(0.5) && { hasHidden: true }),
    ...(!hasMirrors && random.fork("webhook").chance(0.25) && { hasWebhook: true }),
    ...chooseLargeFiles(random.fork("large files"), isLarge ? 1 : 0.25),
  };
  await using history = await History.start(setup);
  const { model, machines } = history;
  const dice = machines === undefined
    ? new Dice(random, model, setup)
    : new MirrorDice(random, { model, setup, machines, steps });
  for (let tries = 0; history.length < steps && history.holds && tries < choicesMax; tries++) {
    dice.id = history.length + 1;
    const step = dice instanceof MirrorDice ? dice.chooseStep() : chooseStep(dice);
    if (step !== undefined) {
      dice.noteStep(step);
      await history.play(step, dice.id === steps ? "all" : isQuick ? "none" : "touched");
    }
  }
  return history.played;
}

/** Plays the deploys of a seed: between faults, by two deployers, on three sides of a partition, and amid purges. */
export async function playDeploys({ seed }: Seeded): Promise<Played> {
  const setup = { servers: 1 };
  await using history = await History.start(setup);
  const dice = new Dice(new Random(`deploys ${seed}`), history.model, setup);
  await history.play({ id: 1, do: "deploysAndFaults", ...deploysAndFaults.choose(dice) }, "none");
  if (history.holds) {
    await history.play({ id: 2, do: "builtSites", ...builtSites.choose(dice) }, "none");
  }
  if (history.holds) {
    await history.play({ id: 3, do: "splitDeploys", ...splitDeploys.choose(dice) }, "none");
  }
  if (history.holds) await history.play({ id: 4, do: "rollbacks", ...rollbacks.choose(dice) }, "none");
  if (history.holds) {
    const name = dice.pick(["takenDisk", "takenDisk", "killedCatchUp", "wrongClock"]);
    await history.play({ id: 5, do: name, ...kinds.get(name)?.choose(dice) }, "none");
  }
  return history.played;
}

/** Plays only the step of a seed in which a server lacks private files. */
export async function playDueFiles({ seed }: Seeded): Promise<Played> {
  const setup = { servers: 1 };
  await using history = await History.start(setup);
  const dice = new Dice(new Random(`due ${seed}`), history.model, setup);
  await history.play({ id: 1, do: "dueFiles", ...dueFiles.choose(dice) }, "none");
  return history.played;
}

/** Plays a script again. Leaves out the steps that make no sense in their state. */
export async function replay({ setup, steps }: Script, { isQuick = false } = {}): Promise<Played> {
  await using history = await History.start(setup);
  for (const step of steps) {
    if (history.holds) {
      await history.play(step, step === steps.at(-1) ? "all" : isQuick ? "none" : "touched");
    }
  }
  return history.played;
}

function chooseSetup(random: Random): Setup {
  return {
    servers: random.chance(0.2) ? 2 : 1,
    ...(random.chance(0.1) && { isPrivate: true }),
    ...(random.chance(0.08) && { hasDomain: true }),
    ...(random.chance(0.12) && { hasMount: true }),
    ...(random.chance(0.1) && { hasLittleRoom: true }),
    ...(random.fork("page").chance(0.5) && { hasSeparatePage: true }),
    ...(random.fork("last copies").chance(0.5) && { evictsLastCopies: true }),
  };
}

/** Gives half of all rings a site folder. Private mirrors need a folder outside it. */
function withSiteFolder(setup: Setup, random: Random): Setup {
  if (!random.chance(0.5)) return setup;
  const { isPrivate: _, ...rest } = setup;
  const folder = setup.mirrors === "private" ? "bbb/" : site.folder;
  return { ...rest, site: folder, ...(random.chance(0.5) && { isSiteDefault: true }) };
}

function chooseLargeFiles(random: Random, share: number): Pick<Setup, "hasLargeFiles" | "hasBreaks"> {
  if (!random.chance(share)) return {};
  return { hasLargeFiles: true, ...(random.chance(0.5) && { hasBreaks: true }) };
}

/** Chooses a step; `undefined` if the kind that it has chosen has nothing to act on. */
function chooseStep(dice: Dice): Step | undefined {
  const name = dueKind(dice) ??
    dice.weighted(
      [...kinds].filter(([name]) => isPossible(name, dice)).map(([name, { weight }]) => ({
        name,
        weight,
      })),
    ).name;
  try {
    const at = dice.setup.servers > 1 && dice.chance(0.5) && { at: 1 };
    return {
      id: dice.id,
      do: name,
      ...at,
      ...(foretoldKinds.has(name) && { triesFirst: true }),
      ...kinds.get(name)?.choose(dice),
    };
  } catch (error) {
    if (!(error instanceof NoChoice)) throw error;
    return undefined;
  }
}

/** Whether a history has a kind of step. Some kinds only test the messages. */
function isPossible(kind: string, dice: Dice): boolean {
  if (["reboot", "idle"].includes(kind)) return dice.setup.hasWebhook === true;
  return !mayLack(kind) || !dice.lacks(kind);
}

/** Whether a history may lack a kind of step. The others begin a history, or complete another step. */
function mayLack(kind: string): boolean {
  return !["put", "publish", "recover", "comeBack", "add", "resume"].includes(kind);
}

/**
 * The kind of step that a history needs now to stay interesting: it has files, some of them protected, and uses its
 * past.
 */
function dueKind(dice: Dice): string | undefined {
  const { model } = dice;
  if (model.files.size < 3 && dice.chance(dice.id <= 3 ? 1 : 0.3)) return "put";
  // These steps forget something. That shows only when the past is brought back.
  const hasForgotten = ["gc", "purge", "wait"].includes(model.steps.get(dice.id - 1)?.do ?? "");
  if (hasForgotten && dice.chance(0.4)) return dice.pick(["undo", "restore", "revert"]);
  const last = model.steps.get(dice.id - 1)?.do ?? "";
  // These steps leave something on the disk that a purge has to remove: a picture, a version, or the base of a
  // difference.
  if (["lookAt", "delete", "putLarge"].includes(last) && dice.chance(0.2)) return "purge";
  if (dice.setup.hasLargeFiles && ["move", "copy"].includes(last) && dice.chance(0.3)) {
    return "putLarge";
  }
  // Versions of large files are lost most easily: to a full disk, to damage, or on their way to a new server.
  if (model.ended.filter(({ content }) => isLarge(content)).length > 1 && dice.chance(0.08)) {
    return dice.pick(["overfill", "squeeze", "damage", "newServer"]);
  }
  // Few histories have a link that writes, and fewer a file from it.
  if (last === "key" && dice.chance(0.3)) return "guess";
  if (dice.setup.hasLargeFiles && dice.chance(0.1)) return dice.pick(["putLarge", "getLarge"]);
  const { kind, bytes } = model.guests.get(dice.id - 1)?.grant ?? {};
  const isForUploads = kind === "add" || kind === "album" || bytes !== undefined;
  if (isForUploads && dice.chance(0.9)) return "upload";
  if (last === "link" && dice.chance(0.7)) return "guestPut";
  if (last === "guestPut" && dice.chance(0.5)) return dice.pick(["guestPut", "promote"]);
  const { isPrivate, published } = model.privacy;
  if (isPrivate && published.length === 0 && dice.chance(0.3)) return "public";
  if (isPrivate && last === "public" && dice.chance(0.4)) return dice.pick(["move", "move", "delete"]);
  const isAllPublic = model.files.values().every((file) => model.readersOf(file).has("stranger"));
  return isAllPublic && dice.chance(0.3) ? dice.oneOf("private", "private", "password") : undefined;
}

/** One history, from the start of its servers to their end. */
class History implements AsyncDisposable {
  readonly model: Model;
  readonly machines: Machines | undefined;
  readonly #setup: Setup;
  readonly #ring: Ring;
  readonly #kept: KeptContents;
  readonly #passwords = new KeptPasswords();
  readonly #status: StatusModel;
  readonly #store: Server | undefined;
  readonly #resources: AsyncDisposableStack;
  readonly #steps: Step[] = [];
  readonly #refused: number[] = [];
  readonly #transcript: string[] = [];
  #findings: readonly Finding[] = [];
  /** The sightings at servers that were catching up during the step. */
  readonly #early: Sightings[] = [];
  readonly #earlyComputers: ComputerVisit[] = [];
  #view: View = {
    files: new Map(),
    stored: [],
    leftovers: [],
    commands: new Map(),
    marks: { closed: new Set(), opened: new Set() },
    markedFolders: new Set(),
    published: new Set(),
  };

  private constructor(setup: Setup, parts: { ring: Ring; store: Server | undefined; resources: AsyncDisposableStack }) {
    this.model = new Model(setup);
    this.#setup = setup;
    this.#kept = new KeptContents(setup);
    [this.#ring, this.#store, this.#resources] = [parts.ring, parts.store, parts.resources];
    this.#status = new StatusModel(parts.ring, this.#transcript);
    this.machines = setup.mirrors &&
      this.#resources.use(new Machines(setup.mirrors, { ...parts, transcript: this.#transcript }));
  }

  /** Starts the servers in a new folder, which also becomes the current folder and the home of the commands. */
  static async start(setup: Setup): Promise<History> {
    await using resources = new AsyncDisposableStack();
    const folder = enterNewFolder(resources);
    resetClock();
    const store = setup.hasMount && resources.use(await Ring.start({ servers: 1 })).at(0);
    const ring = resources.use(await Ring.start(setup, folder));
    const transcript = [describe(setup)];
    if (store !== undefined) {
      await store.sendS3(store.owner, { method: "PUT", name: storeBucket.slice(0, -1) });
      const server = ring.at(0);
      const actor = new Actor({ id: 0, server, person: server.owner, transcript });
      const { isOk, text } = await mount({ actor, store });
      if (!isOk) throw new Error(`Cannot mount the bucket: ${text}`);
    }
    const history = new History(setup, { ring, store, resources: resources.move() });
    history.#transcript.push(...transcript);
    return history;
  }

  /** How many steps were played. */
  get length(): number {
    return this.#steps.length;
  }

  get holds(): boolean {
    return this.#findings.length === 0;
  }

  get played(): Played {
    return {
      script: { setup: this.#setup, steps: this.#steps },
      transcript: this.#transcript,
      findings: this.#findings,
      refused: this.#refused,
    };
  }

  /** Plays a step and checks the rules, unless the step makes no sense now. */
  async play(step: Step & ByGuest, doors: Doors): Promise<void> {
    const server = this.#ring.at(step.at ?? 0);
    const person = step.by === undefined ? server.owner : this.model.guests.get(step.by);
    const kind = kinds.get(step.do);
    if (kind === undefined && !machineKinds.has(step.do)) {
      throw new Error(`There is no kind of step "${step.do}"`);
    }
    if (person === undefined) return;
    const { machines } = this;
    const scene = this.#sceneFor(step, { server, person });
    const planned = machines ? planBesideMirrors(step, { ...scene, machines }) : kind?.plan(step, scene);
    if (planned === undefined) return;
    const mayBeRefused = this.#passwords.findObstacle(planned, this.model) !== undefined;
    // This step waits until the ring has the change of its mirror.
    if (mayBeRefused && step.do === "mirror") return;
    const plan = onFullDisks({ ...planned, ...(mayBeRefused && { mustSucceed: false }) }, { step, scene });
    this.#steps.push(step);
    try {
      for (let part = 0; part === 0 || (this.holds && plan.continues?.()); part++) {
        // Later steps can refer to each part, as to 7.001.
        const id = step.id + part / 1000;
        const running = this.#run(step, { id, plan, person, doors: machines ? "none" : doors });
        this.#findings = check(await withDeadline("the step ends", running));
      }
    } catch (error) {
      const text = error instanceof Error ? error.stack ?? error.message : String(error);
      const crashes = this.#ring.servers.flatMap((server) => server.crashes);
      // A server that has ended is the probable cause.
      this.#findings = [...crashes, text].map((text) => ({ rule: "crash", text }));
    }
  }

  #sceneFor({ id, triesFirst }: Step, { server, person }: { server: Server; person: Person }): Scene {
    const { model } = this;
    return {
      setup: this.#setup,
      ring: this.#ring,
      store: this.#store,
      model,
      files: model.files,
      view: this.#view,
      actor: new Actor({ id, server, person, triesFirst, transcript: this.#transcript }),
      tryDoorsEarly: (server) => this.#tryDoorsEarly(server, id),
    };
  }

  async #tryDoorsEarly(server: Server, turn: number): Promise<void> {
    // It may not know the site folder yet. Then the site's address has the ring's names, so one path can mean two
    // files.
    const { site } = this.model.privacy;
    const known = this.#knownNames;
    const names = known.filter((name) =>
      !isShadowed(name, this.model) &&
      !(site && isWithin(name, site) && [name.slice(site.length), site + name].some((one) => known.includes(one)))
    );
    const people = this.#peopleAt(server);
    const round = { server, model: this.model, setup: this.#setup, turn, people, names };
    const { sent, listed } = await hurry("all doors are tried", tryDoors(round));
    const visits = await hurry("computers try", tryComputers([server], { model: this.model, withInvitation: true }));
    this.#earlyComputers.push(...visits.filter(({ computer }) => computer.hasEnded));
    // A key that this server did not know yet has to connect again.
    await server.disconnect();
    const early = ({ door }: { door: string }) => `${door} of ${server.name}, which is catching up`;
    const exceptionFor = ({ answer }: Sent): Exception | undefined => answer?.status === 401 ? "catchingUp" : undefined;
    this.#early.push({
      sent: sent.map((one) => ({
        ...one,
        door: one.door === pictureDoor ? one.door : early(one),
        // It never says that a file is missing, and a content that it sends is the newest one.
        isExact: (one.door === "GET" && one.person.grant === undefined && exceptionFor(one) === undefined) ||
          (one.isExact && one.contents.length > 0 && (one.answer?.status ?? 200) < 300),
      })),
      // It may refuse a list, but sends no part of one. Until it has a key, it takes its user for a visitor, who
      // gets the list of the public files in a ring without a site folder.
      listed: listed.map((one) => ({
        ...one,
        door: early(one),
        ...((one.names.length === 0 || (site === undefined && one.person.grant !== undefined)) &&
          { covers: () => false }),
      })),
    });
  }

  /** Carries out a plan, lets the model follow, and collects the evidence. */
  async #run(
    step: Step,
    { id, plan, person, doors }: { id: number; plan: Plan; person: Person; doors: Doors },
  ): Promise<Evidence> {
    const { model } = this;
    const [before, filesBefore] = [this.#view, model.files];
    skip(pauseMs);
    const time = Date.now();
    skip(pauseMs);
    const transfers = this.#setup.hasBreaks && new Transfers({ breaks: true });
    const result = await plan.run().finally(() => transfers?.[Symbol.dispose]());
    if (!result.isOk) this.#refused.push(step.id);
    const views = new Map<string, View>();
    // A large body that has just arrived from another server, with a mirror's refused PUT, or with an upload of a file
    // that the ring had already, is kept for five minutes, in case a record needs it.
    const keepsBodies = this.#setup.servers > 1 || this.machines !== undefined ||
      model.steps.values().some((past) => past.do === "upload" && past.command === undefined);
    const purged = [...model.ended, ...model.files.values()].filter(({ name, isPurged }) =>
      (plan.purges ? isWithin(name, plan.purges) : plan.purgedNames?.includes(name)) && !isPurged
    ).map(({ content }) => content).filter((content) => !keepsBodies || !content.startsWith("large"));
    for (const server of this.#ring.live) {
      // With little room, compaction decides which versions stay.
      if (purged.length > 0 || this.#setup.hasLittleRoom) await server.finishCompaction();
      views.set(server.name, await look(server, { store: this.#store, purged }));
    }
    const [after = before] = views.values();
    this.#view = after;
    const { writes = [], otherWrites = [], alternatives = [], route, removes, mayClose, isByMirror = false } = plan;
    const kind = isByMirror ? "mirror" : step.do;
    const isClosed = this.#ring.takeFlaggedStart() && !model.privacy.isPrivate;
    const closing: Intent = isClosed ? { privacy: RingPrivacy.closed } : {};
    const chosen = result.privacy && { privacy: result.privacy };
    const tried = { writes, otherWrites, alternatives, route, removes, mayClose };
    const done: Intent = { ...result.isOk ? plan : tried, ...chosen, ...closing };
    const [rulesBefore, privacyBefore, madeBefore] = [model.rules, model.privacy, model.folders.made];
    model.apply(done, { before, after, person, kind, isOk: result.isOk });
    const intent = { ...plan, ...closing };
    // A guest who deletes the shared folder has had the right to do that.
    const acting = { ...person };
    const wrongLinks = await followLinks({
      step,
      person,
      intent: plan,
      isOk: result.isOk,
      before,
      after,
      model,
      madeBefore,
      server: this.#ring.at(step.id),
      ring: this.#ring,
    });
    const changed = changedNames(before, after);
    const written = [...after.commands].flatMap(([stamp, command]) => before.commands.has(stamp) ? [] : command);
    const commands = new Set(written).difference(new Set(plan.joins ? [] : before.commands.values()));
    // A request that is repeated within ten seconds continues its command, which then belongs to no single step.
    const continued = [...model.steps].filter(([, { command = "" }]) => commands.has(command));
    const isJoined = plan.joins !== undefined && before.commands.values().some((command) => commands.has(command));
    for (const [id, past] of continued) model.steps.set(id, { ...past, command: undefined });
    const isOneCommand = commands.size === 1 && changed.length > 0 && writes.length > 0 &&
      !plan.otherWrites && !plan.purges && !plan.hasSeveralCommands && continued.length === 0 && !isJoined;
    model.steps.set(id, {
      intent: plan,
      time,
      before: filesBefore,
      after: model.files,
      viewBefore: before,
      do: kind,
      by: person.name,
      isOk: result.isOk,
      command: isOneCommand ? [...commands][0] : undefined,
    });
    const hasNewRule = (done.privacy ?? done.opens ?? done.closes ?? done.purges ?? done.purgedNames) !== undefined ||
      rulesBefore.closed.symmetricDifference(model.rules.closed).size > 0;
    if (changed.length > 0 || hasNewRule) model.lastChange = id;
    const names = this.#knownNames.filter((name) =>
      doors === "all" || plan.affectsAll || model.privacy !== privacyBefore ||
      changed.includes(name) || (done.purges !== undefined && isWithin(name, done.purges)) ||
      plan.touches?.includes(name) ||
      rulesBefore.readersAt(name).size !== model.rules.readersAt(name).size
    );
    const { sent, listed } = doors === "none"
      ? { sent: [], listed: [] }
      : await this.#tryDoors(step, { ...plan, names });
    const early = this.#early.splice(0);
    const heard = plan.listener === undefined
      ? []
      : [{ person: plan.listener, door: "events", names: result.heard ?? [], covers: () => false }];
    const read = plan.reads === undefined
      ? []
      : [{ ...plan.reads, door: "the step", contents: contentsIn(result.text), isExact: false }];
    return {
      setup: this.#setup,
      person: acting,
      intent,
      result,
      before,
      after,
      model,
      views,
      sent: [...early.flatMap(({ sent }) => sent), ...sent, ...read],
      listed: [...early.flatMap(({ listed }) => listed), ...listed, ...heard],
      wrongLinks,
      lostPasswords: this.#passwords.follow(model, {
        earlier: { files: filesBefore, rules: rulesBefore, privacy: privacyBefore },
        view: before,
        kind: step.do,
        writes,
      }),
      givenUp: this.#kept.follow({
        model,
        result,
        views,
        written: [...writes, ...otherWrites].flatMap(({ content }) => content ?? []),
      }),
      // A full ring cannot store a report.
      wrongReports: this.#setup.hasLittleRoom ? [] : await findWrongReports(this.#ring.at(step.id), model),
      // The steps of machines have many parts, and seldom concern a server.
      wrongStatus: machineKinds.has(step.do) && this.#ring.webhook === undefined ? [] : await this.#status.follow(
        () => truthAfter({ setup: this.#setup, ring: this.#ring, model, views }),
        { asked: [this.#ring.at(step.id)], lastedMs: plan.lastsMs ?? 0 },
      ),
      mirrors: this.machines?.follow({ before, after, views: views.values(), isByMirror }),
      visits: await tryBrowsers(this.#ring.live, model),
      computerVisits: [
        ...this.#earlyComputers.splice(0),
        ...await tryComputers(this.#ring.live, { model, withInvitation: step.do === "forget" }),
      ],
      crashes: this.#ring.servers.flatMap(({ crashes }) => crashes),
    };
  }

  #tryDoors(step: Step, { names, guest }: Plan & { names: string[] }): Promise<Sightings> {
    const { model } = this;
    // Mostly not the server that has got the step.
    const server = this.#ring.at((step.at ?? 0) + Math.sign(step.id % 3));
    const place = { server, model, setup: this.#setup, turn: step.id };
    const changed = model.guests.get(guest ?? -1);
    if (changed !== undefined && names.length === 0) {
      return tryDoors({ ...place, people: [changed], names: this.#knownNames });
    }
    return tryDoors({ ...place, people: this.#peopleAt(server), names });
  }

  /** The people who try the doors. */
  #peopleAt({ owner }: Server): Person[] {
    const { model } = this;
    const members = new Set(
      model.files.values().flatMap(({ content }) => {
        const password = passwordIn(content);
        return password === undefined ? [] : [visitors[password.member]];
      }),
    );
    const guests = [...model.guests.values()].slice(-guestsMax);
    return [owner, visitors.stranger, ...members, ...guests, ...model.thief ? [model.thief] : []];
  }

  /** The names of all files, older versions and lines of previews. */
  get #knownNames(): string[] {
    const { files, ended, previews } = this.model;
    const previewed = previews.values().flatMap(({ lines }) => lines.keys());
    return [...new Set([...files.keys(), ...ended.map(({ name }) => name), ...previewed])];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

/** Makes a folder that is the current one and the home of commands, until `resources` are disposed of. */
export function enterNewFolder(resources: AsyncDisposableStack): string {
  const folder = Deno.makeTempDirSync({ prefix: "ring-history-", dir: historiesFolder });
  resources.defer(() => Deno.removeSync(folder, { recursive: true }));
  resources.adopt(Deno.cwd(), Deno.chdir);
  Deno.chdir(folder);
  Deno.env.set("HOME", folder);
  return folder;
}

/** The first line of a transcript. */
export function describe(setup: Setup): string {
  const { servers, isPrivate, hasDomain, hasLittleRoom, hasSeparatePage } = setup;
  const flags = [
    isPrivate && " --private",
    setup.site && (setup.isSiteDefault ? `, with the default site ${setup.site}` : ` --site ${setup.site}`),
    hasDomain && " --domain site.test=aaa/",
    setup.lacksCertificate && " --acme REFUSING",
    hasLittleRoom && ` --max-bytes ${littleRoomBytes}`,
    setup.evictsLastCopies && " --keep-at-least 0",
    setup.hasWebhook && " --notify URL",
    setup.hasHidden && ", all but the first with --hidden",
    !hasSeparatePage && !setup.site && "; ring login shared",
    setup.hasBreaks && "; large transfers break again and again",
  ];
  return `# ${servers} × ring server --secret-file secret${flags.filter(Boolean).join("")}`;
}
