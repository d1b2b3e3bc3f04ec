/** `--http2` and `--access-log-format`, with curl and GoAccess. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { ringCommand } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";
import { startHttp2Site } from "./http2_site.ts";

const curl = { program: ["curl", "-sSk", "--noproxy", "*", "-w", " %{http_code} %{http_version}"] };

testOnMachine("--http2 offers HTTP/2 only at the site's port, beside the older versions", async (machine) => {
  const { server, host, origin, headers } = await startHttp2Site(machine, {
    flags: ["--hsts", "1d", "--ring-http-port", "9043"],
  });
  const ask = async (...args: string[]) => (await machine.run(args, curl)).stdout;
  const upload = ["-H", `Authorization: ${headers.Authorization}`, "-T", "-", `${origin}/a`];
  assertEquals((await machine.run(upload, { ...curl, stdin: "piped" })).stdout, " 201 2");
  assertEquals(await ask(`${origin}/a`), "piped 200 2");
  for (const version of ["--http1.1", "--http1.0"]) assertEquals(await ask(version, `${origin}/a`), "piped 200 1.1");
  assertStringIncludes(await ask("-I", `${origin}/a`), "strict-transport-security: max-age=86400");
  await Deno.writeFile(machine.path("large"), new Uint8Array(200_000));
  assertStringIncludes(await ask("-T", "large", `${origin}/a`), " 401 2");
  assertStringIncludes(await ask(`https://${host}:9043/_ring/health`), " 200 1.1");
  assertEquals(await server.stop("SIGTERM"), 0);
  assert(!server.stderr.includes("Deno"), server.stderr);
  const next = await machine.startServer(["--secret-file", "secret", "--ring-http-port", "9043"]);
  assertStringIncludes(next.stderr, "remembers --http2 --hsts 1d from its last start");
}, needsProgram("curl", "openssl"));

testOnMachine("GoAccess reads the combined log of both protocols, and it has no secret", async (machine) => {
  const flags = ["--site", "www/", "--access-log", "access.log", "--access-log-format", "combined"];
  const { server, origin, put } = await startHttp2Site(machine, { flags });
  await put("a", "12345");
  for (const version of ["--http1.1", "--http2"]) {
    const visitor = [version, "-e", "https://ada:HIDDEN@news.test/b?key=HIDDEN#HIDDEN", "-A", 'Firefox/140.0 "x"'];
    // The server answers a repeated request from memory.
    await machine.run([...visitor, "-H", "Host: A.test:8043", ...Array(3).fill(`${origin}/a`)], curl);
    const targets = ["a?ticket=HIDDEN", "b/a?X-Amz-Signature=HIDDEN"].map((target) => `${origin}/${target}`);
    await machine.run([...visitor, "-H", "Host: b.test", "-u", "HIDDEN:HIDDEN", ...targets], curl);
    await machine.run([version, "-H", "Host: [::1]:8043", `${origin}/a`], curl);
  }
  await server.stop("SIGTERM");
  const log = await Deno.readTextFile(machine.path("access.log"));
  assert(!log.includes("HIDDEN"), log);
  assertStringIncludes(log, '"GET /a HTTP/2.0" 200 5 "https://news.test/b" "Firefox/140.0 \\"x\\""\n');
  const { stdout } = await machine.run(["access.log", "--log-format=VCOMBINED", "-o", "json"], {
    program: ["goaccess"],
  });
  const { general, vhosts, referring_sites } = JSON.parse(stdout);
  const hitsIn = ({ data }: { data: { data: string; hits: { count: number } }[] }) =>
    Object.fromEntries(data.map(({ data, hits }) => [data, hits.count]));
  assertEquals([general.valid_requests, general.failed_requests], [13, 0]);
  assertEquals(hitsIn(vhosts), { "a.test": 6, "b.test": 4, [machine.ip]: 1, "-": 2 });
  assertEquals(hitsIn(referring_sites), { "news.test": 10 });
}, needsProgram("curl", "openssl", "goaccess"));

// Without that flag, `Deno.serve` also aborts the signal of a request that has succeeded.
testOnMachine("HTTP/2 works without no-legacy-abort, which a compiled file ignores", async (machine) => {
  const program = ringCommand().filter((word) => word !== "--unstable-no-legacy-abort");
  const { server, origin, put } = await startHttp2Site(machine, { program, flags: ["--verbose"] });
  const text = "0123456789".repeat(2_000_000);
  for (const name of ["whole", "cut"]) await put(name, text);
  assert((await machine.run([`${origin}/whole`], curl)).stdout === `${text} 200 2`);
  await machine.run(["--max-filesize", "1", `${origin}/cut`], curl);
  await eventually(() => /GET "\/cut" .*broken off/.test(server.stderr));
  assert(!/"\/whole" .*broken off/.test(server.stderr), server.stderr);
  assertEquals(await server.stop("SIGTERM"), 0);
}, needsProgram("curl", "openssl"));
