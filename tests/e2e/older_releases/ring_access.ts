/** Writes to a server of any release as its owner, and finds out who can read each file there. */
import { assert, assertEquals } from "@std/assert";
import { createHash } from "node:crypto";
import { dirname } from "node:path";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { HttpConnection, type HttpRequest } from "../../web/exchange.ts";
import { signedRequest } from "../../features/s3/s3_client.ts";
import type { Machine, ServerOptions, ServerProcess } from "../ring_process.ts";
import { webUrl } from "../web_front.ts";

/** For each address and path: the text that each reader gets, or the status of the refusal. */
export type Readers = Readonly<Record<string, string | number>>;

/** {@linkcode Belongings} as JSON. */
export interface SavedBelongings {
  readonly secret?: string | undefined;
  readonly names: readonly string[];
  readonly logins: readonly string[];
  readonly links: readonly (readonly [query: string, address: string])[];
}

/** The secret of a ring, and all that its owner has made so far. */
export class Belongings {
  /** Every name that a file has had. */
  readonly names: Set<string>;
  /** The logins of visitors and keys. */
  readonly logins: Set<string>;
  /** The addresses of share links, by their queries. */
  readonly links: Map<string, string>;
  readonly secret: string | undefined;
  /** How far the clocks of its servers are ahead, in milliseconds. A signature of S3 needs their time. */
  aheadMs = 0;

  constructor(readonly machine: Machine, { secret, names, logins, links }: SavedBelongings) {
    [this.secret, this.names, this.logins, this.links] = [secret, new Set(names), new Set(logins), new Map(links)];
    if (secret !== undefined) Deno.writeTextFileSync(machine.path("secret"), secret, { mode: 0o600 });
  }

  /** Those of a new ring. */
  static create(machine: Machine, { hasSecret = true } = {}): Belongings {
    const secret = hasSecret ? Secret.generate() : undefined;
    return new Belongings(machine, { secret, names: [], logins: ["grace:hopper", "alan:turing"], links: [] });
  }

  get saved(): SavedBelongings {
    return { secret: this.secret, names: [...this.names], logins: [...this.logins], links: [...this.links] };
  }

  get flags(): readonly string[] {
    return this.secret === undefined ? [] : ["--secret-file", "secret"];
  }

  /** Starts a server, with today's program unless `options` names another one. */
  async start(flags: readonly string[], options: Pick<ServerOptions, "program"> = {}): Promise<Access> {
    const server = await this.machine.startServer([...flags, ...this.flags], options);
    // A server that joins learns a moment later at which port the ring has its web UI.
    await server.waitForLine(/^page /, { withinMs: 60_000 });
    return new Access(this, server, options);
  }
}

/** One server of a ring. The commands of the owner use the program of that server. */
export class Access {
  constructor(
    readonly belongings: Belongings,
    readonly server: ServerProcess,
    readonly options: Pick<ServerOptions, "program">,
  ) {}

  /** Runs a command, which has to succeed, and returns its output. */
  async run(...words: readonly string[]): Promise<string> {
    const { machine, flags } = this.belongings;
    const { code, stdout, stderr } = await machine.run([...words, ...this.server.clientFlags, ...flags], this.options);
    assertEquals(code, 0, `ring ${words.join(" ")}: ${stderr}`);
    return stdout;
  }

  /** Sends a request to the address for programs, which has to succeed, and returns the text of the answer. */
  async send(request: HttpRequest, origin = this.#origins.page): Promise<string> {
    const { secret } = this.belongings;
    const headers = { ...secret && { "Authorization": `Bearer ${secret}` }, ...request.headers };
    using connection = await connect(origin);
    const { status, text } = await connection.ask({ ...request, headers });
    assert(status < 300, `${request.method} ${request.target} at ${origin}: ${status} ${text}`);
    return text;
  }

