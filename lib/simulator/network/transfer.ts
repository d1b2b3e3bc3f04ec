/**
 * Transfers of bodies between simulated servers. In a real server this is input and output only, and no part of
 * the core.
 *
 * A `fetch` tries its sources in turn. A large body may also be sent ahead of its record: it then arrives at the other
 * servers without a `fetch`, or is interrupted. If there are links, bodies travel over them like messages.
 */
import type { Address } from "../../ring/address.ts";
import { hasLargeBody } from "../../ring/file_record.ts";
import { isLive } from "../../ring/membership/member.ts";
import type { EffectOf } from "../../ring/effects.ts";
import type { Elsewhere } from "../../ring/step.ts";
import type { Disk } from "../disk.ts";
import type { Process } from "../process.ts";
import type { World } from "../world.ts";
import type { Links, Stream } from "./links.ts";

/** How long a source may be silent before the next one is tried, in milliseconds. */
const sourceTimeoutMs = 5_000;
/** How long a large body takes from one server to another, in milliseconds. */
const largeBodyMsMax = 400;
/** How often a body that was sent ahead arrives. */
const arrivalChance = 0.8;
/** The size of a request for a body, and of the answer that there is none. */
const requestBytes = 200;

/** A body that a process needs. */
interface Fetch {
  readonly wanted: Pick<EffectOf<"fetch">, "record" | "sources" | "upload">;
  readonly process: Process;
  readonly disk: Disk;
  /** Called when a part of the body has arrived over a link. */
  readonly onMoving: () => void;
}

/** Fetches a body; `onEnd` is called later with it. A large body is on the disk then. */
export function fetchBody(world: World, fetch: Fetch, onEnd: (body: Uint8Array | undefined) => void): void {
  const { wanted, disk, process } = fetch;
  const { record, sources } = wanted;
  const upload = world.uploads.get(wanted.upload === undefined ? "" : record.sha256);
  if (upload?.isOnItsWayTo(process)) {
    const onOver = () => fetchBody(world, fetch, onEnd);
    return upload.watch(process, { onMoving: fetch.onMoving, onOver });
  }
  const [source, ...rest] = sources;
  const present = disk.body(record.sha256);
  if (present !== undefined || source === undefined) {
    return world.schedule(1, () => onEnd(present));
  }
  const { links } = world.network;
  if (links !== undefined) tryOver(links, world, { fetch, source }, take);
  else {
    const { delayMs, body } = trySource(world, fetch, source);
    world.schedule(delayMs, () => take(body));
  }

  function take(body: Uint8Array | undefined): void {
    if (process.state === "ended") return;
    if (body !== undefined) {
      const isHere = !hasLargeBody(record) || disk.putBody(record.sha256, body);
      return onEnd(isHere ? body : undefined);
    }
    fetchBody(world, { ...fetch, wanted: { ...wanted, sources: rest } }, onEnd);
  }
}

function trySource(world: World, { wanted, process }: Fetch, source: Address): { delayMs: number; body?: Uint8Array } {
  const roundTripMs = world.network.delayMs() + world.network.delayMs();
  const met = world.network.reach(process.address, source);
  if (met === "refused") return { delayMs: roundTripMs };
  const server = world.servers.find((server) => server.process === met);
  const isSilent = met === "silence" || (server !== undefined && server.process?.state !== "running");
  if (isSilent) return { delayMs: sourceTimeoutMs };
  const body = server?.disk.body(wanted.record.sha256);
  const transferMs = world.network.delayMs() * 2;
  return { delayMs: roundTripMs + transferMs, ...(body && { body }) };
}

/** Asks one source over its link; `onEnd` is called with the body when all of it has arrived. */
function tryOver(
  links: Links,
  world: World,
  { fetch: { wanted: { record }, process, onMoving }, source }: { fetch: Fetch; source: Address },
  onEnd: (body: Uint8Array | undefined) => void,
): void {
  const met = world.network.reach(process.address, source);
  if (met === "silence") return world.schedule(sourceTimeoutMs, () => onEnd(undefined));
  const [there, back] = [{ from: process.address, to: source }, { from: source, to: process.address }];
  links.open(there).send(requestBytes, () => {
    const server = world.servers.find((server) => server.process === met);
    const body = server?.isUp ? server.disk.body(record.sha256) : undefined;
    const stream = hasLargeBody(record) ? links.open(back) : links.pipe(back);
    const chunks = chunksOf(body === undefined ? requestBytes : record.size);
    chunks.forEach((bytes, index) => {
      stream.send(bytes, () => {
        if (index === chunks.length - 1) onEnd(body);
        else onMoving();
      });
    });
  });
}

/** Whether a process can pass on a file from another server now. */
export function canPassOn(world: World, process: Process, { record, sources }: Elsewhere): boolean {
  return sources.some((source) => {
    const met = world.network.reach(process.address, source);
    const server = world.servers.find((server) => server.process === met);
    return server?.isUp === true && server.disk.body(record.sha256) !== undefined;
  });
}

