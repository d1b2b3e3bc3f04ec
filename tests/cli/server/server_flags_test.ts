import { assert, assertEquals, assertThrows } from "@std/assert";
import { parseWords } from "../parse.ts";
import { UsageError } from "../../../lib/cli/errors.ts";
import {
  parseServerCommand,
  type ServeCommand,
  serverOptions,
  warningsAboutRetention,
} from "../../../lib/cli/server/server_flags.ts";
import type { Variables } from "../../../lib/cli/flags/variables.ts";
import { formatInvitation } from "../../../lib/protocol/wire/invitation.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { ServerOptions } from "../../../lib/server/options.ts";

const defaults = { web: {}, verbose: false, logFormat: "text" };

const line = formatInvitation(new Secret("a".repeat(16)), { address: "10.0.0.1:4043", end: 5 });

/** Arguments, and the options of the server and settings of the command that they set. */
const commands: [string[], Record<string, unknown>][] = [
  [[], {}],
  [["--ip", "10.0.0.1", "--port", "0", "--insecure"], { ip: "10.0.0.1", port: 0 }],
  [["-ip", "10.0.0.1", "--insecure"], { ip: "10.0.0.1" }],
  [["--ip", "[::1]"], { ip: "::1" }],
  [["--port", "65535"], { port: 65535 }],
  [["--prev-port", "4043"], { previousPort: 4043 }],
  [["-prev-ip=10.0.0.2"], { previousIp: "10.0.0.2" }],
  [["--ip", "0.0.0.0", "--advertise", "a.example", "--insecure"], { ip: "0.0.0.0", advertise: "a.example" }],
  [["--ip", "::", "--advertise", "[::1]:5", "--insecure"], { ip: "::", advertise: "[::1]:5" }],
  [["--advertise", "1.2.3.4:5", "--insecure"], { advertise: "1.2.3.4:5" }],
  [["--advertise", "[fd00::1]", "--insecure"], { advertise: "fd00::1" }],
  [["--hidden", "--public"], { isHidden: true, isPublic: true }],
  [["--data", "d"], { data: { directory: "d" } }],
  [["--memory"], { data: "memory" }],
  [["--check-interval", "0.2s"], { checkIntervalMs: 200 }],
  [["--max-bytes", "500GB", "--max-files", "1000"], { bytesMax: 5e11, filesMax: 1000 }],
  [["--keep-versions", "7d"], { keepVersionsMs: 7 * 86_400_000 }],
  [["--keep-versions", "0"], { keepVersionsMs: 0 }],
  [["--max-connections", "64"], { connectionsMax: 64 }],
  [["--max-per-address", "0"], { connectionsPerAddressMax: 0 }],
  [["--min-copies", "2"], { minCopies: 2 }],
  [["--notify", "https://ntfy.sh/a"], { notify: { url: "https://ntfy.sh/a" } }],
  [["--http-port", "80", "--http-ip", "::1"], { web: { port: 80, ip: "::1" } }],
  [["--http-port", "0"], { web: { port: 0 } }],
  [["--cache-control", "max-age=60"], { web: { cacheControl: "max-age=60" } }],
  [["--no-clean-urls"], { web: { cleanUrls: false } }],
  [["--listing", "--spa"], { web: { listing: true, spa: true } }],
  [["--cors", "*"], { web: { cors: "*" } }],
  [["--cors", "https://a.example:8443"], { web: { cors: "https://a.example:8443" } }],
  [["--max-file", "500MB"], { web: { fileBytesMax: 500_000_000 } }],
  [["--secret-file", "s"], { secretFile: "s" }],
  [["--ip", "10.0.0.1", "--secret-file", "s"], { ip: "10.0.0.1", secretFile: "s" }],
  [["--tls-cert", "c", "--tls-key", "k"], { tls: { certificate: "c", key: "k" } }],
  [["--tls-cert", "c", "--tls-key", "k", "--tls-ca", "a"], { tls: { certificate: "c", key: "k", authority: "a" } }],
  [["--private", "--secret-file", "s"], { secretFile: "s", web: { isPrivate: true } }],
  [["--ip", "127.0.0.9"], { ip: "127.0.0.9" }],
  [["--ip", "localhost"], { ip: "localhost" }],
  [["--ip", "10.0.0.1"], { ip: "10.0.0.1", openHost: "10.0.0.1" }],
  [["--ip", "fd00::1"], { ip: "fd00::1", openHost: "fd00::1" }],
  [["--http-ip", "192.168.1.1"], { openHost: "192.168.1.1", web: { ip: "192.168.1.1" } }],
  [["--advertise", "10.0.0.1:5"], { advertise: "10.0.0.1:5", openHost: "10.0.0.1:5" }],
  [["-v"], { verbose: true }],
  [["-vv"], { verbose: true, logsAll: true }],
  [["--prev-ip", "127.0.1.1:4044"], { previousIp: "127.0.1.1", previousPort: 4044 }],
  [["--verbose", "--log-format", "json"], { verbose: true, logFormat: "json" }],
];
for (const [args, expected] of commands) {
  Deno.test(`ring server ${args.join(" ")} is accepted`, () => {
    const { options, lastingFlags: _, ...settings } = parseServeCommand(args);
    const insecure = args.includes("--insecure") && { isInsecure: true };
    assertEquals<unknown>({ ...options, ...settings }, { ...defaults, ...insecure, ...expected });
  });
}

