/** Requests as restic sends them. The program itself runs in tests/e2e/clients/restic_test.ts. */
import { assertEquals } from "@std/assert";
import { sha256Of } from "../../../lib/storage/body.ts";
import { programOf } from "../../../lib/web/http/request.ts";
import { testWithNet } from "../../support/permission.ts";
import { type OpenSite, openSite } from "../open_site.ts";

const headers = { "Accept": "application/vnd.x.restic.rest.v2" };
const pack = new TextEncoder().encode("a pack");
const id = sha256Of(pack);
const folder = id.slice(0, 2);

/** The status of a request of restic. */
async function ask(site: OpenSite, method: string, target: string, body?: Uint8Array | string): Promise<number> {
  const { status } = await site.ask({ method, target, headers, ...body !== undefined && { body } });
  return status;
}

async function listPacks(site: OpenSite): Promise<unknown> {
  return JSON.parse((await site.ask({ target: "/backup/data/", headers })).text);
}

testWithNet("restic's packs have the names that they have on a disk", async () => {
  await using site = await openSite();
  assertEquals(await ask(site, "POST", `/backup/data/${id}`, pack), 200);
  assertEquals(site.backend.look(`backup/data/${folder}/${id}`)?.size, pack.length);
  assertEquals(site.backend.look(`backup/data/${id}`), undefined);
  assertEquals(await listPacks(site), [{ name: id, size: pack.length }]);
  assertEquals(await ask(site, "HEAD", `/backup/data/${id}`), 200);
  assertEquals((await site.ask({ target: `/backup/data/${id}`, headers })).text, "a pack");
  assertEquals(await ask(site, "DELETE", `/backup/data/${id}`), 200);
  assertEquals(await listPacks(site), []);
  // The name has this meaning for restic only.
  await site.ask({ method: "PUT", target: `/backup/data/${id}`, body: pack });
  assertEquals(site.backend.look(`backup/data/${id}`)?.size, pack.length);
});

Deno.test("the request that creates a repository counts as restic's, although it does not say so", () => {
  const headers = { "user-agent": "Go-http-client/1.1" };
  assertEquals(programOf({ url: "/backup/?create=true", headers }), "restic");
  assertEquals(programOf({ url: "/backup/config", headers }), "Go-http-client");
});

testWithNet("packs that an older version has stored are found and deleted", async () => {
  await using site = await openSite({}, { [`data/${id}`]: pack });
  assertEquals((await site.ask({ target: `/data/${id}`, headers })).text, "a pack");
  assertEquals(await ask(site, "POST", `/data/${id}`, pack), 200);
  assertEquals(site.backend.look(`data/${folder}/${id}`), undefined);
  assertEquals(await ask(site, "DELETE", `/data/${id}`), 200);
  assertEquals(await ask(site, "HEAD", `/data/${id}`), 404);
});

for (const isAppendOnly of [false, true]) {
  const where = isAppendOnly ? " with --append-only" : "";
  testWithNet(`one of two clients creates a repository${where}`, async () => {
    await using site = await openSite({ isAppendOnly });
    // Sets the clock of the stamps: an old reservation would count as abandoned.
    site.backend.delete("other", { at: Date.now() });
    const created = await Promise.all([1, 2].map(() => ask(site, "POST", "/backup/?create=true")));
    assertEquals(created.sort(), [200, 409]);
    // restic asks for it again, before it sends it.
    assertEquals(await ask(site, "HEAD", "/backup/config"), 404);
    assertEquals(await ask(site, "GET", "/backup/config"), 404);
    assertEquals(await ask(site, "POST", "/backup/config", "mine"), 200);
    assertEquals(await ask(site, "POST", "/backup/config", "another"), 412);
    assertEquals(await ask(site, "POST", "/backup/?create=true"), 409);
    assertEquals((await site.ask({ target: "/backup/config", headers })).text, "mine");
  });
}

testWithNet("a repository can be created after a client has given up", async () => {
  // The fake backend puts its files in 2023.
  await using site = await openSite({}, { "config": "" });
  assertEquals(await ask(site, "POST", "/?create=true"), 200);
  assertEquals(await ask(site, "POST", "/config", "mine"), 200);
});

testWithNet("a configuration is stored without a request to create its folder", async () => {
  await using site = await openSite();
  assertEquals(await ask(site, "POST", "/config", "mine"), 200);
});
