/**
 * A simulated client: it puts, gets and deletes a few files at random servers, mostly one request at a time.
 *
 * It gives up after a timeout. An undisturbed server has to answer before that.
 */
import type { FileAnswer } from "../protocol/requests.ts";
import { emptySha256, hasLargeBody, inlineBytesMax, purgedFolder } from "../ring/file_record.ts";
import { writeMovingMsMax } from "../ring/replication/writes.ts";
import type { FileRequest } from "../ring/step.ts";
import { sha256 } from "./disk.ts";
import { fail } from "./failure.ts";
import type { Process } from "./process.ts";
import type { Random } from "./random.ts";
import type { Server } from "./server.ts";
import { sendBodyAhead } from "./network/transfer.ts";
import type { World } from "./world.ts";

/** How long a client waits for an answer, in milliseconds: ten seconds longer than a write may take. */
const clientTimeoutMs = writeMovingMsMax + 10_000;
/** The same timeout if large files move over slow links. */
const loadedTimeoutMs = 90_000;
/** The longest pause between two requests, in milliseconds. */
const thinkMsMax = 1_500;
/** The probability that there is no pause. */
const hasteChance = 0.3;
/** How often a client sends several requests at once, as if it put a folder. */
const burstChance = 0.1;
const burstMax = 16;
/** How often a file is too large to travel with its record. */
const largeChance = 0.1;
const largeBytesMax = 10_000_000;
/** How often a client repeats a request whose outcome is unknown, at any server. */
const retryChance = 0.5;
/** How often a large body is sent ahead of its record. */
const aheadChance = 0.6;

/** How much clients write, if links are slow. */
export interface Load {
  /** The sizes of small files, in bytes. */
  readonly bytesMin: number;
  readonly bytesMax: number;
  /** The size of the largest file, in bytes. */
  readonly largeBytesMax: number;
  /** How many requests a client sends at once. */
  readonly burstMax: number;
}

export interface ClientOptions {
  readonly name: string;
  readonly random: Random;
  /** The files that it puts, gets and deletes. */
  readonly items: readonly string[];
  /** When it stops, in virtual milliseconds. */
  readonly until: number;
  /** If absent, files are tiny, or have a large size but only a small substitute as their body. */
  readonly load?: Load;
}

/** A request, before it is known which server gets it. */
export type Wish = { readonly type: "GET" | "DELETE"; readonly item: string } | {
  readonly type: "PUT";
  readonly item: string;
  readonly sha256: string;
  readonly size: number;
  /** The body; a large file has a small substitute. */
  readonly body: Uint8Array;
};

/** One request, and how it ended. */
export interface Operation {
  readonly client: string;
  readonly wish: Wish;
  readonly ask: FileRequest;
  readonly server: string;
  readonly invokedAt: number;
  /** `closed`: the server ended. `timeout`: there was no answer. */
  answer?: FileAnswer | "closed" | "timeout";
}

/** A client that puts, gets and deletes files. */
export class Client {
  readonly operations: Operation[] = [];
  readonly #world: World;
  readonly #options: ClientOptions;
  #bodies = 0;
  /** How many of its requests are open. */
  #open = 0;
  /** The next request, if the outcome of the last one is unknown. */
  #again: Wish | undefined;

  constructor(world: World, options: ClientOptions) {
    this.#world = world;
    this.#options = options;
  }

