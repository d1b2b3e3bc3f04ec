/**
 * Deploys and faults of a small ring with a site, drawn from one list. Nothing heals by itself, and bodies are slow or do
 * not fit. So the next event often meets a server that knows of files which it has not stored, while visitors keep
 * asking it (`checks/heard_records.ts`). With private files, these are written and read, too (`checks/named_lacks.ts`).
 */
import { encodeList } from "../protocol/change_list.ts";
import type { ListedFile } from "../protocol/requests.ts";
import { changeName, stagingFolder } from "../ring/file_record.ts";
import type { FileRequest } from "../ring/step.ts";
import { isStaged } from "../storage/versions/version_rules.ts";
import { fileOf } from "./disk.ts";
import type { Random } from "./random.ts";
import type { Scenario } from "./scenario.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** The files of the site, and their content types. */
const siteFiles = {
  "set-www/_headers": "text/plain",
  "set-www/app.js": "text/javascript",
  "set-www/film.mp4": "video/mp4",
  "set-www/index.html": "text/html",
  "set-www/report.pdf": "application/pdf",
};

/** The private files that change at one moment, and those that are written one by one. */
const albumFiles = {
  "set-album/1.jpg": "image/jpeg",
  "set-album/2.jpg": "image/jpeg",
  "set-album/3.jpg": "image/jpeg",
};
const notes = ["notes/a.txt", "notes/b.txt", "notes/c.txt"];

/** How long a laptop is online at most, in milliseconds. */
const contactMsMax = 1_000;

/** When the events begin and end, and the pauses between two events and between two visits, in milliseconds. */
const eventsMs = { from: 5_000, until: 45_000, pauseMin: 200, pauseMax: 3_500 };
const visitPauseMsMax = 500;
/** How often a fetch waits, and for how many milliseconds at most. */
const slowBodies = { chance: 0.4, msMax: 8_000 };
/** How often a deploy has a file, and how often that is a deletion. */
const changeChance = 0.6;
const deletionChance = 0.2;

/** The server that an event is about. */
interface Context {
  readonly world: World;
  readonly server: Server;
  readonly random: Random;
}

const events: readonly [Event, Event, ...Event[]] = [
  { weight: 8, name: "deploy", isWrite: true, run: (context) => change(context, siteFiles) },
  { weight: 3, name: "kill", run: ({ server }) => server.disk.load().members.length > 1 && server.process?.kill() },
  { weight: 4, name: "start", run: ({ world, random }) => random.pick(world.servers.filter(isDown))?.start() },
  { weight: 4, name: "fill or free a disk", run: fillOrFree },
  {
    weight: 1,
    name: "reach or leave the reserve",
    run: ({ server: { disk } }) => disk.keepsReserve = !disk.keepsReserve,
  },
  { weight: 1, name: "cut a server off", run: cutOff },
  { weight: 2, name: "heal all links", run: ({ world }) => world.network.mend() },
];

const privateEvents: readonly Event[] = [
  { weight: 10, name: "write a private file", isWrite: true, run: writeNote },
  { weight: 5, name: "change an album", isWrite: true, run: (context) => change(context, albumFiles) },
  { weight: 3, name: "start for a moment", run: startForMoment },
  { weight: 0.3, name: "lose the due log", run: loseLog },
];

interface Event {
  readonly weight: number;
  readonly name: string;
  /** Absent for a fault. */
  readonly isWrite?: true;
  readonly run: (context: Context) => unknown;
}

/** Turns a scenario into one of two or three servers, whose only faults are those of {@linkcode planDeploys}. */
export function forDeploys(drawn: Scenario, random: Random): Scenario {
  const none = { faults: [], collections: [], purges: [] };
  return {
    ...drawn,
    ...none,
    servers: random.between(2, 3),
    forming: "sequence",
    clients: 1,
    minCopies: 1,
    until: eventsMs.until,
  };
}

/** Gives a world a site and its events, before its servers start. */
export function planDeploys(
  world: World,
  { hasPrivateFiles, servers }: { readonly hasPrivateFiles: boolean; readonly servers: number },
): void {
  const random = world.random.fork("deploys");
  const { from, until, pauseMin, pauseMax } = eventsMs;
  const site = hasPrivateFiles && random.chance(0.5) ? [] : Object.keys(siteFiles);
  if (site.length > 0) world.firstPaths = world.sitePaths = ["www/", ...site];
  if (hasPrivateFiles) world.privateNames = [...Object.keys(albumFiles), ...notes];
  const [deploy, fault, ...faults] = events;
  const drawn: readonly [Event, ...Event[]] = !hasPrivateFiles
    ? events
    : [fault, ...faults, ...privateEvents, ...site.length > 0 ? [{ ...deploy, weight: 2 }] : []];
  world.fetchDelayMs = () =>
    world.now < until && random.chance(slowBodies.chance) ? random.integer(slowBodies.msMax) : 0;
  const first = hasPrivateFiles && servers === 3 ? planLateJoin(world) : from;
  for (let at = first; at < until; at += random.between(pauseMin, pauseMax)) {
    world.schedule(at, () => {
      const [server, { name, run, isWrite }] = [random.pick(world.servers), random.weighted(drawn)];
      if (server === undefined) return;
      world.trace.line(world.now, "!", `${name}: ${server.name}`);
      world.statistics.countFault(name);
      if (!isWrite) world.disturb({ harms: true, stalls: true });
      run({ world, server, random });
    });
  }
  for (let at = from; at < until; at += random.integer(visitPauseMsMax)) {
    world.schedule(at, () => {
      const { running } = random.pick(world.servers) ?? {};
      for (const item of [...site, ...world.privateNames]) {
        if (random.chance(0.5)) running?.ask({ type: "GET", item }, () => {});
      }
    });
  }
  // The bounds on the time of an answer do not hold with slow bodies.
  world.disturb({ stalls: true });
  world.schedule(until, () => {
    for (const server of world.servers) server.disk.keepsReserve = false;
    for (const server of world.servers.filter(isDown)) server.start();
  });
}

