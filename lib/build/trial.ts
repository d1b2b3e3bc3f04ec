/** Tries a new executable once, before the build calls it done: a server, a file, a thumbnail, and the page. */
import { join } from "node:path";
import { system } from "../runtime/system/system.ts";
import { getDirectly, withoutSettings } from "./local_ring.ts";
import { BuildError, makeTempFolder } from "./run_deno.ts";

/** After this time the build fails, in milliseconds. It does not make another form: the machine may only be slow. */
const trialMsMax = 300_000;

const content = "This file has been in a ring.\n";

/** The executable does not work. The message is the reason, in one line. */
class TrialError extends Error {
  override readonly name = "TrialError";
}

/** A command that runs `ring`, with its folder. */
interface Trial {
  readonly command: readonly string[];
  readonly directory: string;
  readonly signal: AbortSignal;
}

/**
 * Tries the `ring` that this command starts. Returns the reason if it does not work.
 *
 * @throws {BuildError} if it hangs.
 */
export async function tryRing(command: readonly string[], interruption?: AbortSignal): Promise<string | undefined> {
  const timeout = AbortSignal.timeout(trialMsMax);
  const signal = AbortSignal.any([timeout, ...(interruption === undefined ? [] : [interruption])]);
  await using folder = await makeTempFolder({ prefix: "ring-trial-" });
  try {
    await tryServer({ command, directory: folder.path, signal });
    return undefined;
  } catch (error) {
    interruption?.throwIfAborted();
    if (timeout.aborted) {
      throw new BuildError(
        `The new file has not answered in ${trialMsMax / 60_000} minutes. ` +
          "To build the other form, add --self-extracting.",
      );
    }
    if (error instanceof TrialError) return error.message;
    throw error;
  }
}

async function tryServer(trial: Trial): Promise<void> {
  const ip = ["--ip", "127.0.0.1"];
  const server = spawn(
    ["server", ...ip, "--port", "0", "--http-port", "0", ...system.whyNoStore ? ["--memory"] : []],
    trial,
  );
  const log = new Response(server.stderr).text();
  try {
    const lines = await readUntil(server.stdout, /^ring /m);
    const [, port] = /^listening \S+:(\d+)$/m.exec(lines) ?? [];
    const [, web] = /^web (\S+)$/m.exec(lines) ?? [];
    if (port === undefined || web === undefined) {
      throw new TrialError(`its server does not start: ${lastLine(await log)}`);
    }
    await Deno.writeTextFile(join(trial.directory, "trial.txt"), content);
    const icon = await assertServed(`${web}_ring/icon-192.png`, { text: "PNG", signal: trial.signal });
    await Deno.writeFile(join(trial.directory, "trial.png"), icon);
    const put = await spawn(["put", "trial.txt", "trial.png", ...ip, "--port", port], trial).output();
    if (!put.success) {
      throw new TrialError(`ring put fails: ${lastLine(new TextDecoder().decode(put.stderr))}`);
    }
    await assertServed(`${web}trial.txt`, { text: content, signal: trial.signal });
    await assertServed(`${web}_ring/picture?name=trial.png&size=tile`, { text: "JFIF", signal: trial.signal });
    await assertServed(`${web}_ring/`, { text: "<title>ring", signal: trial.signal });
    await assertServed(`${web}_ring/page.js`, { text: "status.json", signal: trial.signal });
  } finally {
    // Also ends the server.
    await server[Symbol.asyncDispose]();
    await log;
  }
}

/** Starts `ring` without the settings of the user. */
function spawn(args: readonly string[], { command, directory, signal }: Trial): Deno.ChildProcess {
  const [program = "", ...words] = command;
  const env = withoutSettings(directory);
  const streams = { stdin: "null", stdout: "piped", stderr: "piped" } as const;
  const options = { args: [...words, ...args], cwd: directory, env, signal, ...streams };
  try {
    return new Deno.Command(program, options).spawn();
  } catch (error) {
    throw new TrialError(`it cannot be started: ${lastLine(String(error))}`, { cause: error });
  }
}

/** Reads a stream until its text matches, or it ends. Then closes it. */
async function readUntil(stream: ReadableStream<Uint8Array<ArrayBuffer>>, pattern: RegExp): Promise<string> {
  let text = "";
  for await (const more of stream.pipeThrough(new TextDecoderStream())) {
    if (pattern.test(text += more)) break;
  }
  return text;
}

/** Returns the body. */
async function assertServed(
  url: string,
  { text, signal }: { readonly text: string; readonly signal: AbortSignal },
): Promise<Uint8Array> {
  const { pathname } = new URL(url);
  const { status, body } = await getDirectly(url, signal).catch((cause) => {
    throw new TrialError(`its server does not answer at ${pathname}`, { cause });
  });
  if (new TextDecoder().decode(body).includes(text) && status === 200) return body;
  throw new TrialError(`its server has a wrong answer at ${pathname} (status ${status})`);
}

function lastLine(text: string): string {
  return text.trim().split("\n").at(-1) || "it has printed no reason";
}
