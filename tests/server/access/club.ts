/** A club with a site and private photos, on servers whose messages a test can hold back. */
import { isLive } from "../../../lib/ring/membership/member.ts";
import type { Input } from "../../../lib/ring/step.ts";
import { Fetcher } from "../../../lib/server/peers/bodies/fetcher.ts";
import { Driver } from "../../../lib/server/driver/driver.ts";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import type { Owner } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { fill, visit } from "./site_ring.ts";
import { replaceMethod } from "../double.ts";
import { ip, untilAlive } from "../ring.ts";

/** Lets a split be noticed within a second. */
export const checkIntervalMs = 200;

/** Large enough to be fetched apart from its record. */
export function pictureOf(text: string): string {
  return text.padEnd(70_000);
}

/** Deploys the site, and adds a private photo. */
export async function openClub(owner: Owner): Promise<void> {
  owner.save({
    "site/index.html": "home",
    "site/about.html": "about",
    "site/hall.jpg": pictureOf("hall"),
    "site/Members/list.html": "members",
    "site/_redirects": "/old /about 301\n",
    "site/_headers": "/Members/*\n  Basic-Auth: ada:password\n",
  });
  await owner.run("sync ~/site/");
  await fill(owner, { "Pictures/1.jpg": pictureOf("1") });
}

/** Starts the second server, with the same data each time. Without options, it joins the first one. */
export async function startSecond(
  owner: Owner,
  options: Partial<ServerOptions> = { previous: owner.ring.server().address },
): Promise<RunningServer> {
  const { ring, secret } = owner;
  const usual = { ip, port: 0, checkIntervalMs, web: { ip, port: 0 }, dataDirectory: () => owner.path("second") };
  return ring.servers[1] = await startServer({ ...usual, ...(secret && { secret }), ...options });
}

/** No server can fetch the bodies of these files until the result is disposed of. */
export function withoutBodies(names: RegExp): Disposable {
  return replaceMethod(Fetcher.prototype, "fetch", (fetch) =>
    function (this: Fetcher, task, onMoving) {
      return names.test(task.record.name) ? Promise.resolve({ ok: false }) : fetch.call(this, task, onMoving);
    });
}

/** Separates two servers, which both get a private photo meanwhile. */
export async function split(owner: Owner, meanwhile?: () => Promise<unknown>): Promise<void> {
  using _ = replaceMethod(Driver.prototype, "handle", (handle) =>
    function (this: Driver, input: Input) {
      if (input.type !== "message") handle.call(this, input);
    });
  for (const [index, { address }] of [...owner.ring.servers.entries()].reverse()) {
    owner.address = address;
    await eventually(async () => (await owner.context().status()).members.some(({ status }) => status === "dead"));
    await fill(owner, { [`Pictures/at-${index}.jpg`]: pictureOf(address) });
  }
  await meanwhile?.();
}

/** Waits until a server answers a path with this status. */
export async function untilStatus(server: RunningServer, [path, status]: readonly [string, number]): Promise<void> {
  await eventually(async () => (await visit(server, path)).status === status, { what: `${status} for ${path}` });
}

/** Waits until the server that gets the commands has caught up, and knows that all others are gone. */
export async function untilAlone(owner: Owner): Promise<void> {
  await eventually(async () => {
    const { id, members } = await owner.context().status();
    return members.every((member) => member.id === id ? member.status === "alive" : !isLive(member));
  });
}

/** Adds a server with space for 500 kB, calls `write` at the first one, and stops that. Commands go to the small one. */
export async function leaveSmallAloneAfter(owner: Owner, write: () => Promise<unknown>): Promise<void> {
  const small = await startSecond(owner, { previous: owner.ring.server().address, bytesMax: 500_000 });
  await untilAlive(small.address, 2, owner.secret);
  await write();
  await owner.ring.server().stop();
  owner.address = small.address;
  await untilAlone(owner);
}

/** Waits until the server that gets the commands has listed the files of the others, and has no space for one of them. */
export async function untilOneIsRefused(owner: Owner): Promise<void> {
  await eventually(async () => {
    const { readOnly, completeness } = await owner.context().status();
    return readOnly && completeness?.lacking === 1;
  });
}
