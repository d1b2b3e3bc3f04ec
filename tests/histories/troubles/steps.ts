/** The steps of a history with troubles. A trouble stays until another step ends it, so several meet each other. */
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Random } from "../../../lib/simulator/random.ts";
import { replaceMethod } from "../../server/double.ts";
import { flipBit } from "../../storage/sample.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import type { Actor } from "../actor.ts";
import { hurry, passLongTime, passTime, waitUntil } from "../clock.ts";
import type { Stall } from "../faults.ts";
import { type Content, isLarge, textOf } from "../names.ts";
import type { Step } from "../script.ts";
import { type Server, yearMs } from "../servers.ts";
import { askHealth, describes, type StatusModel } from "../status_model.ts";
import { BackupModel } from "./backup_model.ts";
import { countedKinds } from "./counted.ts";
import { Firewall } from "./firewall.ts";
import { type Household, pathOf, texts } from "./household.ts";
import { runMirror } from "./laptop.ts";

/** The state in which a step is taken. */
export interface TroubleScene {
  readonly home: Household;
  readonly actor: Actor;
  readonly status: StatusModel;
}

/** The end of a step. */
export interface Outcome {
  /** How much time it has let pass, in milliseconds. */
  readonly lastedMs?: number;
  /** A finding of the step itself. */
  readonly wrong?: string;
}

/** One kind of step, as in `steps/step.ts`. */
export interface TroubleKind<Fields extends object = object> {
  readonly weight: number;
  choose?(random: Random): Fields;
  /** Returns a function that carries the step out; `undefined` if it makes no sense now. */
  plan(step: Fields & Step, scene: TroubleScene): (() => Promise<Outcome | void>) | undefined;
}

const serversMax = 3;

/** Notes that a trouble has changed: it is shown again if it was dismissed, and may be sent again. */
function noteWorse(text: string, { home, status }: Pick<TroubleScene, "home" | "status">): void {
  home.dismissed.delete(text);
  status.noteWorse(text);
}

function chooseStall(random: Random): { stall?: Stall } {
  return random.chance(0.5) ? { stall: random.chance(0.5) ? "records" : "bodies" } : {};
}

function stallText(stall: Stall | undefined): string {
  return stall === undefined ? "" : `; it gets no ${stall === "bodies" ? "large bodies" : stall}`;
}

const put: TroubleKind<{ readonly isLarge: boolean }> = {
  weight: 6,
  choose: (random) => ({ isLarge: random.chance(0.7) }),
  plan: ({ id, isLarge }, scene) =>
    scene.home.ring.live.some(({ faults }) => faults.stall)
      ? undefined
      : () => upload(`aaa/${id}.txt`, { ...scene, content: `${isLarge ? "large" : "text"}${id}` }),
};

async function upload(name: string, { home, actor, content }: TroubleScene & { content: Content }): Promise<void> {
  const { server } = actor;
  const body = new TextEncoder().encode(textOf(content));
  const sending = server.ask(server.owner, (client) => client.put(name, { size: body.length, body }));
  const isConfirmed = await hurry("the upload ends", sending) !== undefined;
  actor.say(`# put ${content} as ${name} at ${server.name}${isConfirmed ? "" : ": refused"}`);
  // An upload whose outcome is unknown may be stored.
  if (isConfirmed || home.ring.live.some(({ store }) => store.look(name))) home.files.set(name, content);
}

/** Stops a server, unless it is the last one. A machine that comes up without its disk starts no server. */
const stop: TroubleKind<{ readonly how: "signal" | "kill" | "disk" }> = {
  weight: 8,
  choose: (random) => ({ how: random.pick(["signal", "kill", "kill", "disk"] as const) ?? "kill" }),
  plan: ({ how }, { home, actor, actor: { server } }) =>
    home.ring.live.length < 2 ? undefined : async () => {
      actor.say(
        `# ${how === "kill" ? "kill" : "stop"} ${server.name}${how === "disk" ? ", which loses its disk" : ""}`,
      );
      await server.stop({ isKilled: how === "kill" });
      if (how === "disk") home.diskless.add(server);
    },
};

function findStartable({ ring, diskless }: Household): Server | undefined {
  return ring.servers.find((server) => !server.isRunning && !diskless.has(server));
}

/** The IDs of the live members in a server's list. */
async function listLive(asked: Server): Promise<string[]> {
  const { members = [] } = await asked.ask(asked.owner, (client) => client.status()) ?? {};
  return members.filter(({ status }) => status === "alive" || status === "joining").map(({ id }) => id);
}

