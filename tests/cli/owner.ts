/** The owner of a ring, who types commands. The server and the commands run in this process, with real folders. */
import { assert, assertEquals } from "@std/assert";
import { dirname, join } from "node:path";
import { setAcl } from "../../lib/cli/access/private.ts";
import { CommandContext, type Outcome } from "../../lib/cli/context.ts";
import type { ExitCode } from "../../lib/cli/errors.ts";
import type { CommonSettings } from "../../lib/cli/connection/common_flags.ts";
import { mirrorFolder, type MirrorOptions } from "../../lib/features/mirror/cli/mirror.ts";
import { perform } from "../../lib/cli/runner.ts";
import { optional } from "../../lib/protocol/field.ts";
import { type AccessKey, createKey, keyFileOf, passwordOf } from "../../lib/protocol/internal_files/access_key.ts";
import { markerLine } from "../../lib/protocol/internal_files/marker.ts";
import { commandId } from "../../lib/protocol/records/command_id.ts";
import type { Acl } from "../../lib/protocol/records/facts.ts";
import { encodeReference } from "../../lib/protocol/records/name.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import type { ServerOptions } from "../../lib/server/options.ts";
import { ip, Ring } from "../server/ring.ts";
import { eventually } from "../support/eventually.ts";
import { needs } from "../support/permission.ts";
import { ask, type HttpRequest } from "../web/exchange.ts";
import { startWithWork } from "./mirror_work.ts";
import { parseMirror, parseWords } from "./parse.ts";

/** How long a command waits for the server, in milliseconds: long enough for a very busy machine. */
const timeoutMs = 60_000;

/** Collects all that a command prints. */
export class CollectingContext extends CommandContext {
  output = "";

  override printExactly(line: string): void {
    this.output += `${line}\n`;
  }

  override warn(text: string): void {
    this.printExactly(text);
  }
}

/** A running `ring mirror`. */
export interface RunningMirror extends AsyncDisposable {
  /** Waits until it has printed this. */
  says(text: RegExp): Promise<void>;
  readonly output: string;
  /** Ends the command as Ctrl-C does. Disposal also waits for the transfers that are under way. */
  interrupt(): Promise<void>;
}

/** A ring with a secret, and a local folder. In the words of a command, `~/` stands for that folder. */
export class Owner {
  /** The file of `--secret-file`; `undefined` in a ring without a secret. */
  secretFile: string | undefined;
  /** Where the commands connect, if not to the first server. */
  address: string | undefined;

  constructor(readonly ring: Ring, readonly home: string, readonly secret: Secret | undefined) {
    if (secret === undefined) return;
    this.secretFile = this.path("secret");
    this.save({ secret: secret.reveal() });
  }

  path(name: string): string {
    return join(this.home, name);
  }

  /** Saves local files; `undefined` deletes a file or a folder. */
  save(texts: Readonly<Record<string, string | undefined>>): void {
    for (const [name, text] of Object.entries(texts)) {
      if (text === undefined) Deno.removeSync(this.path(name), { recursive: true });
      else {
        Deno.mkdirSync(dirname(this.path(name)), { recursive: true });
        Deno.writeTextFileSync(this.path(name), text);
      }
    }
  }

  /** A context for calls of the owner. */
  context(): CollectingContext {
    return this.#contextOf({ json: false, quiet: false, verbose: false, ...optional("secretFile", this.secretFile) });
  }

  /** Runs a command, such as `sync ~/site/`. */
  async run(line: string): Promise<Outcome & { readonly exitCode: ExitCode; readonly output: string }> {
    const call = await parseWords(this.wordsOf(line));
    assert(call !== undefined && call.type !== "help", `ring ${line} runs no command`);
    const context = this.#contextOf(call.settings);
    const { exitCode = 0, ...outcome } = await perform(call, context);
    // The ID of the next command has to be a later one.
    const id = commandId(Date.now()).slice(0, 8);
    await eventually(() => !commandId(Date.now()).startsWith(id));
    return { ...outcome, exitCode, output: context.output };
  }

  /** Starts `ring mirror` with these words, and waits for its first comparison, or `until` it prints that. */
  async mirror(
    line: string,
    { until = /equal with the ring/, ...options }: MirrorOptions & { readonly until?: RegExp } = {},
  ): Promise<RunningMirror> {
    const { flags, settings } = parseMirror(this.wordsOf(line));
    const context = this.#contextOf(settings);
    const end = new AbortController();
    const { ended: running, work } = startWithWork(() =>
      mirrorFolder(context, flags, { ...options, signal: end.signal })
    );
    const says = async (text: RegExp) => {
      let hasEnded = false;
      const said = eventually(() => hasEnded || text.test(context.output), { what: `${text}` });
      // Also after a failure: otherwise the timer of `said` outlives the test.
      await Promise.race([said, running]).finally(() => {
        hasEnded = true;
        return said;
      });
    };
    await says(until);
    const interrupt = async () => {
      end.abort();
      await running;
    };
    return {
      says,
      interrupt,
      get output() {
        return context.output;
      },
      [Symbol.asyncDispose]: () => interrupt().finally(() => Promise.allSettled(work)),
    };
  }

