/**
 * Prints the source files whose functions run for one request in a ring of three servers.
 *
 * V8 counts every function call (`Profiler.takePreciseCoverage`). All three servers run in this process. Each
 * kind of request is sent several times: a file counts only if every time calls one of its functions, so
 * that timers which happen to run at the same moment are left out.
 *
 *     deno run -A tests/tools/request_path.ts
 */
import { Session } from "node:inspector/promises";
import { Ring } from "../server/ring.ts";

/** How many times each request is sent. */
const rounds = 8;

/** The names of the functions that ran, by file. */
type CalledFiles = ReadonlyMap<string, readonly string[]>;

/** The part of V8's answer that is read here. */
interface Coverage {
  readonly result: readonly {
    readonly url: string;
    readonly functions: readonly {
      readonly functionName: string;
      readonly ranges: readonly { readonly count: number }[];
    }[];
  }[];
}

/** Finds the files of `lib/` that a PUT of a small file and a GET go through. */
async function measureRequestPaths(): Promise<{ put: CalledFiles; get: CalledFiles }> {
  // Servers that do not check each other run fewer timers.
  const server = { web: { port: 0 }, checkIntervalMs: 60_000 };
  await using ring = await Ring.start({ size: 3, onDisk: true, server });
  const session = new Session();
  session.connect();
  try {
    await session.post("Profiler.enable");
    await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false });
    const url = `${ring.server(0).web}a.txt`;
    const put = () => fetch(url, { method: "PUT", body: "hello" });
    const get = () => fetch(url);
    await send(put);
    await send(get);
    return { put: await callsInEveryRound(session, put), get: await callsInEveryRound(session, get) };
  } finally {
    session.disconnect();
  }
}

async function send(request: () => Promise<Response>): Promise<void> {
  const response = await request();
  await response.body?.cancel();
  if (!response.ok) throw new Error(`The server answered ${response.status}`);
}

async function callsInEveryRound(session: Session, request: () => Promise<Response>): Promise<CalledFiles> {
  let common: Map<string, string[]> | undefined;
  for (let round = 0; round < rounds; round++) {
    await takeCalls(session); // starts the counts again
    await send(request);
    const calls = await takeCalls(session);
    common = common === undefined ? calls : new Map(
      [...common].filter(([file]) => calls.has(file)).map((
        [file, names],
      ) => [file, names.filter((name) => calls.get(file)?.includes(name))]),
    );
  }
  return common ?? new Map();
}

/** The functions of `lib/` that were called since the last time, by file. */
async function takeCalls(session: Session): Promise<Map<string, string[]>> {
  const { result } = await session.post("Profiler.takePreciseCoverage") as Coverage;
  const called = new Map<string, string[]>();
  for (const { url, functions } of result) {
    const file = url.split("/lib/")[1];
    if (file === undefined || url.includes("/npm/")) continue;
    const names = functions.filter(({ functionName, ranges }) => functionName !== "" && (ranges[0]?.count ?? 0) > 0)
      .map(({ functionName }) => functionName);
    if (names.length > 0) called.set(`lib/${file}`, names);
  }
  return called;
}

if (import.meta.main) {
  for (const [request, files] of Object.entries(await measureRequestPaths())) {
    const functions = [...files.values()].reduce((sum, names) => sum + names.length, 0);
    console.log(`${request.toUpperCase()}: ${functions} functions in ${files.size} files`);
    for (const [file, names] of [...files].sort()) console.log(`  ${file}: ${names.join(", ")}`);
  }
}
