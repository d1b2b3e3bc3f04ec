/** Runs `ring server`, and notes each long turn of its event loop: `long_turns_child.ts FILE [FLAG…]`. */
import { main } from "../../../main.ts";

/** Shorter turns are not noted, in milliseconds of CPU time. */
const notedMsMin = 5;

const [path = "", ...flags] = Deno.args;
let before = cpuMs();
setInterval(() => {
  const now = cpuMs();
  if (now - before >= notedMsMin) {
    Deno.writeTextFileSync(path, `${now - before}\n`, { append: true });
  }
  before = cpuMs();
}, 1);
Deno.exit(await main(["server", ...flags]));

/** The CPU time of the main thread. Source: Linux, Documentation/scheduler/sched-stats.rst. */
function cpuMs(): number {
  const [nanoseconds] = Deno.readTextFileSync(`/proc/self/task/${Deno.pid}/schedstat`).split(" ");
  return Number(nanoseconds) / 1e6;
}
