/**
 * The scenes of the bad day. Each begins and ends with a healthy ring, so that it can be played alone. It throws if its
 * trouble has not happened, as the visitors would then prove nothing.
 */
import { statfs } from "node:fs/promises";
import { eventually } from "../../../support/eventually.ts";
import { pause } from "../../chaos/pause.ts";
import type { Meeting, Outcome } from "./report.ts";
import { line, type Server, type Servers } from "./servers.ts";
import type { Site } from "./site.ts";
import { Visitors } from "./visitors.ts";

/** How long visitors see a state that would otherwise end at once. */
const holdMs = 3000;

/** Two servers "meet again" from the end of their separation until this long after both list each other. */
const meetingMs = 10_000;

/** How long a server that has returned may take to list the site, in milliseconds. */
const listMs = 1000;

/** A cut that visitors would notice, but that is too short to split the ring. */
const shortCutMs = 1300;

/** The sizes of an album's files in bytes: photos, and many thumbnails. A thin line needs 25 s for them. */
const album: readonly number[] = Array.from({ length: 150 }, (_, index) => index < 4 ? 3_000_000 : 20_000);

/** The size of a video, which is larger than the reserve that a server keeps on its disk. */
const filmBytes = 12_000_000;

/** The photos of a gallery, and their sizes in bytes. A thin line needs 40 s for them. */
const photoBytes = 2_500_000;
const gallery = Object.fromEntries(Array.from({ length: 10 }, (_, index) => [`photo-${index}.jpg`, photoBytes]));

/** The things that a scene acts on, and its record. */
interface Stage {
  readonly servers: Servers;
  readonly site: Site;
  readonly visitors: Visitors;
  /** The path that answers 200 from the end of a server's first round. */
  readonly servingPath: string;
  readonly record: { meetings: Meeting[]; events: { atMs: number; text: string }[]; firstRoundMs?: number };
}

type Scene = (stage: Stage) => Promise<void>;

/** The scenes in their order, by their names for `--scene`. `calm` shows the figures without any trouble. */
export const scenes: ReadonlyMap<string, Scene> = new Map([
  ["calm", () => pause(holdMs)],
  ["outage", playOutage],
  ["full-disk", playFullDisk],
  ["silent", playSilent],
  ["kill", playKill],
  ["new-server", playNewServer],
  ["deploy", playDeploy],
  ["missed-deploy", playMissedDeploy],
  ["oversized-deploy", playOversizedDeploy],
]);

/** Plays a scene with visitors, until the ring is healthy again and all visitors have their answers. */
export async function playScene(
  scene: Scene,
  { servers, site, caddyUrl }: Pick<Stage, "servers" | "site"> & { readonly caddyUrl: string },
): Promise<Omit<Outcome, "name">> {
  const record: Stage["record"] = { meetings: [], events: [] };
  await using visitors = new Visitors(site, caddyUrl);
  try {
    const stage = { servers, site, visitors, record, servingPath: await findServingPath(servers.rented) };
    for (const server of servers.started) visitors.visit(server, "serving");
    await pause(1000);
    await scene(stage);
    await servers.waitUntilEqual();
    noteEvent(stage, "all servers have all files");
    await pause(holdMs);
    return { ...record, waves: visitors.waves };
  } catch (error) {
    return { ...record, waves: visitors.waves, error: String(error) };
  }
}

/** The internet at home fails. Both servers get photos, and exchange them afterwards. */
async function playOutage(stage: Stage): Promise<void> {
  const { servers } = stage;
  const both = [servers.rented, servers.home];
  const filesInAll = (await servers.rented.status()).files + both.length * album.length;
  await servers.setCut(true);
  noteEvent(stage, "the line is cut");
  await Promise.all(both.map((server) => waitUntilAlone(stage, server)));
  for (const server of both) await server.put(`Pictures/${server.name}/`, album);
  await servers.setCut(false);
  noteEvent(stage, `each server has ${album.length} new photos, and the line is back`);
  await meetAgain(stage);
  await pause(meetingMs + holdMs);
  for (const server of both) await confirmLack(stage, { server, filesInAll });
}

