/** Compares GETs of small and larger files over HTTP: one ring server, Caddy and nginx, in turn. */
import { join } from "node:path";
import { Machine } from "../../../e2e/ring_process.ts";
import { webUrl } from "../../../e2e/web_front.ts";
import { type Comparison, type Pair, type Row } from "../comparison.ts";
import { addLoad, type Load, runLoad, type Target } from "../http_load.ts";
import { startCaddy } from "../peers/caddy.ts";
import { startNginx } from "../peers/nginx.ts";
import { putAsOwner } from "../real_ring.ts";

const warmUpSeconds = 1;
const turnSeconds = 1;
const turns = 2;

const ours = "ring";
const caddySingle = "Caddy, GOMAXPROCS=1";
const caddyDefault = "Caddy";
const nginxName = "nginx, 1 worker";

/** Request rates: per second, and per CPU second of the server. */
const measures = {
  rate: { what: "rate", unit: "/s", figure: ({ requests, seconds }: Load) => requests / seconds },
  cpuRate: {
    what: "per CPU second of the server",
    unit: "/CPU s",
    figure: ({ requests, cpuSeconds }: Load) => requests / cpuSeconds,
  },
};

/** A peer, and the rate that is compared. */
interface Comparand {
  readonly peer: string;
  readonly measure: keyof typeof measures;
}

/** The peers for small files. Caddy uses all cores, so the requests per CPU second are compared. */
const smallComparands: readonly Comparand[] = [
  { peer: caddySingle, measure: "cpuRate" },
  { peer: caddyDefault, measure: "cpuRate" },
  { peer: nginxName, measure: "rate" },
  { peer: nginxName, measure: "cpuRate" },
];
const largeComparands: readonly Comparand[] = [
  { peer: caddyDefault, measure: "rate" },
  { peer: caddyDefault, measure: "cpuRate" },
  { peer: nginxName, measure: "rate" },
  { peer: nginxName, measure: "cpuRate" },
];

/** The files: their names in the table, their sizes in KiB, and their peers. */
const files = [
  { label: "1 KiB", kib: 1, comparands: smallComparands },
  { label: "64 KiB", kib: 64, comparands: largeComparands },
  { label: "1 MiB", kib: 1024, comparands: largeComparands },
];

/** A row, and the function that calculates its figures from the loads. */
interface GetRow {
  readonly row: Row;
  readonly kib: number;
  readonly peer: string;
  readonly figure: (load: Load) => number;
}

const getRows: readonly GetRow[] = files.flatMap(({ label, kib, comparands }) =>
  comparands.map(({ peer, measure }) => {
    const { what, unit, figure } = measures[measure];
    const work = `GET ${label} over HTTP, 32 connections: ${what}`;
    return { kib, peer, figure, row: { work, peer, unit } };
  })
);

export const getHttp: Comparison = {
  rows: getRows.map(({ row }) => row),
  programs: ["wrk", "caddy", "nginx"],
  fairness: "One server of each serves the same text file at one name. `wrk` runs with one thread on " +
    `the same machine, ${turns} times for ${turnSeconds} s in each round. Nothing is ` +
    "compressed, and no access log is written. ring: one thread of JavaScript handles TCP, " +
    "HTTP and files, with a pool of threads for the disk. It keeps files of up to 2 MiB in " +
    "its own memory after the first request, and so all of these. The others read them from " +
    "the page cache of the system. Caddy: `file_server` over plain HTTP, once with one " +
    "thread for Go code (GOMAXPROCS=1) and once with its defaults. nginx: `sendfile on`, " +
    "`master_process off`, and `keepalive_requests` raised, so that its connections stay " +
    "open as long as those of the others. CPU time is the user and system time of the " +
    "server's process.",
  async measure(round) {
    await using machine = await Machine.create();
    await using stack = new AsyncDisposableStack();
    const root = machine.path("site");
    await Deno.mkdir(root);
    const server = await machine.startServer();
    for (const { kib } of files) {
      const body = new TextEncoder().encode("x".repeat(1024 * kib));
      await Deno.writeFile(join(root, nameOf(kib)), body);
      await putAsOwner(server, { name: nameOf(kib), body });
    }
    const single = await startCaddy(machine, { root, processors: 1 });
    stack.use(single.process);
    const several = await startCaddy(machine, { root });
    stack.use(several.process);
    const nginx = await startNginx(machine, root);
    stack.use(nginx.process);
    const inOrder: [string, Target][] = [
      [ours, { url: webUrl(server, ""), pids: [server.pid] }],
      [caddySingle, { url: single.url, pids: [single.process.pid] }],
      [caddyDefault, { url: several.url, pids: [several.process.pid] }],
      [nginxName, { url: nginx.url, pids: [nginx.process.pid] }],
    ];
    const places = new Map(round % 2 === 0 ? inOrder : inOrder.reverse());
    const pairs = new Map<Row, Pair>();
    for (const { kib } of files) {
      const loads = await takeTurns(places, nameOf(kib));
      for (const { row, peer, figure } of getRows.filter((each) => each.kib === kib)) {
        pairs.set(row, { ours: figure(loadOf(loads, ours)), theirs: figure(loadOf(loads, peer)) });
      }
    }
    return pairs;
  },
};

async function takeTurns(places: ReadonlyMap<string, Target>, name: string): Promise<ReadonlyMap<string, Load>> {
  const loads = new Map<string, Load>();
  for (let turn = 0; turn < turns; turn++) {
    for (const [place, { url, pids }] of places) {
      const target = { url: url + name, pids };
      if (turn === 0) await runLoad(target, warmUpSeconds);
      const load = await runLoad(target, turnSeconds);
      const before = loads.get(place);
      loads.set(place, before === undefined ? load : addLoad(before, load));
    }
  }
  return loads;
}

function loadOf(loads: ReadonlyMap<string, Load>, place: string): Load {
  const load = loads.get(place);
  if (load === undefined) throw new Error(`There was no load on ${place}`);
  return load;
}

function nameOf(kib: number): string {
  return `${kib}-kib.html`;
}
