/** A user's script: sets a ring up with the program of a release, upgrades it, and collects the facts of commands. */
import { assert } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import type { Reader } from "../manual/reader.ts";
import { type Facts, factsOfJson } from "./facts.ts";

/** The commands that start the server of a program, and its client. */
export type Program = Readonly<Record<"server" | "client", readonly string[]>>;

/** The fields of `--json` that scenes read. */
interface Answer {
  readonly id?: string;
  readonly undo?: string;
  readonly password?: string;
  readonly invitation?: string;
  readonly files?: readonly { readonly name: string; readonly sha256: string }[];
  readonly commands?: readonly { readonly id: string }[];
}

/** After these commands, the stored files are compared, and the status that a visitor gets for each. */
const changing = /^ring (put|sync|publish|move|delete|purge|undo|restore|site|mirror|(public|private) \S+)( |$)/;

/** The values in the answers of these commands depend on the moment. */
const measuring = /^ring (status|verify|access)/;

export class Script {
  /** The facts of each command. A repeated command gets a number. */
  readonly facts: Record<string, Facts> = {};
  /** Values for `$NAME` in commands. */
  readonly variables: Record<string, string | undefined> = {};
  /** The server at which the stored files are read. */
  server = { flags: "", web: "http://10.0.0.1:8043/" };

  constructor(readonly reader: Reader, readonly programs: Readonly<Record<"released" | "tested", Program>>) {
    this.#install(programs.tested);
  }

  /** Lets the released program make a ring, join it, and run `commands`. Then upgrades the server and the laptop. */
  async inherit(flags: string, ...commands: readonly string[]): Promise<void> {
    const { reader, programs } = this;
    this.#install(programs.released);
    await reader.run(`ring server --ip 10.0.0.1 ${flags}`);
    await this.untilReady("10.0.0.1:8043");
    await reader.run(`ring join $(cd ../attic; ring invite)`, ...commands);
    await reader.stop(/ring (server|mirror)/);
    this.#install(programs.tested);
    await reader.run(`env -C ../attic ring server --ip 10.0.0.1 ${flags}`);
    await this.untilReady("10.0.0.1:8043");
  }

  /** Types commands, and notes their facts. Returns the JSON of the last one. */
  async type(...commands: readonly string[]): Promise<Answer> {
    let answer: Answer = {};
    for (const command of commands) {
      // A command with a pipe or a redirection is typed as it is.
      const isJson = /^ring [^|>]*$/.test(command);
      const { code, stdout } = await this.#run(isJson ? `${command} --json` : command);
      answer = isJson ? JSON.parse(stdout) : {};
      const output = isJson ? factsOfJson(answer, { isShape: measuring.test(command) }) : { stdout };
      await this.#note(command, { code: `${code}`, ...output });
    }
    return answer;
  }

  /** Starts a mirror, and notes the stored files when it has compared all. */
  async mirror(command: string): Promise<void> {
    await this.reader.run(command);
    await this.#note(command, {});
  }

  /** Returns the JSON of a command that has to succeed, and notes nothing. */
  async ask(command: string): Promise<Answer> {
    const { code, stdout } = await this.#run(`${command} --json`);
    assert(code === 0, `${command}\n${stdout}`);
    return JSON.parse(stdout);
  }

  /** Repeats a command until it succeeds. */
  async until(command: string): Promise<void> {
    await eventually(async () => (await this.#run(command)).code === 0, { what: command, withinMs: 180_000 });
  }

  /** Waits until the servers with these web addresses have every file. */
  async untilReady(...hosts: readonly string[]): Promise<void> {
    for (const host of hosts) await this.until(`curl -sf http://${host}/_ring/ready`);
  }

  async #note(command: string, facts: Facts): Promise<void> {
    let name = command;
    for (let count = 2; name in this.facts; count++) name = `${command} #${count}`;
    this.facts[name] = { ...facts, ...changing.test(command) && { stored: await this.#readStored() } };
  }

  async #readStored(): Promise<string> {
    const { files = [] } = await this.ask(`ring list ${this.server.flags}`);
    const urls = files.map(({ name }) => `-o /dev/null ${this.server.web}${name.replace(/^www\//, "")}`);
    const statuses = (await this.#run(`curl -s -w '%{http_code} ' ${urls.join(" ")}`)).stdout.split(" ");
    return files.map(({ name, sha256 }, index) => `${name} ${sha256.slice(0, 8)} ${statuses[index]}`).join(", ");
  }

  async #run(command: string): Promise<{ code: number; stdout: string }> {
    const line = command.replaceAll(/\$([A-Z]+)/g, (_, name) => {
      const value = this.variables[name];
      assert(value !== undefined, `No earlier command has returned $${name} for ${command}`);
      return value;
    });
    const typed = await this.reader.type(`set -o pipefail; exec 2>/dev/null; ${line}`);
    return { code: (await typed.child.status).code, stdout: typed.lines().join("\n") };
  }

  #install({ server, client }: Program): void {
    const start = (words: readonly string[]) => `exec ${words.map((word) => `'${word}'`).join(" ")} "$@"`;
    const lines = ["#!/bin/sh", `[ "$1" = server ] && ${start(server)}`, "export RING_TIMEOUT=60s", start(client)];
    Deno.writeTextFileSync(this.reader.machine.path("bin/ring"), `${lines.join("\n")}\n`);
  }
}