/**
 * Lets some rings begin with an order that chance seldom gives: the third server meets the second one only after the first
 * one has died with a file that the second one lacks. Returns the time at which the other events begin.
 */
function planLateJoin(world: World): number {
  const random = world.random.fork("late join");
  if (!random.chance(0.3)) return eventsMs.from;
  const [holder, full, late] = [0, 1, 2];
  const writeNotes = (context: Context) => notes.forEach(() => writeNote(context));
  const steps: readonly (readonly [number, Event["run"]])[] = [
    [holder, writeNotes],
    [late, ({ server }) => server.process?.kill()],
    [full, fillOrFree],
    [holder, writeNotes],
    [holder, ({ server }) => server.process?.kill()],
    [late, ({ server }) => isDown(server) && server.start()],
  ];
  for (const [step, [index, run]] of steps.entries()) {
    world.schedule(eventsMs.from + step * eventsMs.pauseMax, () => {
      const server = world.servers[index];
      world.disturb({ harms: true, stalls: true });
      if (server !== undefined) run({ world, server, random });
    });
  }
  return eventsMs.from + (steps.length + 1) * eventsMs.pauseMax;
}

function isDown({ isUp, disk }: Server): boolean {
  return !isUp && disk.load().members.length > 0;
}

/** Changes and deletes some files at one moment. */
function change({ world, server: { running }, random }: Context, types: Record<string, string>): void {
  const bodies = new Map<string, ReturnType<typeof fileOf>>();
  const lines = Object.entries(types).filter(() => random.chance(changeChance)).map(
    ([name, contentType]): ListedFile => {
      if (random.chance(deletionChance)) return { name };
      const file = fileOf(`${name} ${world.now}`);
      bodies.set(name, file);
      return { name, sha256: file.sha256, size: file.size, contentType };
    },
  );
  const list = fileOf(encodeList(lines));
  const asks = [...bodies.values(), list].map((file): FileRequest => (
    { type: "PUT", item: stagingFolder + file.sha256, contentType: "", ...file }
  ));
  asks.push({ type: "CHANGE", item: changeName, list: { sha256: list.sha256, size: list.size } });
  const sendNext = (): void => {
    const ask = asks.shift();
    if (ask === undefined || running?.state !== "running") return;
    running.ask(ask, (answer) => answer !== "closed" && answer.status < 300 && world.schedule(1, sendNext));
  };
  if (lines.length > 0) sendNext();
}

function writeNote({ world, server: { running }, random }: Context): void {
  const item = random.pick(notes) ?? "";
  const put = { type: "PUT", item, contentType: "text/plain", ...fileOf(`${item} ${world.now}`) } as const;
  running?.ask(random.chance(deletionChance) ? { type: "DELETE", item } : put, () => {});
}

function startForMoment({ world, random }: Context): void {
  const server = random.pick(world.servers.filter(isDown));
  server?.start();
  const { process } = server ?? {};
  world.schedule(Math.min(random.integer(contactMsMax), eventsMs.until - world.now - 1), () => {
    world.disturb({ harms: true, stalls: true });
    process?.kill();
  });
}

function loseLog({ world, server }: Context): void {
  if (!isDown(server)) return;
  server.disk.loseLog();
  world.checks.named.handleLostLog(server.disk);
}

/** A full disk has space for staged files, and either for all but one file of the site, or for nothing else. */
function fillOrFree({ server: { disk }, random }: Context): void {
  const large = random.pick([undefined, ...Object.keys(siteFiles)]);
  disk.isFull = !disk.isFull;
  disk.needsAllToFit = true;
  disk.stillFits = (name) => isStaged(name) || (large !== undefined && name !== large && name in siteFiles);
}

function cutOff({ world: { servers, network }, server }: Context): void {
  for (const { address } of servers.filter((other) => other !== server)) {
    network.cut(server.address, address);
    network.cut(address, server.address);
  }
}
