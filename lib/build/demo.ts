/**
 * `deno task demo`: builds `./ring`, and then runs a ring of three servers with real commands, whose output it shows.
 * All other files are in a temporary directory, which is removed at the end. On a terminal the ring keeps running until
 * Ctrl-C, so that the user can open its status page.
 */
import { Buffer } from "node:buffer";
import { join, resolve as absolute } from "node:path";
import { fileURLToPath } from "node:url";
import { onSignals } from "../runtime/signals.ts";
import { compileRing } from "./compile.ts";
import { getDirectly, withoutSettings } from "./local_ring.ts";
import { BuildError, runBuild } from "./run_deno.ts";

/** How long a server may take to start, in milliseconds. The first start unpacks `./ring`. */
const startMsMax = 20_000;

/** How long the ring may take to react to a new or a lost server, in milliseconds. */
const ringMsMax = 10_000;

/** The exit code after Ctrl-C. */
const exitCodeInterrupted = 130;

const ring = "./ring";
const sampleFiles = "test_files/";

interface Demo {
  /** For the data of the servers, and downloaded files. */
  readonly directory: string;
  readonly servers: DemoServer[];
  /** Resolves after Ctrl-C or SIGTERM. */
  readonly interrupted: Promise<void>;
  /** Whether the demo has ended, and the ring keeps running for the user. */
  isOver: boolean;
}

/** A running server, with the port and the web address that it has printed. */
interface Listening {
  readonly server: DemoServer;
  readonly port: string;
  readonly web: string;
}

async function showRing(demo: Demo): Promise<void> {
  say("Start a server. It is a ring by itself.");
  const first = await startServer(demo, []);
  say("Start a second server, which joins the ring of the first.");
  const second = await startServer(demo, ["--prev-port", first.port]);
  say("Start a third server, also after the first. It comes between the two.");
  const third = await startServer(demo, ["--prev-port", first.port]);
  for (const { server } of [first, second, third]) {
    indent(await server.waitForLine(/^ring (\S+ -> ){3}\(\S+\)$/, ringMsMax));
  }
  say(`The web UI at ${first.web}_ring/ shows the ring while it runs.`);

  say("Upload a folder to the first server.");
  await runClient(["--port", first.port, "--put", sampleFiles]);
  say("Download a file from each of the others, and compare it with the original.");
  await getSame(demo, second, "images/ring.png");
  await getSame(demo, third, "data/random.bin");
  say("Download a file over HTTP, as browsers do.");
  await getOverHttp(second, "docs/about.html");
  say("Show the status of the ring.");
  await runClient(["--port", third.port, "--status"]);

  say("Kill the second server. The others notice, and the ring continues without it.");
  show("kill", ["-9", String(second.server.pid)]);
  const killedAt = performance.now();
  await second.server.stop("SIGKILL");
  const ringOfTwo = new RegExp(`^ring (?!.*:${second.port}\\b)(\\S+ -> ){2}\\(\\S+\\)$`);
  for (const { server } of [first, third]) indent(await server.waitForLine(ringOfTwo, ringMsMax));
  indent(`(after ${Math.round(performance.now() - killedAt)} ms)`);

  say("The files are still there.");
  await getSame(demo, first, "images/ring.png");
  await getSame(demo, third, "index.html");
  if (Deno.stdin.isTerminal() && Deno.stdout.isTerminal()) {
    say("The demo is over. The ring runs until you press Ctrl-C. Open its web UI in a browser:");
    indent(`${first.web}_ring/`);
    demo.isOver = true;
    return await demo.interrupted;
  }
  say("Stop the other two servers. They leave the ring, and exit.");
  for (const { server } of [third, first]) {
    show("kill", [String(server.pid)]);
    const code = await server.stop("SIGTERM");
    if (code !== 0) {
      throw new BuildError(`A server did not stop normally: its exit code is ${code}.`);
    }
  }
  say("The demo is over. Try it yourself: run ./ring server, and open its web UI in a browser:");
  indent(`${first.web}_ring/`);
}

async function startServer(demo: Demo, flags: readonly string[]): Promise<Listening> {
  const data = join(demo.directory, `server-${demo.servers.length + 1}`);
  const args = ["server", ...flags, "--data", data];
  show(ring, args);
  const server = new DemoServer(ring, args);
  demo.servers.push(server);
  const listening = await server.waitForLine(/^listening .+:\d+$/, startMsMax);
  const web = await server.waitForLine(/^web http:.+\/$/, startMsMax);
  indent(`${listening}\n${web}`);
  const port = listening.slice(listening.lastIndexOf(":") + 1);
  return { server, port, web: web.slice("web ".length) };
}

/** Downloads a sample file with the client, and compares it with the original. */
async function getSame(demo: Demo, { port }: Listening, name: string): Promise<void> {
  const path = join(demo.directory, "got");
  await runClient(["--port", port, "--get", name, "-o", path]);
  await compare(await Deno.readFile(path), { port, name });
}

/** Downloads a sample file over HTTP, and compares it with the original. */
async function getOverHttp({ port, web }: Listening, name: string): Promise<void> {
  console.log(`GET ${web}${name}`);
  const answer = await getDirectly(web + name);
  indent(`${answer.status} ${answer.contentType}`);
  await compare(answer.body, { port, name });
}

