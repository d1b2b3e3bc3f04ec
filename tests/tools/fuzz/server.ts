/** The campaign against running servers: strangers send hostile frames, one connection after another. */
import { FrameDecoder } from "../../../lib/protocol/wire/frame.ts";
import { decodeIncoming } from "../../../lib/protocol/wire/messages.ts";
import { ProtocolError } from "../../../lib/protocol/wire/protocol_error.ts";
import { parseAddress } from "../../../lib/ring/address.ts";
import type { CampaignOptions } from "./campaign.ts";
import { makeFrame } from "./hostile_frame.ts";
import type { Cast } from "./messages.ts";
import { besiege } from "./siege.ts";
import type { Target } from "./target.ts";

/** How many connections attack at the same time. */
const attackersCount = 64;

/** How many frames are sent before the measurement, to warm up the servers. */
const warmUpFrames = 5000;

/** How long the server may take to close a connection after an invalid frame, in milliseconds. */
const closeMsMax = 20_000;

/** The maximum number of valid frames on one connection. */
const framesPerConnection = 20;

/** The minimum number of frames for checking the times of answers: the 99th percentile needs many answers. */
const framesTimedMin = 10_000;

/** Runs the campaign, and returns the errors that it found. */
export function fuzzServer({ seed, frames, print }: CampaignOptions): Promise<readonly string[]> {
  return besiege({
    seed,
    print,
    isTimed: frames >= framesTimedMin,
    attack: async (target, isEarnest) => {
      const began = performance.now();
      const attack = new Attack(target, isEarnest ? seed : `${seed}/warm`, {
        frames: isEarnest ? frames : Math.min(frames, warmUpFrames),
        cast: await strangersTo(target),
      });
      const failures = await attack.run();
      const seconds = (performance.now() - began) / 1000;
      if (isEarnest) print(`${attack.sent} frames in ${seconds.toFixed(1)} s, ${attack.counts}`);
      return failures;
    },
  });
}

/** A cast for frames that are addressed to the servers, but come from servers that they do not know. */
async function strangersTo(target: Target): Promise<Cast> {
  const statuses = await target.statuses();
  return {
    ids: [..."0123456789abcdef"].map((digit) => digit.repeat(32)),
    receivers: statuses.map(({ id }) => id),
    // Nobody listens at these addresses, so servers notice at once that such members are dead.
    addresses: ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"],
    names: ["hostile/a", "hostile/b/c", "__proto__", 'hostile/"quoted"', "hostile/😀"],
  };
}

/** One attack. */
class Attack {
  readonly #target: Target;
  readonly #seed: string;
  readonly #frames: number;
  readonly #cast: Cast;
  readonly #failures: string[] = [];
  #next = 0;
  #connections = 0;

  constructor(target: Target, seed: string, { frames, cast }: { frames: number; cast: Cast }) {
    this.#target = target;
    this.#seed = seed;
    this.#frames = frames;
    this.#cast = cast;
  }

  /** How many frames have been sent. */
  get sent(): number {
    return this.#next;
  }

  get counts(): string {
    return `on ${this.#connections} connections`;
  }

  /** Runs all attackers at the same time, and returns the errors. */
  async run(): Promise<readonly string[]> {
    await Promise.all(Array.from({ length: attackersCount }, () => this.#attack()));
    return this.#failures;
  }

  async #attack(): Promise<void> {
    while (this.#next < this.#frames && this.#failures.length === 0) {
      const first = this.#next;
      try {
        await this.#useConnection();
      } catch (error) {
        this.#failures.push(`Frames from ${first} on: ${String(error)}`);
      }
    }
  }

  /** Sends valid frames until one is invalid, and reads until the server closes the connection. */
  async #useConnection(): Promise<void> {
    const { servers } = this.#target;
    const { host = "", port = 0 } = parseAddress(servers[this.#connections++ % servers.length]?.address ?? "") ?? {};
    using connection = await Deno.connect({ hostname: host, port });
    const frames: Uint8Array[] = [];
    for (let count = 0; count < framesPerConnection && this.#next < this.#frames; count++) {
      const { bytes } = makeFrame(this.#seed, this.#next++, this.#cast);
      if (leadsElsewhere(bytes, this.#cast)) continue;
      frames.push(bytes);
      if (!isGood(bytes)) break;
    }
    // Ignores errors: the server may already have closed the connection because of an invalid frame.
    await send(connection, frames).catch(() => {});
    await untilClosed(connection);
  }
}

/** Whether a mutation has created the address of another host, to which a server might connect. */
function leadsElsewhere(bytes: Uint8Array, { addresses }: Cast): boolean {
  return [...new TextDecoder().decode(bytes).matchAll(/"address":"([^"]*)"/g)].some(([, address = ""]) =>
    parseAddress(address) !== undefined && !addresses.includes(address)
  );
}

/** Whether the frame is valid, so that the server keeps the connection open. */
function isGood(bytes: Uint8Array): boolean {
  const decoder = new FrameDecoder();
  decoder.push(bytes);
  try {
    for (let event = decoder.next(); event !== undefined; event = decoder.next()) {
      if (event.type === "frame") decodeIncoming(event.value, event.size);
    }
    return decoder.idle;
  } catch (error) {
    if (error instanceof ProtocolError) return false;
    throw error;
  }
}

async function send(connection: Deno.TcpConn, frames: readonly Uint8Array[]): Promise<void> {
  for (const bytes of frames) {
    for (let sent = 0; sent < bytes.length;) sent += await connection.write(bytes.subarray(sent));
  }
  await connection.closeWrite();
}

async function untilClosed(connection: Deno.TcpConn): Promise<void> {
  const buffer = new Uint8Array(64 * 1024);
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
    connection.close();
  }, closeMsMax);
  try {
    while (await connection.read(buffer) !== null);
  } catch (error) {
    // A reset also closes the connection.
    if (isLate) throw new Error("The server has not closed the connection", { cause: error });
  } finally {
    clearTimeout(timer);
  }
}