Deno.test("ring server --help prints the help, even with invalid arguments", async () => {
  assertEquals((await parseWords(["server", "--port", "abc", "--help"]))?.type, "help");
});

Deno.test("ring server --no-http starts no web front", () => {
  assert(!("web" in optionsOf(["--no-http"])));
  assertEquals(optionsOf(["--spa"]).web, { spa: true });
});

Deno.test("the environment selects the file of the secret, unless --secret-file is given", () => {
  const environment = variables({ RING_SECRET_FILE: "e" });
  const fileOf = (args: readonly string[]) => {
    const command = parseServerCommand(args, environment);
    return command.secretFile;
  };
  assertEquals(fileOf(["--ip", "10.0.0.1", "--private"]), "e");
  assertEquals(fileOf(["--secret-file", "f"]), "f");
  assertEquals(fileOf(["--join", line]), "e");
});

/** Environment variables, and the equivalent arguments. */
const environments: [Record<string, string>, string[]][] = [
  [{ RING_PORT: "5000", RING_HTTP_PORT: "80" }, ["--port", "5000", "--http-port", "80"]],
  [{ RING_PORT: "" }, []],
  [{ RING_SPA: "true", RING_NO_DAV: "1", RING_LISTING: "false" }, ["--spa", "--no-dav", "--no-listing"]],
  [{ RING_JOIN: ` ${line}\n` }, ["--join", line]],
  [{ RING_DOMAIN: "a.example b.example=b/", RING_AGREE: "true", RING_INSECURE: "true" }, [
    "--domain",
    "a.example",
    "b.example=b/",
    "--agree",
    "--insecure",
  ]],
  [{ RING_TLS_CERT: "c", RING_TLS_KEY: "k" }, ["--tls-cert", "c", "--tls-key", "k"]],
  [{ RING_HELP: "true" }, []],
  // Kubernetes sets this variable for a service with the name "ring", so it is ignored.
  [{ RING_PORT: "tcp://10.0.0.1:4043" }, []],
];
for (const [environment, args] of environments) {
  Deno.test(`${JSON.stringify(environment)} means ring server ${args.join(" ")}`, () => {
    assertEquals(parseServerCommand([], variables(environment)), parseServerCommand(args));
  });
}

