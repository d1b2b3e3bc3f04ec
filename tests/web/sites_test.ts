/** The sites of one server, from the ring's records and its flags. */
import { assertEquals } from "@std/assert";
import { decodeSites, filesOfSettings, siteFiles } from "../../lib/protocol/internal_files/sites.ts";
import { Sites } from "../../lib/web/sites.ts";
import type { WebOptions } from "../../lib/web/web_options.ts";

const [name, self] = ["shop.test", "a".repeat(32)];
const flagged = { domains: [{ name, folder: "old/" }] };

function sitesOf(flags: WebOptions, records: Readonly<Record<string, unknown>>, { declines = false } = {}): Sites {
  const texts = Object.entries(records).map(([file, fields]) => [file, JSON.stringify(fields)] as const);
  return new Sites(flags, { records: decodeSites(new Map(texts)), self, declines });
}

function recordsOf(folder: string, settings: object): Record<string, unknown> {
  return Object.fromEntries(filesOfSettings(folder, settings).map(({ file, fields }) => [file, fields]));
}

const names: readonly (readonly [string, WebOptions, record: unknown, ReturnType<Sites["at"]>])[] = [
  ["a record wins over a flag", flagged, { folder: "shop/" }, { name, folder: "shop/" }],
  ["a flag counts without a record", flagged, undefined, { name, folder: "old/" }],
  ["a removed name is refused, despite its flag", flagged, {}, "refused"],
  ["a name that the ring has never had is unknown", {}, undefined, undefined],
  ["a name redirects", {}, { redirect: "a.test" }, { name, folder: "", redirect: "a.test" }],
  ["a damaged record leaves the flag", flagged, { folder: 7 }, { name, folder: "old/" }],
  ["a damaged record without a flag is refused", {}, "text", "refused"],
  ["a copied name is unknown at a server that had no --domain", {}, { folder: "shop/", notAt: [self] }, undefined],
  ["that server gets it with a --domain", flagged, { folder: "shop/", notAt: [self] }, { name, folder: "shop/" }],
  ["the other servers get it", {}, { folder: "", notAt: ["b".repeat(32)] }, { name, folder: "" }],
];

for (const [title, flags, record, expected] of names) {
  Deno.test(`among the sites, ${title}`, () => {
    const sites = sitesOf(flags, record === undefined ? {} : { [siteFiles.names + name]: record });
    assertEquals([sites.at(name), sites.domains], [expected, typeof expected === "object" ? [expected] : []]);
  });
}

Deno.test("a server with --no-domain refuses the names of the ring", () => {
  const sites = sitesOf({}, { [siteFiles.names + name]: { folder: "shop/" } }, { declines: true });
  assertEquals([sites.at(name), sites.domains], ["refused", []]);
});

Deno.test("a file belongs to the innermost folder with a domain", () => {
  const sites = new Sites({ domains: ["", "a/", "a/b/"].map((folder, index) => ({ name: `${index}.test`, folder })) });
  const files = ["x", "a", "a/x", "a/b", "a/b/c/x", "ab/x"];
  assertEquals(files.map((file) => sites.folderOf(file)), ["", "", "a/", "a/", "a/b/", ""]);
});

Deno.test("a stored setting wins over a flag for its own folder, but takes no listing away", () => {
  const usual = { spa: false, cleanUrls: true, cacheControl: undefined, listing: false, cors: undefined };
  const changed = { spa: true, cleanUrls: false, cacheControl: "max-age=5", listing: true };
  const ended = { ...usual, cacheControl: "", cors: "" };
  const cases = [
    [{}, {}, usual],
    [{ ...changed, cors: "*" }, {}, { ...usual, ...changed }],
    [{}, { ...changed, cors: "*" }, { ...changed, cors: "*" }],
    [changed, ended, { ...usual, listing: true }],
    [changed, { spa: "damaged" }, { ...usual, ...changed }],
  ] as const;
  for (const [flags, stored, expected] of cases) {
    const ofFlags = new Sites(flags).settingsOf("", "www/");
    const ofShop = sitesOf(flags, recordsOf("shop/", stored));
    assertEquals([ofShop.settingsOf("shop/", "www/"), ofShop.settingsOf("", "www/")], [expected, ofFlags]);
    const ofSite = sitesOf(flags, recordsOf("", stored));
    assertEquals(["", "www/", "shop/"].map((one) => ofSite.settingsOf(one, "www/")), [expected, expected, ofFlags]);
  }
});