/** Starts a server, and waits until the others have it in their lists as a live one. */
async function startAndMeet(server: Server, { ring }: Household): Promise<void> {
  if (!server.isRunning) await server.start();
  for (const asked of ring.live) {
    await waitUntil(`${asked.name} has met all servers`, async () => {
      const met = await listLive(asked);
      return ring.live.every(({ id }) => met.includes(id));
    });
  }
}

/** Whether another server can be started. One with a wrong clock is not let in, and lets nobody in. */
function hasRightClocks({ ring }: Household): boolean {
  return ring.servers.every(({ faults }) => faults.clockMs === 0);
}

const start: TroubleKind<{ readonly stall?: Stall }> = {
  weight: 8,
  choose: chooseStall,
  plan({ stall }, { home, actor }) {
    const server = findStartable(home);
    if (server === undefined || !hasRightClocks(home)) return undefined;
    return () => {
      actor.say(`# start ${server.name}${stallText(stall)}`);
      server.faults.stall = stall;
      return startAndMeet(server, home);
    };
  },
};

/** Stops the only running server, and starts one that was off. */
const takeTurns: TroubleKind = {
  weight: 3,
  plan(_, { home, actor, actor: { server } }) {
    const other = findStartable(home);
    if (home.ring.live.length > 1 || !other || !home.knowList.has(other) || !hasRightClocks(home)) return undefined;
    return async () => {
      actor.say(`# stop ${server.name}, and start ${other.name}`);
      home.isSplit = true;
      await server.stop();
      await startAndMeet(other, home);
    };
  },
};

const restart: TroubleKind<{ readonly isKilled: boolean; readonly isAll: boolean }> = {
  weight: 6,
  choose: (random) => ({ isKilled: random.chance(0.5), isAll: random.chance(0.4) }),
  plan: ({ isKilled, isAll }, { home, actor }) => async () => {
    const servers = isAll ? home.ring.live : [actor.server];
    actor.say(`# ${isKilled ? "kill" : "stop"} and start ${servers.map(({ name }) => name).join(", ")}`);
    for (const server of servers) await server.stop({ isKilled });
    for (const server of servers) await server.start();
    await startAndMeet(actor.server, home);
  },
};

/** Starts a new server. If a machine has lost its disk, the new server has its address. */
const join: TroubleKind<{ readonly stall?: Stall; readonly lacksNotify?: true }> = {
  weight: 5,
  choose: (random) => ({ ...chooseStall(random), ...(random.chance(0.25) && { lacksNotify: true }) }),
  plan: ({ stall, lacksNotify }, { home, home: { ring }, actor, status }) =>
    ring.servers.length >= serversMax || !hasRightClocks(home) || home.isSplit ? undefined : async () => {
      const empty = [...home.diskless].find((one) =>
        ring.servers.every((other) => other === one || other.address !== one.address)
      );
      actor.say(`# start a new server${empty ? ` at the address of ${empty.name}` : ""}${stallText(stall)}`);
      if (lacksNotify) actor.say("# it has no --notify");
      const port = Number(empty?.address.split(":")[1] ?? 0);
      await startAndMeet(await ring.startNewcomer({ stall, port, lacksNotify }), home);
      home.knowList.clear();
      for (const text of ring.servers.map(texts.unwatched)) noteWorse(text, { home, status });
    },
};

const release: TroubleKind = {
  weight: 3,
  plan(_, { home, actor }) {
    const server = home.ring.live.find(({ faults }) => faults.stall !== undefined);
    return server && (() => {
      actor.say(`# the line of ${server.name} works again`);
      return Promise.resolve(server.faults.release());
    });
  },
};

/**
 * Forgets the only server that is off. With `givesUp`, the step runs `ring forget`, which gives up the files that no other
 * server has. Otherwise it only sends the request, as the web UI does.
 */