async function compare(
  got: Uint8Array,
  { port, name }: { readonly port: string; readonly name: string },
): Promise<void> {
  const original = await Deno.readFile(sampleFiles + name);
  if (Buffer.compare(got, original) !== 0) {
    throw new BuildError(`The file "${name}" at the server on port ${port} differs from the original.`);
  }
  indent(`(the same ${original.length} bytes)`);
}

async function runClient(flags: readonly string[]): Promise<void> {
  const args = ["client", ...flags];
  show(ring, args);
  const { code, stdout, stderr } = await new Deno.Command(ring, { args }).output();
  for (const bytes of [stdout, stderr]) indent(new TextDecoder().decode(bytes));
  if (code !== 0) throw new BuildError(`The client failed: its exit code is ${code}.`);
}

function say(sentence: string): void {
  console.log(`\n${sentence}`);
}

function show(command: string, args: readonly string[]): void {
  console.log(`$ ${[command, ...args].join(" ")}`);
}

function indent(text: string): void {
  if (text !== "") console.log(text.trimEnd().replaceAll(/^/gm, "    "));
}

/** Runs the demonstration, cleans up in any case, and returns the exit code. */
async function showRingAndCleanUp(): Promise<number> {
  const { promise: interrupted, resolve } = Promise.withResolvers<void>();
  onSignals(["SIGINT", "SIGTERM"], () => resolve());
  const directory = await Deno.makeTempDir({ prefix: "ring-demo-" });
  // The current folder may have the `ring-data/` of another ring, whose address and secret a client would use.
  for (const name of [ring, sampleFiles]) await Deno.symlink(absolute(name), absolute(directory, name));
  Deno.chdir(directory);
  for (const [name, value] of Object.entries(withoutSettings(directory))) Deno.env.set(name, value);
  const demo: Demo = { directory, servers: [], interrupted, isOver: false };
  try {
    return await Promise.race([
      showRing(demo).then(() => 0),
      interrupted.then(() => demo.isOver ? 0 : exitCodeInterrupted),
    ]);
  } finally {
    await Promise.all(demo.servers.map((server) => server.stop("SIGKILL")));
    await Deno.remove(directory, { recursive: true });
  }
}

async function main(): Promise<void> {
  Deno.chdir(fileURLToPath(new URL("../../", import.meta.url)));
  say("Build the executable.");
  show("deno", ["task", "compile"]);
  await compileRing(indent);
  Deno.exit(await showRingAndCleanUp());
}

/** How much of stdout and of stderr is kept, in characters. */
const outputLengthMax = 64 * 1024;

/** A running `./ring server`, whose output can be waited for. */
class DemoServer {
  readonly #child: Deno.ChildProcess;
  readonly #ended: Promise<unknown>;
  #stdout = "";
  #stderr = "";
  #status: Deno.CommandStatus | undefined;
  /** Resolves the current wait, when there is new output. */
  #wake: () => void = () => {};

  constructor(command: string, args: readonly string[]) {
    this.#child = new Deno.Command(command, { args: [...args], stdin: "null", stdout: "piped", stderr: "piped" })
      .spawn();
    this.#ended = Promise.all([
      this.#read(this.#child.stdout, (text) => this.#stdout = keep(this.#stdout + text)),
      this.#read(this.#child.stderr, (text) => this.#stderr = keep(this.#stderr + text)),
      this.#child.status.then((status) => {
        this.#status = status;
        this.#wake();
      }),
    ]);
  }

  get pid(): number {
    return this.#child.pid;
  }

  /**
   * Waits for a line on stdout that matches. Includes lines that were printed before.
   *
   * @throws {BuildError} if the server stops, or there is no such line within `msMax` milliseconds.
   */
  async waitForLine(pattern: RegExp, msMax: number): Promise<string> {
    const deadline = performance.now() + msMax;
    for (;;) {
      const line = this.#stdout.split("\n").slice(0, -1).find((line) => pattern.test(line));
      if (line !== undefined) return line;
      const left = deadline - performance.now();
      if (this.#status !== undefined) {
        throw new BuildError(`A server has stopped with exit code ${this.#status.code}.\n${this.#stderr}`);
      }
      if (left <= 0) {
        throw new BuildError(`A server has not printed ${pattern} within ${msMax} ms.\n${this.#stderr}`);
      }
      await this.#waitForNews(left);
    }
  }

  /** Sends a signal if the server is still running, waits for its end, and returns its exit code. */
  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<number> {
    if (this.#status === undefined) this.#child.kill(signal);
    await this.#ended;
    return (await this.#child.status).code;
  }

  async #waitForNews(msMax: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const timer = setTimeout(resolve, msMax);
    await promise;
    clearTimeout(timer);
  }

  async #read(stream: ReadableStream<Uint8Array>, take: (text: string) => void): Promise<void> {
    const decoder = new TextDecoder();
    for await (const chunk of stream) {
      take(decoder.decode(chunk, { stream: true }));
      this.#wake();
    }
  }
}

/** Shortens output to its last part. */
function keep(text: string): string {
  return text.slice(-outputLengthMax);
}

if (import.meta.main) await runBuild(main);
