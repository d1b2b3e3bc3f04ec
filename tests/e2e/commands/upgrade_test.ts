/** `ring upgrade`, with a service that a fake `systemctl` starts and stops. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { lastRelease } from "../old_scripts/differences.ts";
import { programIn, unpackData, unpackProgram, unpackTooOldStub } from "../older_releases/release.ts";
import { type CommandResult, type Machine, ringCommand } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

/** A fake `systemctl`, which runs `bin/ring server` in this folder like a systemd unit. */
const systemctl = (folder: string, ip: string) =>
  `#!/bin/sh
cd '${folder}' || exit 1
runs() { [ -e pid ] && grep -q '^State:.[^Z]' "/proc/$(cat pid)/status" 2>/dev/null; }
case $1 in
  show)
    if [ "$3" != ring ]; then echo LoadState=not-found; exit; fi
    echo LoadState=loaded
    if runs; then echo ActiveState=active; else echo ActiveState=failed; fi
    printf '%s\\n' "UID=$(id -u)" "GID=$(id -g)" 'Environment=A=b XDG_CACHE_HOME=/cache/of/service'
    echo 'WorkingDirectory=${folder}'
    echo 'ExecStart={ path=${folder}/bin/ring ; argv[]=${folder}/bin/ring server ; pid=0 }'
    ;;
  stop | restart)
    if runs; then kill "$(cat pid)"; fi
    while runs; do sleep 0.1; done
    if [ "$1" = restart ]; then
      setsid bin/ring server --ip ${ip} >>log 2>&1 </dev/null &
      echo $! >pid
    fi
    ;;
esac
`;

/** A machine on which a server runs as a service. */
class ServiceMachine implements AsyncDisposable {
  /** The variables with which a command finds the fake `systemctl`. */
  readonly env: Readonly<Record<string, string>>;

  private constructor(readonly machine: Machine) {
    this.env = { PATH: `${machine.path("bin")}:${Deno.env.get("PATH")}` };
  }

  static async start(machine: Machine, program: string): Promise<ServiceMachine> {
    await Deno.mkdir(machine.path("bin"));
    const script = systemctl(machine.directory, machine.ip);
    await Deno.writeTextFile(machine.path("bin/systemctl"), script, { mode: 0o755 });
    await Deno.writeTextFile(machine.path("bin/ring"), program, { mode: 0o755 });
    const service = new ServiceMachine(machine);
    await service.#control("restart");
    await service.fetch("_ring/health");
    return service;
  }

  /** Runs `ring upgrade` for a new program with this content. */
  async upgrade(program: string | Uint8Array, ...args: readonly string[]): Promise<CommandResult> {
    const { machine } = this;
    const content = typeof program === "string" ? new TextEncoder().encode(program) : program;
    await Deno.writeFile(machine.path("new"), content);
    const [deno = "", run = "", ...words] = ringCommand("upgrade");
    // The start script allows all addresses for this command.
    const flags = words.map((word) => word.startsWith("--allow-net") ? "--allow-net" : word);
    return await machine.run(["upgrade", "new", ...args], {
      program: [deno, run, "--allow-run", ...flags],
      env: this.env,
    });
  }

  /** Waits until the server answers, and returns the text at a path. */
  fetch(path: string): Promise<string> {
    const url = `http://${this.machine.ip}:8043/${path}`;
    return eventually(async () => {
      const response = await fetch(url).catch(() => undefined);
      const text = await response?.text();
      return response?.ok ? text : undefined;
    }, { what: url });
  }

