/** S3 programs store their files in a ring with a secret, and use any server. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, webOrigin } from "../web_front.ts";
import { makeFiles, readFolder, runProgram } from "./program.ts";

const secretKey = Secret.generate();

/**
 * 20 MB, which all programs upload in parts. Each line contains its own number, so parts in the wrong order are
 * noticed.
 */
const large = Array.from({ length: 2_000_000 }, (_, index) => String(index).padStart(9)).join("\n");

const files = { "index.html": "home", "ä/b c+d.txt": "text", "ä/empty": "", "large": large };

async function startRing(machine: Machine): Promise<readonly [ServerProcess, ServerProcess]> {
  await Deno.writeTextFile(machine.path("secret"), secretKey, { mode: 0o600 });
  const [first, second] = await machine.startRing(2, ["--secret-file", machine.path("secret"), "--site", "/"]);
  if (first === undefined || second === undefined) throw new Error("There is no server");
  await makeFiles(machine.path("site"), files);
  return [first, second];
}

/** aws may be installed only for this user, in the home folder. */
const { HOME = "" } = Deno.permissions.querySync({ name: "env" }).state === "granted" ? Deno.env.toObject() : {};
const keys = { AWS_ACCESS_KEY_ID: "ring", AWS_SECRET_ACCESS_KEY: secretKey };

testOnMachine("aws syncs a folder to a bucket, and back from another server", async (machine) => {
  const [first, second] = await startRing(machine);
  const { directory: cwd } = machine;
  const env = {
    ...keys,
    HOME,
    AWS_DEFAULT_REGION: "us-east-1",
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: "none",
    AWS_SHARED_CREDENTIALS_FILE: "none",
  };
  const aws = (server: ServerProcess, ...args: string[]) =>
    runProgram(["aws", "--endpoint-url", webOrigin(server), "s3", ...args], { cwd, env });
  await aws(first, "mb", "s3://site");
  await aws(first, "sync", "--quiet", "site", "s3://site");
  assertEquals((await aws(second, "sync", "site", "s3://site")).trim(), "");
  await aws(second, "mv", "--quiet", "s3://site/large", "s3://site/moved");
  await aws(first, "sync", "--quiet", "s3://site", "back");
  const { large, ...others } = files;
  assertEquals(await readFolder(`${cwd}/back`), { ...others, moved: large });
  await aws(second, "rb", "--force", "s3://site");
  assertEquals((await aws(first, "ls")).trim(), "");
}, needsProgram("aws"));

testOnMachine("rclone can sync and check files over S3, and keeps their dates", async (machine) => {
  const [first, second] = await startRing(machine);
  const { directory: cwd } = machine;
  const rclone = (...args: string[]) => runProgram(["rclone", ...args], { cwd });
  const remote = (server: ServerProcess) =>
    `:s3,provider=Other,endpoint="${webOrigin(server)}",access_key_id=ring,` + `secret_access_key=${secretKey}:site`;
  const flags = ["--s3-upload-cutoff", "5Mi"];
  const date = new Date("2020-01-02T03:04:05Z");
  await Deno.utime(`${cwd}/site/index.html`, date, date);
  await rclone("sync", ...flags, "site", remote(first));
  await rclone("check", "--download", "site", remote(second));
  const { headers, body } = await fetch(`${webOrigin(second)}/site/index.html`, {
    headers: { "Authorization": `Bearer ${secretKey}` },
  });
  await body?.cancel();
  assertEquals(headers.get("last-modified"), date.toUTCString());
  await Deno.remove(`${cwd}/site/large`);
  await rclone("sync", "site", remote(second));
  await rclone("copy", remote(first), "back");
  assertEquals(await readFolder(`${cwd}/back`), await readFolder(`${cwd}/site`));
}, needsProgram("rclone"));

testOnMachine("restic can back up to a bucket, check it, and restore", async (machine) => {
  const servers = await startRing(machine);
  const { directory: cwd } = machine;
  const restic = (server: ServerProcess, ...args: string[]) => {
    const repository = `s3:${webOrigin(server)}/backups`;
    const env = { ...keys, RESTIC_PASSWORD: "secret" };
    return runProgram(["restic", "-r", repository, ...args], { cwd, env });
  };
  const [first, second] = servers;
  await restic(first, "init");
  await restic(first, "backup", "site");
  await restic(second, "backup", "site/ä");
  await restic(second, "forget", "--keep-last", "1", "--group-by", "host", "--prune");
  await restic(first, "check", "--read-data");
  await restic(first, "restore", "latest", "--target", "out");
  assertEquals(await Deno.readTextFile(`${cwd}/out/site/ä/b c+d.txt`), "text");
}, needsProgram("restic"));

testOnMachine("s3cmd can upload, copy and delete files, and make signed links", async (machine) => {
  const [first, second] = await startRing(machine);
  const { directory: cwd } = machine;
  const s3cmd = (server: ServerProcess, ...args: string[]) => {
    const { host } = new URL(webOrigin(server));
    const access = [`--access_key=ring`, `--secret_key=${secretKey}`];
    const place = [`--host=${host}`, `--host-bucket=${host}`, "--no-ssl", "--config=none"];
    return runProgram(["s3cmd", ...access, ...place, ...args], { cwd });
  };
  await s3cmd(first, "mb", "s3://site");
  await s3cmd(first, "sync", "site/", "s3://site/");
  assertEquals((await s3cmd(second, "sync", "site/", "s3://site/")).trim(), "");
  await s3cmd(second, "cp", "s3://site/index.html", "s3://site/copy");
  const link = (await s3cmd(first, "signurl", "s3://site/copy", "+60")).trim();
  assertEquals(await (await fetch(link)).text(), "home");
  await s3cmd(first, "get", "s3://site/large", "back");
  assertEquals(await Deno.readTextFile(`${cwd}/back`), large);
  await s3cmd(first, "setacl", "--acl-public", "s3://site/copy");
  for (const [flags, status] of [[[], 200], [["--acl-private"], 401]] as const) {
    await s3cmd(first, "cp", ...flags, "s3://site/copy", `s3://site/${status}`);
    const answer = await fetch(new URL(`/site/${status}`, webOrigin(first)));
    await answer.body?.cancel();
    assertEquals(answer.status, status);
  }
  await s3cmd(second, "del", "--recursive", "--force", "s3://site");
  assertStringIncludes(await s3cmd(first, "ls"), "s3://site");
}, needsProgram("s3cmd"));
