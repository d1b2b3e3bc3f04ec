/** The link of `ring login`. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { pageAddress } from "../../../lib/protocol/wire/entrances.ts";
import { replaceMethod } from "../../server/double.ts";
import { testAsOwner } from "../owner.ts";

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
