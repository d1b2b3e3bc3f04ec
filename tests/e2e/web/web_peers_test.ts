/** curl and wget can download from a ring, and continue at any other server. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { shareRing } from "../test_on_machine.ts";
import { needsProgram, putOverWeb, webUrl } from "../web_front.ts";

const testOnRing = shareRing(3);

/** Headers that identify a version of a file. They must be equal on all servers. */
const validators = ["content-type", "etag", "last-modified"] as const;

/** A page, which a server can compress, and random bytes, which it cannot. */
const files: ReadonlyMap<string, Uint8Array<ArrayBuffer>> = new Map([
  ["page.html", new TextEncoder().encode("<p>ring</p>\n".repeat(1000))],
  ["large.bin", sampleBytes(3_000_000)],
]);

/** How a program ended. */
interface Run {
  readonly code: number;
  readonly stdout: Uint8Array;
  readonly stderr: string;
}

testOnRing("curl gets the same file and ETag from every server", async ({ machine, servers }) => {
  await putFiles(servers);
  for (const [name, bytes] of files) {
    const heads = [];
    for (const server of servers) {
      const head = machine.path("head");
      const got = await run("curl", ["-sS", "--fail", "-D", head, webUrl(server, name)]);
      assertEquals([got.code, sha256(got.stdout)], [0, sha256(bytes)], got.stderr);
      heads.push(readValidators(await Deno.readTextFile(head)));
    }
    assertAllEqual(heads);
    assertEquals(heads[0]?.[1], `"${sha256(bytes)}"`);
  }
}, needsProgram("curl"));

testOnRing("curl can revalidate a file at another server with the same ETag", async ({ machine, servers }) => {
  const [first, ...others] = servers;
  assert(first);
  await putFiles(servers);
  const etag = machine.path("etag");
  const save = ["-sS", "-o", machine.path("got"), "--etag-save", etag];
  assertEquals((await run("curl", [...save, webUrl(first, "page.html")])).code, 0);
  for (const server of others) {
    const compare = ["-sS", "-w", "%{http_code} %{size_download}", "--etag-compare", etag];
    const { stdout } = await run("curl", [...compare, webUrl(server, "page.html")]);
    assertEquals(new TextDecoder().decode(stdout), "304 0");
  }
}, needsProgram("curl"));

testOnRing("wget gets the same file and ETag from every server", async ({ machine, servers }) => {
  await putFiles(servers);
  for (const [name, bytes] of files) {
    const heads = [];
    for (const server of servers) {
      const got = await wget(machine, ["-S", "-O", "-", webUrl(server, name)]);
      assertEquals([got.code, sha256(got.stdout)], [0, sha256(bytes)], got.stderr);
      heads.push(readValidators(got.stderr));
    }
    assertAllEqual(heads);
    assertEquals(heads[0]?.[1], `"${sha256(bytes)}"`);
  }
}, needsProgram("wget"));

testOnRing("wget can continue an interrupted download at another server", async ({ machine, servers }) => {
  const [first, , third] = servers;
  assert(first && third);
  await putFiles(servers);
  const bytes = files.get("large.bin");
  assert(bytes);
  await Deno.writeFile(machine.path("large.bin"), bytes.subarray(0, 1_000_000));
  const rest = await wget(machine, ["-S", "-c", webUrl(third, "large.bin")]);
  assertEquals(rest.code, 0, rest.stderr);
  assertMatch(rest.stderr, /HTTP\/1\.1 206 /);
  assertMatch(rest.stderr, /Content-Range: bytes 1000000-2999999\/3000000/);
  assertEquals(sha256(await Deno.readFile(machine.path("large.bin"))), sha256(bytes));
  // wget sets the file's date from Last-Modified, and asks the next server only for a newer version.
  const newer = await wget(machine, ["-S", "-N", webUrl(first, "large.bin")]);
  assertEquals(newer.code, 0, newer.stderr);
  assertMatch(newer.stderr, /HTTP\/1\.1 304 /);
}, needsProgram("wget"));

testOnRing("a file can be downloaded in ranges from all servers at the same time", async ({ servers, first }) => {
  const bytes = sampleBytes(20_000_003);
  const etag = await putOverWeb(first, "large.bin", bytes);
  const ranges = splitEvenly(bytes.length, 8);
  const parts = await Promise.all(ranges.map(async ([start, end], index) => {
    const server = servers[index % servers.length];
    assert(server);
    const headers = { "Range": `bytes=${start}-${end - 1}`, "If-Range": etag };
    return await fetchPart(webUrl(server, "large.bin"), headers);
  }));
  for (const [index, { contentRange }] of parts.entries()) {
    const [start = 0, end = 0] = ranges[index] ?? [];
    assertEquals(contentRange, `bytes ${start}-${end - 1}/${bytes.length}`);
  }
  assertAllEqual(parts.map((part) => part.validators));
  assertEquals(parts[0]?.validators[1], etag);
  const whole = new Uint8Array(await new Blob(parts.map((part) => part.body)).arrayBuffer());
  assertEquals([whole.length, sha256(whole)], [bytes.length, sha256(bytes)]);
});

/** Puts each file at another server. */
async function putFiles(servers: readonly ServerProcess[]): Promise<void> {
  let turn = 0;
  for (const [name, body] of files) {
    const server = servers[turn++ % servers.length];
    assert(server);
    await putOverWeb(server, name, body);
  }
}

/** Downloads a part of a file, and asserts that the answer has status 206. */
async function fetchPart(
  url: string,
  headers: Readonly<Record<string, string>>,
): Promise<{ body: ArrayBuffer; contentRange: string | null; validators: readonly (string | null)[] }> {
  const response = await fetch(url, { headers });
  const body = await response.arrayBuffer();
  assertEquals(response.status, 206);
  return {
    body,
    contentRange: response.headers.get("content-range"),
    validators: validators.map((name) => response.headers.get(name)),
  };
}

/** The starts and ends of `count` ranges of `size` bytes. */
function splitEvenly(size: number, count: number): readonly (readonly [number, number])[] {
  const length = Math.ceil(size / count);
  return Array.from({ length: count }, (_, index) => {
    return [index * length, Math.min(size, (index + 1) * length)] as const;
  });
}

/** Returns the validators from the header that a program has printed, and asserts that none is missing. */
function readValidators(header: string): readonly string[] {
  return validators.map((name) => {
    const value = new RegExp(`^\\s*${name}: (.+?)\\s*$`, "im").exec(header)?.[1];
    assert(value, `There is no ${name} in:\n${header}`);
    return value;
  });
}

function assertAllEqual<T>(values: readonly T[]): void {
  assert(values.length > 1);
  for (const value of values) assertEquals(value, values[0]);
}

/** Runs wget without the user's configuration, and without retries. */
function wget(machine: Machine, args: readonly string[]): Promise<Run> {
  return run("wget", ["--no-config", "--no-verbose", "--tries=1", ...args], machine.directory);
}

async function run(program: string, args: readonly string[], cwd?: string): Promise<Run> {
  const { code, stdout, stderr } = await new Deno.Command(program, {
    args: [...args],
    ...(cwd === undefined ? {} : { cwd }),
    env: { LC_ALL: "C", TZ: "UTC", no_proxy: "*" },
  }).output();
  return { code, stdout, stderr: new TextDecoder().decode(stderr) };
}
