/** The plan of `ring site www/`, and what it tells the owner. */
import { assertEquals, assertMatch } from "@std/assert";
import { SiteHeaders } from "../../../lib/files/site/site_headers.ts";
import { listedFilesMax } from "../../../lib/protocol/change_list.ts";
import { markerNameOf } from "../../../lib/protocol/internal_files/marker.ts";
import { placeOf } from "../../../lib/protocol/internal_files/names.ts";
import { siteNameOf } from "../../../lib/protocol/internal_files/privacy.ts";
import { type Facts, factsOf, withFacts } from "../../../lib/protocol/records/facts.ts";
import type { Visitors } from "../../../lib/protocol/requests.ts";
import { emptySha256, type FileRecord } from "../../../lib/ring/file_record.ts";
import { describeNeeds } from "../../../lib/sync/access/site_move/site_advice.ts";
import { linesOfPlan, planSite, planWayBack, type RingSurvey } from "../../../lib/sync/access/site_move/site_plan.ts";
import { linesOf, type Step } from "../../../lib/sync/send/step.ts";

/** A ring. In `files`, `-` before a name means that nobody reads it, and `+` that a password opens it. */
interface Given extends Partial<Pick<RingSurvey, "privacy" | "mounts" | "keys">> {
  readonly files: string;
  /** The facts of files, and of the markers of folders. */
  readonly facts?: Readonly<Record<string, Facts>>;
  /** The path with a password in the `_headers` of each folder. */
  readonly passwords?: Readonly<Record<string, string>>;
  readonly domains?: readonly string[];
  readonly mirrors?: readonly string[];
}

function surveyOf({ files, facts = {}, passwords = {}, domains = [], mirrors = [], ...rest }: Given): RingSurvey {
  const recordOf = (name: string, given: Facts = {}): FileRecord => {
    const more = withFacts(undefined, given);
    return { name, stamp: `stamp of ${name}`, sha256: emptySha256, size: 0, contentType: "", more };
  };
  const signs: Readonly<Record<string, Visitors>> = { "-": "nobody", "+": "password" };
  return {
    privacy: {},
    mounts: [],
    formerSites: [],
    keys: [],
    ...rest,
    files: files.split(" ").filter(Boolean).map((word) => {
      const name = word.replace(/^[-+]/, "");
      return { name, record: recordOf(name, facts[name]), visitors: signs[word.charAt(0)] ?? "everybody" };
    }),
    markers: Object.keys(facts).filter((name) => name.endsWith("/")).map((folder) =>
      recordOf(markerNameOf(folder), facts[folder])
    ),
    headers: new Map(
      Object.entries(passwords).map(([folder, path]) => [folder, new SiteHeaders(`${path}\n  Basic-Auth: ada:x\n`)]),
    ),
    domains: domains.map((folder) => ({ url: "https://example.org/", folder })),
    mirrors: mirrors.map((folder) => ({ folder, machine: "laptop", path: "/home/ada" })),
  };
}

const [closed, object, deployed] = [{ acl: "private" }, { etag: "1" }, { putBy: "sync", deployDepth: 0 }] as const;
const link = (place: string) => [{ name: "Eve", isLink: true as const, places: [place] }];
const resticKey = `keys/${"0".repeat(64)}`;

