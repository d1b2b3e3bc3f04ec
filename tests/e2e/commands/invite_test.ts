/** `ring invite` and `ring join`: one line connects two machines. */
import { assert, assertEquals, assertMatch, assertNotEquals, assertStringIncludes } from "@std/assert";
import { needsOwnNetwork, OwnNetwork } from "../../support/own_network.ts";
import { type CommandResult, type Machine, ringCommand, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

const needsNetwork = await needsOwnNetwork();

/** The modes of files and folders for their owner alone. */
const privateMode = 0o600;

async function modeOf(path: string): Promise<number> {
  return ((await Deno.stat(path)).mode ?? 0) & 0o777;
}

/** Finds the argument of `--join` that `ring server` prints for other servers. */
function lineIn(stdout: string): string {
  const [, line] = /^join ring server --join (\S+)$/m.exec(stdout) ?? [];
  if (line === undefined) throw new Error(`There is no line to join by in ${stdout}`);
  return line;
}

testOnMachine(
  "two commands form an encrypted ring of two machines, and later starts need no flags",
  async (machine) => {
    const [one, two] = ["10.77.0.1", "203.0.113.7"];
    await using network = await OwnNetwork.open([one, two]);
    const program = network.within(
      ringCommand().map((word) =>
        // A start script also allows this address if --join is among the arguments.
        word.startsWith("--allow-net") ? `${word},${two}` : word
      ),
    );
    const client = (folder: string, args: readonly string[]): Promise<CommandResult> =>
      machine.run(["client", ...args], { program: inFolder(program, machine.path(folder)), env });
    const env = { XDG_CONFIG_HOME: machine.path("config") };
    for (const folder of ["one", "two", "elsewhere"]) await Deno.mkdir(machine.path(folder));
    const start = (folder: string, ip: string, args: readonly string[]) =>
      machine.startServer(args, { ip, program: inFolder(program, machine.path(folder)) });

    const first = await start("one", one, []);
    const line = lineIn(`${await first.waitForLine(/^join /)}\n`);
    assertMatch(line, /^10\.77\.0\.1\/[0-9a-z]{36}$/);
    assertEquals(await modeOf(machine.path("one/ring-data/4043/secret")), privateMode);
    const second = await start("two", two, ["--join", line]);
    await waitForRing([first, second]);
    const secrets = await Promise.all(
      ["one", "two"].map((folder) => Deno.readTextFile(machine.path(folder, "ring-data/4043/secret"))),
    );
    assertEquals(secrets[0], secrets[1]);

    // In the folder of a server, clients need no flags.
    await Deno.writeTextFile(machine.path("one/a.txt"), "abc");
    const put = await client("one", ["--put", "a.txt"]);
    assertMatch(put.stdout, /2 copies/, put.stderr);
    assertEquals((await client("two", ["--get", "a.txt"])).stdout, "abc");

    // In another folder a client has to join once.
    const stranger = await client("elsewhere", ["--get", "a.txt"]);
    assertNotEquals(stranger.code, 0);
    const invited = await machine.run(["invite", "--for", "10m"], {
      program: inFolder(program, machine.path("one")),
      env,
    });
    assertEquals(invited.stderr, "");
    const joined = await client("elsewhere", ["--join", invited.stdout.trim()]);
    assertEquals([joined.code, joined.stderr], [0, ""]);
    assertEquals((await client("elsewhere", ["--get", "a.txt"])).stdout, "abc");
    const [file] = Deno.readDirSync(machine.path("config/ring")).filter(({ isFile }) => isFile);
    assertEquals(await modeOf(machine.path("config/ring", file?.name ?? "")), privateMode);

    // If the server that sent the invitation is dead, the client uses another one.
    await first.stop("SIGKILL");
    const { code, stdout } = await client("elsewhere", ["--get", "a.txt"]);
    assertEquals([code, stdout], [0, "abc"]);

    // A restarted server needs neither flags nor the invitation.
    await second.stop("SIGTERM");
    const [command = "", ...words] = inFolder(program, machine.path("two"));
    const child = new Deno.Command(command, { args: [...words, "server"], stdout: "piped", stderr: "null" }).spawn();
    const output = child.stdout.pipeThrough(new TextDecoderStream());
    let text = "";
    for await (const chunk of output) {
      text += chunk;
      if (text.includes("\nring ")) break;
    }
    child.kill("SIGKILL");
    await child.status;
    assertStringIncludes(text, `listening ${two}:4043`);
    assertEquals(text.includes("join ring server"), false);
  },
  needsNetwork,
);

testOnMachine("a server that listens on all addresses can be reached at its --advertise address", async (machine) => {
  // 100.64.0.0/10 is the network of Tailscale. Neither address needs --public.
  const [one, two] = ["10.77.0.1", "100.64.7.2"];
  await using network = await OwnNetwork.open([one, two]);
  const program = network.within(ringCommand());
  const start = (ip: string, args: readonly string[]) => machine.startServer(args, { ip, program });
  const first = await start("0.0.0.0", ["--advertise", one, "--data", "one"]);
  const line = lineIn(`${await first.waitForLine(/^join /)}\n`);
  const second = await start(two, ["--join", line, "--port", "4044", "--data", "two"]);
  await second.waitForLine(/^ring 100\.64\.7\.2:4044 -> 10\.77\.0\.1:4043 -> /);
  await first.waitForLine(/^ring 10\.77\.0\.1:4043 -> 100\.64\.7\.2:4044 -> /);
}, needsNetwork);

testOnMachine(
  "on a terminal, the line that adds another machine is a command: people copy it as a whole",
  async (machine) => {
    await using network = await OwnNetwork.open(["10.77.0.1"]);
    const program = ["sh", "-c", 'exec script -qefc "$*" /dev/null', "sh", ...ringCommand()];
    const server = await machine.startServer([], {
      ip: "10.77.0.1",
      program: network.within(program),
      env: { NO_COLOR: "1" },
    });
    await server.waitForLine(/^\s+ring server --join 10\.77\.0\.1\/[0-9a-z]{36}\s*$/);
  },
  { ignore: needsNetwork.ignore || needsProgram("script").ignore },
);

/** Wraps a command so that it runs in another folder. */
function inFolder(command: readonly string[], folder: string): readonly string[] {
  return ["env", `--chdir=${folder}`, ...command];
}

testOnMachine("an invitation that cannot work is refused with an explanation", async (machine) => {
  const flags = await secretFlags(machine, "ring.secret");
  const server = await machine.startServer(flags);
  const inviteWith = async (args: readonly string[]) => {
    const place = ["--ip", machine.ip, "--port", `${server.port}`];
    return await machine.run(["invite", ...place, ...args]);
  };
  const { stdout, stderr, code } = await inviteWith(flags);
  assertEquals(code, 0, stderr);
  assertStringIncludes(stderr, "Only this machine can use the invitation");
  const line = stdout.trim();
  const foreign = await inviteWith(await secretFlags(machine, "other.secret"));
  assertMatch(foreign.stderr, /has another secret/);
  const none = await inviteWith([]);
  assertMatch(none.stderr, /^ring: Cannot invite, as there is no secret/);
  assertStringIncludes(none.stderr, "A server on a loopback address has no secret");

  const mistyped = line.slice(0, -1) + (line.endsWith("0") ? "1" : "0");
  const join = (line: string) => machine.run(["client", "--join", line]);
  const typing = await join(mistyped);
  assertEquals(typing.code, 2);
  assertMatch(typing.stderr, /is mistyped/);
  const gone = await machine.run(["server", "--ip", machine.ip, "--join", line, "--prev-port", "1"]);
  assertEquals(gone.code, 2);
  assertMatch(gone.stderr, /--join and --prev-port cannot be given together/);

  const newcomer = machine.spawnServer(["--join", line]);
  await newcomer.waitForLine(/^ring .* -> .* -> /);
  assert(newcomer.stdout.includes(server.address));
  await server.stop("SIGTERM");
  await newcomer.stop("SIGTERM");
  const late = await join(line);
  assertEquals(late.code, 5);
  assertMatch(late.stderr, /^ring: Cannot join at .*check that the server is running/);
});

async function secretFlags(machine: Machine, name: string): Promise<readonly string[]> {
  const { stdout } = await machine.run(["secret"]);
  await Deno.writeTextFile(machine.path(name), stdout, { mode: privateMode });
  return ["--secret-file", machine.path(name)];
}

testOnMachine("several servers join from one folder with one invitation", async (machine) => {
  const flags = await secretFlags(machine, "ring.secret");
  const first = await machine.startServer(["--port", "4143", ...flags]);
  const { stdout } = await machine.run(["invite", ...first.clientFlags, ...flags]);
  const join = ["--join", stdout.trim()];
  const second = await machine.startServer(join);
  const third = await machine.startServer(join, { ip: machine.ip.replace(/1$/, "2") });
  await waitForRing([first, third, second]);
});
