/**
 * A real server, started like `ring server`, which prints what its process is still permitted to do while it runs.
 * The test runs it with the permissions of the executable, in its own directory.
 */
import { main } from "../../../main.ts";
import { assertGranted, type Attempts, makeAttempts } from "../../build/attempts.ts";
import { eventually } from "../../support/eventually.ts";

const port = Number(Deno.args[0]);
const origin = `http://127.0.0.1:${port}`;

/** Operations that an attacker might trigger with a stored file or its name. */
const attempts: Attempts = {
  "read outside": () => Deno.readFileSync("outside"),
  "read above its data": () => Deno.readFileSync("data/../outside"),
  "write outside": () => Deno.writeTextFileSync("outside", ""),
  "run a program": () => new Deno.Command("/bin/true").outputSync(),
  "connect to a public address": () => assertGranted({ name: "net", host: "192.0.2.1:443" }),
  "read its data": () => Deno.statSync("data/ring.db"),
};

void main(["server", "--ip", "127.0.0.1", "--port", "0", "--http-port", String(port), "--data", "data"]);
await eventually(() => fetch(`${origin}/_ring/ready`).then(consume, () => false), { what: "the server to be ready" });

const outcomes = await makeAttempts(attempts);
const large = new Uint8Array(300_000).fill(7);
const answers = [
  await status("/small", { method: "PUT", body: "text" }),
  await status("/large", { method: "PUT", body: large }),
  await status("/small"),
  await status("/large"),
  await status("/..%2foutside"),
  await status("/%2e%2e%2foutside"),
];
console.error(JSON.stringify({ outcomes, answers }));
Deno.exit();

async function status(path: string, init?: RequestInit): Promise<number> {
  const response = await fetch(origin + path, init);
  await response.body?.cancel();
  return response.status;
}

async function consume(response: Response): Promise<boolean> {
  await response.body?.cancel();
  return response.ok;
}