const forget: TroubleKind<{ readonly givesUp?: boolean }> = {
  weight: 4,
  choose: (random) => ({ givesUp: random.chance(0.5) }),
  plan({ givesUp }, { home, home: { ring }, actor, status }) {
    const [server, second] = ring.servers.filter(({ isRunning }) => !isRunning);
    if (server === undefined || second !== undefined) return undefined;
    return async () => {
      // The status shows a silent server a moment before the ring takes it for dead.
      await waitUntil(
        `${server.name} is known to be off`,
        async () => !(await listLive(actor.server)).includes(server.id),
      );
      const isGivenUp = givesUp && home.isCalm;
      if (isGivenUp) {
        const { isOk, text } = await hurry("forget ends", actor.ring("forget", server.id.slice(0, 8)));
        if (!isOk) return { wrong: `ring forget fails: ${text}` };
      } else {
        actor.say(`# ${server.name} is forgotten in the web UI`);
        const asking = actor.server.ask(actor.server.owner, (client) => client.forget(server.id));
        if (await hurry("FORGET ends", asking) === undefined) return { wrong: "FORGET fails" };
        home.removedIds.push(server.id);
      }
      ring.servers.splice(ring.servers.indexOf(server), 1);
      home.rebuilt.delete(server);
      home.damaged.delete(server);
      home.hasLostNotes ||= home.isSplit;
      home.knowList.clear();
      for (const text of ring.servers.map(texts.unwatched)) noteWorse(text, { home, status });
      if (home.full?.server === server) makeSpace(home);
      const only = [...home.files.keys()].filter((name) => ring.live.every(({ store }) => !store.look(name)));
      for (const name of only) home.files.delete(name);
      if (isGivenUp) return {};
      if (home.unfinishedSources.has(server)) home.missing ??= { knownTo: new Set() };
      if (only.length === 0) return {};
      for (const { faults } of ring.live) faults.loseHeldBodies();
      const informed = ring.live.filter(({ faults }) => faults.stall !== "records");
      home.missing = { knownTo: new Set(only.some((name) => home.listed.has(name)) ? informed : []), names: only };
      noteWorse(texts.missing, { home, status });
      return {};
    };
  },
};

/** Runs `ring forget` for the servers that are forgotten already. It fails for those without missing files. */
const giveUp: TroubleKind = {
  weight: 2,
  plan: (_, { home, actor }) =>
    home.missing === undefined || !home.isWhole ? undefined : async () => {
      for (const id of home.removedIds.splice(0)) await hurry("forget ends", actor.ring("forget", id.slice(0, 8)));
      home.missing = undefined;
      return {};
    },
};

/** Damages a large file on one running server or on all, and lets a read or a VERIFY find that. */
const damage: TroubleKind<{ readonly isAll: boolean; readonly finder: "read" | "verify" }> = {
  weight: 5,
  choose: (random) => ({ isAll: random.chance(0.7), finder: random.chance(0.5) ? "read" : "verify" }),
  plan({ id, isAll, finder }, { home, actor, status }) {
    const servers = isAll ? home.ring.live : [actor.server];
    const lacked = servers.flatMap((server) => home.lackedBy(server));
    const files = [...home.files].filter(([name, content]) => isLarge(content) && !lacked.includes(name));
    const [name, content] = files[id % files.length] ?? [];
    if (name === undefined || content === undefined || !home.isCalm) return undefined;
    return async () => {
      actor.say(`# damage ${name} on ${servers.map(({ name }) => name).join(", ")}; ${finder}`);
      for (const server of servers) {
        const bytes = Deno.readFileSync(pathOf(server, content));
        flipBit(bytes);
        Deno.writeFileSync(pathOf(server, content), bytes);
        home.damaged.getOrInsertComputed(server, () => new Set()).add(name);
      }
      for (const server of servers) {
        if (finder === "verify") await hurry("verify ends", server.ask(server.owner, (client) => client.verify()));
        else await hurry("a file is read", server.download(server.owner, name));
        await server.disconnect();
      }
      if (!home.ring.live.every((server) => home.lackedBy(server).includes(name))) return;
      for (const text of servers.map(texts.lost)) {
        noteWorse(text, { home, status });
      }
    };
  },
};

/** Uploads a damaged file again, or deletes it. */
const mend: TroubleKind<{ readonly isDeleted: boolean }> = {
  weight: 3,
  choose: (random) => ({ isDeleted: random.chance(0.5) }),
  plan({ isDeleted }, scene) {
    const { home, actor, actor: { server } } = scene;
    const name = home.lackedBy(server).find((name) => home.damaged.get(server)?.has(name));
    const content = home.files.get(name ?? "");
    if (name === undefined || content === undefined || !home.isCalm) return undefined;
    return async () => {
      if (!isDeleted) await upload(name, { ...scene, content });
      else if ((await hurry("delete ends", actor.ring("delete", name))).isOk) home.files.delete(name);
    };
  },
};

