/** Real servers that are started with other flags than before, or than the others have. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { existsSync } from "node:fs";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine(
  "a server names the flags of the others when it joins, and its own when it lacks them",
  async (machine) => {
    Deno.writeTextFileSync(machine.path("secret"), Secret.generate(), { mode: 0o600 });
    const secret = ["--secret-file", "secret"];
    const first = await machine.startServer([...secret, "--keep-versions", "365d", "--append-only"]);
    const second = await machine.startServer([...secret, "--prev-port", `${first.port}`, "--append-only"]);
    await eventually(() => second.stderr.includes("flags that this one lacks: --keep-versions\n"));
    await first.stop("SIGKILL");
    const again = await machine.startServer();
    await eventually(() => again.stderr.includes("that it had before: --append-only --keep-versions 365d. If"));
    // The command finds the file of the secret in the server's folder.
    const { code, stdout } = await machine.run(["status", "--check"]);
    assertMatch(stdout, /was started without its --keep-versions/);
    assertEquals(code, 1);
  },
);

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
