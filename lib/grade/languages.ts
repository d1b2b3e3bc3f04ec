/** The languages that have a template, and how a student's file in each of them becomes a command. */
import { basename, dirname, extname, join, resolve } from "node:path";
import { Child, type Command } from "./child.ts";
import goTemplate from "./templates/node.go" with { type: "text" };
import javaTemplate from "./templates/Node.java" with { type: "text" };
import javascriptTemplate from "./templates/node.js" with { type: "text" };
import pythonTemplate from "./templates/node.py" with { type: "text" };

/** How long a compiler may take, in milliseconds. */
const compileMsMax = 120_000;

/** How many lines of a compiler's errors are shown. */
const errorLinesMax = 20;

/** The exit code of a command that does not exist. */
const notFoundCode = 127;

/** The name of an executable in any other language, in a student's folder. */
const executableName = "node";

/** A program cannot be started. The message is one sentence. */
export class SetupError extends Error {
  override readonly name = "SetupError";

  /** @param details The errors of the compiler. */
  constructor(message: string, readonly details: readonly string[] = []) {
    super(message);
  }
}

/** The place of a compilation. */
export interface Workplace {
  /** An empty folder for compiled files. */
  readonly output: string;
  /** Stops the compiler. */
  readonly signal: AbortSignal;
}

/** A language. */
export interface Language {
  readonly name: string;
  /** The name of the template, and of the program in a student's folder. */
  readonly file: string;
  readonly template: string;
  /** Compiles the file at an absolute path if necessary, and returns the command line that runs it. */
  prepare(path: string, workplace: Workplace): Promise<readonly string[]>;
}

/** Lets the JVM start quickly, and use little memory. */
const javaFlags = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Xms16m"];

/** All languages. */
export const languages: readonly Language[] = [
  {
    name: "python",
    file: "node.py",
    template: pythonTemplate,
    async prepare(path, { signal }) {
      // The `python3` of a version manager is a script, which takes five times as long to start as Python.
      const words = ["python3", "-I", "-c", "import sys; print(sys.executable)"];
      return [(await runTool({ words }, signal)).trim(), path];
    },
  },
  {
    name: "javascript",
    file: "node.js",
    template: javascriptTemplate,
    async prepare(path, { signal }) {
      return [(await runTool({ words: ["node", "-p", "process.execPath"] }, signal)).trim(), path];
    },
  },
  {
    name: "java",
    file: "Node.java",
    template: javaTemplate,
    async prepare(path, { output, signal }) {
      // The copy has the name of its class, and no byte order mark: `javac` insists on both.
      const source = new TextDecoder().decode(await Deno.readFile(path));
      const main = findJavaClass(source) ?? basename(path, ".java");
      const copy = `${main.split(".").at(-1)}.java`;
      await Deno.writeTextFile(join(output, copy), source);
      const flags = ["-encoding", "UTF-8", "-sourcepath", dirname(path), "-d", "."];
      const words = ["javac", ...javaFlags.map((flag) => `-J${flag}`), ...flags, copy];
      await runTool({ words, directory: output }, signal);
      return ["java", ...javaFlags, "-cp", output, main];
    },
  },
  {
    name: "go",
    file: "node.go",
    template: goTemplate,
    async prepare(path, { output, signal }) {
      const executable = join(output, "node");
      const isModule = await exists(join(dirname(path), "go.mod"));
      // `go` gives a meaning to names such as `ada_test.go`, so a single file gets a harmless one.
      if (!isModule) await Deno.copyFile(path, join(output, "node.go"));
      const words = ["go", "build", "-o", executable, isModule ? "." : "node.go"];
      try {
        await runTool({ words, directory: isModule ? dirname(path) : output }, signal);
      } catch (error) {
        if (isModule || !(error instanceof SetupError)) throw error;
        const rename = (line: string) => line.replaceAll("./node.go:", () => `${basename(path)}:`);
        throw new SetupError(rename(error.message), error.details.map(rename));
      }
      return [executable];
    },
  },
];

/**
 * Returns the command for a source file, an executable, or a folder with one of them.
 *
 * @throws {SetupError} if there is no program, or if it does not compile.
 */