/** Overwrites the header of a database. The server rebuilds it at its start. */
const breakDatabase: TroubleKind = {
  weight: 2,
  plan: (_, { home, actor, actor: { server }, status }) =>
    !home.isCalm ? undefined : async () => {
      actor.say(`# stop ${server.name}, damage its ring.db, and start it`);
      await server.stop();
      Deno.writeFileSync(
        `${server.directory}/ring.db`,
        Deno.readFileSync(`${server.directory}/ring.db`).fill(7, 0, 16),
      );
      home.rebuilt.add(server);
      noteWorse(texts.rebuilt(server), { home, status });
      await startAndMeet(server, home);
    },
};

/** Restarts a server on a full disk, and uploads a large file; or makes room on the full one. */
const fill: TroubleKind = {
  weight: 4,
  plan({ id }, scene) {
    const { home, actor, actor: { server } } = scene;
    // A disk is not full while a deleted file can give way.
    if (home.full === undefined && (!home.isCalm || server.store.storedVersionBytes > 0)) return undefined;
    return async () => {
      actor.say(`# the disk of ${home.full ? `${home.full.server.name} has room again` : `${server.name} is full`}`);
      if (home.full !== undefined) return makeSpace(home);
      await server.stop();
      home.full = { server, disk: fillDisk(server) };
      await startAndMeet(server, home);
      await upload(`aaa/${id}.txt`, { ...scene, content: `large${id}` });
    };
  },
};

/** Leaves no room for large bodies, or for the reserve, which a server gives up when its database cannot grow. */
function fillDisk({ directory }: Server): Disposable {
  Deno.removeSync(`${directory}/reserve`);
  const disk = new DisposableStack();
  disk.use(new SmallDisk(directory, { freeBytes: 0, isReported: false }));
  disk.use(replaceMethod(Deno, "openSync", (open) => (path, options) => {
    if (path !== `${directory}/reserve` || !options?.write) return open(path, options);
    throw Object.assign(new Error("No space left on device"), { code: "ENOSPC" });
  }));
  return disk;
}

function makeSpace(home: Household): void {
  home.full?.disk[Symbol.dispose]();
  home.full = undefined;
}

/** Sets a clock ten minutes back, or corrects the wrong one. */
const setClock: TroubleKind = {
  weight: 4,
  plan(_, { home, actor }) {
    const wrong = home.ring.servers.find(({ faults }) => faults.clockMs !== 0);
    if (wrong === undefined && (!home.isCalm || home.ring.live.length < 2)) return undefined;
    return async () => {
      const { name, faults } = wrong ?? actor.server;
      actor.say(`# the clock of ${name} is ${wrong ? "corrected" : "set ten minutes back"}`);
      faults.clockMs = wrong ? 0 : -600_000;
      await passTime(5000);
    };
  },
};

/** Makes a backup, always in the same folder. It fails if a file is lost. */
const backup: TroubleKind<{ readonly isByHand?: boolean }> = {
  weight: 4,
  choose: (random) => ({ isByHand: random.chance(0.4) }),
  plan: ({ isByHand }, { home, actor, status }) =>
    !home.isCalm || home.files.size === 0 ? undefined : async () => {
      const backup = home.backup ??= new BackupModel(!isByHand);
      const wasLate = backup.isLate;
      const wasDismissed = home.dismissed.has(texts.backup) && (wasLate || !backup.isExpected);
      const flags = backup.isNightly ? ["--nightly"] : [];
      const { isOk } = await hurry("the backup ends", actor.ring("backup", "nights/", "--yes", ...flags));
      backup.noteRun({ isOk, isPartial: home.lackedBy(actor.server).length > 0, wasDismissed });
      if (isOk || wasDismissed || wasLate !== backup.isLate) noteWorse(texts.backup, { home, status });
    },
};