Deno.test("a flag on the command line overrides its variable, and variables that it excludes", () => {
  const environment = variables({
    RING_PORT: "nonsense",
    RING_DATA: "d",
    RING_DOMAIN: "a.example",
    RING_EMAIL: "ada@a.example",
    RING_TLS_KEY: "k",
  });
  const args = ["--port", "5", "--memory", "--tls-cert", "c"];
  assertEquals(parseServerCommand(args, environment), parseServerCommand([...args, "--tls-key", "k"]));
});

const variableMistakes: [Record<string, string>, string][] = [
  [{ RING_PORT: "abc" }, 'RING_PORT must be a whole number from 0 to 65535, not "abc"'],
  [{ RING_MEMORY: "yes" }, 'RING_MEMORY must be true or false, not "yes"'],
  [{ RING_JOIN: "10.0.0.1" }, "RING_JOIN: This is not an invitation, which has an address, a slash"],
  [{ RING_SITE: "/var/www/html" }, "RING_SITE must be a top-level folder in the ring"],
  [{ RING_NOTIFY: "x" }, "RING_NOTIFY must be the http or https URL of a webhook"],
  [{ RING_IP: "0.0.0.0" }, "RING_IP 0.0.0.0 listens on all addresses of this machine"],
  [{ RING_EMAIL: "a" }, "RING_EMAIL can only be given together with RING_DOMAIN"],
  [{ RING_DATA: "d", RING_MEMORY: "1" }, "RING_MEMORY and RING_DATA cannot be given together"],
  [{ RING_DOMAIN: "a.example" }, "RING_DOMAIN gets a certificate from"],
  [{ RING_DOMAIN: "a" }, "RING_DOMAIN must be a public host name"],
];
for (const [environment, message] of variableMistakes) {
  Deno.test(`${JSON.stringify(environment)} is refused: ${message}`, () => {
    assertThrows(() => parseServerCommand([], variables(environment)), UsageError, message);
  });
}

function variables(environment: Readonly<Record<string, string>>): Variables {
  return (name) => environment[name];
}

