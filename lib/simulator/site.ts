/**
 * The site of a simulated ring: some of its files are first files (`lib/ring/repair/first_files.ts`), and the others
 * are private. One more file is published at a random time, and disks have no space for private files for a while.
 */
import { isStaged } from "../storage/versions/version_rules.ts";
import { listedItems } from "./changing_clients.ts";
import type { Random } from "./random.ts";
import type { World } from "./world.ts";

/** How often a file belongs to the site. */
const firstChance = 0.4;
/** How often disks get full, from when on, for how many milliseconds, and how often the site still fits. */
const tight = { timesMax: 3, from: 6_000, msMax: 25_000, siteFitsChance: 0.75 };

/** Gives a world a site before its servers start. Its events end at `until`. */
export function planSite(world: World, { until }: { readonly until: number }): void {
  const random = world.random.fork("site");
  const names = [...world.items, ...listedItems];
  world.firstPaths = world.sitePaths = ["www/", ...names.filter(() => random.chance(firstChance))];
  const later = random.pick(names.filter((name) => !world.firstPaths.includes(name)));
  if (later !== undefined) world.schedule(random.integer(until), () => publish(world, later));
  // Seeds with slow links check that no byte is sent twice.
  for (let times = world.quality.hasLinks ? 0 : random.between(0, tight.timesMax); times > 0; times--) {
    world.schedule(random.between(tight.from, until - 1), () => refusePrivateFiles(world, random));
  }
}

function publish(world: World, name: string): void {
  world.trace.line(world.now, "!", `"${name}" is published`);
  world.firstPaths = [...world.firstPaths, name];
  for (const { process } of world.servers) process?.chooseFirstFiles();
}

function refusePrivateFiles(world: World, random: Random): void {
  const server = random.pick(world.servers);
  if (server === undefined || server.disk.isFull) return;
  const { disk, name } = server;
  world.trace.line(world.now, "!", `${name} has no room for private files`);
  world.statistics.countFault("no room for private files");
  world.disturb({ stalls: true });
  disk.isFull = true;
  // Staged files always fit, so that a change is sent, and fails only then.
  const hasSpaceForSite = random.chance(tight.siteFitsChance);
  disk.stillFits = (name) => isStaged(name) || (hasSpaceForSite && world.firstPaths.includes(name));
  world.schedule(random.integer(tight.msMax), () => {
    if (disk.isFull) world.disturb({ stalls: true });
    disk.isFull = false;
    disk.stillFits = undefined;
  });
}
