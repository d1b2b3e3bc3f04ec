/** A server that lacks files, and does not know their names: no front end takes a part of a folder for all of it. */
import { assertEquals, assertMatch } from "@std/assert";
import { describeFailure } from "../../../lib/cli/failure.ts";
import { OwnState } from "../../../lib/server/backend/own_state.ts";
import { testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { atPage, fill, visit } from "../../server/access/site_ring.ts";
import { replaceMethod } from "../../server/double.ts";
import { s3Client } from "../../features/s3/s3_client.ts";

const browser = { "User-Agent": "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0" };
const lockInfo = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>';

/** The server may lack any file outside its site until the result is disposed of. */
function withUnknownNames(): Disposable {
  return replaceMethod(OwnState.prototype, "stateOf", () =>
    function (this: OwnState, name) {
      const isFile = this.lookStored(name)?.sha256 !== undefined && !this.lookStored(name)?.deleted;
      return isFile || `${name}/`.startsWith("www/") ? "here" : "unknown";
    });
}

testAsOwner("with unknown names, requests for whole folders and for missing files get 503", async (owner) => {
  await fill(owner, { "docs/a.txt": "a", "docs/b.txt": "b", "www/old/c.txt": "c" });
  using _ = withUnknownNames();
  for (
    const [line, request, status] of [
      ["LOCK /docs/none.txt", { body: lockInfo }, 503],
      ["DELETE /docs/", { headers: browser }, 503],
      ["DELETE /docs", { headers: browser }, 503],
      ["MOVE /docs/", { headers: { ...browser, Destination: "/new/" } }, 503],
      ["COPY /docs/", { headers: { ...browser, Destination: "/new/" } }, 503],
      ["MOVE /docs/none.txt", { headers: { Destination: "/new.txt" } }, 503],
      ["GET /_ring/zip?name=docs/", { headers: browser }, 503],
      ["GET /_ring/zip?name=docs/a.txt&name=docs/none.txt", { headers: browser }, 503],
      ["GET /_ring/zip?name=docs/a.txt&name=docs/b.txt", { headers: browser }, 200],
      ["GET /_ring/folder.json?name=docs/", { headers: browser }, 200],
      ["MOVE /docs/b.txt", { headers: { Destination: "/docs/c.txt" } }, 201],
      ["MOVE /www/old/", { headers: { Destination: "/www/new/" } }, 201],
      ["LOCK /docs/a.txt", { body: lockInfo }, 200],
    ] as const
  ) assertEquals((await atPage(owner, line, request)).status, status, line);
  assertEquals(await owner.names(), ["docs/a.txt", "docs/c.txt", "www/new/c.txt"]);
});

testAsOwner("with unknown names, DeleteObjects reports an error for each object that may exist", async (owner) => {
  await fill(owner, { "docs/a.txt": "a" });
  using _ = withUnknownNames();
  const s3 = s3Client(Number(new URL(owner.ring.server().web ?? "").port), { secretKey: owner.secret?.reveal() ?? "" });
  const body = "<Delete><Object><Key>a.txt</Key></Object><Object><Key>none.txt</Key></Object></Delete>";
  const { text } = await s3({ method: "POST", target: "/docs?delete", body });
  assertMatch(text, /<Deleted><Key>a.txt<.*<Error><Key>none.txt<\/Key><Code>ServiceUnavailable</);
});

testWithoutSite("with unknown names, the pages of --listing warn browsers, and refuse programs", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt --to docs/");
  using _ = withUnknownNames();
  const server = owner.ring.server();
  assertEquals((await visit(server, { target: "/docs/", headers: { "User-Agent": "lftp/4.9.2" } })).status, 503);
  assertMatch((await visit(server, { target: "/docs/", headers: browser })).text, /may be incomplete[^]*a\.txt/);
}, { web: { listing: true } });

testAsOwner("with unknown names, commands do not call a file missing, or a part a folder", async (owner) => {
  await fill(owner, { "docs/a.txt": "a", "old/b.txt": "b" });
  using _ = withUnknownNames();
  const kindOf = (line: string) => owner.run(line).catch((error) => describeFailure(error).kind);
  for (const line of ["get docs/none.txt", "get none/ -o ~/got", "move docs/ new/"]) {
    assertEquals(await kindOf(line), "unavailable", line);
  }
  assertEquals(await kindOf("get www/none.txt"), "notFound");
  const { output } = await owner.run("get docs/a.txt docs/none.txt none/ -o ~/got");
  assertMatch(output, /Cannot tell whether "none\/" exists[^]*Cannot tell whether "docs\/none.txt" exists/);
  assertEquals((await owner.run("move docs/a.txt docs/b.txt")).exitCode, 0);
  assertMatch((await owner.run("delete old/")).output, /may be incomplete/);
  assertEquals(await owner.names(), ["docs/b.txt"]);
});