/** Sends a large body from a process to all others, ahead of its record. */
export function sendBodyAhead(world: World, { from, ...large }: LargeBody & { from: Process }): void {
  const { sha256, body } = large;
  const { links } = world.network;
  world.statistics.countSituation("a large body is sent ahead of its record");
  if (links !== undefined) {
    world.uploads.set(sha256, new Upload(links, large, stationsFrom(world, from)));
    return;
  }
  for (const { process, disk } of world.servers) {
    if (process === undefined || process === from) continue;
    const isReached = world.network.reach(from.address, process.address) === process;
    if (!isReached || !world.random.chance(arrivalChance)) continue;
    world.schedule(world.random.between(1, largeBodyMsMax), () => {
      if (process.state === "running" && from.state === "running") disk.putBody(sha256, body);
    });
  }
}

/** The servers that a process can reach, in the order of its circle, itself first. */
function stationsFrom({ servers, network }: World, from: Process): readonly Station[] {
  return from.members.filter(isLive).flatMap(({ id }) => {
    const server = servers.find(({ disk }) => disk.id === id);
    if (server?.process === undefined) return [];
    const { process, disk, address } = server;
    return process === from || network.reach(from.address, address) === process ? [{ process, disk }] : [];
  });
}

/** The size of the chunks in which a large body travels. */
const chunkBytes = 64 * 1024;

/** A large body, and its small substitute that is stored. */
export interface LargeBody {
  readonly sha256: string;
  readonly size: number;
  readonly body: Uint8Array;
}

/** A process that gets a body, and its disk. */
export interface Station {
  readonly process: Process;
  readonly disk: Disk;
}

interface Arrival extends Station {
  received: number;
  isOver: boolean;
  readonly watchers: Watcher[];
}

/** A process that waits for a body. */
interface Watcher {
  /** Called when a part of it has arrived. */
  readonly onMoving: () => void;
  /** Called when all of it has arrived, or it will not come any more. */
  readonly onOver: () => void;
}

/**
 * A large body that is sent round the ring over links, ahead of its record. Each server passes it on while it
 * arrives, as real servers do. After a cut it continues where it was.
 */
export class Upload {
  readonly #links: Links;
  readonly #large: LargeBody;
  readonly #arrivals: readonly Arrival[];
  /** The stream on which each server gets the body from the one before it. */
  readonly #streams = new Map<Arrival, Stream>();

  constructor(links: Links, large: LargeBody, stations: readonly Station[]) {
    this.#links = links;
    this.#large = large;
    this.#arrivals = stations.map((station) => ({ ...station, received: 0, isOver: false, watchers: [] }));
    for (const bytes of chunksOf(large.size)) this.#receive(0, bytes);
  }

  /** Whether the body is on its way to a process. */
  isOnItsWayTo(process: Process): boolean {
    return this.#arrivalAt(process)?.isOver === false;
  }

  /** Calls back while a body is on its way to a process. */
  watch(process: Process, watcher: Watcher): void {
    this.#arrivalAt(process)?.watchers.push(watcher);
  }

  #arrivalAt(process: Process): Arrival | undefined {
    return this.#arrivals.find((arrival) => arrival.process === process);
  }

  /** Handles bytes that have arrived at a server, and passes them on. */
  #receive(at: number, bytes: number): void {
    const [arrival, next] = this.#arrivals.slice(at, at + 2);
    if (arrival === undefined || arrival.isOver) return;
    const sender = this.#arrivals[at - 1];
    if ([arrival, sender].some((each) => each?.process.state === "ended")) return this.#abort(at);
    if (next !== undefined) {
      this.#streamTo(next, arrival).send(bytes, () => this.#receive(at + 1, bytes));
    }
    arrival.received += bytes;
    for (const { onMoving } of arrival.watchers) onMoving();
    if (arrival.received < this.#large.size) return;
    arrival.disk.putBody(this.#large.sha256, this.#large.body);
    end(arrival);
  }

  #streamTo(next: Arrival, { process }: Arrival): Stream {
    const known = this.#streams.get(next);
    if (known !== undefined) return known;
    const stream = this.#links.open({ from: process.address, to: next.process.address });
    this.#streams.set(next, stream);
    return stream;
  }

  /** Ends the transfer to a server that is gone, and to those behind it. */
  #abort(at: number): void {
    for (const arrival of this.#arrivals.slice(at)) {
      this.#streams.get(arrival)?.close();
      end(arrival);
    }
  }
}

function end(arrival: Arrival): void {
  arrival.isOver = true;
  for (const { onOver } of arrival.watchers.splice(0)) onOver();
}

/** Divides a body into chunks, and returns their sizes. */
export function chunksOf(size: number): readonly number[] {
  const count = Math.max(1, Math.ceil(size / chunkBytes));
  return Array.from({ length: count }, (_, index) => Math.min(chunkBytes, size - index * chunkBytes));
}
