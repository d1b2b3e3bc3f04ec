/** A laptop on which the owner of a ring types lines. Commands run in this process, and a mirror in virtual time. */
import { assert, assertEquals } from "@std/assert";
import { perform } from "../../../lib/cli/runner.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { Machine, type MirroredRing, type RingFiles } from "../../histories/mirrors/machine.ts";
import { MirrorProcess } from "../../histories/mirrors/mirror_process.ts";
import { eventually } from "../../support/eventually.ts";
import { CollectingContext, type Owner } from "../owner.ts";
import { parseRun } from "../parse.ts";

/** The virtual time that a mirror gets after each line, in milliseconds. */
const restMs = 120_000;

/** Collects the output as a terminal shows it. */
class Screen extends CollectingContext {
  override warn(text: string): void {
    super.warn(`ring: ${text}`);
  }

  override printAnswer(text: string): void {
    this.printExactly(text);
  }
}

export class Laptop implements MirroredRing, AsyncDisposable {
  flags: readonly string[] = [];
  files: RingFiles = new Map();
  readonly #mirror: Machine;
  readonly #interception = MirrorProcess.intercept();

  /** Creates the folder `Documents`, the only one that can be mirrored. */
  constructor(readonly owner: Owner) {
    this.#mirror = new Machine(owner.path("Documents"), this);
  }

  get addresses(): readonly string[] {
    return [this.owner.ring.server().address];
  }

  get secret() {
    return this.owner.secret;
  }

  /** Types commands with `; ` between them, which have to succeed. Returns their output, and then the mirror's. */
  async type(line: string): Promise<string[]> {
    let output = "";
    for (const command of line.split("; ")) {
      const [program, ...words] = command.split(" ").map((word) => word.replace(/^~/, this.owner.home));
      if (program !== "ring") await this.#runShell(command);
      else if (words[0] === "mirror") await this.#startMirror(words.slice(1));
      else output += await this.#runRing(words);
    }
    const lines = [...output.split("\n").filter(Boolean), ...await this.#restMirror()];
    return sortFiles(lines.map((line) => masked(line.replaceAll(this.owner.home, "~"))));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _ = this.#interception;
    await this.#mirror.stop();
  }

  async #runShell(command: string): Promise<void> {
    const { success } = await new Deno.Command("sh", { args: ["-c", command], cwd: this.owner.home }).output();
    assert(success, command);
  }

  async #runRing(words: readonly string[]): Promise<string> {
    const call = await parseRun([...words, "--secret-file", this.owner.path("secret"), "--timeout", "60s"]);
    const screen = new Screen({ ...call.settings, addresses: this.addresses });
    const { exitCode = 0 } = await perform(call, screen);
    assertEquals(exitCode, 0, screen.output);
    // The ID of the next command has to be a later one.
    const id = commandId(Date.now()).slice(0, 8);
    await eventually(() => !commandId(Date.now()).startsWith(id));
    return screen.output;
  }

  /** Ends the mirror that is running, and starts this one. */
  async #startMirror([folder = "", ...flags]: readonly string[]): Promise<void> {
    await this.#mirror.stop();
    this.flags = flags;
    assertEquals(folder, this.#mirror.name);
    await this.#mirror.start(0);
  }

  async #restMirror(): Promise<readonly string[]> {
    const mirror = this.#mirror;
    if (!mirror.isRunning) return mirror.takeLines();
    this.files = new Map();
    mirror.disk.report({ now: mirror.now, fate: undefined });
    await Array.fromAsync(mirror.run({ ms: restMs }));
    return mirror.takeLines();
  }
}

/** Replaces the values that differ from run to run. */
function masked(line: string): string {
  return line.replaceAll(/127\.0\.0\.1:\d+/g, "HOST")
    .replaceAll(/(?<=ticket=|#|^password |_ring\/preview\/)\S+/g, "TOKEN")
    .replaceAll(/\b[0-9a-f]{12,}\b|\b\d[0-9a-z]{9}\b/g, "ID")
    .replaceAll(/\d{4}-\d\d-\d\d([ _]\d[\d:-]+)?|\d+ (s|min) ago|just now/g, "TIME")
    .replace(/(?<=TIME +by )\S+/, "laptop");
}

/** Sorts each run of lines about single files, as those are sent in parallel. */
function sortFiles(lines: readonly string[]): string[] {
  const sort = (run: string) => run.split(/(?<=\n)/).sort().join("");
  return `${lines.join("\n")}\n`.replaceAll(/(^(put|got|deleted|moved|restored) .*\n)+/gm, sort).split("\n")
    .filter(Boolean);
}
