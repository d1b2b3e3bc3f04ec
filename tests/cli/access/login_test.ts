/** The link of `ring login`. */
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { pageAddress } from "../../../lib/protocol/wire/entrances.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { replaceMethod } from "../../server/double.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const web = "https://10.0.0.1/";
const id = "a".repeat(32);
const member = { id, incarnation: 1, status: "alive", address: "10.0.0.1:4043", position: "0" } as const;
const members = [{ ...member, web }];

Deno.test("the link of a site with a domain names the domain, which its certificate knows", () => {
  const sites = [{ url: "https://10.0.0.1/", folder: "" }, { url: "https://a.org/", folder: "a/" }];
  assertEquals(pageAddress({ id, members, sites }), "https://a.org/");
  assertEquals(pageAddress({ id, members, sites: sites.slice(0, 1) }), web);
  // The files have a port of their own, where the page is not.
  const others = [{ url: "https://a.org:8443/", folder: "" }];
  assertEquals(pageAddress({ id, members, sites: others }), web);
  assertEquals(pageAddress({ id, members: [] }), undefined);
});

testAsOwner("a terminal shows no QR code for a loopback address, which a phone cannot open", async (owner) => {
  let printed = "";
  using _terminal = replaceMethod(Deno.stdout, "isTerminal", () => () => true);
  using _stdout = replaceMethod(Deno.stdout, "writeSync", () => (bytes: Uint8Array) => {
    printed += new TextDecoder().decode(bytes);
    return bytes.length;
  });
  assertNotMatch((await owner.run("login")).output, /Scan/);
  assertMatch(printed, /^http:\/\/127\.\S+\n$/);
});

/** Runs `ring login --json` at a server whose web UI has this URL. */
async function logInAt(owner: Owner, { page, flags = "" }: { page: string; flags?: string }) {
  using _status = replaceMethod(RingClient.prototype, "status", (status) =>
    async function (this: RingClient) {
      return { ...await status.call(this), page };
    });
  return await owner.run(`login --json${flags}`);
}

testAsOwner("a link with plain HTTP for a public address needs --insecure", async (owner) => {
  for (const host of ["203.0.113.7", "[2001:db8::7]", "example.org"]) {
    const page = `http://${host}:4043/`;
    const { message } = await assertRejects(() => logInAt(owner, { page }), LocalError);
    assertStringIncludes(message, `--domain ${host.replace(/[[\]]/g, "")} --agree`);
    assertMatch(message, /IP address.*--insecure/);
    assertStringIncludes(`${(await logInAt(owner, { page, flags: " --insecure" })).json?.url}`, page);
  }
});

testAsOwner("a link with HTTPS, or for a private network, is printed without a word", async (owner) => {
  const addresses = ["127.0.0.1", "10.0.0.1", "192.168.1.2", "100.64.0.7", "[fd00::7]"];
  const names = ["nas", "nas.local", "nas.lan", "nas.fritz.box", "nas.tail1234.ts.net"];
  const plain = [...addresses, ...names].map((host) => `http://${host}:4043/`);
  for (const page of [...plain, "https://203.0.113.7:4043/", "https://example.org/"]) {
    const { json, output } = await logInAt(owner, { page });
    assertEquals([`${json?.url}`.startsWith(page), output], [true, ""]);
  }
});
