import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { parseServerCommand } from "../../../lib/cli/server/server_flags.ts";
import { assertNoDataLeft } from "../../../lib/cli/server/service_data.ts";
import { mergeSettings, withoutInvitation } from "../../../lib/cli/service/install_service.ts";
import { privatePartOf, serviceUnit } from "../../../lib/cli/service/service.ts";
import { childElements, readXml, textIn } from "../../../lib/runtime/xml.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { shellWord } from "../../../lib/sync/words.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { needs } from "../../support/permission.ts";

const place = { program: "/usr/bin/env", folder: "/home/ada/my ring" };

function unitOf(args: readonly string[], variables: Record<string, string> = {}): string {
  return serviceUnit(args, { ...place, variables: (name) => variables[name] });
}

/** Returns the value of a setting in a systemd unit. */
function valueOf(unit: string, name: string): string | undefined {
  return unit.split("\n").find((line) => line.startsWith(`${name}=`))?.slice(name.length + 1);
}

Deno.test("a service runs the server with the given flags, and absolute paths of their files", () => {
  const unit = unitOf(["-i", "10.0.0.2", "--secret-file", "a.secret", "--private"]);
  assertEquals(
    valueOf(unit, "ExecStart"),
    '/usr/bin/env server --ip 10.0.0.2 --private --secret-file "/home/ada/my ring/a.secret"',
  );
  assertEquals(valueOf(unit, "ReadWritePaths"), undefined);
  // A later `ring domain add` opens the ports 443 and 80.
  assertEquals(valueOf(unit, "AmbientCapabilities"), "CAP_NET_BIND_SERVICE");
  const fromEnvironment = unitOf([], { RING_SECRET_FILE: "/etc/ring.secret" });
  assertStringIncludes(fromEnvironment, "server --secret-file /etc/ring.secret\n");
});

Deno.test("a unit sets the allocator as the start script does, which the compiled file lacks", needs("read"), () => {
  const script = Deno.readTextFileSync(new URL("../../../lib/build/run.sh", import.meta.url));
  const [, settings] = /export (MALLOC_.*)/.exec(script) ?? [];
  assertStringIncludes(unitOf([]), `\nEnvironment=${settings}\n`);
});

