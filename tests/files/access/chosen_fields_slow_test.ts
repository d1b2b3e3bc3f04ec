/** Visitors and keys get chosen fields, so they learn no private names from the files that they may read. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { chooseStatus } from "../../../lib/files/access/chosen_fields.ts";
import { factOf } from "../../../lib/protocol/records/facts.ts";
import { hasPublicHost } from "../../../lib/runtime/public_hosts.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";

function urlOf(owner: Owner, path: string): string {
  return `${owner.ring.server().web}_ring/${path}`;
}

/** Reads a stream of events until it has this text. */
async function readUntil({ body }: Response, last: string): Promise<string> {
  let text = "";
  for await (const part of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    if ((text += part).includes(last)) break;
  }
  return text;
}

testWithoutSite("a move shows no private folder to a key or a visitor", async (owner) => {
  await owner.mark("Documents/");
  for (const name of ["Documents/Divorce/a.txt", "scan.txt", "work/open.txt"]) {
    await owner.send({ method: "PUT", target: `/${name}`, body: name.slice(-5) });
  }
  const password = await owner.addKey({ name: "ada", read: [], write: ["work/"] });
  const headers = { Authorization: `Bearer ${password}` };
  const streams = [await fetch(urlOf(owner, "events")), await fetch(urlOf(owner, "events"), { headers })];
  const context = owner.context();
  owner.logIn(password);
  const asKey = owner.context();
  const { next } = await asKey.ask((client) => client.watch("work/", ""));
  owner.logIn();
  await moveFiles(context, { from: "Documents/Divorce/a.txt", to: "work/a.txt" });
  await moveFiles(context, { from: "scan.txt", to: "Documents/Clinic/scan.txt" });
  await owner.send({ method: "PUT", target: "/work/last.txt", body: "last" });
  const seen = [
    ...await Promise.all(streams.map((stream) => readUntil(stream, "last.txt"))),
    await (await fetch(urlOf(owner, "versions.json?name=work/a.txt"), { headers })).text(),
    ...await asKey.ask(async (client) =>
      [
        await Array.fromAsync(client.list("work/")),
        await Array.fromAsync(client.versions("work/a.txt")),
        await client.watch("work/", next),
      ].map((answer) => JSON.stringify(answer))
    ),
  ];
  for (const text of seen) {
    assertStringIncludes(text, "work/");
    assert(!text.includes("Documents"), text);
  }
  assertStringIncludes(seen[2] ?? "", "move …");
  const [moved] = await asKey.ask((client) => Array.fromAsync(client.versions("work/a.txt")));
  assertEquals(factOf(moved ?? {}, "kind"), { type: "move" });
  assertStringIncludes((await owner.run("versions work/a.txt")).output, "Documents/Divorce/");
});

testWithoutSite("a status has only the mounted folders that its client may see", async (owner) => {
  const status = { ...await owner.context().status(), mounts: ["films/", "tax/"], later: "secret" };
  const chosen = chooseStatus(status, (folder) => folder === "films/");
  assertEquals([chosen.mounts, "later" in chosen, chosen.undoBytes], [["films/"], false, status.undoBytes]);
});

testWithoutSite("with a public address, a private source address gets no names", async (owner) => {
  const statusOf = async (headers = {}) => {
    const { status, body } = await fetch(urlOf(owner, "files.json"), { headers });
    await body?.cancel();
    return status;
  };
  assertEquals(await statusOf(), 401);
  assertEquals(await statusOf({ Authorization: `Bearer ${owner.secret?.reveal()}` }), 200);
}, { web: { siteUrl: "https://example.org/" } });

Deno.test("a host is public unless its address or its name is a local one", () => {
  const hosts = "203.0.113.7 [2001:db8::1] a.example 10.0.0.1 [fd00::1] nas nas.local".split(" ");
  assertEquals(hosts.filter((host) => hasPublicHost(`http://${host}:8043/`)), hosts.slice(0, 3));
});
