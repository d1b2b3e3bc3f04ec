/**
 * The languages that have a template, and how a student's file in each of them becomes a command.
 *
 * The folder of a file may have the student's own modules, or the submissions of a whole class. So another file in it
 * must never replace a part of the language, as `json.py` or `Map.java` would. Only a submitted folder is the student's
 * own.
 */
import { addAbortListener } from "node:events";
import { basename, dirname, extname, join, resolve } from "node:path";
import { programs } from "../../runtime/system/processes.ts";
import { parseSystemError } from "../../runtime/system_faults.ts";
import { decodeText } from "../../runtime/text.ts";
import { Child, type Command, SetupError } from "./child.ts";
import { endingsOf, findProgram, languageOf, listFolder, type SourceFiles } from "./find_program.ts";
import pythonRunner from "./run_python.py" with { type: "text" };
import goTemplate from "./templates/node.go" with { type: "text" };
import javaTemplate from "./templates/Node.java" with { type: "text" };
import javascriptTemplate from "./templates/node.js" with { type: "text" };
import pythonTemplate from "./templates/node.py" with { type: "text" };

export { SetupError };

/** How long a compiler may take, in milliseconds. */
const compileMsMax = 120_000;

/** How many lines of a compiler's errors are shown. */
const errorLinesMax = 20;

/** The exit code of a command that does not exist. */
const notFoundCode = 127;

/** The place of a compilation. */
export interface Workplace {
  /** An empty folder for compiled files. */
  readonly output: string;
  /** Stops the compiler. */
  readonly signal: AbortSignal;
}

export interface Language extends SourceFiles {
  readonly name: string;
  readonly template: string;
  /** Compiles the file at an absolute path if necessary, and returns the command line that runs it. */
  prepare(path: string, workplace: Workplace & { readonly ownsFolder: boolean }): Promise<readonly string[]>;
}

/** Lets the JVM start quickly, and use little memory. */
const javaFlags = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Xms16m"];

const javaMain = /\bvoid\s+main\s*\(/;
const goMain = /^func\s+main\s*\(/m;

export const languages: readonly Language[] = [
  {
    name: "python",
    file: "node.py",
    template: pythonTemplate,
    async prepare(path, { output, signal, ownsFolder }) {
      const runner = join(output, "run_python.py");
      await Deno.writeTextFile(runner, pythonRunner);
      return [await findPython(signal), runner, path, ownsFolder ? "own" : "shared"];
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
    mainPattern: javaMain,
    async prepare(path, { output, signal, ownsFolder }) {
      // The copy has the name of its class, and no byte order mark: `javac` insists on both.
      const source = decodeText(await Deno.readFile(path));
      const main = findJavaClass(source) ?? basename(path, ".java");
      const copy = `${main.split(".").at(-1)}.java`;
      await Deno.writeTextFile(join(output, copy), source);
      const compile = (sources: string) => {
        const flags = ["-encoding", "UTF-8", "-sourcepath", sources, "-d", "."];
        const words = ["javac", ...javaFlags.map((flag) => `-J${flag}`), ...flags, copy];
        return runTool({ words, directory: output }, signal);
      };
      if (ownsFolder && siblingsOf(path).length > 0) {
        await compile(dirname(path));
      } else {
        // The other files of the folder count only if the program does not compile without them.
        await compile(".").catch((error) => {
          if (!(error instanceof SetupError)) throw error;
          return compile(dirname(path));
        });
      }
      return ["java", ...javaFlags, "-cp", output, main];
    },
  },
  {
    name: "go",
    file: "node.go",
    template: goTemplate,
    mainPattern: goMain,
    async prepare(path, { output, signal }) {
      const executable = join(output, `node${programs.ending}`);
      // A module has one main function. With more, a student has handed in a `go.mod` beside the files of others.
      const isModule = listFolder(dirname(path)).files.includes("go.mod") &&
        !siblingsOf(path).some((other) => goMain.test(Deno.readTextFileSync(other)));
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
    throw new SetupError(`It cannot be read: ${parseSystemError(error)?.text ?? error.message}.`);
  }
}

async function prepareFile(given: string, workplace: Workplace): Promise<Command> {
  const { isDirectory, isFile } = await Deno.stat(given);
  if (!isDirectory && !isFile) throw new SetupError("It is neither a file nor a folder.");
  const path = resolve(isDirectory ? findProgram(given, languages) : given);
  const directory = dirname(path);
  const words = await languageOf(path, languages)?.prepare(path, { ...workplace, ownsFolder: isDirectory });
  if (words !== undefined) return { words, directory };
  if (programs.isExecutable(path)) return { words: [`./${basename(path)}`], directory };
  const endings = endingsOf(languages);
  throw new SetupError(`The file is not executable, and its name ends in none of ${endings}.`);
}

/**
 * Checks that the program of a command line exists. The line may begin with variables, such as `DEBUG=1`.
 *
 * @throws {SetupError} if it does not.
 */
export async function prepareCommand(words: readonly string[]): Promise<Command> {
  const name = words.find((word) => !word.includes("=")) ?? "";
  if (await programs.isInstalled(name)) return { words };
  throw new SetupError(`${name} is not installed, or not executable.`);
}

/** The path of Python itself. The command of a version manager is a script, which takes five times as long to start. */
async function findPython(signal: AbortSignal): Promise<string> {
  const installed = await Promise.all(programs.pythons.map((name) => programs.isInstalled(name)));
  const python = programs.pythons[installed.indexOf(true)];
  if (python === undefined) throw new SetupError(`${programs.pythons.at(-1)} is not installed.`);
  const words = [python, "-I", "-X", "utf8", "-c", "import sys; print(sys.executable)"];
  return (await runTool({ words }, signal)).trim();
}

/** The paths of the other files with the same ending in the folder of a file. */
function siblingsOf(path: string): readonly string[] {
  return listFolder(dirname(path)).files.filter((name) =>
    name !== basename(path) && extname(name) === extname(path).toLowerCase()
  ).map((name) => join(dirname(path), name));
}

/** The full name of the last top-level class that begins before `main`. Nested classes are indented. */
function findJavaClass(source: string): string | undefined {
  const head = source.slice(0, source.search(javaMain));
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
  using _ = addAbortListener(signal, kill);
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
    await child.close();
  }
}