  /** Runs `ring mirror` until both sides are equal. Returns its output. */
  async mirrorOnce(line: string): Promise<string> {
    await using mirror = await this.mirror(line);
    return mirror.output;
  }

  /** Runs `ring private` or `ring public`, and returns its output. */
  async set(line: string): Promise<string> {
    const [verb, ...names] = line.split(" ");
    const context = this.context();
    await setAcl(context, names, verb === "private" ? "private" : "public-read");
    return context.output;
  }

  /** Makes a folder private, or public. */
  async mark(folder: string, acl: Acl = "private"): Promise<void> {
    await this.context().ask((client) => client.change([markerLine(folder, acl)]));
  }

  /** Makes a key or a link, and returns its password. */
  async addKey(rights: Omit<AccessKey, "nonce">): Promise<string> {
    const { key, body } = createKey(rights);
    await this.context().ask((client) => client.put(keyFileOf(key.name), { size: body.length, body }));
    return passwordOf(this.secret ?? new Secret(Secret.generate()), key);
  }

  /** Runs later commands with this password of a key, or with the secret. */
  logIn(password = this.secret?.reveal()): void {
    this.save({ secret: password });
  }

  /** Sends a request over HTTP with the secret, to the address for programs, and returns its status. */
  async send({ headers, ...request }: HttpRequest): Promise<number> {
    const Authorization = `Bearer ${this.secret?.reveal()}`;
    const { page } = await this.context().status();
    const port = page === undefined ? this.#port : Number(new URL(page).port);
    return (await ask(port, { ...request, headers: { Authorization, ...headers } })).status;
  }

  /** The names of all files of the ring. */
  async names(): Promise<readonly string[]> {
    const records = await this.context().ask((client) => Array.fromAsync(client.list()));
    return records.map(({ name }) => name);
  }

  /** Checks the names of all files of the ring, by who can read them. */
  async assertFiles(expected: { public?: string[]; private?: string[] }): Promise<void> {
    const found: typeof expected = {};
    for (const name of await this.names()) {
      const { status } = await ask(this.#port, `/${encodeReference(name)}`);
      (found[status === 401 ? "private" : "public"] ??= []).push(name);
    }
    assertEquals(found, expected);
  }

  get #port(): number {
    return Number(new URL(this.ring.server().web ?? "").port);
  }

  /** Splits a command line, then expands `~` and adds the secret file: their paths may have spaces. */
  wordsOf(line: string): readonly string[] {
    const secret = this.secretFile === undefined ? [] : ["--secret-file", this.secretFile];
    return [...line.split(" ").map((word) => word.replace(/^~/, this.home)), ...secret];
  }

  #contextOf(settings: Omit<CommonSettings, "timeoutMs">): CollectingContext {
    return new CollectingContext({ ...settings, addresses: [this.address ?? this.ring.server().address], timeoutMs });
  }
}

/** The body of a test. */
type OwnerTest = (owner: Owner) => Promise<void>;

/** The options for the ring of a test. */
interface OwnerOptions {
  readonly ignore?: boolean;
  readonly hasSecret?: boolean;
  readonly onDisk?: boolean;
  readonly web?: Partial<ServerOptions["web"]>;
  readonly server?: Partial<ServerOptions>;
}

/** Defines a test that gets the owner of a new ring. It has the site folder `www/`, as the manual recommends. */
export function testAsOwner(name: string, body: OwnerTest, options: Omit<OwnerOptions, "hasSecret"> = {}): void {
  defineTest(name, body, { ...options, web: { site: "www/", ...options.web } });
}

/** The same without a site folder: files are public unless they are marked. */
export function testWithoutSite(name: string, body: OwnerTest, options: OwnerOptions = {}): void {
  assertEquals(options.web?.site, undefined);
  defineTest(name, body, options);
}

function defineTest(
  name: string,
  body: OwnerTest,
  { ignore = false, hasSecret = true, onDisk = false, web = {}, server = {} }: OwnerOptions,
): void {
  Deno.test(name, ignore ? { ignore } : needs("net", "read", "write", "env"), async () => {
    using stack = new DisposableStack();
    const home = stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path, { recursive: true }));
    const secret = hasSecret ? new Secret(Secret.generate()) : undefined;
    await using ring = await Ring.start({
      onDisk,
      server: { ...server, ...(secret && { secret }), web: { ip, port: 0, ...web } },
    });
    await body(new Owner(ring, home, secret));
  });
}
