/** Public sites: `ring server --domain` and its certificates. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { connect } from "node:tls";
import { needsPebble, Pebble } from "../../certificates/acme/pebble.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import type { ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webOrigin } from "../web_front.ts";

testOnMachine("a server with --domain gets a certificate, and serves the site only over HTTPS", async (machine) => {
  const { ip } = machine;
  const plainPort = freePort(ip);
  await using pebble = await Pebble.start({ ip, httpPort: plainPort });
  const server = await machine.startServer([
    ...["--domain", "example.org=site/", "--agree", "--email", "ada@example.org", "--hsts", "30d", "--site", "/"],
    ...["--acme", pebble.url, "--acme-ca", pebble.authorityPath],
    ...["--http-ip", ip, "--http-port", "0", "--plain-port", `${plainPort}`],
  ]);
  await Deno.mkdir(machine.path("public"));
  await Deno.writeTextFile(machine.path("public/index.html"), "the site");
  const put = await server.runClient(["--sync", "public", "--to", "site/"]);
  assertEquals(put.code, 0, put.stderr);
  await eventually(() => server.stderr.includes("HTTPS uses a certificate that is valid until"), {
    what: "a certificate",
  });
  const ca = await pebble.root();
  const answer = await get(server, { ip, ca });
  assertMatch(answer, /^HTTP\/1\.1 200 /);
  assertStringIncludes(answer, "Strict-Transport-Security: max-age=2592000\r\n");
  assertStringIncludes(answer, "\r\n\r\nthe site");
  const status = await server.runClient(["--status"]);
  assertMatch(status.stdout, /^https {4}its certificate is valid until 20\d\d-/m);
  // A sync of the whole ring does not delete the certificate.
  const all = await server.runClient(["--sync", "public", "--yes"]);
  assertEquals(all.code, 0, all.stderr);
  assertEquals(all.stdout.includes("certificates"), false);
}, needsPebble);

testOnMachine("a site keeps its certificate when the secret of its server changes", async (machine) => {
  const { ip } = machine;
  const plainPort = freePort(ip);
  await using pebble = await Pebble.start({ ip, httpPort: plainPort });
  const secretFile = machine.path("ring.secret");
  const start = async () => {
    const { stdout } = await machine.run(["secret"]);
    await Deno.writeTextFile(secretFile, stdout, { mode: 0o600 });
    const server = await machine.startServer([
      ...["--domain", "example.org", "--agree", "--secret-file", secretFile],
      ...["--acme", pebble.url, "--acme-ca", pebble.authorityPath],
      ...["--http-ip", ip, "--http-port", "0", "--plain-port", `${plainPort}`],
    ]);
    await eventually(() => server.stderr.includes("HTTPS uses a certificate that is valid until"), {
      what: "a certificate",
    });
    return server;
  };
  await (await start()).stop("SIGTERM");
  const server = await start();
  assertEquals(server.stderr.includes("Ordering a certificate"), false);
  assertMatch(await get(server, { ip, ca: await pebble.root() }), /^HTTP\/1\.1 200 /);
}, needsPebble);

/**
 * Requests the first page over TLS at `ip`, and returns the raw answer. Fails unless the certificate is signed by `ca`,
 * and covers the URL that the server has printed.
 */
function get(server: ServerProcess, { ip: host, ca }: { ip: string; ca: string }): Promise<string> {
  const { hostname: servername, port } = new URL(webOrigin(server));
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port), servername, ca });
    let text = "";
    socket.on("error", reject);
    socket.on("data", (chunk) => text += chunk);
    socket.on("end", () => resolve(text));
    socket.write("GET / HTTP/1.1\r\nHost: example.org\r\nConnection: close\r\n\r\n");
  });
}

testOnMachine("a public site that listens on loopback warns that no other machine can join", async (machine) => {
  const server = await machine.startServer([...[
    "--domain",
    "example.org",
    "--agree",
    "--acme",
    `https://${machine.ip}:1/`,
  ], ...["--http-ip", machine.ip, "--http-port", "0", "--plain-port", "0"]]);
  await eventually(() => /Other machines cannot join it.* --ip/.test(server.stderr), { what: "a warning" });
});

testOnMachine("wrong flags for a public site are refused in a sentence", async (machine) => {
  const free = ["--http-ip", machine.ip, "--http-port", "0", "--plain-port", "0"];
  // Keeps a server that is not refused from ordering a certificate on the internet.
  const env = { RING_ACME: `https://${machine.ip}:1/` };
  for (
    const [args, text] of [
      [["--domain", "example.org"], "read its terms of service"],
      [["--domain", "localhost", "--agree"], "must be a public host name"],
      [["--domain", "a.org", "--domain", "A.org.", "--agree"], "--domain a.org is given twice"],
      [["--domain", "a.org=../b", "--agree"], "Cannot use the name"],
      [["--agree"], "--agree can only be given together with --domain"],
      [["--domain", "a.org", "--agree", "--email", "ada"], "--email must be an email address"],
      [["--domain", "a.org", "--agree", "--acme", "x"], "--acme must be the https URL"],
      [["--domain", "a.org", "--agree", "--insecure", ...free], "needs a secret"],
    ] as const
  ) {
    const { code, stderr } = await machine.run(["server", "--ip", machine.ip, ...args], { env });
    assertEquals(code, 2, stderr);
    assertStringIncludes(stderr, text);
  }
});

testOnMachine(
  "a sync of one site leaves the site of another domain, even at a server without --domain",
  async (machine) => {
    const first = await machine.startServer([
      ...["--domain", "mia.example", "--domain", "shop.example=shop/", "--agree", "--site", "/"],
      ...["--acme", `https://${machine.ip}:1/`, "--http-ip", machine.ip],
      ...["--http-port", "0", "--plain-port", "0"],
    ]);
    const secretFile = machine.path("ring-data", `${first.port}`, "secret");
    const second = await machine.startServer([...["--prev-port", `${first.port}`, "--secret-file", secretFile]]);
    const run = (server: ServerProcess, ...args: readonly string[]) =>
      server.runClient(args, { env: { RING_SECRET_FILE: secretFile } });
    for (const name of ["mia", "shop"]) {
      await Deno.mkdir(machine.path(name));
      await Deno.writeTextFile(machine.path(name, "index.html"), name);
    }
    // The folder of a deploy would stay without a domain, too.
    for (const folder of ["shop/", "old/"]) await run(first, "--put", "shop/", "--to", folder);
    for (const server of [second, first]) {
      const { code, stdout, stderr } = await run(server, "--sync", "mia", "--yes");
      assertEquals(code, 0, stderr);
      assertMatch(stderr, /shop\/ stays, as it is the site https:\/\/shop\.example/);
      assertEquals(stdout.includes("deleted old/index.html"), server === second);
      assertEquals((await run(server, "--list")).stdout, "index.html\nshop/index.html\n");
    }
    // A folder with both sites is synced as a whole.
    await Deno.rename(machine.path("shop"), machine.path("mia/shop"));
    await Deno.rename(machine.path("mia/shop/index.html"), machine.path("mia/shop/new.html"));
    await run(second, "--sync", "mia", "--yes");
    assertEquals((await run(first, "--list")).stdout, "index.html\nshop/new.html\n");
  },
);
