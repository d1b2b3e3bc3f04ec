/**
 * The library for other people's programs: `RingClient` with strings, and with the next server when one dies.
 * `library.d.ts` has the types that the npm package ships, and `node_runtime.ts` lets this code run in Node.
 */
import { Buffer } from "node:buffer";
import { clearInterval, setInterval } from "node:timers";
import { setTimeout as delay } from "node:timers/promises";
import { RingClient } from "../client/client.ts";
import { connectToFirst } from "../client/first_answer.ts";
import { acceptInvitation } from "../client/invitation.ts";
import { isUnanswered, isUnavailable, RingError } from "../client/ring_error.ts";
import { secretOf } from "../client/secret_text.ts";
import { isInternalFile, quoteText } from "../protocol/records/name.ts";
import { longAddress, parseInvitation } from "../protocol/wire/invitation.ts";
import { HandshakeError } from "../protocol/wire/protocol_error.ts";
import type { Secret } from "../protocol/wire/secret.ts";
import { type Address, isHidden, localAddressOf } from "../ring/address.ts";
import { messageOf } from "../runtime/errors.ts";
import { checkContent, checkOptions, checkText } from "./arguments.ts";
import { type JoinedRing, JoinedRings } from "./joined_rings.ts";
import type { Change, ConnectOptions, Ring, RingFile } from "./library.d.ts";
import { ServerPool } from "./server_pool.ts";

export { RingError };

/** How long to wait for a server before the next one is asked, too; and before a watch tries again. In milliseconds. */
const delayMs = 500;

/**
 * How often the server is asked for the other servers, in milliseconds. Each request leaves a timer for up to a second
 * (`stall.ts`), and a program can end only between two such timers.
 */
const checkMs = 1200;

/** How long a call whose time is over may still look for another server, in milliseconds. */
const graceMs = 1000;

type Target = JoinedRing | { readonly addresses: readonly Address[]; readonly secret: Secret | undefined };

/** Connects to a ring. */
export async function connect(options: ConnectOptions = {}): Promise<Ring> {
  checkOptions(options);
  const timeoutMs = Number(options.timeoutMs ?? 10_000);
  try {
    return await ConnectedRing.open(await findTarget({ ...options, timeoutMs }), timeoutMs);
  } catch (error) {
    throw asRingError(error);
  }
}

async function findTarget(
  { invitation, address, secret, timeoutMs }: ConnectOptions & { readonly timeoutMs: number },
): Promise<Target> {
  if (invitation !== undefined) {
    const parsed = parseInvitation(invitation);
    const accepted = await acceptInvitation(parsed, { timeoutMs }).catch((error) => {
      throw error.cause instanceof HandshakeError ? new RingError("forbidden", error.message, { cause: error }) : error;
    });
    return { addresses: [parsed.address], secret: accepted.secret };
  }
  if (address !== undefined) {
    return { addresses: [address].flat().map((place) => longAddress(place) ?? place), secret: secretOf(secret) };
  }
  const [joined] = JoinedRings.ofUser().read();
  if (joined !== undefined) return joined;
  throw new RingError("failed", "There is no ring to connect to: pass an address or an invitation, or run `ring join`");
}

class ConnectedRing implements Ring {
  #target: Target;
  readonly #timeoutMs: number;
  readonly #end = new AbortController();
  /** The last pool takes new calls. Earlier ones finish theirs. */
  #pools: readonly ServerPool[] = [];
  /** The servers that the ring has named last. */
  #members: readonly Address[] = [];
  /** The last write of each name that is being written. */
  readonly #writes = new Map<string, Promise<unknown>>();
  #connecting: Promise<ServerPool> | undefined;

