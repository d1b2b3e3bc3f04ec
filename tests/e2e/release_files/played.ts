/**
 * Starts the files in `dist/`, as `.ci/run --all` does after `deno task release linux-x64 linux-arm64`:
 *
 * ```sh
 * deno test -A tests/e2e/release_files/played.ts
 * ```
 *
 * ARM64 runs on other processors with qemu, and the container image with runc. The name of this file keeps it out of
 * the other tests: it needs a release, which takes a minute to make.
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { eventually } from "../../support/eventually.ts";
import { type Machine, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";

/** Programs for another processor in a namespace of their own: Linux 6.7 or newer. */
const emulation: Ability = {
  name: "emulated programs",
  command: [...["unshare", "--user", "--map-root-user", "--mount"], ...[
    "mount",
    "-t",
    "binfmt_misc",
    "none",
    "/proc/sys/fs/binfmt_misc",
  ]],
};

/** A new root directory, and a control group. */
const container: Ability = {
  name: "containers",
  command: [
    ...["unshare", "--mount", "sh", "-c"],
    "test -w /sys/fs/cgroup && mount -t tmpfs none /mnt && mkdir /mnt/old && pivot_root /mnt /mnt/old",
  ],
};

const dist = fileURLToPath(new URL("../../../dist/", import.meta.url));
const nativeFile = `${dist}ring-linux-${Deno.build.arch === "aarch64" ? "arm64" : "x64"}`;

/** How long an emulated server has to start and to join, in milliseconds: it takes 20 s of two processors. */
const slowMs = 300_000;
const patient = ["--check-interval", "5s"];

testOnMachine("a server for ARM64 and one for this machine are one ring", async (machine, t) => {
  // Executables unpack themselves there.
  const cache = ["env", `XDG_CACHE_HOME=${machine.path("cache")}`];
  const native = [...cache, nativeFile];
  const arm64 = [...cache, ...await emulated(machine, `${dist}ring-linux-arm64`)];
  const neighbour = await machine.startServer(patient, { program: native });
  const join = ["--prev-port", `${neighbour.port}`, ...patient];
  const startArm64 = async (args: readonly string[]) => {
    const server = machine.spawnServer([...args, ...join], { program: arm64 });
    await server.waitForLine(/^ring /, { withinMs: slowMs });
    await waitForRing([neighbour, server], { withinMs: slowMs });
    return server;
  };
  const first = await startArm64([]);
  const put = async (name: string, options: { program: readonly string[] }) => {
    await Deno.writeTextFile(machine.path(name), `the text of ${name}`);
    const { code, stderr } = await neighbour.runClient(["--put", name], options);
    assertEquals([code, stderr], [0, ""]);
  };

  await t.step("each serves what clients for both put", async () => {
    await put("a.txt", { program: arm64 });
    await put("b.txt", { program: native });
    for (const name of ["a.txt", "b.txt"]) {
      const { stdout } = await first.runClient(["--get", name], { program: native });
      assertEquals(stdout, `the text of ${name}`);
    }
  });

  await t.step("the server for ARM64 is killed, and fetches what it has missed", async () => {
    await first.stop("SIGKILL");
    await waitForRing([neighbour], { withinMs: slowMs });
    await put("c.txt", { program: native });
    const again = await startArm64(["--port", `${first.port}`]);
    const { stdout } = await again.runClient(["--get", "c.txt"], { program: native });
    assertEquals(stdout, "the text of c.txt");
    assertEquals(await again.stop("SIGTERM"), 0);
  });
}, needsAll(emulation, "qemu-aarch64-static", "umoci"));

