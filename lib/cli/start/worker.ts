/**
 * Runs a command in a worker that may reach only some hosts.
 *
 * A worker has the arguments, the standard streams and the signals of its process. It lacks `prompt` and `confirm`, and
 * its `Deno.exit` ends only the worker. So the main thread does these three things for it, and nothing else.
 */

/** A call of the worker. It waits until the main thread has written the result into `answer`. */
interface Call {
  readonly name: "exit" | "prompt" | "confirm";
  readonly argument: unknown;
  /** The length of the result, or 0 until there is one; then the result as JSON, in UTF-16. */
  readonly answer: Int32Array<SharedArrayBuffer>;
}

/** The longest line that `prompt` returns. */
const lineLengthMax = 4096;

/** JSON takes up to six characters for one, and two quotes. */
const answerLengthMax = 6 * lineLengthMax + 2;

/** Whether this code runs in a worker. */
export function isWorker(): boolean {
  return "WorkerGlobalScope" in globalThis;
}

/** Starts the module at `url` in a worker, with these hosts and all other permissions of the process. */
export function startWorker(url: string, hosts: readonly string[]): void {
  const permissions: Deno.PermissionOptionsObject = {
    net: hosts.filter((host) => !isDenied(host)),
    env: "inherit",
    read: "inherit",
    write: "inherit",
    sys: "inherit",
    run: "inherit",
  };
  const worker = new Worker(url, { type: "module", deno: { permissions } });
  Deno.permissions.revokeSync({ name: "net" });
  // A command always calls `exit`. If the worker ends in another way, the command has failed.
  Deno.exitCode = 1;
  worker.onmessage = ({ data }: MessageEvent<Call>) => handleCall(data);
}

/** Whether `--deny-net` covers a host. Deno refuses to start a worker whose list has such a host. */
function isDenied(host: string): boolean {
  // A query cannot have a wildcard.
  return !host.startsWith("*") && Deno.permissions.querySync({ name: "net", host }).state === "denied";
}

function handleCall({ name, argument, answer }: Call): void {
  if (name === "exit") Deno.exit(Number(argument));
  const question = String(argument);
  const result = name === "confirm" ? confirm(question) : prompt(question)?.slice(0, lineLengthMax);
  const json = JSON.stringify(result ?? null);
  answer.set(json.split("").map((character) => character.charCodeAt(0)), 1);
  Atomics.store(answer, 0, json.length);
  Atomics.notify(answer, 0);
}

/** Gives this worker the functions of the main thread. */
export function connectToMainThread(): void {
  Object.assign(Deno, { exit: (code = 0) => callMainThread("exit", code) });
  Object.assign(globalThis, {
    prompt: (question: string) => callMainThread("prompt", question),
    confirm: (question: string) => callMainThread("confirm", question),
  });
}

function callMainThread(name: Call["name"], argument: unknown): unknown {
  const bytes = (1 + answerLengthMax) * Int32Array.BYTES_PER_ELEMENT;
  const answer = new Int32Array(new SharedArrayBuffer(bytes));
  // The types are those of the main thread, which has no `postMessage`.
  Reflect.get(globalThis, "postMessage")({ name, argument, answer } satisfies Call);
  Atomics.wait(answer, 0, 0);
  return JSON.parse(String.fromCharCode(...answer.subarray(1, 1 + Atomics.load(answer, 0))));
}