  private constructor(target: Target, timeoutMs: number) {
    [this.#target, this.#timeoutMs] = [target, timeoutMs];
  }

  static async open(target: Target, timeoutMs: number): Promise<ConnectedRing> {
    const ring = new ConnectedRing(target, timeoutMs);
    await ring.#pool();
    // The timer does not keep the program running.
    const timer = setInterval(() => ring.#check(), checkMs).unref();
    ring.#end.signal.addEventListener("abort", () => clearInterval(timer));
    return ring;
  }

  async put(name: string, content: string | Uint8Array): Promise<{ copies: number }> {
    checkText(name, "name");
    checkContent(content);
    const body = typeof content === "string" ? Buffer.from(content) : content;
    const { copies = 1 } = await this.#write(name, (client) => client.put(name, { size: body.length, body }));
    return { copies };
  }

  async get(name: string): Promise<string> {
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(await this.getBytes(name));
  }

  async getBytes(name: string): Promise<Uint8Array<ArrayBuffer>> {
    checkText(name, "name");
    return await this.#ask(async (client) => await readAll((await client.get(name)).body));
  }

  async delete(name: string): Promise<void> {
    checkText(name, "name");
    await this.#write(name, (client) => client.delete(name));
  }

  async list(prefix = ""): Promise<RingFile[]> {
    checkText(prefix, "prefix");
    return await this.#ask(async (client) => {
      const files = [];
      for await (const { name, size, contentType } of client.list(prefix)) files.push({ name, size, contentType });
      return files;
    });
  }

  async watch(prefix = ""): Promise<AsyncIterable<Change>> {
    checkText(prefix, "prefix");
    return this.#follow(prefix, await this.#ask((client) => client.watch(prefix, "")));
  }