testOnMachine("the image runs as a user, changes only its volume, and ends when told", async (machine) => {
  const bundle = await unpackImage(machine, nativeFile);
  const volume = machine.path("volume");
  await Deno.mkdir(volume);
  const path = `${bundle}/config.json`;
  const config = JSON.parse(await Deno.readTextFile(path));
  const { uid, gid } = config.process.user;
  await Deno.chown(volume, uid, gid);
  config.process.terminal = false;
  config.process.capabilities = {};
  config.process.env.push(`RING_IP=${machine.ip}`);
  config.root.readonly = true;
  config.mounts = config.mounts.filter(({ type }: { type: string }) => type !== "sysfs");
  config.mounts.push({ destination: "/data", type: "bind", source: volume, options: ["bind"] });
  // Uses the network of this machine, so that the test reaches the server.
  const isOwn = ({ type }: { type: string }) => type !== "network";
  config.linux.namespaces = config.linux.namespaces.filter(isOwn);
  await Deno.writeTextFile(path, JSON.stringify(config));

  const name = `ring-test-${Deno.pid}`;
  const runc = (...args: readonly string[]) =>
    machine.run(args, { program: ["runc", `--root=${machine.path("runc")}`] });
  const ended = runc("run", "--bundle", bundle, name);
  const health = await eventually(() => fetch(`http://${machine.ip}:8043/_ring/health`).catch(() => undefined));
  assertEquals([health.status, await health.text()], [200, "ok\n"]);
  const status = await runc("exec", name, "ring", "status");
  assertEquals([status.code, status.stderr], [0, ""]);
  const outside = await runc("exec", name, "sh", "-c", "echo >/usr/lib/ring/a");
  assertStringIncludes(outside.stderr, "Read-only file system");
  await runc("kill", name, "TERM");
  const { code, stdout, stderr } = await ended;
  assertEquals(code, 0, stderr);
  assertStringIncludes(stdout, "data /data/ring-data/4043\n");
}, needsAll(container, "runc", "umoci"));

/** Something that a test needs of the kernel: this command succeeds where it is allowed. */
interface Ability {
  readonly name: string;
  readonly command: readonly string[];
}

/**
 * For the definition of a test: ignores it, and says why, if a program is missing or the kernel forbids what it needs.
 */
function needsAll({ name, command }: Ability, ...programs: readonly string[]): { ignore: boolean } {
  if (needsProgram("unshare", ...programs).ignore) return { ignore: true };
  const [program = "", ...args] = command;
  const { success } = new Deno.Command(program, { args, stdout: "null", stderr: "null" }).outputSync();
  if (!success) console.info(`Tests with ${name} are ignored: this machine does not allow them.`);
  return { ignore: !success };
}

/**
 * The words that run a program for ARM64 with qemu and the C library of the ARM64 image. The kernel starts qemu for
 * each such program, also for those that the program itself starts. That holds in a namespace of their own, not on the
 * machine.
 */
async function emulated(machine: Machine, executable: string): Promise<readonly string[]> {
  if (Deno.build.arch === "aarch64") return [executable];
  const root = `${await unpackImage(machine, executable)}/rootfs`;
  const qemu = machine.path("qemu");
  const script = `#!/bin/sh\nexec /usr/bin/qemu-aarch64-static -L '${root}' "$@"\n`;
  await Deno.writeTextFile(qemu, script, { mode: 0o755 });
  // The first 20 bytes of an ELF file for ARM64, but for those that differ between systems and kinds of programs.
  const magic = "\\x7fELF\\x02\\x01\\x01" + "\\x00".repeat(9) + "\\x02\\x00\\xb7\\x00";
  const mask = "\\xff".repeat(7) + "\\x00" + "\\xff".repeat(8) + "\\xfe" + "\\xff".repeat(3);
  const start = 'mount -t binfmt_misc none "$0" && printf %s "$1" >"$0/register" && shift && exec "$@"';
  return [...["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", start], ...[
    "/proc/sys/fs/binfmt_misc",
    `:arm64:M::${magic}:${mask}:${qemu}:`,
    executable,
  ]];
}

/** Unpacks the image beside an executable in `dist/`, and returns its folder, which runc can start. */
async function unpackImage(machine: Machine, executable: string): Promise<string> {
  const image = machine.path("image");
  await Deno.mkdir(image);
  const run = async (...program: readonly string[]) => {
    const { code, stderr } = await machine.run([], { program });
    assertEquals(code, 0, stderr);
  };
  await run("tar", "-xf", `${executable}.image.tar`, "-C", image);
  const [manifest] = JSON.parse(await Deno.readTextFile(`${image}/manifest.json`));
  const [, version = ""] = manifest.RepoTags[0].split(":");
  await run("umoci", "unpack", "--image", `${image}:${version}`, machine.path("bundle"));
  return machine.path("bundle");
}
