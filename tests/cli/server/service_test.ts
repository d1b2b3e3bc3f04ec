import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { privatePartOf, serviceUnit } from "../../../lib/cli/server/service_command.ts";
import { childElements, readXml, textIn } from "../../../lib/protocol/xml.ts";
import { needs } from "../../permission.ts";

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
  assertEquals(valueOf(unit, "AmbientCapabilities"), undefined);
  const fromEnvironment = unitOf([], { RING_SECRET_FILE: "/etc/ring.secret" });
  assertStringIncludes(fromEnvironment, "server --secret-file /etc/ring.secret\n");
});

Deno.test({
  name: "privatePartOf() finds the folder that other users, such as a service, may not enter",
  ...needs("read", "write"),
  fn: async () => {
    const folder = await Deno.makeTempDir();
    try {
      const program = `${folder}/bin/ring`;
      await Deno.mkdir(`${folder}/bin`);
      await Deno.writeTextFile(program, "", { mode: 0o755 });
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

Deno.test("a service restarts until its address is available, without a limit", () => {
  const [head = "", service = ""] = unitOf(["--ip", "10.0.0.2"]).split("[Service]");
  assertEquals(valueOf(head, "StartLimitIntervalSec"), "0");
  assertEquals(valueOf(service, "Restart"), "on-failure");
  assertEquals(valueOf(service, "RestartSec"), "5");
});

Deno.test("arguments with special characters are escaped for systemd", () => {
  const unit = unitOf(["--cache-control", 'max-age=60, "$x" 100%']);
  assertStringIncludes(unit, String.raw`--cache-control "max-age=60, \"$$x\" 100%%"`);
});

Deno.test("a service can use a port below 1024, and write to its data folder", () => {
  const unit = unitOf(["--http-port", "443", "--data", "/srv/ring"]);
  assertEquals(valueOf(unit, "AmbientCapabilities"), "CAP_NET_BIND_SERVICE");
  assertEquals(valueOf(unit, "ReadWritePaths"), "/srv/ring");
  assertEquals(valueOf(unit, "ExecStartPre"), "+/usr/bin/install --directory --mode=700 --owner=ring /srv/ring");
});

Deno.test("a service waits for the disk of its data folder, and reads variables from a file", () => {
  const [head = "", service = ""] = unitOf(["--data", "/mnt/my disk/ring"]).split("[Service]");
  assertEquals(valueOf(head, "RequiresMountsFor"), '"/mnt/my disk/ring"');
  assertEquals(valueOf(service, "EnvironmentFile"), "-/etc/ring.env");
});

Deno.test("on macOS the service is described by a property list for launchd", () => {
  const listOf = (args: readonly string[]) =>
    serviceUnit(args, { ...place, os: "darwin", user: "ada", variables: () => undefined });
  const text = listOf(["--cache-control", "a<b & --c", "--secret-file", "a.secret"]);
  const entries = childElements(readXml(text)).flatMap(childElements);
  const valueOf = (key: string) => entries[entries.findIndex((element) => textIn(element) === key) + 1];
  const words = valueOf("ProgramArguments");
  assertEquals(words && childElements(words).map(textIn), [...[
    "/usr/bin/env",
    "server",
    "--cache-control",
    "a<b & --c",
  ], ...["--secret-file", "/home/ada/my ring/a.secret"]]);
  assertStringIncludes(text, "<key>UserName</key><string>ada</string>");
  assertStringIncludes(listOf(["--http-port", "80"]), "<key>UserName</key><string>root</string>");
});

Deno.test("a service can write its access log", () => {
  const unit = unitOf(["--access-log", "/var/log/ring/access.log"]);
  assertEquals(valueOf(unit, "LogsDirectory"), "ring");
  assertEquals(valueOf(unit, "ReadWritePaths"), "-/var/log/ring");
});

Deno.test({
  name: "systemd accepts the generated unit",
  ignore: needs("read", "write", "run").ignore || !hasSystemd(),
  fn: async () => {
    const folder = await Deno.makeTempDir({ prefix: "ring-service-" });
    try {
      const path = `${folder}/ring.service`;
      // The user of the service does not exist on the test machine.
      const unit = unitOf([...["--http-port", "80", "--data", "/srv/ring"], ...["--access-log", "/srv/log/a"]]).replace(
        "User=ring",
        "User=root",
      );
      await Deno.writeTextFile(path, unit);
      const { success, stderr } = await new Deno.Command("systemd-analyze", { args: ["verify", "--man=no", path] })
        .output();
      const text = new TextDecoder().decode(stderr);
      assert(success && !text.includes("ring.service"), text);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});

function hasSystemd(): boolean {
  if (needs("run").ignore) return false;
  try {
    return new Deno.Command("systemd-analyze", { args: ["--version"], stdout: "null" }).outputSync().success;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

Deno.test("no unit has the URL of a webhook: the service reads it from a private file", needs("env"), () => {
  const url = "https://:token@ntfy.example/it's";
  for (const os of ["linux", "darwin"] as const) {
    const saved: string[] = [];
    const keepSecret = (line: string) => (saved.push(line), "/home/ada/hook.env");
    const text = serviceUnit(["--notify", url, "--verbose"], { ...place, os, keepSecret });
    assertEquals(saved, ["RING_NOTIFY='https://:token@ntfy.example/it%27s'"]);
    assertEquals([/token|notify/.test(text), text.includes("--verbose")], [false, true]);
    assertStringIncludes(text, "/home/ada/hook.env");
  }
});