const idle: TroubleKind<{ readonly minutes: number }> = {
  weight: 12,
  choose: (random) => ({
    minutes: random.pick([15, 15, 15, 90, 90, 90, ...[3, 3, 15, 101].map((days) => days * 24 * 60)]) ?? 15,
  }),
  plan: ({ minutes }, { home, actor, status }) => async () => {
    actor.say(`# ${minutes} minutes pass`);
    for (const server of home.ring.live) await server.disconnect();
    const wasLate = home.isBackupLate;
    // A server that catches up looks for news only half a minute after its start.
    if (!home.isCalm || home.ring.live.some((server) => home.lackedBy(server).length > 0)) await passTime(30_000);
    await passLongTime(minutes * 60_000);
    if (wasLate !== home.isBackupLate) noteWorse(texts.backup, { home, status });
    const hasty = home.ring.live.find((server) =>
      server.isBare &&
      server.store.retention.oldest > Date.now() - yearMs
    );
    if (hasty !== undefined) {
      return { wrong: `${hasty.name} has forgotten --keep-versions, and lets versions expire early` };
    }
    return { lastedMs: minutes * 60_000 };
  },
};

/** Closes the site port of a server for over five minutes, or opens the closed one. */
const switchFirewall: TroubleKind = {
  weight: 4,
  plan: (_, { home, home: { ring: { live, servers }, firewall }, actor, actor: { server } }) =>
    firewall === undefined && live.length < servers.length ? undefined : async () => {
      actor.say(`# a firewall ${firewall ? "opens" : "closes"} the site port of ${(firewall?.server ?? server).name}`);
      firewall?.[Symbol.dispose]();
      home.firewall = undefined;
      await passTime(62_000);
      if (firewall !== undefined) return;
      home.firewall = new Firewall(server, live.filter((other) => other !== server));
      await passTime(62_000);
      await passLongTime(5 * 60_000);
    },
};

/** Lets the webhook refuse messages, or accept them again. */
const switchWebhook: TroubleKind = {
  weight: 1,
  plan: (_, { home: { ring: { webhook } }, actor }) =>
    webhook && (() => {
      webhook.isDown = !webhook.isDown;
      return Promise.resolve(actor.say(`# the webhook is ${webhook.isDown ? "down" : "up"}`));
    }),
};

/** Lets the webhook refuse the messages of one server, or accept them again. */
const switchToken: TroubleKind = {
  weight: 2,
  plan: (_, { home: { ring: { webhook } }, actor }) =>
    webhook && (() => {
      webhook.expired = webhook.expired === undefined ? actor.server.name : undefined;
      return Promise.resolve(actor.say(`# the webhook refuses the token of ${webhook.expired ?? "no server"}`));
    }),
};

/** Restarts a server with a new URL, which refuses its test message. `switchWebhook` mends that. */
const mistypeWebhook: TroubleKind = {
  weight: 1,
  plan: (_, { home, home: { ring: { webhook } }, actor, actor: { server } }) =>
    !webhook || !home.isCalm || server.lacksNotify || server.isBare ? undefined : async () => {
      actor.say(`# restart ${server.name} with another --notify; the webhook is down`);
      await server.stop();
      webhook.isDown = true;
      server.changeWebhookUrl();
      await startAndMeet(server, home);
      await waitUntil("the test message comes", () => (webhook.refusedAt.get(server.name) ?? 0) >= server.startedAt);
    },
};

/** Restarts a server without its lasting flags, or with them again. It has to remember them. */
const switchFlags: TroubleKind = {
  weight: 3,
  plan: (_, { home, actor, actor: { server } }) =>
    !home.isWhole ? undefined : async () => {
      server.isBare = !server.isBare;
      actor.say(`# restart ${server.name} ${server.isBare ? "without" : "with"} --notify and --keep-versions`);
      await server.stop();
      await startAndMeet(server, home);
      await passTime(2000);
    },
};

/** Empties the `flags.json` of a server. It starts with `--ip`, then without flags, and at last with all of them. */
const damageFlags: TroubleKind = {
  weight: 2,
  plan: (_, { home, actor, actor: { server } }) =>
    !home.isWhole ? undefined : async () => {
      const restart = async (isBare: boolean, extraFlags: readonly string[]) => {
        actor.say(`# restart ${server.name} ${isBare ? "without" : "with"} its flags; more: ${extraFlags.join(" ")}`);
        Object.assign(server, { isBare, extraFlags });
        await server.stop();
        await startAndMeet(server, home).finally(() => server.extraFlags = []);
        await passTime(2000);
        const { status } = await server.send(server.owner, { method: "DELETE", path: "aaa/absent.txt" });
        const problems = (await askHealth(server))?.problems ?? [];
        return { isAppendOnly: status === 403, isReported: problems.some(({ kind }) => kind === "flags") };
      };
      actor.say(`# empty flags.json of ${server.name}`);
      Deno.writeTextFileSync(`${server.directory}/flags.json`, "");
      for (const flags of [["--ip", "127.0.0.1"], []]) {
        const { isAppendOnly, isReported } = await restart(true, flags);
        if (!isAppendOnly || !isReported) return { wrong: `${server.name} is not append-only, or does not say so` };
        if (server.store.retention.oldest > Date.now() - yearMs) {
          return { wrong: `${server.name} keeps fewer versions` };
        }
      }
      const { isAppendOnly, isReported } = await restart(false, ["--no-append-only", "--no-keep-at-least"]);
      return isAppendOnly || isReported ? { wrong: `${server.name} still assumes flags that a start has decided` } : {};
    },
};

