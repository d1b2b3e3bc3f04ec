/** A reader of the manual, with a laptop and machines for servers, in a network that has the manual's addresses. */
import { assert } from "@std/assert";
import { dirname } from "node:path";
import { eventually } from "../../support/eventually.ts";
import { OwnNetwork } from "../../support/own_network.ts";
import { type Machine, ringCommand, sendSignal, withCodeCache } from "../ring_process.ts";

/** The machines, in the order in which they get a server. */
const hosts = ["attic", "nas", "cellar", "shed", "barn"].map((name, index) => [name, `10.0.0.${index + 1}`] as const);

/** The commands that run until Ctrl-C, and the output with which each is ready. */
const lasting = [
  { command: /\bring server\b/, ready: /^ring .* -> /m },
  { command: /\bring mirror\b/, ready: /equal with the ring/ },
];

/** How long a command, or a wait for the ring, may take, in milliseconds. */
const withinMs = 90_000;

/** A command that was typed. */
export interface Typed {
  readonly command: string;
  readonly child: Deno.ChildProcess;
  /** Its output so far, with the paths and the host name of the manual, and without the log of a server. */
  lines(): string[];
}

export class Reader implements AsyncDisposable {
  readonly #typed: Typed[] = [];
  readonly #ends: Promise<unknown>[] = [];
  readonly #freeHosts = [...hosts];
  /** The person at the keyboard. Each has a laptop. */
  person = "ada";

  private constructor(readonly machine: Machine, readonly network: OwnNetwork) {}

  static async open(machine: Machine): Promise<Reader> {
    const program = withCodeCache(ringCommand()).map((word) => `'${word}'`).join(" ");
    for (const folder of ["bin", "mnt/nas"]) Deno.mkdirSync(machine.path(folder), { recursive: true });
    Deno.writeTextFileSync(machine.path("bin/ring"), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
    return new Reader(machine, await OwnNetwork.open(hosts.map(([, ip]) => ip)));
  }

  /** Writes files on the laptop. */
  save(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      const path = this.machine.path(this.person, name);
      Deno.mkdirSync(dirname(path), { recursive: true });
      Deno.writeTextFileSync(path, `${text}\n`);
    }
  }

  /**
   * Types a command, and waits until it ends, or until a server or a mirror is ready. A server with `--ip` or `--join`
   * gets the next machine; all else runs on the laptop.
   */
  async type(command: string): Promise<Typed> {
    const [name = this.person, ip] = /^ring server .*--(ip|join)/.test(command) ? this.#freeHosts.shift() ?? [] : [];
    const home = this.machine.path(name);
    Deno.mkdirSync(home, { recursive: true });
    const { ready } = lasting.find((kind) => kind.command.test(command)) ?? {};
    const script = `exec 2>&1; ${ready ? "exec " : ""}${command.replaceAll(" /mnt/", ` ${this.machine.path("mnt")}/`)}`;
    const [program = "", ...args] = this.network.within(["bash", "-c", script]);
    const { PATH, HOME, DENO_DIR = `${HOME}/.cache/deno` } = Deno.env.toObject();
    const env = {
      PATH: `${this.machine.path("bin")}:${PATH}`,
      HOME: home,

      DENO_DIR,
      ...ip && { RING_IP: ip, RING_NAME: name },
    };
    const options = { args, cwd: home, env, clearEnv: true, stdin: "null", stdout: "piped" } as const;
    const child = new Deno.Command(program, options).spawn();
    const shownHome = `/home/${this.person}`;
    let output = "";
    let hasEnded = false;
    const reading = child.stdout.pipeThrough(new TextDecoderStream())
      .pipeTo(new WritableStream({ write: (text) => void (output += text) }));
    this.#ends.push(Promise.all([reading, child.status]).then(() => hasEnded = true));
    const typed = { command, child, lines: () => this.#asInManual(output.replaceAll(home, shownHome)) };
    this.#typed.push(typed);
    await eventually(() => hasEnded || ready?.test(output), { what: command, withinMs });
    return typed;
  }

  /** Types commands that have to succeed, and returns the output of the last one. */
  async run(...commands: readonly string[]): Promise<string> {
    let output = "";
    for (const command of commands) {
      const typed = await this.type(command);
      const { ready } = lasting.find((kind) => kind.command.test(command)) ?? {};
      output = typed.lines().join("\n");
      assert(ready ? ready.test(output) : (await typed.child.status).success, `${command}\n${output}`);
    }
    return output;
  }

  /** Repeats a command until its output matches. */
  async until(command: string, pattern: RegExp): Promise<void> {
    const matches = async () => pattern.test((await this.type(command)).lines().join("\n"));
    await eventually(matches, { what: `${pattern} from ${command}`, withinMs });
  }

  /** Sends a signal to the commands that match, and waits until they have ended. */
  async stop(pattern: RegExp, signal: Deno.Signal = "SIGINT"): Promise<void> {
    const children = this.#typed.filter(({ command }) => pattern.test(command)).map(({ child }) => child);
    for (const child of children) sendSignal(child, signal);
    await Promise.all(children.map(({ status }) => status));
  }

  /** Starts two servers on the next machines, and lets the laptop join them. */
  async startRing(flags = ""): Promise<void> {
    const invitation = /\S+\/\w{36}/;
    const first = await this.type(`ring server --ip ${this.#freeHosts[0]?.[1]} ${flags}`);
    const text = await eventually(() => invitation.exec(first.lines().join("\n"))?.[0], { withinMs });
    await this.run(`ring server --join ${text}`, `ring join ${text} --name laptop`);
    await this.until("ring status", /on both servers/);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop(/^/, "SIGKILL");
    await Promise.all(this.#ends);
    await this.network[Symbol.asyncDispose]();
  }

  #asInManual(output: string): string[] {
    const [hostName] = Deno.hostname().split(".");
    const text = output.replaceAll(this.machine.directory, "").replaceAll("\r", "")
      .replaceAll(new RegExp(`\\b${hostName}(?=:/)|(?<=conflict )${hostName}`, "g"), "laptop")
      .replace(/(?<=this computer is called )[^,]+/, "laptop")
      .replaceAll(/^\S+Z \[\w+\] .*\n/gm, "").trimEnd();
    return text === "" ? [] : text.split("\n");
  }
}