  /** Sends one request after another until its time is over. */
  start(): void {
    const { random, until, load } = this.#options;
    const think = random.chance(hasteChance) ? 0 : random.integer(thinkMsMax);
    this.#world.schedule(think, () => {
      if (this.#world.now >= until) return;
      const server = random.pick(this.#world.servers.filter(isOpen));
      if (server === undefined) return this.start();
      const wishes = [this.#again ?? this.#drawWish()];
      this.#again = undefined;
      const more = random.chance(burstChance) ? random.integer(load?.burstMax ?? burstMax) : 0;
      for (let count = 0; count < more; count++) wishes.push(this.#drawWish());
      for (const wish of wishes) this.ask(server, wish);
      if (this.#open === 0) this.start();
    });
  }

  #drawWish(): Wish {
    const { random, items, name, load } = this.#options;
    const item = random.pick(items) ?? "";
    const kind = random.integer(100);
    if (kind < 45) return { type: "GET", item };
    if (kind < 60) return { type: "DELETE", item };
    const text = random.chance(0.05) ? "" : `${name} ${++this.#bodies}`;
    const encoded = new TextEncoder().encode(text);
    const body = load === undefined ? encoded : fill(encoded, random.between(load.bytesMin, load.bytesMax));
    if (!random.chance(largeChance)) {
      return { type: "PUT", item, body, size: body.length, sha256: sha256(body) };
    }
    const size = random.between(inlineBytesMax + 1, load?.largeBytesMax ?? largeBytesMax);
    return { type: "PUT", item, body, size, sha256: sha256(`${size} bytes: ${text}`) };
  }

  /** Sends a request to a server. The server receives a large body before the core gets the request. */
  ask(server: Server, wish: Wish): void {
    const { process } = server;
    if (process === undefined) return;
    if (wish.type !== "PUT") return this.#send(server, { process, wish, ask: wish });
    const { body, ...put } = { ...wish, contentType: "text/plain" };
    const isLarge = wish.size > inlineBytesMax;
    if (!isLarge) return this.#send(server, { process, wish, ask: { ...put, body } });
    this.#world.statistics.countSituation("a large file is put");
    if (!server.disk.putBody(put.sha256, body)) {
      return this.#world.statistics.countSituation("there is no room for a large body");
    }
    const { random } = this.#options;
    if (!random.chance(aheadChance)) return this.#send(server, { process, wish, ask: put });
    sendBodyAhead(this.#world, { from: process, sha256: put.sha256, size: put.size, body });
    this.#send(server, { process, wish, ask: { ...put, upload: random.hex(16) } });
  }

  #send(server: Server, { process, wish, ask }: { process: Process; wish: Wish; ask: FileRequest }): void {
    const world = this.#world;
    const { name } = this.#options;
    const { name: at } = server;
    const timeoutMs = world.quality.hasLinks ? loadedTimeoutMs : clientTimeoutMs;
    const operation: Operation = { client: name, wish, ask, server: at, invokedAt: world.now };
    this.operations.push(operation);
    world.checks.links.handleRequest(wish.type === "PUT" ? wish.size : 0);
    this.#open++;
    world.trace.line(world.now, name, `asks ${server.name}: ${ask.type} "${ask.item}"`);
    world.schedule(world.network.delayMs(), () => {
      if (process.state === "ended" || process.isLeaving) return this.#end(operation, "closed");
      process.ask(ask, (answer) => {
        world.schedule(world.network.delayMs(), () => this.#end(operation, answer));
      });
    });
    world.schedule(timeoutMs, () => {
      if (operation.answer !== undefined) return;
      const wasFree = process.state === "running" && !process.isSlow && process.disturbedAt < operation.invokedAt;
      if (wasFree) fail("answers", `${server.name} did not answer ${ask.type} "${ask.item}" in ${timeoutMs} ms`);
      this.#end(operation, "timeout");
    });
  }

  #end(operation: Operation, answer: FileAnswer | "closed" | "timeout"): void {
    const world = this.#world;
    if (operation.answer !== undefined) return;
    operation.answer = answer;
    const outcome = typeof answer === "string" ? answer : String(answer.status);
    world.trace.line(world.now, operation.client, `hears ${outcome} from ${operation.server}`);
    if (typeof answer === "string") world.statistics.countSituation("a client gets no answer");
    const isUnknown = typeof answer === "string" || answer.status === 503 || answer.status === 504;
    if (isUnknown && this.#options.random.chance(retryChance)) {
      world.statistics.countSituation("a client tries again");
      this.#again = operation.wish;
    }
    if (--this.#open === 0) this.start();
  }
}

/** Gets every file from every running server, all at once; `name` is the client that does it. */
export function readAll(world: World, name: string): Client {
  const { items, now, random } = world;
  const reader = new Client(world, { name, random: random.fork(`reader ${name}`), items, until: now });
  for (const server of world.servers) {
    for (const item of items) if (server.running !== undefined) reader.ask(server, { type: "GET", item });
  }
  return reader;
}

/**
 * Purges a file as `lib/files/versions/version_requests.ts` does: deletes it, and then puts the mark that lets all
 * servers drop its older versions. Before that, its content may be put under another name, where it has to stay.
 */
export function purge({ process, disk }: Server, { item, copy }: { item: string; copy?: string | undefined }): void {
  const file = disk.look(item);
  const body = disk.body(file?.sha256 ?? "");
  if (copy === undefined || file === undefined || body === undefined || hasLargeBody(file)) {
    return remove();
  }
  const { sha256, size, contentType } = file;
  process?.ask({ type: "PUT", item: copy, sha256, size, contentType, body }, remove);

  function remove(): void {
    process?.ask({ type: "DELETE", item }, (answer) => {
      if (answer === "closed" || (answer.status >= 400 && answer.status !== 404)) return;
      const empty = { sha256: emptySha256, size: 0, contentType: "", body: new Uint8Array(0) };
      process.ask({ type: "PUT", item: purgedFolder + item, ...empty }, () => {});
    });
  }
}

/** Makes a body of a certain size that begins with certain bytes. */
function fill(start: Uint8Array, size: number): Uint8Array {
  const body = new Uint8Array(size);
  body.set(start);
  return body;
}

function isOpen(server: Server): boolean {
  return server.isUp && server.process?.isLeaving === false;
}