const mistakes: [string[], string][] = [
  [["--prev-prot", "5"], "There is no flag --prev-prot; did you mean --prev-port?"],
  [["-x", "5"], "There is no flag -x"],
  [["—port", "5"], '"—port" begins with a long dash; write --port'],
  [["--data", "“my data”"], 'The value of --data is in curly quotes; use straight ones: "my data"'],
  [["--http", "5"], "There is no flag --http; did you mean --http-port?"],
  ...["--host", "--bind", "--listen"].map((
    flag,
  ): [string[], string] => [[flag, "10.0.0.1"], `There is no flag ${flag}; did you mean --ip?`]),
  [["--root", "a"], "then upload your site with ring sync"],
  ...["--folder", "--dir"].map((
    flag,
  ): [string[], string] => [[flag, "a"], `There is no flag ${flag}; did you mean --data?`]),
  [["now"], 'Unexpected argument "now"'],
  [["--port", "abc"], '--port must be a whole number from 0 to 65535, not "abc"'],
  [["--port", "65536"], '--port must be a whole number from 0 to 65535, not "65536"'],
  [["--port", "1", "--port", "2"], "--port is given twice"],
  [["--prev-port", "0"], '--prev-port must be a whole number from 1 to 65535, not "0"'],
  [["--ip", "0.0.0.0"], "--ip 0.0.0.0 listens on all addresses of this machine"],
  [["--ip", "0"], "--ip 0 listens on all addresses of this machine"],
  [["--ip", "::"], "--ip :: listens on all addresses of this machine"],
  [["--ip", "[::]"], "--ip :: listens on all addresses of this machine"],
  [
    ["--site", "/var/www/html"],
    '--site must be a top-level folder in the ring, such as www/, or /, not "/var/www/html". To serve a local folder',
  ],
  [["--ip", "a/b"], '--ip must be an IP address or a host name, not "a/b"'],
  [["--advertise", "0.0.0.0"], "--advertise must be HOST or HOST:PORT"],
  [["--advertise", "a:70000"], "--advertise must be HOST or HOST:PORT"],
  [["--data", "d", "--memory"], "--memory and --data cannot be given together"],
  [["--notify", "ntfy.sh/a"], "--notify must be the http or https URL of a webhook"],
  [["--min-copies", "0"], "--min-copies must be a whole number from 1 to 512"],
  [["--check-interval", "1"], "--check-interval must be a time from 200ms to 1m"],
  [["--check-interval", "2m"], "--check-interval must be a time from 200ms to 1m"],
  [["--http-port", "65536"], '--http-port must be a whole number from 0 to 65535, not "65536"'],
  [["--no-http", "--spa"], "--no-http and --spa cannot be given together"],
  [["--no-http", "--http-port", "1"], "--no-http and --http-port cannot be given together"],
  [["--page-url", "https://a.org/ring/"], "--page-url must be an address without a path"],
  [["--no-http", "--ring-http-port", "1"], "--no-http and --ring-http-port cannot be given"],
  [["--cache-control", "a\r\nb"], "--cache-control must be at most 256 visible ASCII characters"],
  [["--cors", "example.com"], "--cors must be * or an origin such as https://example.com"],
  [["--cors", "https://a.example/x"], "--cors must be * or an origin"],
  [["--max-file", "big"], '--max-file must be a size, such as 500MB, 1GiB or 1048576, not "big"'],
  [["--ip", "1270.0.0.1"], '--ip must be an IP address or a host name, not "1270.0.0.1"'],
  [["--tls-cert", "c"], "--tls-cert can only be given together with --tls-key"],
  [["--tls-key", "k"], "--tls-key can only be given together with --tls-cert"],
  [["--tls-ca", "a"], "--tls-ca can only be given together with --tls-cert"],
  [["--join", "10.0.0.1"], "This is not an invitation, which has an address, a slash and 36 characters"],
  [["--join", line, "--prev-ip", "10.0.0.1"], "--join and --prev-ip cannot be given together"],
  [["--join", line, "--secret-file", "s"], "--join and --secret-file cannot be given together"],
  [["--log-format", "xml"], '--log-format must be text or json, not "xml"'],
];
for (const [args, message] of mistakes) {
  Deno.test(`ring server ${args.join(" ")} is refused: ${message}`, () => {
    assertThrows(() => parseServerCommand(args), UsageError, message);
  });
}

const previous: [string[], string, string | undefined][] = [
  [["--join", line], "10.0.0.2", "10.0.0.1:4043"],
  [[], "127.0.1.1", undefined],
  [["--prev-port", "4044"], "127.0.1.1", "127.0.1.1:4044"],
  [["--prev-port", "4044"], "127.0.0.1", "127.0.0.1:4044"],
  [["--prev-port", "4044"], "0.0.0.0", "127.0.0.1:4044"],
  [["--prev-port", "4044"], "::", "[::1]:4044"],
  [["--prev-ip", "10.0.0.2"], "10.0.0.1", "10.0.0.2:4043"],
  [["--prev-ip", "fd00::2", "--prev-port", "5"], "fd00::1", "[fd00::2]:5"],
];
for (const [args, ip, address] of previous) {
  Deno.test(`on ${ip} the previous server of "${args.join(" ")}" is ${address}`, () => {
    assertEquals(optionsOf(args, ip).previous, address);
  });
}

Deno.test("data is in a folder named after the port, in the folder of --data, or in memory", () => {
  assertEquals(optionsOf([]).dataDirectory?.(4044), "ring-data/4044");
  assertEquals(optionsOf(["--data", "d"]).dataDirectory?.(4044), "d");
  assertEquals(optionsOf(["--memory"]).dataDirectory, undefined);
});

Deno.test("without --port the server chooses one", () => {
  assert(!("port" in optionsOf([])));
  assertEquals(optionsOf(["--port", "0"]).port, 0);
});

function optionsOf(args: readonly string[], ip = "127.0.1.1"): ServerOptions {
  return serverOptions(parseServeCommand(args), ip);
}

