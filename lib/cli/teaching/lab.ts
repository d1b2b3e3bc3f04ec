/** `ring lab`: serves the lab to browsers on this machine, without a ring, or writes it into a folder. */
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { basename, join } from "node:path";
import browserFile from "#browser_files";
import { ignoring } from "../../runtime/errors.ts";
import { fullBuildText, isPlainBuild } from "../../runtime/permissions.ts";
import { onSignals } from "../../runtime/signals.ts";
import { attemptAsync, LocalError, localFailure } from "../../sync/local_error.ts";
import { assertFileSize, decodeLessons, LessonFileError } from "../../teaching/lab/lesson_file.ts";
import { isPagePath, servePage } from "../../web/page.ts";
import type { Command } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { reportFailure } from "../failure.ts";
import { flagsWithDefaults } from "../connection/common_flags.ts";
import { listeningPorts } from "../flags/flag_value.ts";
import type { GivenFlags } from "../flags/parse_flags.ts";

const ip = "127.0.0.1";

/** The name under which a file of lessons is served. */
const lessonsName = "lessons.txt";

/** The port of the lab, unless it is taken. */
const portDefault = 8040;

/** A part of the lab's `index.html` in every release. */
const labTitle = "<title>ring lab</title>";

export const labCommand: Command = {
  usage: `\
  ring lab                        prints an address to open in a browser; Ctrl-C stops it
  ring lab --lessons week3.txt    the same, with lessons of your own
  ring lab --out www/lab/         writes the lab into a folder, for any web host

Ten short lessons show how the ring recovers when you crash servers and cut connections.
The lab runs the same code as real servers, in simulated time. Every server also has it,
at /_ring/lab/.
`,
  flags: [
    { name: "port", short: "p", value: "PORT", help: `use this port (${portDefault}, or any free one)` },
    { name: "lessons", value: "FILE", existing: true, help: "add the lessons in this file (docs/teaching.md)" },
    { name: "out", value: "FOLDER", excludes: ["port"], help: "write the lab into this folder, and exit" },
  ],
  flagsTitle: flagsWithDefaults,
  ring: "none",
  run: serveOrWrite,
};

/** Serves the lab until a signal comes, or writes it into a folder. */
async function serveOrWrite(context: CommandContext, given: GivenFlags): Promise<Outcome> {
  if (isPlainBuild) throw new LocalError(fullBuildText("the lab"));
  const port = given.value("port")?.wholeNumber(listeningPorts);
  const lessons = given.value("lessons")?.text;
  const folder = given.value("out")?.text;
  if (lessons !== undefined) await checkLessons(lessons);
  if (folder !== undefined) {
    const link = await writeLab(folder, lessons);
    context.print(`Wrote the lab into ${folder}. Upload that folder, and link to ${link} in it.`);
    return { json: { folder, link } };
  }
  const server = await listen(port ?? portDefault, { isExact: port !== undefined, lessons });
  const { port: found } = server.address() as AddressInfo;
  const interrupted = Promise.withResolvers<void>();
  onSignals(["SIGINT", "SIGTERM"], () => interrupted.resolve());
  const url = `http://${ip}:${found}/${lessons === undefined ? "" : linkQuery(lessonsName)}`;
  context.printAnswer(`lab ${url}`);
  context.printResult({ url });
  await interrupted.promise;
  server.closeAllConnections();
  return { json: { url } };
}

/** Listens on a port. If the port is taken, and the user has not asked for it, uses any free one. */
async function listen(
  port: number,
  { isExact, lessons }: { isExact: boolean; lessons: string | undefined },
): Promise<Server> {
  const server = createServer((request, response) => {
    const [pathname = ""] = (request.url ?? "").split("?", 1);
    const path = `/_ring/lab${pathname}`;
    if (isPagePath(path)) return servePage(request, response, path);
    if (lessons !== undefined && pathname === `/${lessonsName}`) {
      return sendLessons(response, lessons);
    }
    response.writeHead(404).end();
  });
  const outcome = await new Promise<Error | undefined>((resolve) => {
    server.once("error", resolve);
    server.listen(port, ip, () => resolve(undefined));
  });
  if (outcome === undefined) return server;
  if (!isExact) return await listen(0, { isExact: true, lessons });
  throw new LocalError(`Cannot serve the lab on port ${port}: ${outcome.message}`);
}

/** Sends the file as it is now, so that a teacher can change it and reload the page. */
async function sendLessons(response: ServerResponse, path: string): Promise<void> {
  try {
    const bytes = await readLessons(path);
    const headers = { "Content-Type": "text/plain", "X-Content-Type-Options": "nosniff" };
    response.writeHead(200, headers).end(bytes);
  } catch (error) {
    reportFailure(error);
    response.writeHead(404).end();
  }
}

/** The part of the lab's address that adds the lessons in a file in the same folder. */
function linkQuery(name: string): string {
  return `?lessons=${encodeURIComponent(name)}`;
}

/**
 * Reads a file of lessons.
 *
 * @throws {LocalError} if it cannot be read, or is too large.
 */
async function readLessons(path: string): Promise<Uint8Array> {
  try {
    const { isFile, size } = await Deno.stat(path);
    if (!isFile) throw new LessonFileError("it is not a file");
    assertFileSize(size);
    return await Deno.readFile(path);
  } catch (error) {
    throw lessonsFailure(error, path);
  }
}

/**
 * Checks a file of lessons, as the page will.
 *
 * @throws {LocalError} with the first mistake.
 */
async function checkLessons(path: string): Promise<void> {
  try {
    decodeLessons(await readLessons(path));
  } catch (error) {
    throw lessonsFailure(error, path);
  }
}

/**
 * Writes the lab into a folder, with a copy of the lessons. Returns the link to it, relative to that folder.
 *
 * @throws {LocalError} if the folder cannot be written, or has another `index.html`.
 */
async function writeLab(folder: string, lessons: string | undefined): Promise<string> {
  return await attemptAsync(`write the lab into ${JSON.stringify(folder)}`, async () => {
    await Deno.mkdir(folder, { recursive: true });
    const page = ignoring([Deno.errors.NotFound], () => Deno.readTextFileSync(join(folder, "index.html")));
    if (page?.includes(labTitle) === false) {
      throw new LocalError(`${JSON.stringify(folder)} has an index.html that is not the lab; choose a new folder`);
    }
    for (const name of ["index.html", "lab.css", "lab.js"] as const) {
      await Deno.writeTextFile(join(folder, name), await browserFile(`lab/${name}`));
    }
    if (lessons === undefined) return "index.html";
    await Deno.writeFile(join(folder, basename(lessons)), await readLessons(lessons));
    return `index.html${linkQuery(basename(lessons))}`;
  });
}

function lessonsFailure(error: unknown, path: string): unknown {
  const what = `read the lessons in ${JSON.stringify(path)}`;
  return error instanceof LessonFileError
    ? new LocalError(`Cannot ${what}: ${error.message}`)
    : localFailure(error, what);
}
