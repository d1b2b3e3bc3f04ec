/** `ring lab`: serves the lab to browsers on this machine, without a ring, or writes it into a folder. */
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { LocalError } from "../../sync/local_error.ts";
import { isPagePath, servePage } from "../../web/page.ts";
import { type ExitCode, exitCode } from "../errors.ts";
import { reportFailure } from "../failure.ts";
import { listeningPorts } from "../flags/flag_value.ts";
import { helpText } from "../flags/help.ts";
import { labFlags, portDefault } from "../flags/lab_flags.ts";
import { parseFlags } from "../flags/parse_flags.ts";
import { printLine, printText } from "../output.ts";
import { checkLessons, linkQuery, readLessons, writeLab } from "./lab_files.ts";

const ip = "127.0.0.1";

/** The name under which a file of lessons is served. */
const lessonsName = "lessons.txt";

/** Runs `ring lab` with the arguments that follow these words, until it is stopped; returns the exit code. */
export async function runLab(args: readonly string[]): Promise<ExitCode> {
  try {
    const given = parseFlags(args, labFlags);
    if (given.has("help")) {
      await printText(helpText(labFlags));
      return exitCode.done;
    }
    const port = given.value("port")?.wholeNumber(listeningPorts);
    const lessons = given.value("lessons")?.text;
    const folder = given.value("out")?.text;
    if (lessons !== undefined) await checkLessons(lessons);
    if (folder !== undefined) {
      const link = await writeLab(folder, lessons);
      printLine(`Wrote the lab into ${folder}. Upload that folder, and link to ${link} in it.`);
      return exitCode.done;
    }
    const server = await listen(port ?? portDefault, { isExact: port !== undefined, lessons });
    const { port: found } = server.address() as AddressInfo;
    printLine(`lab http://${ip}:${found}/${lessons === undefined ? "" : linkQuery(lessonsName)}`);
    const interrupted = Promise.withResolvers<void>();
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      Deno.addSignalListener(signal, () => interrupted.resolve());
    }
    await interrupted.promise;
    server.closeAllConnections();
    return exitCode.done;
  } catch (error) {
    return reportFailure(error);
  }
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