/** The disk of the rented machine is full when a video comes from home. Later it has room again. */
async function playFullDisk(stage: Stage): Promise<void> {
  const { rented, home, disk } = stage.servers;
  if (!disk.canFill) throw new Error("Cannot mount a small disk: this needs a loop device");
  await disk.fill();
  const { bavail, bsize } = await statfs(disk.data);
  noteEvent(stage, `the disk of rented has ${bavail * bsize} bytes free`);
  await home.put("Films/", [filmBytes]);
  await eventually(async () => (await rented.status()).readOnly, { what: "rented to report a full disk" });
  noteEvent(stage, "home has a new film, and rented reports that it is full");
  await pause(2 * holdMs);
  // Shows whether the full server depends on the other one. An idle line is too fast for that.
  await stage.servers.setCut(true);
  noteEvent(stage, `the line drops all packets for ${shortCutMs} ms`);
  await pause(shortCutMs);
  await stage.servers.setCut(false);
  await pause(2 * holdMs);
  await confirmLack(stage, { server: rented, filesInAll: (await home.status()).files });
  await disk.free();
  noteEvent(stage, "the disk has room again");
}

/** The machine at home freezes, and sends no packet. Later it continues. */
async function playSilent(stage: Stage): Promise<void> {
  const { servers, visitors } = stage;
  await visitors.leave(servers.home);
  servers.home.signal("SIGSTOP");
  await servers.setCut(true);
  noteEvent(stage, "home is silent");
  await waitUntilAlone(stage, servers.rented);
  await pause(holdMs);
  await servers.setCut(false);
  servers.home.signal("SIGCONT");
  visitors.visit(servers.home, "serving");
  noteEvent(stage, "home continues");
  await meetAgain(stage);
}

/** The rented server is killed, misses some photos, and starts again. */
async function playKill(stage: Stage): Promise<void> {
  const { rented, home } = stage.servers;
  await stage.visitors.leave(rented);
  await rented.kill();
  noteEvent(stage, "rented is killed");
  await waitUntilAlone(stage, home);
  await home.put("Pictures/later/", album);
  const filesInAll = (await home.status()).files;
  await Promise.all([
    start(stage, rented),
    meetAgain(stage).then(() => confirmLack(stage, { server: rented, filesInAll })),
  ]);
}

/** A server in a second home joins, and fetches everything over its thin line. */
async function playNewServer(stage: Stage): Promise<void> {
  const { rented, newcomer } = stage.servers;
  const filesInAll = (await rented.status()).files;
  const joined = eventually(() => newcomer.ringSize > 1, { what: "newcomer to join" });
  await Promise.all([start(stage, newcomer), joined.then(() => confirmLack(stage, { server: newcomer, filesInAll }))]);
}

/** The site is deployed at home, and then at the rented server. */
async function playDeploy(stage: Stage): Promise<void> {
  const { servers, site, visitors } = stage;
  for (const server of [servers.home, servers.rented]) {
    noteEvent(stage, `a deploy begins at ${server.name}`);
    const script = await site.deploy(server);
    await eventually(() => {
      const visits = visitors.waves.flatMap(({ ring }) => ring).filter(({ path }) => path === script);
      return new Set(visits.map(({ server }) => server)).size === servers.started.length;
    }, { what: "visitors who have got the new page" });
    noteEvent(stage, `the deploy has ended, and visitors have asked each server for ${script}`);
    await pause(holdMs);
  }
}

/** The rented server misses a deploy with a gallery. Its visitors come as soon as it has met the other server. */
async function playMissedDeploy(stage: Stage): Promise<void> {
  const { servers: { rented, home }, site, visitors } = stage;
  await removeNewcomer(stage);
  await visitors.leave(rented);
  await rented.kill();
  await waitUntilAlone(stage, home);
  await site.deploy(home, gallery);
  noteEvent(stage, "home has a new gallery, and rented starts");
  await rented.start();
  visitors.visit(rented, "starting");
  await eventually(() => home.ringSize > 1, { what: "the servers to meet again" });
  await pause(listMs);
  visitors.visit(rented, "serving");
  await pause(holdMs);
  await confirmLack(stage, { server: rented, filesInAll: (await home.status()).files });
  // Of equal photos, the first one in the list is fetched last.
  const startMs = visitors.nowMs;
  const status = await rented.probe("/photo-0.jpg").catch(() => "no answer");
  const [seconds, lineSeconds] = [(visitors.nowMs - startMs) / 1000, 8 * photoBytes / (1e6 * line.megabits)];
  noteEvent(stage, `a new photo gives ${status} after ${seconds.toFixed(1)} s; the line needs ${lineSeconds} s`);
}