  close(): void {
    this.#end.abort();
    for (const pool of this.#pools) pool.close();
  }

  async *#follow(prefix: string, { next }: { readonly next: string }): AsyncGenerator<Change> {
    let client: RingClient | undefined;
    try {
      while (!this.#end.signal.aborted) {
        const target = this.#target;
        try {
          client ??= await (await this.#pool()).connect();
          const answer = await client.watch(prefix, next);
          next = answer.next;
          if (answer.missed) yield { type: "missed", name: prefix };
          for (const { name, deleted } of answer.files) {
            if (!isInternalFile(name)) yield { type: deleted ? "delete" : "put", name };
          }
        } catch (error) {
          if (this.#end.signal.aborted) return;
          if (!isUnavailable(error) && !await this.#takeUpKey(target, error)) throw asRingError(error);
          client?.close();
          client = undefined;
          await delay(delayMs);
        }
      }
    } finally {
      client?.close();
    }
  }

  /** Begins after the earlier writes of this name, so that the last one wins. If they get no answer, it is not sent. */
  async #write<Result>(name: string, write: (client: RingClient) => Promise<Result>): Promise<Result> {
    const result = (this.#writes.get(name) ?? Promise.resolve()).catch((cause) => {
      if (!isUnanswered(cause)) return;
      const text = `Cannot write ${quoteText(name)}: an earlier write of this name got no answer`;
      throw new RingError("unavailable", text, { cause });
    }).then(() => this.#ask(write));
    this.#writes.set(name, result);
    try {
      return await result;
    } finally {
      if (this.#writes.get(name) === result) this.#writes.delete(name);
    }
  }

  /** Asks once more, at another server if there is one, if the first has not answered and has written nothing. */
  async #ask<Result>(ask: (client: RingClient) => Promise<Result>): Promise<Result> {
    const [endsAt, target] = [performance.now() + this.#timeoutMs, this.#target];
    try {
      const pool = await this.#pool();
      try {
        return await pool.ask(ask);
      } catch (error) {
        if (!isUnavailable(error)) throw error;
        const next = await within(this.#pool(), { ms: Math.max(endsAt - performance.now(), graceMs), error });
        return await next.ask(ask);
      }
    } catch (error) {
      if (await this.#takeUpKey(target, error)) return await this.#ask(ask);
      throw asRingError(error);
    }
  }

  /** Switches to the new key of this computer, if a `ring join` has replaced the one that was refused with `error`. */
  async #takeUpKey(refused: Target, error: unknown): Promise<boolean> {
    if (!("joinedAt" in refused) || asRingError(error).kind !== "forbidden") return false;
    const later = await JoinedRings.ofUser().findNewKey(refused, { waits: true });
    if (later !== undefined && this.#target === refused) {
      this.#target = later;
      for (const pool of this.#pools) pool.retire();
    }
    return later !== undefined;
  }

  /** The pool for new calls. */
  async #pool(): Promise<ServerPool> {
    if (this.#end.signal.aborted) throw new RingError("failed", "The connection to the ring was closed");
    const pool = this.#pools.at(-1);
    if (pool?.isUsable && this.#connecting === undefined) return pool;
    return await (this.#connecting ??= this.#connect().finally(() => this.#connecting = undefined));
  }

  /** Follows the servers, also while the program makes no calls: all of them may be replaced meanwhile. */
  #check(): void {
    // The next call reports a failure.
    for (const pool of this.#pools) this.#learnFrom(pool).catch(() => {});
    this.#pool().catch(() => {});
  }

  async #learnFrom(pool: ServerPool): Promise<void> {
    const members = await pool.check();
    if (members !== undefined && pool === this.#pools.at(-1)) this.#members = members;
  }

  /** Connects to the first server that answers. The one that has just failed is asked last. */
  async #connect(): Promise<ServerPool> {
    const [timeoutMs, { secret }, failed] = [this.#timeoutMs, this.#target, this.#pools.at(-1)?.address];
    const all = [...new Set([...this.#members, ...this.#target.addresses])];
    const relays = all.filter((one) => !isHidden(one));
    const options = { timeoutMs, isStrict: true, relays, ...(secret && { secret }) };
    const order = [...all.filter((one) => one !== failed), ...all.filter((one) => one === failed)];
    const control = await connectToFirst(order, {
      connect: (address, signal) =>
        RingClient.connect(address, { ...options, signal: AbortSignal.any([signal, this.#end.signal]) }),
      delayMs: Math.min(delayMs, timeoutMs / all.length),
    });
    const pool = new ServerPool(control, options);
    if (this.#end.signal.aborted) pool.close();
    this.#pools = [...this.#pools.filter(({ isClosed }) => !isClosed), pool];
    try {
      await this.#learnFrom(pool);
    } catch (cause) {
      // A client without a secret makes no handshake, so its first request is refused.
      const isRefused = secret === undefined && cause instanceof RingError && cause.kind === "failed";
      if (!isRefused) throw cause;
      throw new RingError(
        "forbidden",
        `Cannot ask the server at ${localAddressOf(pool.address)}: its ring needs a secret`,
        { cause },
      );
    }
    return pool;
  }
}

/** Reads a body into memory that it shares with nothing else. */
async function readAll(body: AsyncIterable<Uint8Array>): Promise<Uint8Array<ArrayBuffer>> {
  const chunks = [];
  // The client uses the memory of a chunk again.
  for await (const chunk of body) chunks.push(Buffer.from(chunk));
  const all = Buffer.alloc(chunks.reduce((sum, { length }) => sum + length, 0));
  chunks.reduce((at, chunk) => at + chunk.copy(all, at), 0);
  return all;
}

/** The result of a promise. Throws `error` if there is none after `ms` milliseconds. */
function within<Result>(promise: Promise<Result>, { ms, error }: { ms: number; error: unknown }): Promise<Result> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(error), ms);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Gives every failure one of the documented kinds. */
function asRingError(error: unknown): RingError {
  const message = messageOf(error);
  if (!(error instanceof RingError)) return new RingError("failed", message, { cause: error });
  const isRefused = error.kind === "failed" && error.cause instanceof HandshakeError;
  return isRefused ? new RingError("forbidden", message, { cause: error.cause }) : error;
}