function parseServeCommand(args: readonly string[]): ServeCommand {
  const command = parseServerCommand(args);
  return command;
}

const agreed = ["--agree", "--secret-file", "s"];

Deno.test("--domain accepts host names, each with the folder of its site", () => {
  const command = parseServerCommand([...["--domain", "Example.org.", "--domain", "b.example.org=/sites/b"], ...[
    "--email",
    "ada@example.org",
    "--acme",
    "https://ca.example/dir",
    "--acme-ca",
    "ca.pem",
  ], ...["--plain-port", "8080", "--hsts", "1d", ...agreed]]);
  assertEquals([command.options.web, command.authority], [
    {
      domains: [{ name: "example.org", folder: "" }, { name: "b.example.org", folder: "sites/b/" }],
      plainPort: 8080,
      hstsSeconds: 86_400,
    },
    { directory: "https://ca.example/dir", authorityFile: "ca.pem", contact: "mailto:ada@example.org" },
  ]);
});

Deno.test("without --acme certificates come from Let's Encrypt", () => {
  const command = parseServerCommand(["--domain", "example.org", ...agreed]);
  const directory = "https://acme-v02.api.letsencrypt.org/directory";
  assertEquals(command.authority, { directory });
});

Deno.test("a server can have at most 100 host names", () => {
  const namesOf = (count: number) =>
    Array.from({ length: count }, (_, index) => ["--domain", `a${index}.example`]).flat();
  parseServerCommand([...namesOf(100), ...agreed]);
  assertThrows(() => parseServerCommand([...namesOf(101), ...agreed]), UsageError, "at most 100 times");
});

for (const name of ["org", "10.0.0.256", "a_b.example", "-a.example", "*.example.org", ""]) {
  Deno.test(`${JSON.stringify(name)} is not a public host name`, () => {
    const args = [`--domain=${name}=a/`, ...agreed];
    assertThrows(() => parseServerCommand(args), UsageError, "--domain must be a public host name");
  });
}

Deno.test("--domain takes an IP address, which has to be public for Let's Encrypt", () => {
  const command = parseServerCommand(["--domain", "203.0.113.7", "[2001:DB8:0::7]=a/", ...agreed]);
  const domains = [{ name: "203.0.113.7", folder: "" }, { name: "2001:db8::7", folder: "a/" }];
  assertEquals(command.options.web?.domains, domains);
  for (const name of ["10.0.0.1", "[::1]"]) {
    assertThrows(() => parseServerCommand(["--domain", name, ...agreed]), UsageError, "cannot reach");
  }
});

Deno.test("--domain and --tls-cert cannot be given together", () => {
  const given = ["--tls-cert", "c", "--tls-key", "k"];
  const args = ["--domain", "example.org", ...given, ...agreed];
  assertThrows(() => parseServerCommand(args), UsageError, "--domain and --tls-cert cannot be given together");
});

Deno.test("--keep-versions 6m is minutes with a warning, and --keep-at-least cannot be longer", () => {
  const { options, lastingFlags } = parseServerCommand(["--keep-versions", "6m", "--keep-at-least", "500ms"]);
  assertEquals(options.keepVersionsMs, 6 * 60_000);
  assertEquals(warningsAboutRetention({ ...parseServerCommand([]), options, lastingFlags }), [
    "--keep-versions 6m means minutes. If you mean months, use --keep-versions 180d",
  ]);
  assertThrows(() => parseServerCommand(["--keep-versions", "1d", "--keep-at-least", "7d"]), UsageError, "longer");
});

Deno.test("--domain takes a name with other letters than ASCII, and leaves its folder as it is", () => {
  const { options } = parseServerCommand(["--domain", "Bäcker.example.=bäcker/", ...agreed]);
  assertEquals(options.web?.domains, [{ name: "xn--bcker-gra.example", folder: "bäcker/" }]);
});