Deno.test({
  name: "privatePartOf() finds the folder that other users, such as a service, may not enter",
  ...needs("read", "write"),
  fn: async () => {
    // The folder of TMPDIR may be private itself.
    const folder = await Deno.makeTempDir({ dir: "/tmp" });
    try {
      const program = `${folder}/bin/ring`;
      await Deno.mkdir(`${folder}/bin`);
      await Deno.writeTextFile(program, "");
      for (const path of [`${folder}/bin`, program]) await Deno.chmod(path, 0o755);
      await Deno.chmod(folder, 0o700);
      assertEquals(privatePartOf(program), folder);
      await Deno.chmod(folder, 0o755);
      assertEquals(privatePartOf(program), undefined);
      await Deno.chmod(program, 0o700);
      assertEquals(privatePartOf(program), program);
      assertEquals(privatePartOf(`${folder}/none/ring`), undefined);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});

Deno.test("a service for a public site may use public addresses and privileged ports", () => {
  const unit = unitOf(["--domain", "example.org", "--agree"]);
  assertEquals(valueOf(unit, "ExecStart"), "/usr/bin/env server --domain example.org --agree --public");
  assertEquals(valueOf(unit, "AmbientCapabilities"), "CAP_NET_BIND_SERVICE");
});

Deno.test("arguments with special characters are escaped for systemd", () => {
  const unit = unitOf(["--cache-control", 'max-age=60, "$x" 100%']);
  assertStringIncludes(unit, String.raw`--cache-control "max-age=60, \"$$x\" 100%%"`);
});

Deno.test("on macOS the service is described by a property list for launchd", () => {
  const listOf = (args: readonly string[]) =>
    serviceUnit(args, { ...place, os: "darwin", user: "ada", variables: () => undefined });
  const text = listOf(["--cache-control", "a<b & --c", "--secret-file", "a.secret"]);
  const entries = childElements(readXml(text, { nodesMax: 1000 })).flatMap(childElements);
  const valueOf = (key: string) => entries[entries.findIndex((element) => textIn(element) === key) + 1];
  const words = valueOf("ProgramArguments");
  assertEquals(words && childElements(words).map(textIn), [...[
    "/usr/bin/env",
    "server",
    "--cache-control",
    "a<b & --c",
  ], ...["--secret-file", "/home/ada/my ring/a.secret"]]);
  assertStringIncludes(text, "<key>UserName</key><string>ada</string>");
  assertStringIncludes(text, "<key>ExitTimeOut</key><integer>60</integer>");
  assertStringIncludes(listOf(["--http-port", "80"]), "<key>UserName</key><string>root</string>");
});

Deno.test("no unit has the URL of a webhook: the service reads it from a private file", needs("env"), () => {
  const url = "https://:token@ntfy.example/it's";
  for (const os of ["linux", "darwin"] as const) {
    const saved: string[] = [];
    const keepSecret = (line: string) => (saved.push(line), "/home/ada/hook.env");
    const text = serviceUnit(["--notify", url, "--verbose"], { ...place, os, keepSecret });
    assertEquals(saved, ["RING_NOTIFY='https://:token@ntfy.example/it%27s'"]);
    assertEquals([/token|--notify/.test(text), text.includes("--verbose")], [false, true]);
    assertStringIncludes(text, "/home/ada/hook.env");
  }
});

// deno-fmt-ignore
const merges: readonly (readonly [saved: string, args: readonly string[], merged: string])[] = [
  ["", ["--data", "d", "--private"], 'RING_DATA="/home/d"\nRING_PRIVATE="true"\n'],
  ["# mine\nTZ=UTC\nRING_DATA='/a b'\n", ["--ip", "10.0.0.2"], '# mine\nTZ=UTC\nRING_IP="10.0.0.2"\nRING_DATA="/a b"\n'],
  ["\uFEFFRING_IP = 10.0.0.1\r\nRING_DATA=/d\r\n", ["--ip", "10.0.0.2"], 'RING_IP="10.0.0.2"\nRING_DATA="/d"\n'],
  ["RING_DATA=/mnt/My\\ Disk\n", [], 'RING_DATA="/mnt/My Disk"\n'],
  ["RING_DATA=/d\n", ["--memory"], 'RING_MEMORY="true"\n'],
  ["", ["--cache-control", '"$a\\'], 'RING_CACHE_CONTROL="\\"\\$a\\\\"\n'],
];

for (const [saved, args, merged] of merges) {
  Deno.test(`--install ${args.join(" ")} changes the settings ${JSON.stringify(saved)}`, () => {
    const place = { folder: "/home", variables: () => undefined };
    assertEquals(mergeSettings(saved, { ...place, args }), merged);
    assertEquals(mergeSettings(merged, { ...place, args: [] }), merged);
  });
}

Deno.test("--install refuses a value that would be read as two", () => {
  const args = ["--domain", "a.example=my site/", "--agree"];
  assertThrows(() => mergeSettings("", { args, folder: "/", variables: () => undefined }), LocalError, "my site");
});

Deno.test("the settings of a server that has joined lose only the invitation, and --merge", () => {
  const kept = '# RING_JOIN=mine\nRING_DATA="/d"\n';
  assertEquals(withoutInvitation(`RING_JOIN="10.0.0.1/abc"\n${kept}RING_MERGE="true"\n`), kept);
});

const dropped = ["export RING_DATA=/d", "--data /d", "RING_DATA: /d", "RING-DATA=/d", "2D=x", 'RING_DATA="/d', "A=b\\"];
for (const line of [...dropped, 'RING_DATA="/d" # the new disk']) {
  Deno.test(`--install refuses the line ${line} of the settings`, () => {
    const merge = () => mergeSettings(`; mine\n\n${line}\n`, { args: [], folder: "/", variables: () => undefined });
    assertThrows(merge, LocalError, "line 3 of /etc/ring.env");
  });
}

testInDirectory("a service refuses all settings that would leave its data behind", (root) => {
  const check = (args: string[], isStarting = false) => {
    assertNoDataLeft(parseServerCommand(args), { root, isStarting });
  };
  const [data, moved] = [`${root}/ring-data/4043`, `${root}/disk`];
  const assertRefused = (args: string[], text: string) => assertThrows(() => check(args), LocalError, text);
  check(["--data", moved]);
  openDiskStore(data).close();
  Deno.writeTextFileSync(`${root}/running`, `${data}\n`);
  for (const args of [[], ["--port", "4043"], ["--port", "5000", "--data", data]]) check(args);
  for (const args of [["--port", "5000"], ["--memory"]]) assertRefused(args, `without its files: add --data "${data}"`);
  assertRefused(["--data", moved], `sudo mv -T ${shellWord(data)} ${shellWord(moved)}`);

  Deno.renameSync(data, moved);
  check(["--data", moved]);
  Deno.writeTextFileSync(`${root}/running`, `${moved}\n`);
  assertRefused([], `add --data "${moved}"`);
  assertThrows(() => check([], true), LocalError);
  const store = openDiskStore(moved);
  try {
    // A second service of the machine.
    check(["--port", "4044"], true);
  } finally {
    store.close();
  }
});

testInDirectory("a service whose disk is missing may join a ring, but starts no empty one", (root) => {
  const check = (...args: string[]) => assertNoDataLeft(parseServerCommand(args), { root, isStarting: true });
  const data = `${root}/disk/ring`;
  Deno.writeTextFileSync(`${root}/running`, `${data}\n`);
  for (const args of [[], ["--data", data], ["--data", `${root}/other`]]) {
    assertThrows(() => check(...args), LocalError, `files are missing in "${data}"`);
  }
  check("--data", data, "--prev-ip", "10.0.0.2");
  check("--memory");
  openDiskStore(data).close();
  check("--data", data);
});
