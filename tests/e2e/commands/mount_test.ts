/** `ring mount`, `ring move` and `ring unmount`, as their users type them. Another ring is the store. */
import { assertEquals, assertMatch } from "@std/assert";
import { startSampleStore, type StoreHabits } from "../../storage/bucket/sample_store.ts";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import type { ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

/** Larger than what a client sends before the server answers that there is no room. */
const largeBytes = 12 * 2 ** 20;

testOnMachine("files without room in the ring stay in the bucket, and others move", async (machine) => {
  const path = machine.path("secret");
  const { stdout: secret } = await machine.run(["secret"]);
  await Deno.writeTextFile(path, secret, { mode: 0o600 });
  const flags = ["--secret-file", path];
  const store = await machine.startServer(["--port", "4143", ...flags]);
  const server = await machine.startServer(["--port", "4043", "--max-bytes", "8MB", ...flags]);
  // As many as are copied at a time.
  for (const name of ["1", "2", "3", "4"]) {
    await Deno.mkdir(machine.path("kino/old"), { recursive: true });
    await Deno.writeFile(machine.path("kino/old", name), new Uint8Array(largeBytes));
  }
  await Deno.writeTextFile(machine.path("kino/old/5"), "a");
  assertEquals((await machine.run(["put", "kino", ...store.clientFlags, ...flags])).code, 0);
  const env = { AWS_ACCESS_KEY_ID: "ring", AWS_SECRET_ACCESS_KEY: secret.trim() };
  const ring = (...words: readonly string[]) => machine.run([...words, ...server.clientFlags, ...flags], { env });
  await ring("mount", "films/", `s3://${new URL(webUrl(store, "")).host}/kino`);
  const { code, stdout, stderr } = await ring("move", "films/old/", "new/");
  assertEquals([code, stdout], [1, "moved new/5 1 B\n1 file moved, 1 B\n"]);
  assertMatch(stderr, /^(ring: "films\/old\/\d" stays where it is: .+\n){4}$/);
}, needs("net"));

testOnMachine("a folder moves into a bucket, and back, and can be mounted again", async (machine) => {
  const secretIn = async (name: string) => {
    const path = machine.path(name);
    await Deno.writeTextFile(path, (await machine.run(["secret"])).stdout, { mode: 0o600 });
    return { flags: ["--secret-file", path], secret: (await Deno.readTextFile(path)).trim() };
  };
  const [own, other] = [await secretIn("own.secret"), await secretIn("other.secret")];
  const [first, second] = await machine.startRing(2, [...own.flags, "--site", "/"]);
  const store = await machine.startServer(["--port", "4143", ...other.flags]);
  if (first === undefined || second === undefined) {
    throw new Error("There are no servers");
  }
  const { host } = new URL(webUrl(store, ""));
  const env = { AWS_ACCESS_KEY_ID: "ring", AWS_SECRET_ACCESS_KEY: other.secret };
  const ring = (...words: readonly string[]) => machine.run([...words, ...first.clientFlags, ...own.flags], { env });
  const get = async (name: string) => {
    const headers = { "Authorization": `Bearer ${own.secret}` };
    const answer = await fetch(webUrl(second, name), { headers });
    const text = await answer.text();
    return answer.ok ? text : answer.status;
  };
  const file = machine.path("a.txt");
  await Deno.writeTextFile(file, "a");
  await machine.run(["put", file, "--as", "kino/x", ...store.clientFlags, ...other.flags]);
  for (const name of ["old/a.txt", "old/b/c.txt"]) await ring("put", file, "--as", name);

  assertMatch((await ring("mount", "old/", `s3://${host}/kino`)).stderr, /has files in it/);
  assertMatch((await ring("mount", "films/", `s3://${host}/none`)).stderr, /no bucket "none"/);
  const mounted = await ring("mount", "films/", `s3://${host}/kino`);
  assertEquals([mounted.code, mounted.stderr], [0, ""]);
  assertEquals((await ring("mount")).stdout, `films/  http://${host}/kino/\n`);

  assertEquals((await ring("move", "old/", "films/old/")).code, 0);
  assertEquals(await get("films/old/b/c.txt"), "a");
  assertMatch((await ring("log", "--limit", "1")).stdout, /move old\/ films\/old\/: 2 deleted/);
  await eventually(async () => await get("old/b/c.txt") === 404);
  await ring("put", file, "--as", "old/a.txt");
  // As after a run that broke off: the copy is there, and the file is not deleted yet.
  assertEquals((await ring("move", "old/", "films/old/")).code, 0);
  assertEquals((await ring("move", "films/old/", "back/")).code, 0);
  await eventually(async () => await get("back/b/c.txt") === "a");
  assertEquals(await get("films/old/a.txt"), 404);

  // Nothing brings back the files of a bucket, so these commands ask first.
  for (const name of ["1", "2", "3"]) await ring("put", file, "--as", `films/${name}`);
  // The folder lacks one file of four.
  const folder = machine.path("folder");
  await Deno.mkdir(folder);
  for (const name of ["1", "2", "3"]) await Deno.copyFile(file, `${folder}/${name}`);
  const careless = [["delete", "films/"], ["sync", folder, "--to", "films/"]];
  for (const words of careless) assertMatch((await ring(...words)).stderr, /add --yes to do it/);
  await ring("put", file, "--as", "films/gone");
  assertMatch((await ring("delete", "films/gone")).stderr, /no older versions of files in a bucket/);
  assertMatch((await ring("versions", "films/x")).stderr, /Cannot list the versions of "films\/x"/);
  assertEquals(await get("films/x"), "a");
  assertMatch((await ring("mount", `s3://${host}/kino`, "new/")).stderr, /the folder first/);

  assertEquals((await ring("unmount", "films/")).code, 0);
  await eventually(async () => await get("films/x") === 404);
  assertEquals((await ring("unmount", "films/")).code, 3);
  assertEquals((await ring("mount", "films/", `s3://${host}/kino`)).code, 0);
  await eventually(async () => await get("films/x") === "a");
}, needs("net"));

testOnMachine("a store with HTTPS needs a certificate that this machine trusts", async (machine) => {
  await using authority = await Authority.create();
  await authority.issue("store", { hosts: [`IP:${machine.ip}`] });
  const path = machine.path("secret");
  const { stdout: secret } = await machine.run(["secret"]);
  await Deno.writeTextFile(path, secret, { mode: 0o600 });
  const flags = ["--secret-file", path];
  const certificate = ["--tls-cert", authority.path("store.pem")];
  const store = await machine.startServer([...[
    "--port",
    "4143",
    ...flags,
    ...certificate,
    "--tls-key",
    authority.path("store.key"),
  ]]);
  // `DENO_CERT` stands in for the certificate authorities that browsers trust.
  const env = { DENO_CERT: authority.path("ca.pem") };
  const trusting = await machine.startServer(["--port", "4043", ...flags], { env });
  const other = await machine.startServer(["--port", "4243", ...flags]);
  const file = machine.path("a.txt");
  await Deno.writeTextFile(file, "a");
  const { host } = new URL(webUrl(store, ""));
  const ring = (server: ServerProcess, ...words: readonly string[]) =>
    machine.run([...words, ...server.clientFlags, ...flags], {
      env: { AWS_ACCESS_KEY_ID: "ring", AWS_SECRET_ACCESS_KEY: secret.trim() },
    });
  const fill = ["--tls-ca", authority.path("ca.pem")];
  assertEquals((await ring(store, "put", file, "--as", "kino/a.txt", ...fill)).stderr, "");
  const refused = await ring(other, "mount", "films/", `https://${host}/kino`);
  assertMatch(refused.stderr, /The certificate of the store at \S+ is not valid: UnknownIssuer/);
  // A server can also learn of the authority with the mount.
  const ca = { AWS_CA_BUNDLE: authority.path("ca.pem") };
  const bundled = await machine.run(["mount", "films/", `https://${host}/kino`, ...other.clientFlags, ...flags], {
    env: { AWS_ACCESS_KEY_ID: "ring", AWS_SECRET_ACCESS_KEY: secret.trim(), ...ca },
  });
  assertEquals(bundled.stderr, "");
  assertEquals((await ring(other, "get", "films/a.txt")).stdout, "a");
  assertEquals((await ring(trusting, "mount", "films/", `https://${host}/kino`)).stderr, "");
  assertEquals((await ring(trusting, "get", "films/a.txt")).stdout, "a");
  assertEquals((await ring(trusting, "put", file, "--as", "films/b.txt")).stderr, "");
  assertEquals((await ring(trusting, "list", "films/")).stdout, "films/a.txt\nfilms/b.txt\n");
}, needsOpenssl);

const stores: readonly (readonly [name: string, habits: StoreHabits, env?: Readonly<Record<string, string>>])[] = [
  ["Backblaze", { conditions: "refused" }],
  ["Cloudflare", { conditions: "quoted", pageMax: 1000 }],
  ["Amazon with Object Lock", { needsChecksum: true }],
  ["Amazon with keys for encryption", { isEncrypted: true }],
  [
    "Amazon with a temporary key",
    { sessionToken: "token", region: "eu-west-3" },
    { AWS_SESSION_TOKEN: "token", AWS_REGION: "eu-west-3" },
  ],
];

for (const [name, habits, variables] of stores) {
  testOnMachine(`files go to a bucket, stay equal and move back: ${name}`, async (machine) => {
    await using store = await startSampleStore(habits);
    const secret = machine.path("secret");
    await Deno.writeTextFile(secret, (await machine.run(["secret"])).stdout, { mode: 0o600 });
    const flags = ["--secret-file", secret];
    const server = await machine.startServer(["--port", "4043", ...flags]);
    const env = {
      AWS_ACCESS_KEY_ID: "me",
      AWS_SECRET_ACCESS_KEY: "key",
      ...variables,
      XDG_CACHE_HOME: machine.path("cache"),
    };
    const ring = async (...words: readonly string[]) => {
      const { code, stdout, stderr } = await machine.run([...words, ...server.clientFlags, ...flags], { env });
      if (words[0] === "mount") {
        assertEquals(stderr.includes("both may be confirmed"), habits.conditions === "refused");
      }
      const [first, ...lines] = stdout.trim().split("\n");
      // A sync lists the files first.
      const summary = lines.find((line) => line.includes(" unchanged")) ?? first;
      return [code, summary, code === 0 ? "" : stderr];
    };
    await Deno.mkdir(machine.path("site"));
    await Deno.writeTextFile(machine.path("site/index.html"), "<p>Hello");
    await Deno.writeFile(machine.path("site/film.mp4"), new Uint8Array(9 * 2 ** 20));
    const place = `http://127.0.0.1:${store.port}/films`;
    assertEquals(await ring("mount", "films/", place), [0, `mounted films/ at ${place}/`, ""]);
    const site = machine.path("site");
    const sync = () => ring("sync", site, "--to", "films/");
    assertEquals(await sync(), [0, `${site}: 2 put, 0 deleted, 0 unchanged in films/`, ""]);
    assertEquals(await sync(), [0, `${site}: 0 put, 0 deleted, 2 unchanged in films/`, ""]);
    await Deno.writeTextFile(machine.path("site/index.html"), "<p>World");
    assertEquals(await sync(), [0, `${site}: 1 put, 0 deleted, 1 unchanged in films/`, ""]);
    assertEquals(await ring("get", "films/index.html"), [0, "<p>World", ""]);
    assertEquals((await ring("move", "films/", "back/"))[0], 0);
    assertEquals([store.keys, await ring("get", "back/index.html")], [[], [0, "<p>World", ""]]);
  }, needs("net"));
}

testOnMachine("a folder is not mounted if its store is busy, or hides its names", async (machine) => {
  const secret = machine.path("secret");
  await Deno.writeTextFile(secret, (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const flags = ["--secret-file", secret];
  const server = await machine.startServer(["--port", "4043", ...flags]);
  const ring = (...words: readonly string[]) =>
    machine.run([...words, ...server.clientFlags, ...flags], {
      env: { AWS_ACCESS_KEY_ID: "me", AWS_SECRET_ACCESS_KEY: "key" },
    });
  const reasons = [
    [{ isBusy: true }, /cannot do this now \(SlowDown/],
    [{ hidesNames: true }, /The access key "me" may not do this .*AccessDenied/],
  ] as const;
  for (const [habits, reason] of reasons) {
    await using store = await startSampleStore(habits);
    const { code, stderr } = await ring("mount", "films/", `http://127.0.0.1:${store.port}/films`);
    assertMatch(stderr, reason);
    assertEquals([code === 0, (await ring("mount")).stdout], [false, ""]);
  }
}, needs("net"));
