/**
 * Stores mutated files at two real servers, by each protocol, and then uses them as a visitor and as the owner.
 * No answer may be 500, and no server may end or log an internal error, also after a restart.
 */
import { assert } from "@std/assert";
import { Buffer } from "node:buffer";
import { RingClient } from "../../../lib/client/client.ts";
import { ReaderMap } from "../../../lib/client/reader_map.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { Machine, type ServerProcess } from "../../e2e/ring_process.ts";
import { untilAlive } from "../../server/ring.ts";
import { freePort } from "../../support/free_port.ts";
import { ask, type HttpRequest } from "../../web/exchange.ts";
import { signedRequest } from "../../features/s3/s3_client.ts";
import type { CampaignOptions } from "./campaign.ts";
import { mutateBytes, mutateText, ruledPaths, validMedia, validTexts } from "./user_files.ts";

const ip = "127.0.0.1";
const secret = new Secret(Secret.generate());
const owner = { Authorization: `Bearer ${secret.reveal()}` };

/** A server is restarted after so many files. */
const restartFrames = 250;

interface StoredFile {
  readonly name: string;
  readonly body: Uint8Array;
}

/** One server, with the ports and the data that it keeps when it restarts. */
class Server {
  readonly port = freePort(ip);
  readonly sitePort = freePort(ip);
  process: ServerProcess | undefined;

  constructor(readonly machine: Machine) {}

  async restart(...flags: string[]): Promise<void> {
    assert((await this.process?.stop("SIGTERM") ?? 0) === 0, "a server has failed at its stop");
    const ports = ["--port", `${this.port}`, "--http-port", `${this.sitePort}`];
    this.process = await this.machine.startServer([...ports, "--secret-file", "secret", ...flags], { ip });
  }

  /** Sends a request, and returns whether it has succeeded. */
  async http(request: HttpRequest, port = this.sitePort): Promise<boolean> {
    const { status } = await ask(port, request);
    assert(status !== 500, `${request.method ?? "GET"} ${request.target} gets 500`);
    return status < 300;
  }

  asOwner(request: HttpRequest): Promise<boolean> {
    return this.http({ ...request, headers: { ...owner, ...request.headers } }, this.port);
  }

  /** Uses the ring's own protocol, and returns whether that has succeeded. The log shows a 500. */
  async wire(use: (client: RingClient) => Promise<unknown>): Promise<boolean> {
    const client = await RingClient.connect(`${ip}:${this.port}`, { secret, timeoutMs: 60_000 });
    try {
      await use(client);
      return true;
    } catch (error) {
      if (error instanceof RingError && !client.closed) return false;
      throw error;
    } finally {
      client.close();
    }
  }
}

/** The ways to store a file. Each returns whether the ring has accepted it. */
const protocols = {
  wire: (server, { name, body }) => server.wire((client) => client.put(name, { size: body.length, body })),
  HTTP: (server, { name, body }) => server.asOwner({ method: "PUT", target: `/${name}`, body }),
  S3: (server, { name, body }) =>
    server.http(signedRequest({ method: "PUT", target: `/${name}`, body }, { secretKey: secret.reveal() })),
  WebDAV: async (server, { name, body }) =>
    await server.asOwner({ method: "PUT", target: "/upload.tmp", body }) &&
    await server.asOwner({ method: "MOVE", target: "/upload.tmp", headers: { Destination: `/${name}` } }),
  async deploy({ machine, port }, { name, body }) {
    const [folder, at] = [Deno.makeTempDirSync({ dir: machine.directory }), name.lastIndexOf("/") + 1];
    Deno.writeFileSync(`${folder}/${name.slice(at)}`, body);
    const flags = [
      "--to",
      name.slice(0, at),
      "--no-delete",
      "--ip",
      ip,
      "--port",
      `${port}`,
      "--secret-file",
      "secret",
    ];
    const { code, stderr } = await machine.run(["sync", `${folder}/`, ...flags]);
    Deno.removeSync(folder, { recursive: true });
    assert(!stderr.includes("internal error"), stderr);
    return code === 0;
  },
} satisfies Record<string, (server: Server, file: StoredFile) => Promise<boolean>>;

