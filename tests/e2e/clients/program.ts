/** Runs programs of other projects, as their users do. */
import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";

const config = fileURLToPath(new URL("../../../deno.json", import.meta.url));

/** The command that runs a script with the npm packages of this project, in the versions of `deno.lock`. */
export const denoWithPackages: readonly string[] = [
  Deno.execPath(),
  "run",
  "--quiet",
  "-A",
  "--frozen",
  `--config=${config}`,
];

/**
 * Runs a program in a folder, without the environment variables of this user, and returns its output.
 *
 * @throws {Error} if the exit code is not `code`.
 */
export async function runProgram(
  [program = "", ...args]: readonly string[],
  { cwd, env = {}, code = 0, stdin }: { cwd: string; env?: Record<string, string>; code?: number; stdin?: string },
): Promise<string> {
  const { PATH = "" } = Deno.env.toObject();
  const child = new Deno.Command(program, {
    args,
    stdin: stdin === undefined ? "null" : "piped",
    stdout: "piped",
    stderr: "piped",
    cwd,
    env: { PATH, HOME: cwd, NO_COLOR: "1", ...env },
    clearEnv: true,
  }).spawn();
  if (stdin !== undefined) await new Blob([stdin]).stream().pipeTo(child.stdin);
  const output = await child.output();
  const text = [output.stdout, output.stderr].map((bytes) => new TextDecoder().decode(bytes)).join("\n");
  assertEquals(output.code, code, `${program} ${args.join(" ")}\n${text}`);
  return text;
}

/** Writes files into a folder, by their paths. */
export async function makeFiles(folder: string, files: Record<string, string>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await Deno.mkdir(`${folder}/${path}`.replace(/\/[^/]*$/, ""), { recursive: true });
    await Deno.writeTextFile(`${folder}/${path}`, text);
  }
}

/** The files in a folder, by their paths. */
export async function readFolder(folder: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for await (const { name, isDirectory } of Deno.readDir(folder)) {
    if (!isDirectory) files[name] = await Deno.readTextFile(`${folder}/${name}`);
    else {
      const inner = await readFolder(`${folder}/${name}`);
      for (const [path, text] of Object.entries(inner)) files[`${name}/${path}`] = text;
    }
  }
  return files;
}

/** Uploads a new file. */
export async function putText(url: string, text: string): Promise<void> {
  const response = await fetch(url, { method: "PUT", body: text });
  await response.body?.cancel();
  assertEquals(response.status, 201, url);
}