  async put(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.send({ method: "PUT", target: this.#note(name), body: name });
  }

  /** Stores a file as restic and Terraform do. */
  async post(name: string, body = name): Promise<void> {
    const headers = name.endsWith(".tfstate")
      ? { "Content-Type": "application/json", "Content-MD5": createHash("md5").update(body).digest("base64") }
      : { "Accept": "application/vnd.x.restic.rest.v2" };
    await this.send({ method: "POST", target: this.#note(name), headers, body });
  }

  /** Makes a bucket, or an object if the name has a slash. */
  async putOverS3(name: string, headers = {}): Promise<void> {
    const call = name.includes("/") ? { target: this.#note(name), body: name } : { target: `/${name}` };
    const { secret: secretKey = "", aheadMs } = this.belongings;
    const request = signedRequest({ method: "PUT", ...call, headers }, { secretKey, at: Date.now() + aheadMs });
    await this.send(request, this.#origins.site);
  }

  /** Moves or copies a file or a folder over WebDAV. */
  async transfer(method: "MOVE" | "COPY", [from, to]: readonly [string, string]): Promise<void> {
    for (const name of [...this.belongings.names]) if (name.startsWith(from)) this.#note(to + name.slice(from.length));
    await this.send({ method, target: `/${from}`, headers: { "Destination": `/${to}` } });
  }

  /** Runs `ring sync` with these files and a `_headers`. */
  async deploy(names: readonly string[], { headers, to = "" }: { headers: string; to?: string }): Promise<void> {
    const folder = await Deno.makeTempDir({ dir: this.belongings.machine.directory });
    for (const name of [...names, "_headers"]) {
      this.#note(to + name);
      await Deno.mkdir(dirname(`${folder}/${name}`), { recursive: true });
      await Deno.writeTextFile(`${folder}/${name}`, name === "_headers" ? headers : to + name);
    }
    await this.run("sync", folder, "--yes", ...to === "" ? [] : ["--to", to]);
  }

  async addKey(name: string, ...flags: readonly string[]): Promise<void> {
    const { password } = JSON.parse(await this.run("key", "add", name, ...flags, "--json"));
    this.belongings.logins.add(`${name}:${password}`);
  }

  async share(query: string): Promise<void> {
    const { link } = JSON.parse(await this.send({ method: "POST", target: `/_ring/share?${query}` }));
    this.belongings.links.set(query, `/${link}`);
  }

  /** Waits until both servers have the same files, and answer visitors. */
  async waitForSameFiles(other: Access): Promise<void> {
    const read = async (ring: Access) => JSON.parse(await ring.send({ target: "/_ring/status.json" }));
    const isReady = ({ server }: Access) =>
      fetch(webUrl(server, "_ring/ready")).then((response) => response.text().then(() => response.ok));
    await eventually(async () => {
      const [own, others] = await Promise.all([read(this), read(other)]);
      return own.members.length > 1 && own.digest === others.digest && await isReady(this) && await isReady(other);
    }, { what: "the same files on both servers", withinMs: 60_000 });
  }

  /** Requests every file as every reader, at the site's address and at that of the web UI. */
  async findReaders(): Promise<Readers> {
    const { site, page } = this.#origins;
    const readers: Record<string, string | number> = {};
    for (const [address, origin] of Object.entries(site === page ? { site } : { site, page })) {
      for (const [reader, headers] of await this.#listReaders()) {
        // Browsers send the cookie of a link to both addresses.
        for (const [path, answer] of await this.#askAll(origin, headers)) {
          readers[`${reader} at the ${address}: ${path}`] = answer;
        }
      }
    }
    return readers;
  }

  /** The paths at which a stranger gets a file from the site. */
  async findOpen(): Promise<readonly string[]> {
    const answers = await this.#askAll(this.#origins.site, {});
    return [...answers].flatMap(([path, answer]) => typeof answer === "string" ? path : []).sort();
  }

  /** The text or the status for the path of each file, also as a path below the site folder. */
  async #askAll(origin: string, headers: Record<string, string>): Promise<ReadonlyMap<string, string | number>> {
    using connection = await connect(origin);
    const answers = new Map<string, string | number>();
    for (const path of new Set([...this.belongings.names].flatMap((name) => [name, name.replace(/^www\//, "")]))) {
      const { status, text } = await connection.ask({ target: `/${path}`, headers });
      answers.set(path, status === 200 ? text : status);
    }
    return answers;
  }

  /** The header fields of each reader. */
  async #listReaders(): Promise<ReadonlyMap<string, Record<string, string>>> {
    const { logins, links } = this.belongings;
    const readers = new Map<string, Record<string, string>>([["stranger", {}]]);
    for (const login of logins) readers.set(login.replace(/:.*/, ""), { "Authorization": `Basic ${btoa(login)}` });
    using connection = await connect(this.#origins.page);
    for (const [query, target] of links) {
      const cookies = (await connection.ask({ target })).fields.filter(([field]) => field === "set-cookie");
      assert(cookies.length > 0, `The link ${query} does not open`);
      readers.set(`link ${query}`, { "Cookie": cookies.map(([, value]) => value.split(";")[0]).join("; ") });
    }
    return readers;
  }

  /** Notes the name of a file, and returns its path. */
  #note(name: string): string {
    this.belongings.names.add(name);
    return `/${name}`;
  }

  /** In a ring with a secret, the web UI is at the ring's port. */
  get #origins(): Readonly<Record<"site" | "page", string>> {
    const site = webUrl(this.server, "");
    return { site, page: this.belongings.secret === undefined ? site : `http://${this.server.address}/` };
  }
}

function connect(origin: string): Promise<HttpConnection> {
  const { port, hostname } = new URL(origin);
  return HttpConnection.open(Number(port), hostname);
}