/** The internal files that jobs read. The owner can replace them. */
const internalFileNames = [
  ...[internalNames.deploys, internalNames.mirrors, internalNames.sentNotifications, internalNames.sentProblems],
  ...(["keys", "computers", "linkNotes", "linkMoves", "logins", "domains", "claims"] as const).map((kind) =>
    `${internalNames[kind]}a`
  ),
];
const internalTexts = [
  "null",
  "[]",
  '{"version":1,"deploys":[],"mirrors":[{}],"senders":[null],"read":["a/"],"write":[]}',
];

function chooseFile(random: Random): StoredFile {
  const text = (valid: string) => mutateText(valid, { random, repeatsMax: random.chance(0.05) ? 20_000 : 40 });
  const [media = "", bytes = new Uint8Array()] = random.pick(Object.entries(validMedia)) ?? [];
  const json = random.pick(internalTexts) ?? "";
  return random.weighted([
    { weight: 3, name: "www/_headers", body: text(validTexts.headers + validTexts.passwords) },
    { weight: 1, name: "www/blog/_headers", body: text(validTexts.headers) },
    { weight: 3, name: "www/_redirects", body: text(validTexts.redirects) },
    { weight: 3, name: `www/photos/${media}`, body: mutateBytes(bytes, random) },
    {
      weight: 1,
      name: random.pick(internalFileNames) ?? "",
      body: random.chance(0.5) ? text(json) : Buffer.from(json),
    },
  ]);
}

async function use(server: Server, { name }: StoredFile): Promise<void> {
  for (const path of ruledPaths) await server.http({ target: encodeURI(path) });
  const routes = [
    `picture?name=${name}&size=tile`,
    "taken.json?folder=www/photos/",
    "folder.json?name=www/",
    "status.json",
  ];
  for (const route of routes) await server.asOwner({ target: `/_ring/${route}` });
  await server.asOwner({ method: "PROPFIND", target: "/www/", headers: { Depth: "1" } });
  await server.wire(async (client) => {
    await Array.fromAsync(client.list("www/", { readers: new ReaderMap() }));
    await client.status({ withHealth: true });
  });
}

/** Stores `frames` files. Returns the first failure. */
export async function fuzzStoredFiles({ seed, frames, first = 0, print }: CampaignOptions): Promise<readonly string[]> {
  await using machine = await Machine.create();
  Deno.writeTextFileSync(machine.path("secret"), secret.reveal(), { mode: 0o600 });
  const [one, other] = [new Server(machine), new Server(machine)];
  const settle = () => Promise.all([one, other].map(({ port }) => untilAlive(`${ip}:${port}`, 2, secret)));
  await one.restart("--site", "www/");
  await other.restart("--prev-port", `${one.port}`);
  await settle();
  assert(await protocols.HTTP(one, { name: "www/index.html", body: Buffer.from("start") }));
  const stored = new Map(Object.keys(protocols).map((name) => [name, 0]));
  const findErrors = () => machine.servers.flatMap(({ stderr }) => stderr.match(/.*\[ERR\].*/g) ?? []);
  for (let frame = first; frame < first + frames; frame++) {
    const random = new Random(`${seed} ${frame}`);
    const [file, server] = [chooseFile(random), random.chance(0.5) ? one : other];
    // A deploy starts a process, which takes as long as ten requests.
    const usual = frame % 20 === 0 ? "deploy" : random.pick(["wire", "HTTP", "S3", "WebDAV"] as const);
    const protocol = internalFileNames.includes(file.name) ? "wire" : usual ?? "wire";
    try {
      if (await protocols[protocol](server, file)) stored.set(protocol, (stored.get(protocol) ?? 0) + 1);
      if ((first + frames - frame) % restartFrames === 1) await server.restart().then(settle);
      await Promise.all([use(one, file), use(other, file)]);
      assert(findErrors().length === 0, "a server has logged an error");
    } catch (error) {
      return [`--frame ${frame}, ${file.name} by ${protocol}: ${String(error)}`, ...findErrors()];
    }
  }
  print(`${frames} files; accepted: ${[...stored].map(([name, count]) => `${count} by ${name}`).join(", ")}`);
  return frames < 100 ? [] : [...stored].flatMap(([name, count]) => count === 0 ? `no file was stored by ${name}` : []);
}
