/** `install.sh` with the files of a release. A script takes the place of the executable. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { createHash } from "node:crypto";
import { fileURLToPath } from "node:url";
import type { Machine } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

const script = fileURLToPath(new URL("../../../lib/build/install.sh", import.meta.url));
const name = `ring-linux-${Deno.build.arch === "aarch64" ? "arm64" : "x64"}`;

testOnMachine("install.sh installs the executable for this machine", async (machine) => {
  await makeRelease(machine);
  const { code, stdout, stderr } = await install(machine, []);
  assertEquals([code, stderr], [0, ""]);
  const path = machine.path("bin/ring");
  assertStringIncludes(stdout, `Installed ring 1.2.3 as ${path}.\n`);
  assertStringIncludes(stdout, `Add ${machine.path("bin")} to your PATH.\n`);
  assertEquals((await machine.run(["--version"], { program: [path] })).stdout, "ring 1.2.3\n");
  assertEquals(await Deno.readTextFile(machine.path("share/man/man1/ring.1")), ".TH RING 1\n");
});

testOnMachine("install.sh downloads the executable from a URL", async (machine) => {
  await makeRelease(machine);
  await using server = Deno.serve({ hostname: machine.ip, port: 0, onListen() {} }, async ({ url }) => {
    const { pathname } = new URL(url);
    return new Response(await Deno.readFile(machine.path(pathname.replace("/files/", ""))));
  });
  const files = `http://${machine.ip}:${server.addr.port}/files/`;
  const { code, stdout, stderr } = await install(machine, [files]);
  assertEquals([code, stderr], [0, ""]);
  assertStringIncludes(stdout, "Installed ring 1.2.3");
});

testOnMachine("install.sh keeps the installed ring if the new file is damaged", async (machine) => {
  await makeRelease(machine);
  await install(machine, []);
  await Deno.writeTextFile(machine.path(name), "#!/bin/sh\necho damaged\n");
  const { code, stderr } = await install(machine, []);
  assertEquals(code, 1);
  assertStringIncludes(stderr, `install.sh: ${name} is damaged`);
  const program = [machine.path("bin/ring")];
  assertEquals((await machine.run([], { program })).stdout, "ring 1.2.3\n");
});

testOnMachine("install.sh rejects a 32-bit system with a 64-bit kernel", async (machine) => {
  await makeRelease(machine);
  await Deno.mkdir(machine.path("fake"));
  await Deno.writeTextFile(machine.path("fake/getconf"), "#!/bin/sh\necho 32\n", { mode: 0o755 });
  const PATH = `${machine.path("fake")}:${Deno.env.get("PATH")}`;
  const { code, stderr } = await install(machine, [], { PATH });
  assertEquals(code, 1);
  assertStringIncludes(stderr, "install the 64-bit version of the system");
});

testOnMachine("install.sh asks for the URL of a release if it finds no files", async (machine) => {
  await Deno.copyFile(script, machine.path("install.sh"));
  const { code, stderr } = await install(machine, []);
  assertEquals(code, 1);
  assertStringIncludes(stderr, "install.sh: Give the URL of the release: sh install.sh URL\n");
});

/** Writes the files of a release into the folder of the machine. */
async function makeRelease(machine: Machine): Promise<void> {
  const program = "#!/bin/sh\necho ring 1.2.3\n";
  await Deno.copyFile(script, machine.path("install.sh"));
  await Deno.writeTextFile(machine.path(name), program);
  const sum = createHash("sha256").update(program).digest("hex");
  await Deno.writeTextFile(machine.path("SHA256SUMS"), `${sum}  ${name}\n${"0".repeat(64)}  ring.1\n`);
  await Deno.writeTextFile(machine.path("ring.1"), ".TH RING 1\n");
}

function install(machine: Machine, args: readonly string[], variables: Readonly<Record<string, string>> = {}) {
  const env = { RING_BIN: machine.path("bin"), ...variables };
  return machine.run(args, { program: ["sh", machine.path("install.sh")], env });
}