const plans: readonly [string, Given, { moved?: string; copied?: string; empty?: string; published?: string }][] = [
  ["an empty ring needs nothing", { files: "" }, {}],
  [
    "a folder that stays keeps its password from the top",
    { files: "-_headers +b/s/a", facts: { "b/s/a": object }, passwords: { "": "/b/s/*" } },
    { moved: "_headers", published: "b/" },
  ],
  ["only public files move", { files: "a d/b -d/c -e" }, { moved: "a d/b" }],
  ["pages move with their password", { files: "-_headers +m/a -_headers.gz", passwords: { "": "/m/*" } }, {
    moved: "_headers m/a",
  }],
  [
    "a private folder that a password opens moves with its rule",
    { files: "-m/_headers +m/a", passwords: { "m/": "/*" }, facts: { "m/": closed } },
    { moved: "m/_headers m/a" },
  ],
  [
    "the rule of a private folder stays with it",
    { files: "-p/_headers -p/a", passwords: { "p/": "/other" }, facts: { "p/": closed } },
    {},
  ],
  [
    "the published places of a private ring move",
    { files: "a -b d/c -e/f", privacy: { isPrivate: true, published: ["a", "d/"] } },
    { moved: "a d/c" },
  ],
  ["public files in www/ keep their address", { files: "a www/a" }, { moved: "a www/a" }],
  ["a public file may have the name of the folder", { files: "www" }, { moved: "www" }],
  ["a public file leaves its private folder", { files: "p/a -p/b", facts: { "p/": closed } }, { moved: "p/a" }],
  ["only public empty folders move", { files: "", facts: { "d/e/": {}, "p/": closed, "p/e/": {} } }, { empty: "d/e/" }],
  ["a public bucket stays", { files: "b/a b/c", facts: { "b/a": object } }, { published: "b/" }],
  ["an empty public bucket stays", { files: "", facts: { "b/": { acl: "public-read", claimed: true } } }, {
    published: "b/",
  }],
  ["a private bucket is not published", { files: "-b/a", facts: { "b/a": object, "b/": closed } }, {}],
  [
    "a bucket keeps a password of its own",
    { files: "-b/_headers +b/a", facts: { "b/a": object }, passwords: { "b/": "/*" } },
    { published: "b/" },
  ],
  [
    "public mounts stay",
    { files: "m/a -m/_headers", mounts: ["m/", "p/"], facts: { "p/": closed, "m/_headers": { mounted: true } } },
    { published: "m/" },
  ],
  ["the folder of a domain stays, with its top folder", { files: "a s/b/c s/d", domains: ["s/b/"] }, {
    moved: "a",
    published: "s/",
  }],
  ["nothing moves if a domain shows www/", { files: "www/a d/b -c", domains: ["www/"] }, { published: "d/" }],
  ["a public mirror stays", { files: "n/a", mirrors: ["n/"] }, { published: "n/" }],
  ["a mirror that is not listed stays", { files: "n/a", facts: { "n/a": { putBy: "mirror" } } }, { published: "n/" }],
  [
    "a mirror of the whole ring keeps no folder",
    { files: "n/a", mirrors: [""], facts: { "n/a": { putBy: "mirror" } } },
    {
      moved: "n/a",
    },
  ],
  ["a private mirror keeps its public file", { files: "n/a -n/b", mirrors: ["n/"], facts: { "n/": closed } }, {
    copied: "n/a",
  }],
  ["a public album stays", { files: "p/t/a", keys: link("p/t/") }, { published: "p/" }],
  ["a partly private album keeps its files", { files: "p/t/a -p/t/b p/c", keys: link("p/t/") }, {
    moved: "p/c",
    copied: "p/t/a",
  }],
  ["a link keeps no part of the site back", { files: "d/a", keys: link("d/"), facts: { "d/a": deployed } }, {
    moved: "d/a",
  }],
];

for (const [name, given, expected] of plans) {
  Deno.test(`plan: ${name}`, () => {
    const { moved, copied, emptyFolders, published, obstacles } = planSite(surveyOf(given), "www/");
    assertEquals(obstacles, []);
    assertEquals({
      moved: moved.map(({ name }) => name).join(" "),
      copied: copied.map(({ name }) => name).join(" "),
      empty: emptyFolders.join(" "),
      published: published.map(({ folder }) => folder).join(" "),
    }, { moved: "", copied: "", empty: "", published: "", ...expected });
  });
}

