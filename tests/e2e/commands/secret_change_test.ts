/** `ring secret change` while the stolen server goes on running. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { RingError } from "../../../lib/client/ring_error.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { ask, Homes, secret, untilWhole } from "../../server/peers/nat/homes.ts";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine("a server that is left out gets no later file, from a mirror or a restarted server", async (machine) => {
  /** Runs a command as a user with a configuration folder of their own. */
  const type = async (user: string, args: readonly string[]) => {
    const { code, stdout, stderr } = await machine.run(args, { env: { XDG_CONFIG_HOME: machine.path(user) } });
    assertEquals(code, 0, stderr);
    return stdout.trim();
  };
  await Deno.writeTextFile(machine.path("former"), Secret.generate(), { mode: 0o600 });
  const stolen = await machine.startServer(["--secret-file", "former"]);
  const atStolen = [...stolen.clientFlags, "--secret-file", "former"];
  const first = await type("thief", ["invite", ...atStolen]);
  const flags = ["--port", "4044", "--join", first];
  let kept = await machine.startServer(flags);
  await waitForRing([stolen, kept]);
  for (const user of ["owner", "laptop"]) await type(user, ["join", first]);
  await type("owner", ["key", "add", "ada", "--read", "docs/"]);
  await using mirror = new MirroredFolder(machine, "Documents", {
    flags: ["--private"],
    wrapper: ["env", `XDG_CONFIG_HOME=${machine.path("laptop")}`],
    isFar: true,
  });
  await mirror.start({ clientFlags: [] });
  mirror.save({ "before.txt": "1" });
  await mirror.says(/put .*before\.txt/);

  const changed = await type("owner", ["secret", "change", "--without", stolen.address, "--yes"]);
  await type("laptop", ["join", changed.split("\n").at(-1) ?? ""]);
  // The mirror has had no time to look for the new secret.
  mirror.save({ "at-once.txt": "2" });
  await mirror.says(/Using the new secret/);
  await mirror.says(/put .*at-once\.txt/);
  await kept.stop("SIGTERM");
  kept = await machine.startServer(flags);
  assertMatch(kept.stderr, /The invitation is for a former secret/);
  mirror.save({ "after.txt": "2" });
  await mirror.says(/put .*after\.txt/);
  assertMatch(await type("owner", ["list", "Documents/"]), /after\.txt/);
  assertEquals((await type("thief", ["list", "Documents/", ...atStolen])).match(/\w+\.txt/g), ["before.txt"]);
});

testOnMachine(
  "the secret of a hidden server is changed through a relay, but not one that is left out",
  async (machine) => {
    await using homes = new Homes();
    const servers = [await homes.startRented(), await homes.startHome()];
    await untilWhole(servers);
    const [ip = "", port = ""] = homes.rented.split(":");
    const env = { XDG_CONFIG_HOME: machine.path("owner"), RING_SECRET: secret.reveal() };
    const change = (...flags: readonly string[]) =>
      machine.run(["secret", "change", "--ip", ip, "--port", port, "--timeout", "60s", "--yes", ...flags], { env });

    assertMatch((await change("--without", homes.rented)).stderr, /again in the network of that server/);
    await untilWhole(servers);

    const { code, stderr } = await change();
    assertEquals(code, 0, stderr);
    for (const { door } of servers) {
      await assertRejects(() => ask(door, (client) => client.status()), RingError, "another secret");
    }
  },
);
