/**
 * The data of programs is private from its first byte. The real programs run in `tests/e2e/clients/recipes_test.ts`.
 */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { setAcl } from "../../lib/cli/access/private.ts";
import { type Owner, testWithoutSite } from "../cli/owner.ts";
import { s3Client } from "./s3/s3_client.ts";

const key = `keys/${"a".repeat(64)}`;
const json = { "Content-Type": "application/json" };
const state = '{\n  "version": 4,\n  "terraform_version": "1.9.0",\n  "serial": 1\n}';

function s3Of({ ring, secret }: Owner): ReturnType<typeof s3Client> {
  const port = Number(new URL(ring.server().web ?? "").port);
  return s3Client(port, { secretKey: secret?.reveal() ?? "" });
}

/** Sends the requests of `restic init`. */
async function initRestic(owner: Owner, folder: string): Promise<void> {
  const headers = { Accept: "application/vnd.x.restic.rest.v2" };
  for (const path of ["?create=true", key, "config"]) {
    const target = `/${folder}${path}`;
    assertEquals(await owner.send({ method: "POST", target, headers, body: "data" }), 200);
  }
}

testWithoutSite("a new repository of restic is private, also beside a site", async (owner) => {
  owner.save({ "site/index.html": "", "site/www/a.html": "" });
  await owner.run("sync ~/site/");
  for (const folder of ["backups/", "www/", ""]) await initRestic(owner, folder);
  const s3 = s3Of(owner);
  for (const path of [key, "config"]) {
    await s3({ method: "PUT", target: `/www/s3/${path}`, body: "data" });
  }
  await owner.run("sync ~/site/");
  const repositories = ["backups/", "www/", "www/s3/", ""];
  await owner.assertFiles({
    public: ["index.html", "www/a.html"],
    private: repositories.flatMap((folder) => [`${folder}config`, folder + key]).sort(),
  });
});

testWithoutSite("a new state of Terraform is private, under any name", async (owner) => {
  const requests = [
    { method: "POST", target: "/a.tfstate", headers: json, body: "{}" },
    { method: "POST", target: "/b/locked?ID=1", headers: json, body: "{}" },
    { method: "POST", target: "/b/summed", headers: { ...json, "Content-MD5": "x" }, body: "{}" },
    { method: "PUT", target: "/b/written", body: state },
    { method: "POST", target: "/b/data.json", headers: json, body: '{"version":4}' },
    { method: "PUT", target: "/b/config", body: "of a site" },
  ];
  for (const request of requests) assertEquals(await owner.send(request), 201);
  await s3Of(owner)({ method: "PUT", target: "/b/s3", body: state });
  await owner.assertFiles({
    public: ["b/config", "b/data.json"],
    private: ["a.tfstate", "b/locked", "b/s3", "b/summed", "b/written"],
  });
});

testWithoutSite("existing data of programs stays public, and ring status warns", async (owner) => {
  owner.save({ "old/a.tfstate": "{}", [`old/backups/${key}`]: "key", "old/backups/config": "" });
  await owner.run("put ~/old/ --all");
  await owner.send({ method: "POST", target: "/a.tfstate?ID=1", headers: json, body: state });
  await owner.send({ method: "PUT", target: `/backups/${key}`, body: "another" });
  await owner.assertFiles({ public: ["a.tfstate", "backups/config", `backups/${key}`] });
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