  get program(): string {
    return Deno.readTextFileSync(this.machine.path("bin/ring"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#control("stop");
  }

  async #control(verb: string): Promise<void> {
    await new Deno.Command(this.machine.path("bin/systemctl"), { args: [verb] }).output();
  }
}

/** A program that runs this version of `ring`, after the lines in `first`. */
function programOf(command: readonly string[], first = ""): string {
  const words = command.map((word) => `'${word}'`).join(" ");
  return `#!/bin/sh\n${first}\nexec ${words} "$@"\n`;
}

testOnMachine("ring upgrade replaces the program only if the new one works", async (machine) => {
  const old = programOf(ringCommand());
  await using service = await ServiceMachine.start(machine, old);

  const refusals: [string | Uint8Array, RegExp][] = [
    [new Uint8Array([127, 69, 76, 70, 2, 1, 1, 0, 9, 9]), /damaged, or built for another system/],
    ["#!/bin/sh\necho hello\n", /is not the ring program/],
    [programOf(ringCommand(), '[ "$1" != upgrade ] || exit 1'), /cannot open the data/],
  ];
  for (const [program, message] of refusals) {
    const { code, stderr } = await service.upgrade(program);
    assertMatch(stderr, message);
    assertEquals([code, service.program], [1, old]);
  }

  const mistakes: [readonly string[], RegExp][] = [
    [["--service", "rang"], /There is no service "rang"/],
    [["--check"], /run FILE upgrade --check/],
  ];
  for (const [args, message] of mistakes) {
    const { code, stderr } = await service.upgrade(programOf(ringCommand()), ...args);
    assertMatch(stderr, message);
    assertEquals([code === 0, service.program], [false, old]);
  }

  const failing = await service.upgrade(programOf(ringCommand(), '[ "$1" != server ] || exit 1'));
  assertMatch(failing.stderr, /did not start, and the old program runs again/);
  assertEquals([failing.code, service.program], [1, old]);
  assertEquals(await service.fetch("_ring/ready"), "ready\n");

  const next = programOf(ringCommand(), `echo "$1 $XDG_CACHE_HOME" >>'${machine.path("calls")}'`);
  const { code, stdout, stderr } = await service.upgrade(next);
  assertEquals([code, stderr], [0, ""]);
  assertMatch(stdout, /^ring \S+ opens the data: 0 files\n.* is the new program.*\nready\n$/);
  assertEquals(service.program, next);
  assertMatch(await Deno.readTextFile(machine.path("calls")), /^--version \/cache\/of\/service\nserver /m);
  assertEquals(await Deno.readTextFile(machine.path("bin/ring.old")), old);
  const left = [...Deno.readDirSync(machine.path("bin"))].map(({ name }) => name).sort();
  assertEquals(left, ["ring", "ring.old", "systemctl"]);

  const program = Deno.realPathSync(machine.path("bin/ring"));
  assertEquals(JSON.parse((await service.upgrade(old, "--json")).stdout), {
    ok: true,
    notes: [],
    command: "upgrade",
    program,
    oldProgram: `${program}.old`,
    files: 0,
    converts: false,
    restarted: true,
  });
  const check = async (flag: string) => (await machine.run(["upgrade", "--check", flag])).stdout;
  assertEquals([JSON.parse(await check("--json")).files, await check("--quiet")], [0, ""]);
});

testOnMachine("ring upgrade refuses a folder in place of the new program", async (machine) => {
  const { stderr } = await machine.run(["upgrade", "."], { program: ringCommand("upgrade") });
  assertEquals(stderr, 'ring: "." is a folder: name the new program in it\n');
});

testOnMachine("ring upgrade suggests sudo if it cannot read the data", async (machine) => {
  await Deno.mkdir(machine.path("data"), { mode: 0 });
  // Root can read every folder, unless it drops this capability.
  const limits = Deno.uid() === 0 ? ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] : [];
  const program = [...limits, ...ringCommand("upgrade")];
  const { stderr } = await machine.run(["upgrade", "--check", "--data", "data"], { program });
  // Otherwise only root could clean up.
  await Deno.chmod(machine.path("data"), 0o700);
  assertEquals(stderr, 'ring: Cannot read "data": permission denied; run this command with sudo\n');
}, needsProgram("setpriv"));

testOnMachine("ring upgrade restores the old data if the new program fails", async (machine) => {
  await unpackProgram(machine);
  await unpackData(machine, lastRelease);
  const old = programOf(programIn(machine));
  await using service = await ServiceMachine.start(machine, old);
  const files = await service.fetch("_ring/files.json");

  const elsewhere = await service.upgrade(old, "--data", "ring-data/4044");
  assertMatch(elsewhere.stderr, /does not use the data in "ring-data\/4044": add --data DIR/);

  // The service continues to run if a step fails before the program is replaced.
  await Deno.mkdir(machine.path("bin/ring.old/a"), { recursive: true });
  const blocked = await service.upgrade(programOf(ringCommand()));
  assertMatch(blocked.stderr, /Cannot keep the old program as "\S+ring\.old": /);
  assertEquals(await service.fetch("_ring/files.json"), files);
  await Deno.remove(machine.path("bin/ring.old"), { recursive: true });

  // This program announces a conversion, leaves a database that the old one cannot read, and then fails.
  const command = ringCommand().map((word) => `'${word}'`).join(" ");
  const failing = programOf(
    ringCommand(),
    `[ "$1" != upgrade ] || { ${command} "$@" | sed 's/^format .*/& -> 99/'; exit; }
    [ "$1" != server ] || { echo converted >ring-data/4043/ring.db; exit 1; }`,
  );
  const { code, stderr } = await service.upgrade(failing);
  assertMatch(stderr, /the old program runs again/);
  assertEquals([code, service.program], [1, old]);
  assertEquals(await service.fetch("_ring/files.json"), files);
  assertStringIncludes(await Deno.readTextFile(machine.path("log")), "listening");
});

testOnMachine("ring upgrade changes nothing beside a server that is too old, and works alone", async (machine) => {
  await unpackTooOldStub(machine);
  const [old, next] = [programOf(programIn(machine)), programOf(ringCommand())];
  await using service = await ServiceMachine.start(machine, old);
  const other = await machine.startServer(["--port", "4044", "--prev-port", "4043"], { program: programIn(machine) });
  const process = await Deno.readTextFile(machine.path("pid"));
  await Deno.writeTextFile(machine.path("new"), next);
  const upgrade = () =>
    machine.run(["upgrade", "new"], { program: programIn(machine).toSpliced(2, 0, "--allow-run"), env: service.env });

  const { code, stderr } = await upgrade();
  assertMatch(stderr, /:4044 runs ring 1\.4\.0, which is too old .* upgrade every server to 2\.0\.0 first/);
  assertEquals([code, service.program, await Deno.readTextFile(machine.path("pid"))], [1, old, process]);

  await other.stop("SIGTERM");
  assertEquals([(await upgrade()).code, service.program], [0, next]);
});

testOnMachine("on a computer without a server, ring upgrade says how to install the new version", async (machine) => {
  await Deno.mkdir(machine.path("bin"));
  await Deno.writeTextFile(machine.path("bin/systemctl"), "#!/bin/sh\necho LoadState=not-found\n", { mode: 0o755 });
  const env = { PATH: `${machine.path("bin")}:${Deno.env.get("PATH")}` };
  const program = ringCommand("upgrade").toSpliced(2, 0, "--allow-run");
  const { stderr } = await machine.run(["upgrade", "ring-new"], { program, env });
  assertStringIncludes(stderr, "install the new release like the old one");
  assertEquals(stderr.includes("--data"), false);
});
