/** Which records the flags of a server write. */
import { assertEquals } from "@std/assert";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { decodeSites, siteFiles } from "../../../lib/protocol/internal_files/sites.ts";
import {
  findOverruled,
  planCommands,
  planCopies,
  type SiteFlags,
  siteFlagsOf,
  type SiteWrite,
} from "../../../lib/server/domains/site_flags.ts";
import type { ServerOptions } from "../../../lib/server/options.ts";

const [club, shop] = [{ name: "club.test", folder: "" }, { name: "shop.test", folder: "shop/" }];
const [authority, otherAuthority] = [{ directory: "https://ca.test/" }, { directory: "https://other.test/" }];
const none: SiteFlags = { domains: [], settings: {} };
const withClub: SiteFlags = { ...none, domains: [club], authority };
const withShop: SiteFlags = { ...withClub, domains: [club, shop] };

/** The records, by the rest of their names. */
type Records = Readonly<Record<string, object>>;

function recordsIn(writes: readonly SiteWrite[]): Records {
  return Object.fromEntries(writes.map(({ file, fields }) => [file.slice(internalNames.sites.length), fields]));
}

const starts: readonly (readonly [string, Partial<ServerOptions>, SiteFlags | undefined, SiteFlags])[] = [
  ["--listing and --cors stay with their server", { web: { listing: true, cors: "*" } }, none, none],
  [
    "an IP address stays with its server",
    { web: { domains: [{ name: "2001:db8::1", folder: "" }, club] }, authority: { ...authority, lookMs: 1 } },
    none,
    { ...withClub, pagePort: 8043 },
  ],
  [
    "the opposite of a flag is its default",
    { endedFlags: ["spa", "no-clean-urls", "cache-control", "listing"] },
    none,
    { ...none, settings: { spa: false, cleanUrls: true, cacheControl: "" } },
  ],
  ["--no-domain declines all names", { endedFlags: ["domain"] }, withClub, { ...none, declines: true }],
  ["--no-domain lasts", {}, { ...none, declines: true }, { ...none, declines: true }],
  ["in a service, it ends with its line", { hasAllFlags: true }, { ...none, declines: true }, none],
  ["--domain ends it", { web: { domains: [club] }, authority }, { ...none, declines: true }, {
    ...withClub,
    pagePort: 8043,
  }],
  ["a server that has run without this file is an older one", {}, undefined, { ...none, isOlder: true }],
  ["it stays an older one", {}, { ...none, isOlder: true }, { ...none, isOlder: true }],
];

for (const [name, options, last, expected] of starts) {
  Deno.test(`in the flags of a start, ${name}`, () => {
    assertEquals(siteFlagsOf({ ip: "127.0.0.1", ...options }, { last, hasRun: true, pagePort: 8043 }), expected);
  });
}

Deno.test("a record overrules only the flags that are unchanged, and differ from it", () => {
  const records = decodeSites(
    new Map([[siteFiles.names + shop.name, "{}"], [`${siteFiles.folders}%2F/spa`, '{"spa":true}'], [
      `${siteFiles.folders}%2F/cacheControl`,
      '{"cacheControl":"no-store"}',
    ]]),
  );
  const own = { ...withShop, settings: { spa: false, cleanUrls: false, cacheControl: "no-store" } };
  assertEquals(findOverruled(own, { last: own, records }), ["--domain shop.test", "--spa"]);
  assertEquals(findOverruled(own, { last: withClub, records }), []);
});

const commands: readonly (readonly [string, last: SiteFlags, own: SiteFlags, Records])[] = [
  ["unchanged flags", { ...withShop, settings: { spa: true } }, { ...withShop, settings: { spa: true } }, {}],
  ["missing flags", { ...withShop, settings: { spa: true }, ringHttpPort: 1 }, none, {}],
  ["a new name", withClub, withShop, { "names/shop.test": { folder: "shop/" } }],
  ["a new folder", withShop, { ...withShop, domains: [{ ...shop, folder: "" }] }, {
    "names/shop.test": { folder: "" },
  }],
  ["the first name, without its default authority", none, withClub, { "names/club.test": { folder: "" } }],
  ["another authority", withClub, { ...withClub, authority: otherAuthority }, { authority: otherAuthority }],
  ["a chosen port", withClub, { ...withClub, ringHttpPort: 9000 }, { "page-port": { port: 9000 } }],
  ["a port that has moved by itself", { ...withClub, pagePort: 8043 }, { ...withClub, pagePort: 8044 }, {}],
  [
    "a changed setting, for each site of the server",
    { ...withShop, settings: { spa: true, cleanUrls: false } },
    { ...withShop, settings: { spa: false, cleanUrls: false } },
    { "folders/%2F/spa": { spa: false }, "folders/%2Fshop%2F/spa": { spa: false } },
  ],
  [
    "one setting for the site folder, also by its name",
    { ...withClub, domains: [{ ...club, folder: "www/" }] },
    { ...withClub, domains: [{ ...club, folder: "www/" }], settings: { spa: true } },
    { "folders/%2F/spa": { spa: true } },
  ],
];

for (const [name, last, own, expected] of commands) {
  Deno.test(`a restart writes ${Object.keys(expected).length === 0 ? "nothing for " : ""}${name}`, () => {
    const writes = planCommands(own, { last, site: "www/" });
    assertEquals([recordsIn(writes), writes.some(({ isCopy }) => isCopy)], [expected, false]);
  });
}

const older = (flags: SiteFlags): SiteFlags => ({ ...flags, isOlder: true });
const withSpa = { ...none, settings: { spa: true } };
const copied = { authority, "names/club.test": { folder: "" } };

const copies: readonly (readonly [string, own: SiteFlags, other: SiteFlags, stored: Records, expected: Records])[] = [
  ["the names that all have", older(withClub), older(withClub), {}, copied],
  ["the names that a new server lacks", older(withClub), none, {}, copied],
  [
    "a name, but not for an older server without --domain",
    older(withClub),
    older(none),
    {},
    { ...copied, "names/club.test": { folder: "", notAt: ["other"] } },
  ],
  [
    "no name whose folders differ",
    older(withShop),
    older({ ...withShop, domains: [club, { ...shop, folder: "" }] }),
    {},
    copied,
  ],
  ["no name that was removed", withShop, none, { ...copied, "names/shop.test": {} }, {}],
  ["no name whose record is damaged", withClub, none, { authority, "names/club.test": { folder: 7 } }, {}],
  [
    "no authority that differs",
    older(withClub),
    older({ ...withClub, authority: otherAuthority }),
    {},
    { "names/club.test": { folder: "" } },
  ],
  ["no authority of an IP address", { ...none, authority }, none, {}, {}],
  ["a setting that all older servers have", older(withSpa), older(withSpa), {}, { "folders/%2F/spa": { spa: true } }],
  ["no setting that an older server lacks", older(withSpa), older(none), {}, {}],
  ["no setting that the ring has", withSpa, none, { "folders/%2F/spa": { spa: false } }, {}],
];

for (const [name, own, other, stored, expected] of copies) {
  Deno.test(`a server copies ${name}`, () => {
    const texts = Object.entries(stored).map(([file, fields]) => [internalNames.sites + file, JSON.stringify(fields)]);
    const records = decodeSites(new Map(texts as [string, string][]));
    const writes = planCopies(own, { servers: new Map([["own", own], ["other", other]]), records, site: "www/" });
    assertEquals([recordsIn(writes), writes.every(({ isCopy }) => isCopy)], [expected, true]);
  });
}
