/**
 * The file that `deno compile` makes, which has no start script.
 *
 * All commands run in a separate network, which has each address that the test names, and no route to other machines.
 */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { tryRing } from "../../../lib/build/trial.ts";
import { eventually } from "../../support/eventually.ts";
import { needsOwnNetwork, OwnNetwork } from "../../support/own_network.ts";
import { type RunOptions, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { buildCompiledForm } from "./compiled_form.ts";

const [privateIp, publicIp, metadataIp] = ["10.77.0.1", "203.0.113.7", "169.254.169.254"];
const hostsFile = `${privateIp} nas.local\n${publicIp} hook.example\n${metadataIp} meta.example\n`;

/** Listens at the public address, and prints a line for each connection. */
const listener = `const server = Deno.listen({ hostname: "${publicIp}", port: 9000 });
for await (const connection of server) { console.log("connected"); connection.close(); }`;

testOnMachine("the compiled form is the same program as the others", async (machine, t) => {
  const { command: compiled } = await buildCompiledForm(machine);
  await t.step("it passes the trial of the build: a server, a file, a small picture and the page", async () => {
    assertEquals(await tryRing(compiled), undefined);
  });

  await using network = await OwnNetwork.open([privateIp, publicIp, metadataIp]);
  await Deno.writeTextFile(machine.path("hosts"), hostsFile);
  const withNames = ["unshare", "--mount", "sh", "-c", 'mount --bind hosts /etc/hosts && exec "$@"'];
  const env = { XDG_CONFIG_HOME: machine.path("config") };
  const program = network.within([...withNames, "sh", ...compiled]);
  const ring = (line: string, options: RunOptions = {}) => machine.run(line.split(" "), { program, env, ...options });
  const startServer = (ip: string, line: string) => machine.startServer(line.split(" "), { ip, program, env });

  const first = await startServer("nas.local", "--data a --notify http://hook.example:9000/");
  const [invitation = ""] = (await first.waitForLine(/^join /)).split(" ").slice(-1);

  await t.step("--ip and --notify allow their host names", async () => {
    const put = await ring("put - --as a.txt --ip nas.local --secret-file a/secret", { stdin: "abc" });
    assertEquals([put.code, put.stderr], [0, ""]);
  });

  await t.step("a server reaches no host that it was not given", async () => {
    const { code, stderr } = await ring(`server --memory --port 0 --prev-ip ${publicIp}`);
    assertEquals(code, 5);
    assertMatch(stderr, /203\.0\.113\.7.* --public/);
  });

  await t.step("--public and --join allow public addresses, and a user keeps them", async () => {
    assertEquals(await first.stop("SIGTERM"), 0);
    const again = await startServer("nas.local", "--data a --public");
    const second = await startServer(publicIp, `--data b --join ${invitation}`);
    await waitForRing([again, second]);
    const invited = await ring(`invite --public --ip ${publicIp} --secret-file b/secret`);
    const joined = await ring(`join ${invited.stdout.trim()}`);
    assertEquals(joined.code, 0, joined.stderr);
    assertEquals((await ring("get a.txt")).stdout, "abc");
  });

  await t.step("the metadata service stays blocked, also under a name", async () => {
    for (const flags of [`--public --ip ${metadataIp}`, "--ip meta.example"]) {
      assertStringIncludes((await ring(`status ${flags}`)).stderr, "always blocked");
    }
  });

  await t.step("--domain reaches a certificate authority", async () => {
    const authority = machine.run([], {
      program: network.within([Deno.execPath(), "eval", "--no-config", listener]),
      until: /connected/,
    });
    const site = machine.spawnServer([...["--data", "c", "--port", "5000", "--domain", "a.example", "--agree"], ...[
      "--acme",
      "https://hook.example:9000/",
      "--http-ip",
      privateIp,
    ]], { ip: privateIp, program, env });
    assertStringIncludes((await authority).stdout, "connected");
    await eventually(() => site.isListening);
    await site.stop("SIGKILL");
  });

  await t.step("ring grade and ring upgrade run programs", async () => {
    const graded = await ring("grade -- touch graded");
    assertEquals([graded.code, Deno.statSync(machine.path("graded")).isFile], [1, true]);
    const newer = '#!/bin/sh\n[ "$1" = --version ] && echo ring 9 || printf "format 1\\nfiles 1\\n"';
    await Deno.writeTextFile(machine.path("new"), newer);
    await Deno.writeTextFile(machine.path("installed"), "");
    // Without `systemctl`, which would find the services of this machine.
    const place = [`RING_PROGRAM=${machine.path("installed")}`, `PATH=${machine.directory}`];
    const upgraded = await ring("upgrade new --data c", { program: network.within(["env", ...place, ...compiled]) });
    assertStringIncludes(upgraded.stdout, "ring 9 opens the data", upgraded.stderr);
  });
}, await needsOwnNetwork());
