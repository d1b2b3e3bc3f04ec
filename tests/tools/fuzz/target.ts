/** The target: a ring of three server processes with data on disk and web fronts. */
import { RingClient } from "../../../lib/client/client.ts";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { isLive, type Member } from "../../../lib/ring/membership/member.ts";
import { ServerChild } from "../../server/child.ts";
import { eventually } from "../../support/eventually.ts";
import { readProc } from "../../support/proc.ts";

/** The deadline for {@linkcode Target.heal}, in milliseconds. */
const healMsMax = 90_000;

/** The deadline for a server to release the resources that it used during an attack, in milliseconds. */
const settleMsMax = 90_000;

/** How much the resource usage of a server may grow, as a share of the earlier value. */
const growthMax = 0.1;

/** The limit for the resident memory of a server process, in bytes. */
const residentBytesMax = 256 * 1024 * 1024;

/** How much the used memory of an idle server varies between two measurements, in bytes. */
const heldNoiseBytes = 4 * 1024 * 1024;

const clientOptions = { timeoutMs: 10_000 };
const serversCount = 3;

/** Resource usage of one server. */
export interface Usage {
  /** Resident memory of the process, in bytes. */
  readonly resident: number;
  /** Memory in use after garbage collection, in bytes. */
  readonly held: number;
  /** The number of open files, including sockets. */
  readonly openFiles: number;
  /** The number of bodies that are being received, or that belong to no record. */
  readonly temporary: number;
}

/** Three servers. */
export class Target implements AsyncDisposable {
  private constructor(readonly servers: readonly ServerChild[]) {}

  /** Starts a ring; `openFilesMax` limits each server. */
  static async start({ openFilesMax }: { openFilesMax?: number } = {}): Promise<Target> {
    const servers: ServerChild[] = [];
    while (servers.length < serversCount) {
      const previous = servers.at(-1)?.address;
      servers.push(
        await ServerChild.start({
          hasWeb: true,
          ...(previous === undefined ? {} : { previous }),
          ...(openFilesMax === undefined ? {} : { openFilesMax }),
        }),
      );
    }
    const target = new Target(servers);
    await target.heal();
    return target;
  }

  /** The STATUS answers of all servers. */
  statuses(): Promise<StatusAnswer[]> {
    return Promise.all(this.servers.map(statusOf));
  }

  /**
   * Removes dead members that are not among these servers from the ring, and waits until the servers form
   * one ring, all alive and with the same files.
   *
   * @throws {Error} if that takes too long.
   */
  async heal(): Promise<void> {
    await eventually(async () => {
      const statuses = await this.statuses().catch(() => undefined);
      if (statuses === undefined) return false;
      const ours = new Set(statuses.map(({ id }) => id));
      const strangers = statuses.flatMap(({ members }) => members).filter(({ id }) => !ours.has(id));
      await this.#forget(strangers);
      return strangers.length === 0 && areOne(statuses, ours.size);
    }, { withinMs: healMsMax, what: "one ring, all alive and equal" }).catch(async (error) => {
      const views = (await this.statuses()).map(describeView);
      throw new Error([String(error), ...views].join("\n"), { cause: error });
    });
  }

  /**
   * Makes every server read and verify all its files; returns a message for each server with damaged or
   * lost files.
   */
  async verify(): Promise<readonly string[]> {
    const found = await Promise.all(this.servers.map(async ({ address }) => {
      const client = await RingClient.connect(address, clientOptions);
      const { damagedCount, lostCount } = await client.verify().finally(() => client.close());
      return damagedCount + lostCount === 0
        ? []
        : [`${address} found ${damagedCount} files damaged, ${lostCount} lost`];
    }));
    return found.flat();
  }

  usage(): Promise<Usage[]> {
    return Promise.all(this.servers.map(usageOf));
  }

  /** Waits until the servers use as few resources as before; returns the resources that they do not release. */
  async settle(before: readonly Usage[]): Promise<readonly string[]> {
    let wrong: readonly string[] = [];
    await eventually(async () => {
      const after = await this.usage();
      wrong = this.servers.flatMap(({ address }, index) =>
        grown(before[index], after[index]).map((text) => `${address}: ${text}`)
      );
      return wrong.length === 0;
    }, { withinMs: settleMsMax, what: "the servers to settle" }).catch(() => {});
    return wrong;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = await Promise.allSettled(this.servers.map((server) => server[Symbol.asyncDispose]()));
    for (const result of closed) if (result.status === "rejected") throw result.reason;
  }

  async #forget(strangers: readonly Member[]): Promise<void> {
    const gone = new Set(strangers.filter((one) => !isLive(one)).map(({ id }) => id));
    const [server] = this.servers;
    if (gone.size === 0 || server === undefined) return;
    const client = await RingClient.connect(server.address, clientOptions);
    // Ignores errors: the server refuses this if the member has returned meanwhile. The next attempt follows soon.
    for (const id of gone) await client.forget(id).catch(() => {});
    client.close();
  }
}

/** Formats the usage of a server for the log. */
export function describeUsage({ resident, held, openFiles, temporary }: Usage): string {
  const mebibytes = (bytes: number) => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
  return `${mebibytes(resident)} resident, ${mebibytes(held)} held, ` +
    `${openFiles} open files, ${temporary} temporary`;
}

async function statusOf({ address }: ServerChild): Promise<StatusAnswer> {
  const client = await RingClient.connect(address, clientOptions);
  return await client.status().finally(() => client.close());
}

/** Describes the list of members and the files of a server. */
function describeView({ members, files, digest }: StatusAnswer): string {
  const list = members.map(({ id, incarnation, status, address }) =>
    `${id.slice(0, 4)} ${incarnation} ${status} at ${address}`
  );
  return `${list.join(", ")}; ${files} files, ${digest.slice(0, 8)}`;
}

function areOne(statuses: readonly StatusAnswer[], count: number): boolean {
  const [first] = statuses;
  return statuses.every(({ members, digest }) =>
    members.length === count && members.every(({ status }) => status === "alive") && digest === first?.digest
  );
}

async function usageOf(server: ServerChild): Promise<Usage> {
  const statm = await readProc(`${server.pid}/statm`);
  const pageBytes = 4096;
  return {
    resident: Number(statm.split(" ")[1]) * pageBytes,
    held: await server.memory(),
    openFiles: await server.openFiles(),
    temporary: server.temporaryBodies().length,
  };
}

/**
 * Finds resources of which a server uses more than allowed. Resident memory has a fixed limit: V8 and the
 * allocator keep free pages for reuse.
 */
function grown(before: Usage | undefined, after: Usage | undefined): string[] {
  if (before === undefined || after === undefined) return ["its usage is unknown"];
  const noise = { held: heldNoiseBytes, openFiles: 0 };
  const names = ["held", "openFiles"] as const;
  const over = names.filter((name) => after[name] - before[name] > Math.max(growthMax * before[name], noise[name]));
  const texts = over.map((name) => `${name} was ${before[name]}, and is ${after[name]}`);
  if (after.temporary > before.temporary) texts.push("there are bodies that belong to no record");
  if (after.resident > residentBytesMax) texts.push(`${after.resident} bytes are resident`);
  return texts;
}