const refusals: readonly [string, Given, RegExp][] = [
  [
    "a private file in www/",
    { files: "-www/a" },
    /will read "www\/", but this is private: "www\/a".*`ring public www\/a`/,
  ],
  ["a private file in the www/ of a domain", { files: "-www/a", domains: ["www/"] }, /`ring public www\/a`/],
  ["an empty private folder in www/", { files: "", facts: { "www/p/": closed } }, /`ring public www\/p\/`/],
  ["a private file with the name www", { files: "-www" }, /There is a file "www"/],
  ["a bucket with the name www", { files: "www/a", facts: { "www/a": object } }, /of a bucket.*another folder/],
  ["a mirror in www/", { files: "", mirrors: ["www/n/"] }, /"www\/n\/" is the folder of a mirror/],
  ["a public repository", { files: `r/config r/${resticKey}` }, /restic.*`ring private r\/`/],
  [
    "a public repository at the top",
    { files: `config ${resticKey}` },
    /private config data\/ index\/ keys\/ locks\/ snap/,
  ],
  ["a public state with any name", { files: "t/a", facts: { "t/a": { putBy: "program" } } }, /`ring private t\/a`/],
  ["a public state", { files: "t/a.tfstate" }, /`ring private t\/a.tfstate`/],
  ["a bucket with a private object", { files: "b/a -b/c", facts: { "b/a": object } }, /public b\/c`.*private b\/`/],
  ["a private bucket with public objects", { files: "b/a", facts: { "b/a": object, "b/": closed } }, /public b\/`/],
  ["a domain's folder beside a private file", { files: "s/b/c -s/d", domains: ["s/b/"] }, /"s\/" stays for a domain/],
  [
    "a domain's folder in an unpublished one",
    { files: "s/b/c", domains: ["s/b/"], privacy: { isPrivate: true, published: ["s/b/"] } },
    /`ring public s\/`/,
  ],
  [
    "a public mirror with a private folder",
    { files: "n/a", mirrors: ["n/"], facts: { "n/p/": closed } },
    /for a mirror/,
  ],
  [
    "a password at the top for the www/ of a domain",
    { files: "-_headers +www/a", domains: ["www/"], passwords: { "": "/www/*" } },
    /other passwords: "www\/a". "www\/_headers" takes/,
  ],
  ["a public file beside the www/ of a domain", { files: "a www/b", domains: ["www/"] }, /`ring private a`/],
  ["two folders for one address", { files: "d/a www/d/b", domains: ["www/"] }, /"d\/" and "www\/d\/"/],
  ["private redirects", { files: "a -_redirects" }, /`ring public _redirects`/],
  [
    "a key that would get past a password",
    { files: "-_headers +a", passwords: { "": "/a" }, keys: [{ name: "ci", places: ["www/"] }] },
    /`ring key remove ci`/,
  ],
  ["a name that gets too long", { files: `${"d/".repeat(511)}a` }, /too long/],
  [
    "more files than one change has",
    { files: Array.from({ length: listedFilesMax / 2 }, (_, index) => index).join(" ") },
    /fewer than 50,000 files/,
  ],
];

for (const [name, given, expected] of refusals) {
  Deno.test(`the plan refuses ${name}`, () => {
    const { obstacles } = planSite(surveyOf(given), "www/");
    assertEquals(obstacles.length, 1, obstacles.join("\n"));
    assertMatch(obstacles.join(), expected);
  });
}

Deno.test("a file takes the name of one that moves on, and its deploy gets one folder deeper", () => {
  const lines = linesOfPlan(planSite(surveyOf({ files: "a www/a", facts: { a: deployed } }), "www/"));
  assertEquals(lines.filter(({ name }) => !name.startsWith("_ring/")).map((line) => [line.name, line.replaces]), [
    ["www/a", "stamp of www/a"],
    ["www/www/a", ""],
    ["a", "stamp of a"],
  ]);
  assertEquals(factsOf(lines[0] ?? {}), { putBy: "sync", deployDepth: 1 });
});

Deno.test("the owner learns which programs, deploys, keys, links and mirrors need a change", () => {
  const survey = surveyOf({
    files: `a d/b -r/${resticKey} -p/c`,
    facts: { "d/b": { putBy: "sync", deployDepth: 1 } },
    mirrors: ["", "p/"],
    keys: [...link("d/"), { name: "ci", places: [""] }, { name: "doc", places: ["d/"] }, { name: "p", places: ["p/"] }],
  });
  const needs = [...describeNeeds(planSite(survey, "www/"), { survey, status: { members: [] } })];
  const expected = [
    /web UI gets a port of its own/,
    /^WebDAV, restic/,
    /^People with a key/,
    /use these: "r\/"/,
    /`ring sync --to d\/` becomes `--to www\/d\/`/,
    /No deploy has uploaded 1 file.*: "a"/,
    /link "Eve".*new one for www\/d\//,
    /`ring key add ci --write www\/`/,
    /key "doc".*with www\/d\//,
    /mirror "\/home\/ada" on laptop follows/,
  ];
  assertEquals(needs.length, expected.length, needs.join("\n"));
  for (const [index, pattern] of expected.entries()) assertMatch(needs[index] ?? "", pattern);
});

Deno.test("the way back closes what is not published, and opens the marks in published folders", () => {
  const facts = { "www/a": closed, "www/d/": closed, "b": closed, "e/": {}, "p/q/a": { acl: "public-read" } } as const;
  const { files, markers } = surveyOf({ files: "www/a www/d/a a b p/q/a media/a", facts });
  const privacy = { isPrivate: true, site: "www/", published: ["www/", "media/"] } as const;
  const { closing, ending } = planWayBack({
    privacy,
    files: files.map(({ record }) => record),
    markers,
    mounts: ["m/"],
  });
  const marks = (steps: readonly Step[]) =>
    steps.flatMap((step) => linesOf(step)).map((line) => `${placeOf(line.name)} ${factsOf(line).acl}`);
  assertEquals(marks(closing), ["p/ private", "e/ private", "m/ private", "a private", "p/q/a private"]);
  assertEquals(marks(ending.slice(0, -1)), ["www/a public-read", "www/d/ public-read"]);
  assertEquals(ending.at(-1), { type: "delete", name: siteNameOf("www/") });
});
