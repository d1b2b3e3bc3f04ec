/**
 * Measures what a visitor waits while the owner works on the same ring.
 *
 * Two servers have a site and a secret. New visitors connect to the first one over HTTPS, and ask for a page. Others
 * ask Caddy on the same machine at the same moments: their waits show how much is due to the busy machine.
 */
import { randomBytes, randomInt } from "node:crypto";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Machine } from "../../e2e/ring_process.ts";
import { webUrl } from "../../e2e/web_front.ts";
import { Authority } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { startCaddy } from "./peers/caddy.ts";
import { reasonMissing } from "./peers/programs.ts";
import { useRealRings } from "./real_ring.ts";
import { quantile } from "./statistics.ts";

const fileCounts = { visited: 300, deployed: 3000, private: 20_000 };
const filmMegabytes = 500;

/** Visitors come by the clock, even while earlier ones still wait, so that a stall hides nothing. */
const visitIntervalMs = 100;

/** How long visitors still come after a command, while the servers finish its work. */
const afterwardsMs = 2000;

/** The timeout of a command. */
const withinMs = 600_000;

/** Returns the duration of each kind of work, and the waits meanwhile. Throws if a visitor gets a wrong answer. */
export async function measureMeanwhile(): Promise<ReadonlyMap<string, number>> {
  const missing = reasonMissing(["caddy", "openssl"]);
  if (missing !== undefined) throw new Error(`Cannot measure the waits of visitors: ${missing}`);
  using _ = useRealRings();
  await using machine = await Machine.create();
  await using authority = await Authority.create();
  await authority.issue("web", { hosts: [`IP:${machine.ip}`] });
  const tls = { certificate: authority.path("web.pem"), key: authority.path("web.key") };
  const tlsFlags = ["--tls-cert", tls.certificate, "--tls-key", tls.key, "--tls-ca", authority.path("ca.pem")];
  using client = Deno.createHttpClient({ caCerts: [authority.certificate] });

  const serverFlags = ["--site", "www/", ...tlsFlags];
  const server = await machine.startServer(serverFlags);
  const addServer = async () => {
    const url = webUrl(await machine.startServer(["--prev-port", `${server.port}`, ...serverFlags]), "_ring/ready");
    const isReady = async () => (await fetch(url, { client, method: "HEAD" })).ok;
    await eventually(isReady, { what: "the new server to have all files", withinMs });
  };
  const run = async (...words: string[]) => {
    const { code, stderr } = await machine.run([...words, ...server.clientFlags, ...tlsFlags], { withinMs });
    if (code !== 0) throw new Error(`ring ${words.join(" ")} has failed: ${stderr}`);
  };
  await addServer();
  writePages(machine.path("site"), fileCounts.visited);
  Deno.writeTextFileSync(machine.path("site/index.html"), "home");
  await run("sync", "site/");
  const caddy = await startCaddy(machine, { root: machine.path("site"), tls });
  await using _caddy = caddy.process;
  writePages(machine.path("site/new"), fileCounts.deployed);
  writePages(machine.path("Documents"), fileCounts.private);
  for (let i = 0; i < filmMegabytes; i++) {
    Deno.writeFileSync(machine.path("film.mp4"), randomBytes(1_000_000), { append: true });
  }

  const works = {
    rest: () => delay(3000),
    deploy: () => run("sync", "site/"),
    film: () => run("put", "film.mp4", "--to", "Films/"),
    put: () => run("put", "Documents/", "--to", "Home/Documents/"),
    move: () => run("move", "Home/Documents/", "Home/Archive/"),
    backup: () => run("backup", "copy/"),
    verify: () => run("verify"),
    delete: () => run("delete", "Home/", "--yes"),
    undo: () => run("undo", "--yes"),
    join: addServer,
  };
  // The first request loads parts of a program from the disk.
  for (const url of [webUrl(server, ""), caddy.url]) await get(new URL(url), authority.certificate);
  const figures = new Map<string, number>();
  for (const [name, work] of Object.entries(works)) {
    const beganAt = performance.now();
    const end = work().then(() => {
      figures.set(`meanwhile, ${name}: duration, s`, (performance.now() - beganAt) / 1000);
      return delay(afterwardsMs);
    });
    const options = { authority: authority.certificate, folder: machine.path("site"), end };
    const [ours, theirs] = await Promise.all([visit(webUrl(server, ""), options), visit(caddy.url, options)]);
    for (const [label, share] of [["95 % of waits", 0.95], ["longest wait", 1]] as const) {
      figures.set(`meanwhile, ${name}: ${label}, ms`, quantile(ours, share));
      figures.set(`meanwhile, ${name}: ${label} at Caddy, ms`, quantile(theirs, share));
    }
  }
  return figures;
}

/** Sends visitors to a site until `end`, and compares its pages with `folder`. Returns the waits in milliseconds. */
async function visit(
  url: string,
  { authority, folder, end }: { authority: string; folder: string; end: Promise<void> },
): Promise<readonly number[]> {
  const visitOnce = async () => {
    const [name, beganAt] = [pageName(randomInt(fileCounts.visited)), performance.now()];
    const [head, text] = (await get(new URL(name, url), authority)).split("\r\n\r\n");
    const waitMs = performance.now() - beganAt;
    if (text === Deno.readTextFileSync(`${folder}/${name}`)) return waitMs;
    throw new Error(`${url}${name} has the wrong content: ${head}`);
  };
  const waits: Promise<number>[] = [];
  const failure = Promise.withResolvers<never>();
  const timer = setInterval(() => {
    const wait = visitOnce();
    wait.catch(failure.reject);
    waits.push(wait);
  }, visitIntervalMs);
  await Promise.race([end, failure.promise]).finally(() => clearInterval(timer));
  return await Promise.all(waits);
}

/** Returns the whole answer to a GET on a new connection. With `fetch`, Nagle's algorithm adds 40 ms to Caddy's. */
async function get({ host, hostname, port, pathname }: URL, authority: string): Promise<string> {
  const socket = await Deno.connect({ hostname, port: Number(port) });
  socket.setNoDelay(true);
  const { readable, writable } = await Deno.startTls(socket, { hostname, caCerts: [authority] });
  const request = `GET ${pathname} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`;
  await writable.getWriter().write(new TextEncoder().encode(request));
  return await new Response(readable).text();
}

/** Writes files of 0.6 to 8 kB. */
function writePages(folder: string, count: number): void {
  for (let index = 0; index < count; index++) {
    const path = `${folder}/${pageName(index)}`;
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeTextFileSync(path, randomBytes(randomInt(300, 4000)).toString("hex"));
  }
}

function pageName(index: number): string {
  return `${Math.floor(index / 20)}/${index}.html`;
}
