/** Programs that first upload a file without a password, and again with it after the answer 401. */
import { assertEquals } from "@std/assert";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { needsProgram, webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, runProgram } from "./program.ts";

const putInPython = `
import sys, urllib.request as r
url, password = sys.argv[1:]
passwords = r.HTTPPasswordMgrWithDefaultRealm()
passwords.add_password(None, url, "ring", password)
opener = r.build_opener(r.HTTPBasicAuthHandler(passwords))
opener.open(r.Request(url, open("large", "rb").read(), method="PUT"))
`;

/** The commands that upload the file `large`. */
const commands: Record<string, (url: string, password: string) => readonly string[]> = {
  python3: (url, password) => ["-c", putInPython, url, password],
  wget: (url, password) => [...["--method=PUT", "--body-file=large", "--user=ring", `--password=${password}`, url]],
};

for (const [program, argumentsFor] of Object.entries(commands)) {
  testOnMachine(`${program} can upload a large file to a ring with a secret`, async (machine) => {
    const { server, password } = await startWithSecret(machine);
    const { directory: cwd } = machine;
    await Deno.writeFile(`${cwd}/large`, new Uint8Array(20_000_000));
    const url = `${webOrigin(server)}/large`;
    await runProgram([program, ...argumentsFor(url, password)], { cwd });
    const answer = await fetch(url, { method: "HEAD" });
    assertEquals(answer.headers.get("content-length"), "20000000");
  }, needsProgram(program));
}

testOnMachine("rclone accepts the secret of a ring as a password", async (machine) => {
  const { server, password } = await startWithSecret(machine);
  const { directory: cwd } = machine;
  await makeFiles(`${cwd}/site`, { "a.txt": "text" });
  const rclone = (...args: readonly string[]) => runProgram(["rclone", ...args], { cwd });
  const settings = [`url=${webOrigin(server)}`, "vendor=owncloud", "user=ring"];
  await rclone("config", "create", "r", "webdav", ...settings, `pass=${password}`);
  await rclone("sync", "site", "r:site");
  assertEquals(await (await fetch(`${webOrigin(server)}/site/a.txt`)).text(), "text");
}, needsProgram("rclone"));

/** Starts a ring with a new secret from `ring secret`. */
async function startWithSecret(machine: Machine): Promise<{ server: ServerProcess; password: string }> {
  const { stdout } = await machine.run(["secret"]);
  const path = machine.path("ring.secret");
  await Deno.writeTextFile(path, stdout, { mode: 0o600 });
  const server = await machine.startServer(["--secret-file", path, "--site", "/"]);
  return { server, password: stdout.trim() };
}
