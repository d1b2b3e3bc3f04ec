/**
 * No new data of programs is stored at a public path. The real programs run in `tests/e2e/clients/recipes_test.ts`.
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { setAcl } from "../../../lib/cli/access/private.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { s3Client } from "../../features/s3/s3_client.ts";

const key = `keys/${"a".repeat(64)}`;
const json = { "Content-Type": "application/json" };
const state = '{\n  "version": 4,\n  "terraform_version": "1.9.0",\n  "serial": 1\n}';

function s3Of({ ring, secret }: Owner): ReturnType<typeof s3Client> {
  const port = Number(new URL(ring.server().web ?? "").port);
  return s3Client(port, { secretKey: secret?.reveal() ?? "" });
}

/** Sends the requests of `restic init`, until one is refused. Returns the last status. */
async function initRestic(owner: Owner, folder: string): Promise<number> {
  const headers = { Accept: "application/vnd.x.restic.rest.v2" };
  for (const path of ["?create=true", key, "config"]) {
    const status = await owner.send({ method: "POST", target: `/${folder}${path}`, headers, body: "data" });
    if (status !== 200) return status;
  }
  return 200;
}

testWithoutSite("a new repository of restic needs a private folder", async (owner) => {
  owner.save({ "site/index.html": "", "site/www/a.html": "" });
  await owner.run("sync ~/site/");
  for (const folder of ["backups/", "www/", ""]) assertEquals(await initRestic(owner, folder), 409);
  const { status, text } = await s3Of(owner)({ method: "PUT", target: `/www/s3/${key}`, body: "data" });
  assertEquals(status, 409);
  assertStringIncludes(text, "ring private");
  await owner.mark("backups/");
  assertEquals(await initRestic(owner, "backups/"), 200);
  await owner.run("sync ~/site/");
  await owner.assertFiles({ public: ["index.html", "www/a.html"], private: ["backups/config", `backups/${key}`] });
});

testWithoutSite("a new state of Terraform is refused at a public path, under any name", async (owner) => {
  const requests = [
    [201, { method: "POST", target: "/b/data.json", headers: json, body: '{"version":4}' }],
    [201, { method: "PUT", target: "/b/config", body: "of a site" }],
    [409, { method: "POST", target: "/a.tfstate", headers: json, body: "{}" }],
    [409, { method: "POST", target: "/b/locked?ID=1", headers: json, body: "{}" }],
    [409, { method: "POST", target: "/b/summed", headers: { ...json, "Content-MD5": "x" }, body: "{}" }],
    [409, { method: "PUT", target: "/b/written", body: state }],
  ] as const;
  for (const [status, request] of requests) assertEquals(await owner.send(request), status, request.target);
  assertEquals((await s3Of(owner)({ method: "PUT", target: "/b/s3", body: state })).status, 409);
  await owner.assertFiles({ public: ["b/config", "b/data.json"] });
});

testWithoutSite("existing data of programs stays writable, and ring status warns", async (owner) => {
  await owner.mark("old/");
  await owner.mark("backups/");
  await initRestic(owner, "backups/");
  await owner.send({ method: "PUT", target: "/old/state", body: state });
  await owner.run("public old/ backups/");
  await owner.run("move old/state a.tfstate");
  const other = `backups/keys/${"b".repeat(64)}`;
  assertEquals(await owner.send({ method: "POST", target: "/a.tfstate?ID=1", headers: json, body: state }), 204);
  for (const name of [other, "a.tfstate.tflock"]) {
    assertEquals(await owner.send({ method: "PUT", target: `/${name}`, body: "another" }), 201);
  }
  await owner.assertFiles({ public: ["a.tfstate", "a.tfstate.tflock", "backups/config", `backups/${key}`, other] });
  const { output, json: { exposed } } = await owner.run("status");
  assertEquals(exposed, ["a.tfstate", "backups/"]);
  assertStringIncludes(output, "restic repository in backups/; to protect it: ring private backups/\n");
  await setAcl(owner.context(), ["backups/", "a.tfstate"], "private");
  assertEquals((await owner.run("status")).json.exposed, undefined);
});

testWithoutSite("without a secret, Terraform can read its state again", async (owner) => {
  await owner.send({ method: "POST", target: "/a.tfstate", headers: json, body: state });
  assertEquals(await owner.send({ target: "/a.tfstate" }), 200);
}, { hasSecret: false });

testWithoutSite("CreateBucket does not pass off a public folder as a private bucket", async (owner) => {
  await owner.send({ method: "PUT", target: "/www/a.html", body: "a" });
  const s3 = s3Of(owner);
  const { status, text } = await s3({ method: "PUT", target: "/www" });
  assertEquals(status, 409);
  assertStringIncludes(text, "BucketAlreadyOwnedByYou");
  const headers = { "x-amz-acl": "public-read" };
  assertEquals((await s3({ method: "PUT", target: "/www", headers })).status, 200);
  await owner.assertFiles({ public: ["www/a.html"] });
  await owner.mark("www/");
  assertEquals((await s3({ method: "PUT", target: "/www" })).status, 200);
});
