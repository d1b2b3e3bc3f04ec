/**
 * Measures small files over HTTP with `wrk`: at a single server, at one of a ring of three, and at a constant server.
 * The constant server uses the same HTTP implementation, and always sends the same answer, with as many bytes and
 * header fields.
 *
 * The servers take turns of a second, so that other load on the machine affects all of them. Requests per CPU second
 * of the servers vary less than requests per second.
 */
import { Machine, type ServerProcess } from "../../e2e/ring_process.ts";
import { isInstalled, putOverWeb, webUrl } from "../../e2e/web_front.ts";
import { type ConstantAnswer, ConstantServer } from "./http_constant.ts";
import { addLoad, type Load, runLoad, type Target } from "./http_load.ts";
import { putScript } from "./put_script.ts";

const sizesKiB = [1, 64];
const turns = 3;
const turnSeconds = 1;
const constantName = "constant";

/** Fields that `node:http` adds by itself. */
const addedFields: ReadonlySet<string> = new Set(["date", "connection", "keep-alive"]);

/** The rings that are measured, by name: a single server, or all servers of a ring. */
type Places = ReadonlyMap<string, readonly ServerProcess[]>;
type Targets = ReadonlyMap<string, Target>;
type Loads = ReadonlyMap<string, Load>;
type Figures = ReadonlyMap<string, number>;

/** Measures request rates, also as a share of the constant server's rate. The target for a GET is 0.85. */
export async function measureHttp(): Promise<Figures> {
  if (!isInstalled("wrk")) {
    console.info("HTTP is not measured: wrk is not installed (apt install wrk).");
    return new Map();
  }
  await using lone = await Machine.create();
  await using several = await Machine.create();
  const places: Places = new Map([
    ["one server", [await lone.startServer()]],
    ["three servers", await several.startRing(3)],
  ]);
  const figures: [string, number][] = [];
  for (const size of sizesKiB) figures.push(...await measureGets(places, lone.ip, size));
  figures.push(...await measurePuts(places));
  return new Map(figures);
}

async function measureGets(places: Places, ip: string, size: number): Promise<Figures> {
  const name = `${size}-kib`;
  const targets = new Map<string, Target>();
  for (const [place, servers] of places) {
    await putOverWeb(firstOf(servers), name, new Uint8Array(size * 1024));
    targets.set(place, targetOf(servers, name));
  }
  const [{ url = "" } = {}] = targets.values();
  await using constant = await ConstantServer.start(ip, await answerLike(url));
  const { pid } = constant;
  const loads = await takeTurns(new Map([[constantName, { url: constant.url, pids: [pid] }], ...targets]));
  const what = `HTTP GET ${size} KiB`;
  return new Map([...rates(what, loads), ...ratios(what, loads)]);
}

async function measurePuts(places: Places): Promise<Figures> {
  const targets: Targets = new Map([...places].map(([place, servers]) => {
    return [place, { ...targetOf(servers, ""), script: putScript }];
  }));
  return rates("HTTP PUT 1 KiB", await takeTurns(targets));
}

/** Measures each target for some seconds, one at a time. The first turn is a warm-up, and does not count. */
async function takeTurns(targets: Targets): Promise<Loads> {
  const loads = new Map<string, Load>();
  for (const target of targets.values()) await runLoad(target, turnSeconds);
  for (let turn = 0; turn < turns; turn++) {
    for (const [name, target] of targets) {
      const load = await runLoad(target, turnSeconds);
      const before = loads.get(name);
      loads.set(name, before === undefined ? load : addLoad(before, load));
    }
  }
  return loads;
}

function rates(what: string, loads: Loads): Figures {
  return new Map(
    [...loads].flatMap((
      [name, load],
    ) => [[`${what}, ${name}, requests/s`, rate(load)], [`${what}, ${name}, requests/CPU s`, cpuRate(load)]]),
  );
}

/** The request rates of the other servers, as a share of the constant server's rate. */
function ratios(what: string, loads: Loads): Figures {
  const constant = loads.get(constantName);
  if (constant === undefined) throw new Error("There is nothing to compare with");
  const others = [...loads].filter(([name]) => name !== constantName);
  return new Map(
    others.flatMap((
      [name, load],
    ) => [
      [`${what}, ${name}, share of constant`, rate(load) / rate(constant)],
      [`${what}, ${name}, share of constant by CPU`, cpuRate(load) / cpuRate(constant)],
    ]),
  );
}

function rate({ requests, seconds }: Load): number {
  return requests / seconds;
}

function cpuRate({ requests, cpuSeconds }: Load): number {
  return requests / cpuSeconds;
}

/** Sends the requests to the first server, and counts the CPU time of all servers. */
function targetOf(servers: readonly ServerProcess[], name: string): Target {
  return { url: webUrl(firstOf(servers), name), pids: servers.map(({ pid }) => pid) };
}

/** Copies the headers and the body size of a real answer, for the constant server to send. */
async function answerLike(url: string): Promise<ConstantAnswer> {
  const response = await fetch(url);
  const { byteLength } = await response.arrayBuffer();
  const fields = [...response.headers].filter(([name]) => !addedFields.has(name));
  return { header: fields.flat(), bodyBytes: byteLength };
}

function firstOf(servers: readonly ServerProcess[]): ServerProcess {
  const [first] = servers;
  if (first === undefined) throw new Error("There is no server");
  return first;
}
