/** Commands on a laptop that has joined a ring: they act on what was named. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { needsOwnNetwork } from "../../support/own_network.ts";
import { Reader } from "../manual/reader.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

testOnMachine(
  "a joined laptop stops no server unasked, says which ring it writes to, and forgets one",
  async (machine) => {
    const type = (...args: readonly string[]) =>
      machine.run(args, { env: { XDG_CONFIG_HOME: machine.path("config") } });
    const join = async (port: string) => {
      const env = { RING_SECRET: Secret.generate() };
      const server = await machine.startServer(["--data", `live-${port}`, "--port", port], { env });
      await type("join", (await machine.run(["invite", ...server.clientFlags], { env })).stdout.trim());
      return server;
    };
    const [earlier, live] = [await join("4050"), await join("4051")];
    Deno.writeTextFileSync(machine.path("index.html"), "a trial");
    assertEquals((await type("put", "index.html")).stderr.includes("which you have joined"), false);

    const trial = await machine.startServer([], { env: { RING_SECRET: Secret.generate() } });
    const warning =
      `Using the ring of ${live.address}, which you have joined. For the server in this folder, add --port 4043`;
    for (const words of [["put", "index.html"], ["private", "docs/"]]) {
      assertEquals((await type(...words)).stderr.split("\n")[0], `ring: ${warning}`);
    }
    assertEquals((await type("list")).stderr, "");
    assertEquals((await type("leave")).code, 0);
    await trial.exited;
    assert(live.isRunning && earlier.isRunning);

    assertEquals((await type("join", "--list")).stdout, `${live.address}  in use\n${earlier.address}\n`);
    assertMatch((await type("join", "--forget")).stderr, /You have joined 2 rings: add an address/);
    assertMatch((await type("join", "--forget", "10.0.0.9")).stderr, /no ring with the server "10.0.0.9"/);
    assertMatch((await type("join", "--forget", live.address)).stderr, /Commands use the ring of \S+:4050/);
    assertEquals((await type("join", "--forget")).stdout, `forgot the ring of ${earlier.address}\n`);
    assertEquals([...Deno.readDirSync(machine.path("config/ring"))], []);
    assertEquals(JSON.parse((await type("join", "--list", "--json")).stdout).rings, []);
  },
);

testOnMachine("a bare leave takes the only server of the joined ring that runs on this machine", async (machine) => {
  await using reader = await Reader.open(machine);
  const codeOf = async (command: string) => (await (await reader.type(command)).child.status).code;
  await reader.startRing();
  assertEquals(await codeOf("ring leave"), 5);
  // A server asks for the name of a new member in the background.
  await reader.until("cat ../*/ring-data/*/server-names.json", /"nas"/);
  await reader.stop(/--join/, "SIGKILL");
  // The folder names the server that has stopped.
  assertEquals(await codeOf("cd ../nas; ring leave --yes"), 5);
  // Deno discards what was typed before the question.
  const answer = "timeout 80 sh -c 'until grep -qs y/N asked; do sleep 0.1; done'; echo n";
  const declined = await reader.type(`(${answer}) | script -qefc 'ring leave' asked`);
  assertMatch(declined.lines().join(), /Stop 10.0.0.1:4043, .*Nothing was stopped/);
  assertMatch(
    await reader.run("ring leave --yes"),
    /^ring: All other servers are off: nas .*\n10.0.0.1:4043 leaves the ring/,
  );
}, { ignore: (await needsOwnNetwork()).ignore || needsProgram("script").ignore });

testOnMachine(
  "commands work beside the folder of another user's server, and a write says where it goes",
  async (machine) => {
    await using reader = await Reader.open(machine);
    await reader.startRing();
    reader.save({ "a.txt": "a" });
    // In a user namespace of its own, a command is not root.
    const type = async (line: string, before = ":") =>
      (await reader.type(`${before}; unshare --user ring ${line}`)).lines().join("\n");
    await reader.run("mkdir -p ring-data/4043; chmod 0 ring-data/4043");
    assertMatch(await type("put a.txt"), /^ring: Using the ring of 10\.0\.0\..* use sudo\nput a\.txt/);
    assertEquals(await type("get a.txt"), "a");
    for (const line of ["leave", "invite", "list --port 4043"]) {
      assertMatch(await type(line), /^ring: .*"ring-data\/4043" belongs to another user: .* use sudo$/);
    }
    assertMatch(await type("delete a.txt", "cd ring-data/4043"), /^deleted a\.txt/);
    await reader.run("rmdir ring-data/4043");
  },
  await needsOwnNetwork(),
);
