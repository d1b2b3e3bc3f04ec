/** A laptop with Windows, played by Wine (`wine.sh`). */
import { assertEquals } from "@std/assert";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { userFolder } from "../../../lib/runtime/system/files.ts";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";

const script = fileURLToPath(new URL("wine.sh", import.meta.url));

/** The folder of Wine. It stays for the next run. */
const wineFolder = Deno.env.get("WINE_DIR") ?? `${userFolder("cache")}/ring-wine`;

/** The folder in which commands run. Real ones have spaces and accents, too. */
export const home = "C:\\ring\\Jörg M";

/** A command line of cmd that has been started. */
export interface WindowsCommand {
  readonly code: Promise<number>;
  /** All that it has printed so far, on stdout and stderr. */
  readonly output: string;
}

/** The laptop has Node, npm and Python. It begins without `ring`, and without files of the user. */
export class Laptop implements AsyncDisposable {
  readonly #commands: WindowsCommand[] = [];

  /** Sets Wine up if that is needed, which takes some minutes. */
  static async start(): Promise<Laptop> {
    await runScript("setup");
    const laptop = new Laptop();
    for (const folder of ["C:\\ring", "C:\\users\\root\\AppData\\Roaming\\ring"]) {
      ifFound(() => Deno.removeSync(laptop.path(folder), { recursive: true }));
    }
    Deno.mkdirSync(laptop.path(home), { recursive: true });
    return laptop;
  }

  /** The path on this machine for a path of the laptop, which may be relative to {@linkcode home}. */
  path(path: string): string {
    const whole = path.startsWith("C:") ? path : `${home}/${path}`;
    return `${wineFolder}/c${whole.slice("C:".length).replaceAll("\\", "/")}`;
  }

  save(texts: Readonly<Record<string, string>>): void {
    for (const [path, text] of Object.entries(texts)) {
      Deno.mkdirSync(dirname(this.path(path)), { recursive: true });
      Deno.writeTextFileSync(this.path(path), text);
    }
  }

  read(path: string): string | undefined {
    return ifFound(() => Deno.readTextFileSync(this.path(path)));
  }

  /** Starts a command in cmd. Its output goes to a file: Node fails with a pipe of Linux. */
  spawn(words: readonly string[]): WindowsCommand {
    const file = `C:\\ring\\${this.#commands.length}.txt`;
    const line = ["cd", home, "&&", ...words, "<nul", `>${file}`, "2>&1"];
    const args = [script, "run", wineFolder, "cmd.exe", "/c", ...line];
    const { status } = new Deno.Command("sh", { args, stdin: "null" }).spawn();
    const read = () => this.read(file)?.replaceAll("\r\n", "\n") ?? "";
    const command = {
      code: status.then(({ code }) => code),
      get output() {
        return read();
      },
    };
    this.#commands.push(command);
    return command;
  }

  /** Runs a command in cmd, checks its exit code, and returns its output. */
  async run(words: readonly string[], { code = 0 } = {}): Promise<string> {
    const command = this.spawn(words);
    assertEquals(await command.code, code, `${words.join(" ")}\n${command.output}`);
    return command.output;
  }

  /** Kills all programs. The next command starts the laptop again. */
  async switchOff(): Promise<void> {
    await runScript("stop");
    await Promise.all(this.#commands.map(({ code }) => code));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.switchOff();
  }
}

async function runScript(command: "setup" | "stop"): Promise<void> {
  const { status } = new Deno.Command("sh", { args: [script, command, wineFolder] }).spawn();
  if (!(await status).success) throw new Error(`wine.sh ${command} has failed`);
}
