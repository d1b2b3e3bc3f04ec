/** A club's site has a password for `members/`. Of twenty harmless things that it does, seven need `! Basic-Auth`. */
import { assertEquals } from "@std/assert";
import { Owner, testAsOwner } from "../../cli/owner.ts";
import { useTerminal } from "../../cli/terminal.ts";
import { ip, Ring } from "../ring.ts";
import { atPage, statusesOf } from "./site_ring.ts";

/** Changes of the local site, which is then deployed; a command; or anything else. */
type Step = Readonly<Record<string, string | undefined>> | string | ((owner: Owner) => Promise<number | void>);

const ruleFor = (path: string, login = "club:oars") => `${path}\n  Basic-Auth: ${login}\n`;
const rule = ruleFor("/members/*");
const gone = undefined;
const site = {
  "_headers": rule,
  "index.html": "start",
  "logo.svg": "logo",
  "form.pdf": "form",
  "members/index.html": "members",
  "members/team.jpg": "team",
  "members/minutes.pdf": "minutes",
  "members/lib/app.js": "script",
};

/** Each action with its steps, and the statuses that a stranger gets afterwards. */
const actions: readonly (readonly [string, readonly Step[], Readonly<Record<string, number>>])[] = [
  ["uses the public logo for members", [{ "members/logo.svg": "logo" }], { "/logo.svg": 200 }],
  ["has a new PDF in both parts", [{ "a.pdf": "new", "members/a.pdf": "new" }], { "/a.pdf": 200 }],
  ["has an empty file in both parts", [{ "none": "", "members/none": "" }], { "/none": 200 }],
  ["gets a new theme", [{ "index.html": "start 2", "members/index.html": "2", "a.css": "" }], { "/a.css": 200 }],
  ["gets a new password", [{ "_headers": ruleFor("/members/*", "club:sculls") }], {}],
  ["takes a deploy back", [{ "members/team.jpg": gone, "logo.svg": gone }, "undo"], { "/logo.svg": 200 }],
  [
    "moves all pictures",
    [{ "logo.svg": gone, "img/logo.svg": "logo", "members/team.jpg": gone, "members/img/team.jpg": "team" }],
    { "/img/logo.svg": 200 },
  ],
  [
    "renames the folder with its rule",
    [{ "members": gone, "club/index.html": "members", "_headers": ruleFor("/club/*") }],
    { "/club/": 401, "/members/": 404 },
  ],
  [
    "replaces its generator",
    [{ "members": gone, "members/start/index.html": "2", "index.html": "start 2", "assets/a.css": "a" }],
    { "/assets/a.css": 200 },
  ],
  [
    "restores a backup into the same ring and a new one",
    ["backup ~/backup/", "delete www/ --yes", "restore / --from ~/backup/", restoreElsewhere],
    { "/logo.svg": 200 },
  ],
  [
    "opens minutes in place",
    [{ "_headers": `${rule}/members/minutes.pdf\n  ! Basic-Auth\n` }],
    { "/members/minutes.pdf": 200 },
  ],
  ["makes a members' page public", [{ "members/index.html": gone, "about.html": "members 2" }], { "/about": 200 }],
  ["uses a members' photo in an article", [{ "news/team.jpg": "team" }], { "/news/team.jpg": 200 }],
  ["archives minutes", [{ "members/minutes.pdf": gone, "archive/a.pdf": "minutes" }], { "/archive/a.pdf": 200 }],
  [
    "publishes a reviewed draft",
    [
      { "_headers": rule + ruleFor("/drafts/*"), "drafts/a.html": "draft", "drafts/a.jpg": "boat" },
      // Without that line, this looks like a folder that was renamed without its rule.
      { "drafts": gone, "news/a.html": "article", "news/a.jpg": "boat", "news/_headers": "/*\n  ! Basic-Auth\n" },
    ],
    { "/news/a.jpg": 200 },
  ],
  ["launches", [{ "_headers": rule + ruleFor("/*") }, { "_headers": rule }], { "/": 200 }],
  [
    "brings a form back under a new name",
    [{ "form.pdf": gone, "members/form.pdf": "form" }, { "join.pdf": "form" }],
    { "/join.pdf": 200 },
  ],
  ["moves a script out", [{ "members/lib": gone, "js/app.js": "script" }], { "/js/app.js": 200 }],
  ["empties the area for the winter", [{ "members": gone, "winter.html": "closed" }], { "/winter": 200 }],
  [
    "uploads a PDF to both parts, members first",
    ["members", "news"].map((folder) => async (owner) =>
      (await atPage(owner, `PUT /www/${folder}/a.pdf`, { body: "new" })).status < 300 ? 0 : 1
    ),
    { "/news/a.pdf": 200 },
  ],
];

async function restoreElsewhere({ home, secret }: Owner): Promise<void> {
  await using ring = await Ring.start({ server: { ...(secret && { secret }), web: { ip, port: 0, site: "www/" } } });
  const owner = new Owner(ring, home, secret);
  assertEquals((await owner.run("restore / --from ~/backup/")).exitCode, 0);
  assertEquals(await statusesOf(owner, "/logo.svg", "/members/team.jpg"), [200, 401]);
}

/** Takes a step, and returns its exit code. */
async function take(owner: Owner, step: Step): Promise<number> {
  if (typeof step === "function") return await step(owner).then((code) => code ?? 0);
  if (typeof step === "string") return (await owner.run(step)).exitCode;
  for (const [name, text] of Object.entries(step)) owner.save({ [`site/${name}`]: text });
  return await take(owner, "sync ~/site/");
}

/** The actions that look like a slip, and the path for which the club writes `! Basic-Auth`. */
const consents: Readonly<Record<string, string>> = {
  "makes a members' page public": "/about",
  "uses a members' photo in an article": "/news/*",
  "archives minutes": "/archive/*",
  "launches": "/*",
  "brings a form back under a new name": "/join.pdf",
  "empties the area for the winter": "/winter",
  "uploads a PDF to both parts, members first": "/news/*",
};

for (const [action, steps, statuses] of actions) {
  const path = consents[action];
  testAsOwner(`a club that ${action} ${path ? "has to consent" : "is neither refused nor asked"}`, async (owner) => {
    using terminal = useTerminal(false);
    for (const step of [site, ...steps]) {
      const isRefused = path !== undefined && step === steps.at(-1);
      assertEquals(await take(owner, step), isRefused ? 1 : 0);
      if (!isRefused) continue;
      assertEquals(await take(owner, { "_headers": `${rule}${path}\n  ! Basic-Auth\n` }), 0);
      if (typeof step === "function") assertEquals(await take(owner, step), 0);
    }
    const expected = { "/members/": 401, ...statuses };
    assertEquals(await statusesOf(owner, ...Object.keys(expected)), Object.values(expected));
    assertEquals(terminal.questions, []);
  });
}
