/**
 * The program that takes the place of ring in the tests of the executables: prints how it was started, and what it is
 * permitted to do.
 */
import { DatabaseSync } from "node:sqlite";
import { join } from "node:path";
import { closestString } from "@std/text";
import { restrictFiles } from "../../../lib/cli/server/sandbox.ts";
import { assertGranted, type Attempts, makeAttempts } from "../../build/attempts.ts";

/** Operations that need a permission. Without it, each throws `NotCapable`. */
const attempts: Attempts = {
  "connect to a public address": () => assertGranted({ name: "net", host: "192.0.2.1:443" }),
  "connect to a public name": () => assertGranted({ name: "net", host: "example.com:443" }),
  "connect to a metadata service": () => assertGranted({ name: "net", host: "169.254.169.254" }),
  "ask for a public name": () => assertDenied(Deno.permissions.requestSync({ name: "net", host: "example.com" })),
  "listen on every interface": () => assertGranted({ name: "net", host: "0.0.0.0" }),
  "listen on loopback": () => Deno.listen({ hostname: "127.0.0.1", port: 0 }).close(),
  "listen on localhost": () => Deno.listen({ hostname: "localhost", port: 0 }).close(),
  "run a program": () => new Deno.Command("/bin/true").outputSync(),
  "call a foreign function": () => Deno.dlopen("libc.so.6", {}),
  "read the host's name": () => Deno.hostname(),
  "list the network interfaces": () => Deno.networkInterfaces(),
  "read an unlisted variable": () => assertSeen(Deno.env.get("USER")),
  "read every variable": () => assertSeen(Deno.env.toObject().USER),
  "read NO_COLOR": () => Deno.env.get("NO_COLOR"),
  "read a file": () => Deno.statSync("/"),
  "open a database": () => new DatabaseSync(":memory:").close(),
};

/**
 * The same for files inside and outside a directory. The directory contains the file `inside`; the file `outside` is
 * next to it.
 */
function fileAttempts(directory: string): Attempts {
  const outside = join(directory, "../outside");
  // As a server would read a name from an HTTP request without checking it.
  const named = (path: string) => Deno.readFileSync(`${directory}${decodeURIComponent(path)}`);
  return {
    "read by a name": () => named("/inside"),
    "read outside by a name": () => named("/../outside"),
    "read outside by an encoded name": () => named("/..%2foutside"),
    "read outside": () => Deno.readFileSync(outside),
    "list outside": () => [...Deno.readDirSync("/")],
    "look outside": () => Deno.statSync(`${directory}/..`),
    "write": () => Deno.writeTextFileSync(`${directory}/written`, ""),
    "write outside": () => Deno.writeTextFileSync(`${directory}-written`, ""),
    "remove outside": () => Deno.removeSync(`${directory}-missing`),
    "make a link to what is outside": () => Deno.symlinkSync(outside, `${directory}/link`),
    "open a database": () => new DatabaseSync(`${directory}/ring.db`).close(),
    "open a database outside": () => new DatabaseSync(`${directory}-ring.db`).close(),
    "ask for more": () => assertDenied(Deno.permissions.requestSync({ name: "read", path: "/etc" })),
  };
}

/** A variable that the program may not read looks as if it were not set. */
function assertSeen(value: string | undefined): void {
  if (value === undefined) throw new Deno.errors.NotCapable("hidden");
}

function assertDenied({ state }: Deno.PermissionStatus): void {
  if (state !== "granted") throw new Deno.errors.NotCapable(state);
}

/** Runs the command, as the function of `main.ts` does. */
export async function runProcess(): Promise<never> {
  const [command = "", ...rest] = Deno.args;
  switch (command) {
    case "args":
      console.log(JSON.stringify(rest));
      break;
    case "nearest":
      console.log(closestString(rest[0] ?? "", ["server", "client"]));
      break;
    case "exit":
      Deno.exit(Number(rest[0]));
      break;
    case "import":
      console.log(JSON.stringify(await makeAttempts({ "import": () => import(rest[0] ?? "") })));
      break;
    case "echo":
      await Deno.stdin.readable.pipeTo(Deno.stdout.writable);
      break;
    case "ask":
      console.log(JSON.stringify([prompt("Name?"), confirm("Sure?")]));
      break;
    case "signal":
      await awaitSignal();
      break;
    case "attempt":
      console.log(JSON.stringify(await makeAttempts(attempts)));
      break;
    case "confined": {
      const [directory = ""] = rest;
      restrictFiles({ read: [directory], write: [directory] });
      console.log(JSON.stringify(await makeAttempts(fileAttempts(directory))));
      break;
    }
  }
  return Deno.exit();
}

// Not awaited, so that this module can be bundled as a script.
if (import.meta.main) runProcess();

async function awaitSignal(): Promise<void> {
  const keepAlive = setInterval(() => {}, 60_000);
  await new Promise<void>((resolve) => {
    Deno.addSignalListener("SIGTERM", resolve);
    console.log("ready");
  });
  clearInterval(keepAlive);
  Deno.exit(42);
}
