/** The keys of computers beside the last release that has none. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { waitForRing } from "../ring_process.ts";
import { testReleases } from "./release.ts";

testReleases(
  "a released program uses a computer's key, and a released server makes join keep the secret",
  async (machine, then) => {
    const run = (user: string, args: readonly string[], options = {}) =>
      machine.run([...args, "--timeout", "60s"], { ...options, env: { XDG_CONFIG_HOME: machine.path(user) } });
    const type = async (...command: Parameters<typeof run>) => {
      const { code, stdout, stderr } = await run(...command);
      assertEquals(code, 0, stderr);
      return stdout + stderr;
    };
    const invite = async (user: string, flags: readonly string[] = []) =>
      (await run(user, ["invite", ...flags])).stdout.trim();
    await Deno.writeTextFile(machine.path("secret"), Secret.generate(), { mode: 0o600 });
    await Deno.writeTextFile(machine.path("a.txt"), "text");
    const secret = ["--secret-file", "secret"];
    const now = await machine.startServer([...secret, "--data", "now"]);
    const invitation = await invite("owner", [...now.clientFlags, ...secret]);
    for (const user of ["ada", "ben"]) await type(user, ["join", invitation, "--name", user]);
    await type("ada", ["put", "a.txt"], then);

    const old = await machine.startServer(["--port", "4044", "--data", "old", "--join", await invite("ada")], then);
    await waitForRing([now, old]);
    await eventually(async () => /^old .*:4044\S* refuses these computers/m.test(await type("ada", ["status"])));
    assertStringIncludes((await run("ada", ["list", ...old.clientFlags])).stderr, "ring 0.10.0 or older");
    const [file] = Deno.readDirSync(machine.path("ada/ring")).filter(({ name }) => name.endsWith(".json"));
    assert(file !== undefined);
    const path = machine.path("ada/ring", file.name);
    await Deno.writeTextFile(
      path,
      JSON.stringify({ ...JSON.parse(await Deno.readTextFile(path)), addresses: [old.address, now.address] }),
    );
    assertStringIncludes(await type("ada", ["move", "a.txt", "b.txt"]), "b.txt");
    await eventually(async () => (await type("ada", ["status"])).includes("All is well"));

    for (const line of [invitation, await invite("owner", [...old.clientFlags, ...secret])]) {
      assertMatch(await type("ben", ["join", line]), /the ring's secret is saved.*runs ring 0\.10\.0 or older/s);
    }
    assertMatch(
      await type("ada", ["forget", "ben"]),
      /ben once had the secret.*cannot tell.*runs ring 0\.10\.0 or older/s,
    );
  },
  { only: ["bc8057f2"] },
);

testReleases("forget cannot tell beside a server that notes no uses of the secret", async (machine, then) => {
  const env = { XDG_CONFIG_HOME: machine.path("ada") };
  await Deno.writeTextFile(machine.path("secret"), Secret.generate(), { mode: 0o600 });
  const owner = ["--secret-file", "secret", "--timeout", "60s"];
  const now = await machine.startServer([...owner.slice(0, 2), "--data", "now"]);
  const invitation = (await machine.run(["invite", ...now.clientFlags, ...owner])).stdout.trim();
  const old = await machine.startServer(["--port", "4044", "--data", "old", "--join", invitation], then);
  await waitForRing([now, old]);
  assertEquals((await machine.run(["join", invitation, "--name", "ada", "--timeout", "60s"], { env })).code, 0);
  const doubt = /:4044.* runs ring 1\.0\.0 or older.*does not record who uses the secret/;
  assertMatch((await machine.run(["access", ...now.clientFlags, ...owner])).stdout, doubt);
  assertMatch((await machine.run(["access", ...old.clientFlags, ...owner])).stderr, doubt);
  for (const options of [{}, then]) {
    const { stdout } = await machine.run(["forget", "ada", ...now.clientFlags, ...owner], options);
    assertMatch(stdout.split("cannot tell")[1] ?? "", doubt);
  }
}, { only: ["c5a9f00d"] });

testReleases("forget does not pass on the `enough` of a server that notes no uses", async (machine, then) => {
  await Deno.writeTextFile(machine.path("secret"), Secret.generate(), { mode: 0o600 });
  const old = await machine.startServer(["--secret-file", "secret", "--data", "old"], then);
  const owner = [...old.clientFlags, "--secret-file", "secret", "--timeout", "60s"];
  const as = (user: string) => ({ env: { XDG_CONFIG_HOME: machine.path(user) } });
  const first = (await machine.run(["invite", ...owner])).stdout.trim();
  await machine.run(["join", first, "--name", "ada", "--timeout", "60s"], as("ada"));
  const second = (await machine.run(["invite", "--timeout", "60s"], as("ada"))).stdout.trim();
  await machine.run(["join", second, "--name", "ben", "--timeout", "60s"], as("ben"));
  // Ends the invitation with which Ben has joined.
  await machine.run(["forget", "ada", ...owner]);
  for (const [options, verdict] of [[then, "enough"], [{}, "unknown"]] as const) {
    const { stdout } = await machine.run(["forget", "ben", "--json", ...owner], options);
    assertEquals(JSON.parse(stdout).computers[0].verdict, verdict, stdout);
    assertEquals(stdout.includes("That is enough"), verdict === "enough");
  }
}, { only: ["c5a9f00d"] });
