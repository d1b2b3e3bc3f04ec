/** Real servers that are started with other flags than before, or than the others have. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { existsSync } from "node:fs";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine(
  "a server names the flags of the others when it joins, and remembers its own",
  async (machine) => {
    Deno.writeTextFileSync(machine.path("secret"), Secret.generate(), { mode: 0o600 });
    const secret = ["--secret-file", "secret"];
    const first = await machine.startServer([...secret, "--keep-versions", "365d", "--append-only"]);
    const second = await machine.startServer([...secret, "--prev-port", `${first.port}`, "--append-only"]);
    await eventually(() => second.stderr.includes("flags that this one lacks: --keep-versions\n"));
    await first.stop("SIGKILL");
    const again = await machine.startServer();
    await eventually(() => again.stderr.includes("remembers --append-only --keep-versions 365d from its last start"));
    // The command finds the file of the secret in the server's folder.
    assertEquals((await machine.run(["put", "-", "--as", "a"], { stdin: "a" })).code, 0);
    const headers = { authorization: `Bearer ${Deno.readTextFileSync(machine.path("secret"))}` };
    const response = await fetch(`http://${machine.ip}:${again.port}/a`, { method: "DELETE", headers });
    assertMatch(await response.text(), /append-only/);
  },
);

testOnMachine("a start that fails because of a remembered flag names it, and how to drop it", async (machine) => {
  Deno.writeTextFileSync(machine.path("ca.pem"), "-----BEGIN CERTIFICATE-----\n");
  const first = await machine.startServer(["--notify", `http://${machine.ip}:1/`, "--notify-ca", "ca.pem"]);
  await first.stop("SIGTERM");
  Deno.removeSync(machine.path("ca.pem"));
  assertMatch((await machine.run(["server"])).stderr, /remembers --notify-ca \S+ from .* add --no-notify-ca\n$/);
  await machine.startServer(["--no-notify-ca"]);
});

testOnMachine("--site in the folder of a first try makes no secret, and advises an empty folder", async (machine) => {
  const tried = await machine.startServer();
  await tried.runClient(["--put", "-", "--as", "a"], { stdin: "a" });
  await tried.stop("SIGTERM");
  const { code, stderr } = await machine.run([
    "server",
    "--ip",
    machine.ip,
    "--advertise",
    "ring.example",
    "--site",
    "www/",
  ]);
  assertMatch(stderr, /^ring: --site is for new rings.*in an empty folder\n$/);
  assert(code === 2 && !existsSync(machine.path("ring-data/4043/secret")));
});
