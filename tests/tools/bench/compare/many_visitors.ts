/** Compares the CPU time for the visitors of a busy day with Caddy's. */
import { assertStringIncludes } from "@std/assert";
import { randomBytes } from "node:crypto";
import { cpuSeconds } from "../../../e2e/process_cost.ts";
import { Machine } from "../../../e2e/ring_process.ts";
import { type Comparison, inTurn, type Pair, type Row } from "../comparison.ts";
import { type SiteServer, startSites } from "./http2_sites.ts";

/** Runs of `h2load`. */
interface Load {
  readonly row: Row;
  readonly names: readonly string[];
  readonly requests: number;
  readonly flags: string;
  readonly runs?: number;
}

const pictures = Array.from({ length: 20 }, (_, index) => `${index}.png`);

const loads: readonly Load[] = [
  { work: "200 visits, 20 at once", names: pictures, requests: 400, flags: "-c 20 -m 20", runs: 10 },
  { work: "300 visits at once", names: pictures, requests: 6000, flags: "-c 300 -m 20" },
  { work: "10,000 pictures on open connections", names: pictures, requests: 10_000, flags: "-c 10 -m 10" },
  { work: "10,000 pictures over HTTP/1.1", names: pictures, requests: 10_000, flags: "-c 10 --h1" },
  { work: "4 films of 50 MB", names: ["film.mp4"], requests: 4, flags: "-c 4" },
  { work: "4 films over HTTP/1.1", names: ["film.mp4"], requests: 4, flags: "-c 4 --h1" },
].map(({ work, ...load }) => ({ ...load, row: { work: `${work}: CPU time`, peer: "Caddy", unit: "s" } }));

export const manyVisitors: Comparison = {
  rows: loads.map(({ row }) => row),
  programs: ["caddy", "h2load", "openssl"],
  fairness:
    "One server of each, over HTTPS and HTTP/2. A visit is a new connection that fetches 20 pictures of 10 kB. " +
    "Beyond 64 connections, ring uses HTTP/1.1. Both servers have had all loads once before. No request may fail.",
  async measure(round) {
    await using machine = await Machine.create();
    await using sites = await startSites(machine, {
      ...Object.fromEntries(pictures.map((name) => [name, randomBytes(10_000)])),
      "film.mp4": randomBytes(50_000_000),
    });
    const pairs = new Map<Row, Pair>();
    for (const load of [...loads, ...loads]) {
      pairs.set(load.row, await inTurn(round, () => costOf(sites.ours, load), () => costOf(sites.theirs, load)));
    }
    return pairs;
  },
};

async function costOf({ url, pid }: SiteServer, { names, requests, flags, runs = 1 }: Load): Promise<number> {
  const before = await cpuSeconds(pid);
  const args = ["-n", `${requests}`, ...flags.split(" "), ...names.map((name) => url + name)];
  for (let run = 0; run < runs; run++) {
    const { stdout } = await new Deno.Command("h2load", { args }).output();
    assertStringIncludes(new TextDecoder().decode(stdout), ` ${requests} succeeded`);
  }
  return await cpuSeconds(pid) - before;
}