/** The disk of the rented machine is full when a deploy brings a video. Then that server is alone, and restarts. */
async function playOversizedDeploy(stage: Stage): Promise<void> {
  const { servers, servers: { rented, home, disk }, site, visitors } = stage;
  if (!disk.canFill) throw new Error("Cannot mount a small disk: this needs a loop device");
  await removeNewcomer(stage);
  await disk.fill();
  await site.deploy(home, { "film.mp4": filmBytes });
  await confirmLack(stage, { server: rented, filesInAll: (await home.status()).files });
  await pause(holdMs);
  await servers.setCut(true);
  await waitUntilAlone(stage, rented);
  await pause(holdMs);
  await visitors.leave(rented);
  await rented.kill();
  await start(stage, rented);
  await pause(holdMs);
  noteEvent(stage, `the film gives ${await rented.probe("/film.mp4")}`);
  await disk.free();
  await servers.setCut(false);
  await meetAgain(stage);
}

/** Releases up to 1.1.0 have no first round, and no route for it. */
async function findServingPath(server: Server): Promise<string> {
  return [200, 503].includes(await server.probe("/_ring/serving")) ? "/_ring/serving" : "/_ring/ready";
}

/** Starts a server. Its visitors count from the end of its first round. */
async function start(stage: Stage, server: Server): Promise<void> {
  const { visitors, servingPath, record } = stage;
  const startMs = visitors.nowMs;
  noteEvent(stage, `${server.name} starts`);
  await server.start();
  visitors.visit(server, "starting");
  await server.waitFor(servingPath);
  visitors.visit(server, "serving");
  record.firstRoundMs = visitors.nowMs - startMs;
  noteEvent(stage, `${server.name} answers 200 at ${servingPath}, with ${(await server.status()).files} files`);
}

/** Removes the server that an earlier scene has added. Without the rented one, it could not learn of a deploy at home. */
async function removeNewcomer({ servers: { rented, newcomer }, visitors }: Stage): Promise<void> {
  if (!newcomer.isStarted) return;
  await visitors.leave(newcomer);
  await newcomer.run(["leave"]);
  await newcomer.kill();
  await rented.run(["forget", newcomer.name]);
}

async function waitUntilAlone(stage: Stage, server: Server): Promise<void> {
  await eventually(() => server.ringSize === 1, { what: `${server.name} to be alone` });
  noteEvent(stage, `${server.name} is alone`);
}

/** Waits until the two servers list each other, and records the period in which visitors may wait longer. */
async function meetAgain(stage: Stage): Promise<void> {
  const { servers: { rented, home }, visitors, record } = stage;
  const fromMs = visitors.nowMs;
  await eventually(() => rented.ringSize > 1 && home.ringSize > 1, { what: "the servers to meet again" });
  record.meetings.push({ fromMs, untilMs: visitors.nowMs + meetingMs });
  noteEvent(stage, "the servers list each other");
}

/** Throws unless a server still lacks some of the ring's files. */
async function confirmLack(
  stage: Stage,
  { server, filesInAll }: { readonly server: Server; readonly filesInAll: number },
): Promise<void> {
  const { files } = await server.status();
  if (files >= filesInAll) throw new Error(`The trouble has not happened: ${server.name} has all ${files} files`);
  noteEvent(stage, `${server.name} lacks ${filesInAll - files} of ${filesInAll} files`);
}

function noteEvent({ record, visitors }: Stage, text: string): void {
  record.events.push({ atMs: visitors.nowMs, text });
}
