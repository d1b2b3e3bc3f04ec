/**
 * Compares GETs of a small file with the headers of a browser, over HTTP and HTTPS: one ring server and nginx, in
 * turn.
 */
import { assertEquals } from "@std/assert";
import { join } from "node:path";
import { Machine } from "../../../e2e/ring_process.ts";
import { webUrl } from "../../../e2e/web_front.ts";
import { Authority } from "../../../support/certificate_authority.ts";
import { type Comparison, type Pair, type Row } from "../comparison.ts";
import { addLoad, type Load, runLoad, type Target } from "../http_load.ts";
import { startNginx } from "../peers/nginx.ts";
import { putAsOwner } from "../real_ring.ts";

const warmUpSeconds = 1;
const turnSeconds = 1;
const turns = 2;

const name = "1-kib.html";
const body = new TextEncoder().encode("x".repeat(1024));

/** The request headers that Chromium sends for a page. */
const browserHeader: Readonly<Record<string, string>> = {
  "User-Agent": "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) " +
    "Chrome/140.0.0.0 Safari/537.36",
  "Accept": "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8",
  "Accept-Encoding": "gzip, deflate, br, zstd",
  "Accept-Language": "en-US,en;q=0.9",
  "Sec-Fetch-Dest": "document",
  "Sec-Fetch-Mode": "navigate",
  "Sec-Fetch-Site": "none",
  "Upgrade-Insecure-Requests": "1",
  "Cookie": "session=0123456789abcdef0123456789abcdef",
};

/** The kinds of requests, and their headers; `{etag}` stands for the ETag of the file. */
const ways: readonly { row: Row; isEncrypted: boolean; header: Readonly<Record<string, string>> }[] = [
  { what: "with a browser's header", isEncrypted: false, header: browserHeader },
  { what: "that has not changed (304)", isEncrypted: false, header: { "If-None-Match": "{etag}" } },
  { what: "over HTTPS", isEncrypted: true, header: {} },
  { what: "over HTTPS, a connection each", isEncrypted: true, header: { "Connection": "close" } },
].map(({ what, ...way }) => ({
  ...way,
  row: { work: `GET 1 KiB ${what}: rate`, peer: "nginx, 1 worker", unit: "/s" },
}));

export const getBrowser: Comparison = {
  rows: ways.map(({ row }) => row),
  programs: ["wrk", "nginx", "openssl"],
  fairness: "As `get-http`, but with the request header that Chromium sends for a page; with the " +
    "`ETag` of the file; and over TLS 1.3 with a P-256 certificate, and the same cipher and key exchange.",
  async measure(round) {
    await using machine = await Machine.create();
    await using stack = new AsyncDisposableStack();
    const authority = stack.use(await Authority.create());
    await authority.issue("web", { hosts: [`IP:${machine.ip}`] });
    const [certificate, key] = [authority.path("web.pem"), authority.path("web.key")];
    const tls = ["--tls-cert", certificate, "--tls-key", key, "--tls-ca", authority.path("ca.pem")];
    using client = Deno.createHttpClient({ caCerts: [authority.certificate] });
    const root = machine.path("site");
    await Deno.mkdir(root);
    await Deno.writeFile(join(root, name), body);

    const pairs = new Map<Row, Pair>();
    for (const isEncrypted of [false, true]) {
      const server = await machine.startServer(isEncrypted ? tls : []);
      const nginx = await startNginx(machine, root, isEncrypted ? { certificate, key } : undefined);
      stack.use(nginx.process);
      const ours = { url: webUrl(server, name), pids: [server.pid] };
      const theirs = { url: nginx.url + name, pids: [nginx.process.pid] };
      if (isEncrypted) assertEquals(await describeTls(ours.url), await describeTls(theirs.url));
      await putAsOwner(server, { name, body, client });
      for (const { row, header } of ways.filter((way) => way.isEncrypted === isEncrypted)) {
        const targets = await Promise.all([ours, theirs].map(async (target) => {
          const answer = await fetch(target.url, { method: "HEAD", client });
          return { ...target, script: scriptOf(header, answer.headers.get("etag") ?? "") };
        }));
        const [first, second] = await takeTurns(round % 2 === 0 ? targets : targets.reverse());
        const [own, other] = round % 2 === 0 ? [first, second] : [second, first];
        pairs.set(row, { ours: rateOf(own), theirs: rateOf(other) });
      }
      await server.stop("SIGINT");
    }
    return pairs;
  },
};

/** The version, the cipher and the key exchange that a server agrees on with OpenSSL, which `wrk` uses, too. */
async function describeTls(url: string): Promise<readonly string[]> {
  const args = ["s_client", "-brief", "-connect", new URL(url).host];
  const { stderr } = await new Deno.Command("openssl", { args, stdin: "null" }).output();
  const text = new TextDecoder().decode(stderr);
  const lines = text.match(/^(Protocol version|Ciphersuite|\w+ Temp Key|Negotiated .* group):.*/gm);
  if (lines === null) throw new Error(`Cannot connect to ${url}: ${text}`);
  return lines;
}

/** Returns a `wrk` script that sends these header fields. */
function scriptOf(header: Readonly<Record<string, string>>, etag: string): string {
  return Object.entries(header).map(([name, value]) => `wrk.headers["${name}"] = '${value.replace("{etag}", etag)}'\n`)
    .join("");
}

async function takeTurns(targets: readonly Target[]): Promise<readonly Load[]> {
  const loads: Load[] = [];
  for (let turn = 0; turn < turns; turn++) {
    for (const [index, target] of targets.entries()) {
      if (turn === 0) await runLoad(target, warmUpSeconds);
      const load = await runLoad(target, turnSeconds);
      const before = loads[index];
      loads[index] = before === undefined ? load : addLoad(before, load);
    }
  }
  return loads;
}

function rateOf(load: Load | undefined): number {
  if (load === undefined) throw new Error("There was no load");
  return load.requests / load.seconds;
}
