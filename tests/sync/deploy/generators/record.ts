/**
 * Builds the sites of `sources.ts` with the real generators, and writes `builds.txt`, which the tests replay.
 *
 *     apt-get install hugo
 *     npm install --prefix /tmp/generators astro@5 next@15 react@19 react-dom@19
 *     deno run -A tests/sync/deploy/generators/record.ts /tmp/generators
 *
 * The list has none of the generators' code. It has what the rules about passwords can see: the names, which files have
 * equal bytes, the text of pages, and `_headers`. It also says which other files have confidential text.
 */
import { hash } from "node:crypto";
import { cpSync, readdirSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isPage } from "../../../../lib/files/change_order.ts";
import { isHeadersFile } from "../../../../lib/protocol/records/name.ts";
import { linesOf } from "../../../../lib/sync/deploy/rebuilt_pages.ts";
import { type Source, sources } from "./sources.ts";

const [prefix] = Deno.args;
if (prefix === undefined) throw new Error("Name the folder in which npm has installed Astro and Next");
const programs = resolve(prefix, "node_modules/.bin");

const generators = {
  hugo: { program: "hugo", build: [], version: ["version"], output: "public" },
  astro: { program: join(programs, "astro"), build: ["build"], version: ["--version"], output: "dist" },
  next: { program: join(programs, "next"), build: ["build"], version: ["--version"], output: "out" },
};

function run(program: string, { args, cwd }: { args: string[]; cwd: string }): string {
  const env = { ASTRO_TELEMETRY_DISABLED: "1", NEXT_TELEMETRY_DISABLED: "1", NO_COLOR: "1" };
  const { success, stdout, stderr } = new Deno.Command(program, { args, cwd, env }).outputSync();
  const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  if (!success) throw new Error(`${program} has failed in ${cwd}:\n${text}`);
  return text;
}

/** Writes the sources of a build, after those of the earlier ones. */
function writeSources(folder: string, { files, after }: Source): void {
  const earlier = Object.entries(sources).find(([name]) => name === after)?.[1];
  if (earlier !== undefined) writeSources(folder, earlier);
  for (const [name, text] of Object.entries(files)) {
    const path = join(folder, name);
    Deno.mkdirSync(dirname(path), { recursive: true });
    if (text === undefined) rmSync(path, { recursive: true });
    else Deno.writeTextFileSync(path, text);
  }
}

/** The line of a file: its name, the start of its hash unless it is empty, and what it says. */
function lineOf(name: string, bytes: Uint8Array): string {
  const text = new TextDecoder().decode(bytes);
  const says = isHeadersFile(name) ? [text] : isPage({ name }) ? linesOf(bytes) : text.match(/confidential/) ?? [];
  return `${name} ${bytes.length === 0 ? "empty" : hash("sha256", bytes).slice(0, 8)} ${JSON.stringify([...says])}`;
}

// Node finds the packages from a folder inside their prefix.
const work = Deno.makeTempDirSync({ dir: resolve(prefix) });
const versions = Object.entries(generators).map(([name, { program, version: args }]) =>
  `${name} ${/\d+\.\d+\.\d+/.exec(run(program, { args, cwd: work }))}`
);
const lines = [`Written by record.ts with ${versions.join(", ")}.`];
const outputs = new Map<string | undefined, string>();
for (const [name, source] of Object.entries<Source>(sources)) {
  const generator = Object.entries(generators).find(([start]) => name.startsWith(start))?.[1];
  if (generator === undefined) throw new Error(`${name} names no generator`);
  const [folder, output] = [join(work, name), join(work, name, generator.output)];
  writeSources(folder, source);
  if (source.keepsOutput) cpSync(outputs.get(source.after) ?? "", output, { recursive: true });
  run(generator.program, { args: generator.build, cwd: folder });
  outputs.set(name, output);
  const files = readdirSync(output, { recursive: true, encoding: "utf8" }).sort()
    .filter((file) => Deno.statSync(join(output, file)).isFile);
  lines.push("", `# ${name}`, ...files.map((file) => lineOf(file, Deno.readFileSync(join(output, file)))));
}
Deno.writeTextFileSync(new URL("builds.txt", import.meta.url), `${lines.join("\n")}\n`);
Deno.removeSync(work, { recursive: true });
