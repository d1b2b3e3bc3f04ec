/** Sets and checks the modes of the files in the home of an owner. */
import { assertEquals } from "@std/assert";
import type { Owner } from "../../cli/owner.ts";

/** Modes in octal digits, by the paths in the owner's home. */
type Modes = Readonly<Record<string, string>>;

export function modeOf(path: string): string {
  return ((Deno.statSync(path).mode ?? 0) & 0o7777).toString(8);
}

export function chmod(owner: Owner, modes: Modes): void {
  for (const [name, mode] of Object.entries(modes)) Deno.chmodSync(owner.path(name), parseInt(mode, 8));
}

/** Saves files with these modes. Each has its name as its text, unless `text` is given. */
export function save(owner: Owner, modes: Modes, text?: string): void {
  owner.save(Object.fromEntries(Object.keys(modes).map((name) => [name, text ?? name])));
  chmod(owner, modes);
}

export function assertModes(owner: Owner, modes: Modes): void {
  assertEquals(Object.fromEntries(Object.keys(modes).map((name) => [name, modeOf(owner.path(name))])), modes);
}

/** Runs commands that have to succeed. Returns the output of the last one. */
export async function run(owner: Owner, ...lines: readonly string[]): Promise<string> {
  let last = "";
  for (const line of lines) {
    const { exitCode, output } = await owner.run(line);
    assertEquals(exitCode, 0, `${line}: ${output}`);
    last = output;
  }
  return last;
}

/** The mode with which a file of the ring is created. */
export async function downloadedMode(owner: Owner, words: string): Promise<string> {
  await run(owner, `get ${words} -o ~/downloaded`);
  const mode = modeOf(owner.path("downloaded"));
  owner.save({ downloaded: undefined });
  return mode;
}

export async function stampsOf(owner: Owner): Promise<readonly string[]> {
  const records = await owner.context().ask((client) => Array.fromAsync(client.list()));
  return records.map(({ name, stamp }) => `${name} ${stamp}`);
}