/** Runs the mirror of a laptop, which then sleeps. It may lose its folder first. */
const mirror: TroubleKind<{ readonly losesFolder: boolean }> = {
  weight: 3,
  choose: (random) => ({ losesFolder: random.chance(0.4) }),
  plan: ({ losesFolder }, { home, actor, status }) =>
    !home.isWhole ? undefined : async () => {
      actor.say(`# a laptop runs its mirror${losesFolder ? ", loses the folder" : ""}, and sleeps`);
      await runMirror(actor.server, { losesFolder });
      home.mirror = { seenAt: Date.now(), isBroken: losesFolder };
      noteWorse(texts.mirror, { home, status });
    },
};

/** Changes the secret while the laptop sleeps. */
const changeSecret: TroubleKind = {
  weight: 3,
  plan: (_, { home, home: { ring, mirror }, actor }) =>
    !home.isWhole || mirror === undefined || ring.live.some((server) => home.lackedBy(server).length > 0)
      ? undefined
      : async () => {
        const { text } = await hurry("the secret changes", actor.ring("secret", "change", "--yes"));
        const [, path] = /The new secret is in (\S+):/.exec(text) ?? [];
        if (path === undefined) return { wrong: `ring secret change fails: ${text}` };
        ring.noteSecret(new Secret(Deno.readTextFileSync(path).trim()));
        Deno.removeSync(path);
        for (const server of ring.live) await server.disconnect();
        mirror.isBroken = true;
        return {};
      },
};

/** Dismisses all problems of a trouble. */
const dismiss: TroubleKind = {
  weight: 4,
  plan({ id }, { home, actor, actor: { server } }) {
    const troubles = home.truth.troubles.filter(({ kinds, isSure, isDismissed }) =>
      isSure && !isDismissed &&
      kinds.some((kind) => ["lost", "missing", "rebuilt", "backup", "mirror", "closed"].includes(kind))
    );
    const trouble = troubles[id % troubles.length];
    if (trouble === undefined || !home.isCalm) return undefined;
    return async () => {
      const health = await askHealth(server);
      for (const { id = "" } of health?.problems.filter((problem) => describes(problem, trouble)) ?? []) {
        const { isOk, text } = await hurry("dismiss ends", actor.ring("status", "--dismiss", id));
        if (!isOk) return { wrong: `it cannot be dismissed that ${trouble.text}: ${text}` };
      }
      home.dismissed.add(trouble.text);
      return {};
    };
  },
};

/** Runs `ring status --check`. */
const check: TroubleKind = {
  weight: 3,
  plan: (_, { home, actor }) => async () => {
    const { isOk, text } = await hurry("status ends", actor.ring("status", "--check"));
    const { troubles } = home.truth;
    const trouble = troubles.find(({ isSure, isDismissed }) => isSure && !isDismissed);
    if (isOk !== text.includes("All is well")) return { wrong: `the exit code contradicts the text: ${text}` };
    if (isOk && trouble !== undefined) return { wrong: `ring status --check succeeds, but ${trouble.text}` };
    return !isOk && troubles.length === 0 ? { wrong: `ring status --check fails without a reason: ${text}` } : {};
  },
};

/** All kinds of steps, by the names that scripts use. */
export const troubleKinds: ReadonlyMap<string, TroubleKind> = new Map(
  Object.entries<TroubleKind>({
    put,
    stop,
    start,
    takeTurns,
    restart,
    join,
    release,
    forget,
    giveUp,
    damage,
    mend,
    breakDatabase,
    fill,
    setClock,
    backup,
    idle,
    switchWebhook,
    switchToken,
    switchFirewall,
    mistypeWebhook,
    switchFlags,
    damageFlags,
    mirror,
    changeSecret,
    dismiss,
    check,
    ...countedKinds,
  }),
);
