/** The servers of one scene, their clients for each interface, and the cost of each step. */
import { setTimeout as delay } from "node:timers/promises";
import { dirname } from "node:path";
import { cpuSeconds, residentMiB } from "../../../e2e/process_cost.ts";
import { Machine, type RunOptions, type ServerProcess, waitForRing } from "../../../e2e/ring_process.ts";
import { webOrigin } from "../../../e2e/web_front.ts";
import { readProc } from "../../../support/proc.ts";
import { type S3Call, signedRequest } from "../../../features/s3/s3_client.ts";
import { ownerFields, secretText } from "../real_ring.ts";
import { request } from "node:http";
import { text } from "node:stream/consumers";

/** Servers count as idle if they use at most `cpuSeconds` within `ms` milliseconds. */
const idle = { cpuSeconds: 0.015, ms: 300 };

/** The cost of one step. */
export interface Cost {
  /** The time until the answer. */
  readonly seconds: number;
  /** The CPU time of the servers and of the commands, until the servers are idle again. */
  readonly cpuSeconds: number;
  /** The most memory that a server has used since its start. */
  readonly peakMiB: number;
}

/** A machine with servers. All clients ask the server that was started first and still runs. */
export class Household implements AsyncDisposable {
  /** The steps that were measured, in their order. */
  readonly costs = new Map<string, Cost>();
  readonly #machine: Machine;

  private constructor(machine: Machine) {
    this.#machine = machine;
  }

  static async create(): Promise<Household> {
    return new Household(await Machine.create());
  }

  get #servers(): readonly ServerProcess[] {
    return this.#machine.servers.filter(({ isRunning }) => isRunning);
  }

  get #asked(): ServerProcess {
    const [first] = this.#servers;
    if (first === undefined) throw new Error("No server runs");
    return first;
  }

  /** Starts a server, which joins those that run. */
  async start(name: string, flags: readonly string[] = []): Promise<ServerProcess> {
    const last = this.#servers.at(-1);
    const joining = last === undefined ? [] : ["--prev-port", `${last.port}`];
    const server = await this.#machine.startServer(["--data", name, ...joining, ...flags]);
    await waitForRing(this.#servers);
    return server;
  }

  /** Writes local files of 1 KiB, a hundred in each subfolder. Each `edition` has other contents. */
  write(folder: string, { count, edition = 1 }: { readonly count: number; readonly edition?: number }): void {
    for (let index = 0; index < count; index++) {
      const path = this.#machine.path(folder, `${Math.floor(index / 100)}/${index}.txt`);
      if (index % 100 === 0) Deno.mkdirSync(dirname(path), { recursive: true });
      Deno.writeTextFileSync(path, `${folder} ${index} ${edition}`.padEnd(1024));
    }
  }

  /** Runs a command, whose words are separated by spaces. Returns its output, and throws if it fails. */
  async ring(line: string, options?: RunOptions): Promise<string> {
    const env = { XDG_CONFIG_HOME: this.#machine.path("config"), ...options?.env };
    const words = [...line.split(" "), ...this.#asked.clientFlags, "--timeout", "30m"];
    const { code, stdout, stderr } = await this.#machine.run(words, { withinMs: 1_800_000, ...options, env });
    if (code !== 0) throw new Error(`ring ${line} has ended with ${code}: ${stderr.slice(-2000)}`);
    return stdout;
  }

  /** Sends a request such as `GET /a.txt` as the owner. Returns the body, and throws if it fails. */
  http(line: string, headers: Readonly<Record<string, string>> = {}): Promise<string> {
    const [method = "", target = ""] = line.split(" ");
    return this.#send(`http://${this.#asked.address}`, { method, target, headers: { ...ownerFields, ...headers } });
  }

  /** The same, signed for S3. */
  s3(line: string, body = ""): Promise<string> {
    const [method = "", target = ""] = line.split(" ");
    return this.#send(webOrigin(this.#asked), signedRequest({ method, target, body }, { secretKey: secretText }));
  }

  /** Uses `node:http`, as `fetch` does not send the `Host` that is signed. */
  #send(origin: string, { method, target, headers, body }: S3Call): Promise<string> {
    return new Promise((resolve, reject) => {
      request(origin + target, { method, headers }, async (response) => {
        const [status = 0, answer] = [response.statusCode, await text(response)];
        if (status < 300) resolve(answer);
        else reject(new Error(`${method} ${target} has the status ${status}: ${answer}`));
      }).on("error", reject).end(body);
    });
  }

  /** Measures a step, and returns its result. */
  async measure<Result>(step: string, act: () => Promise<Result>): Promise<Result> {
    const [before, commandsBefore] = [await this.#waitUntilIdle(), await commandSeconds()];
    const begin = performance.now();
    const result = await act();
    const seconds = (performance.now() - begin) / 1000;
    const commands = await commandSeconds() - commandsBefore;
    const servers = await this.#waitUntilIdle() - before;
    const peaks = await Promise.all(this.#servers.map(({ pid }) => residentMiB(pid, "VmHWM")));
    this.costs.set(step, { seconds, cpuSeconds: servers + commands, peakMiB: Math.max(...peaks) });
    return result;
  }

  /** Returns the CPU time of all servers since their start. */
  async #waitUntilIdle(): Promise<number> {
    for (let last = -Infinity;; await delay(idle.ms)) {
      const each = await Promise.all(this.#servers.map(({ pid }) => cpuSeconds(pid)));
      const sum = each.reduce((a, b) => a + b, 0);
      if (sum - last <= idle.cpuSeconds) return sum;
      last = sum;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A server that runs with `--cpu-prof` writes its profile only if it ends by itself.
    for (const server of this.#servers) await server.stop("SIGINT");
    await this.#machine[Symbol.asyncDispose]();
  }
}

/** The CPU time of the child processes that have ended: fields 16 and 17 of proc(5), in hundredths of a second. */
async function commandSeconds(): Promise<number> {
  const stat = await readProc(`${Deno.pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[16 - 3]) + Number(fields[17 - 3])) / 100;
}