export async function prepareProgram(given: string, workplace: Workplace): Promise<Command> {
  try {
    return await prepareFile(given, workplace);
  } catch (error) {
    // For example a broken link, or a missing permission. The other programs of a class go on.
    if (!(error instanceof Error && "code" in error)) throw error;
    throw new SetupError(`It cannot be read: ${error.message.replace(/ \(os error.*/s, "")}.`);
  }
}

async function prepareFile(given: string, workplace: Workplace): Promise<Command> {
  const { isDirectory, isFile } = await Deno.stat(given);
  if (!isDirectory && !isFile) throw new SetupError("It is neither a file nor a folder.");
  const path = resolve(isDirectory ? await findProgram(given) : given);
  const directory = dirname(path);
  const language = languages.find(({ file }) => extname(file) === extname(path).toLowerCase());
  if (language !== undefined) return { words: await language.prepare(path, workplace), directory };
  const isExecutable = (((await Deno.stat(path)).mode ?? 0) & 0o111) !== 0;
  if (isExecutable) return { words: [`./${basename(path)}`], directory };
  const endings = languages.map(({ file }) => extname(file)).join(", ");
  throw new SetupError(`The file is not executable, and its name ends in none of ${endings}.`);
}

/**
 * Checks that the program of a command line exists. The line may begin with variables, such as `DEBUG=1`.
 *
 * @throws {SetupError} if it does not.
 */
export async function prepareCommand(
  words: readonly string[],
  signal: AbortSignal,
): Promise<Command> {
  const name = words.find((word) => !word.includes("=")) ?? "";
  const script = 'path=$(command -v -- "$0") && [ -x "$path" ] && echo found; exit 0';
  if (await runTool({ words: ["/bin/sh", "-c", script, name] }, signal) !== "") return { words };
  throw new SetupError(`${name} is not installed, or not executable.`);
}

async function findProgram(folder: string): Promise<string> {
  const names = [executableName, ...languages.map(({ file }) => file)];
  const found: string[] = [];
  for (const name of names) if (await exists(join(folder, name))) found.push(name);
  const [first, second] = found;
  if (first === undefined) throw new SetupError(`The folder has none of ${names.join(", ")}.`);
  if (second === undefined || first === executableName) return join(folder, first);
  throw new SetupError(`The folder has both ${first} and ${second}: name one of them.`);
}

/** The full name of the last top-level class that begins before `main`. Nested classes are indented. */
function findJavaClass(source: string): string | undefined {
  const head = source.slice(0, source.search(/\bvoid\s+main\s*\(/));
  const name = [...head.matchAll(/^(?:public |final )*class\s+(\w+)/gm)].at(-1)?.[1];
  const prefix = /^package\s+([\w.]+)/m.exec(head)?.[1];
  return name === undefined || prefix === undefined ? name : `${prefix}.${name}`;
}

/**
 * Runs a compiler or an interpreter to its end, and returns its stdout.
 *
 * @throws {SetupError} if it fails.
 */
async function runTool(command: Command, signal: AbortSignal): Promise<string> {
  const [tool] = command.words;
  signal.throwIfAborted();
  const child = new Child(command);
  const kill = () => void child.kill();
  const timer = setTimeout(kill, compileMsMax);
  signal.addEventListener("abort", kill);
  try {
    let stdout = "";
    for (let part; (part = await child.read()) !== undefined;) stdout += part;
    const status = await child.status;
    await child.kill();
    if (status.success) return stdout;
    if (status.code === notFoundCode) throw new SetupError(`${tool} is not installed.`);
    if (status.signal !== null) throw new SetupError(`${tool} was stopped before it had finished.`);
    const errors = child.takeStderr().filter((line) => !line.startsWith("#"));
    const [first = `exit code ${status.code}`] = errors;
    throw new SetupError(`${tool} failed: ${first}`, errors.slice(1, errorLinesMax));
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", kill);
    await child.close();
  }
}

async function exists(path: string): Promise<boolean> {
  try {
    return (await Deno.stat(path)).isFile;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
