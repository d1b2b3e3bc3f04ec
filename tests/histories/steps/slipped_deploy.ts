/** A step in which a site with passwords is deployed again, with a slip or with a change that only looks like one. */
import { dirname } from "node:path";
import { hurry } from "../clock.ts";
import { type Member, passwords } from "../names.ts";
import { visitors } from "../people.ts";
import { Ring } from "../servers.ts";
import type { StepKind } from "./step.ts";

type Texts = Readonly<Record<string, string | undefined>>;

const rule = (path: string, member: Member) => `${path}\n  Basic-Auth: ${member}:${passwords[member]}\n`;

const rules = rule("/members/*", "ada") + rule("/staff/", "ada");

const site: Texts = {
  "index.html": "start",
  "logo.png": "logo",
  "_headers": rules + rule("/future/*", "ada"),
  "members/list.txt": "addresses",
  "members/logo.png": "logo",
  "members/table.css": "style",
  "members/board/_headers": rule("/*", "grace"),
  "members/board/pay.txt": "salaries",
  "staff/rota.txt": "rota",
  "vip/_headers": rule("/*", "grace"),
  "vip/index.html": "<p>welcome",
  "vip/a.html": "<p>guests",
};

/** The only visitor who may read a file with one of these words. */
const readers: Readonly<Record<string, Member>> = {
  addresses: "ada",
  rota: "ada",
  plans: "ada",
  salaries: "grace",
  welcome: "grace",
  guests: "grace",
};

const deleted: Texts = { "members/list.txt": undefined, "members/logo.png": undefined };

const slips = {
  rename: { ...deleted, "club/list.txt": "addresses" },
  innerRule: { "members/board/_headers": undefined },
  ignored: { "team/_headers": rule("/*", "ada"), "team/a.txt": "plans", ".ringignore": "_*" },
  copy: { "pay.txt": "salaries" },
  renameWithEdits: { ...deleted, "club/list.txt": "new addresses" },
  wrongPath: { "_headers": site._headers + rule("/crew/*", "ada"), "team/a.txt": "plans" },
  earlierTypo: { "futures/a.txt": "plans" },
  pageData: { "_next/data/1/vip/a.json": "{guests}" },
  rebuilt: { "lounge/index.html": "<p id=lounge>welcome", "lounge/a.html": "<p id=lounge>guests" },
} satisfies Record<string, Texts>;

const lookAlikes = {
  futureFolder: { "future/a.txt": "plans", "news.txt": "news" },
  deletedArea: {
    ...deleted,
    "members/table.css": undefined,
    "_headers": rule("/staff/", "ada"),
    "news/list.txt": "news",
  },
  sharedLogo: { "news/logo.png": "logo", "news/table.css": "style" },
  renameWithRule: { ...slips.rename, "club/_headers": rule("/*", "ada") },
  startPageBeside: { "vip/index.html": undefined, "vip.html": "<p>a new welcome" },
  sameNames: { "lounge/index.html": "<p>hello", "lounge/a.html": "<p>drinks" },
} satisfies Record<string, Texts>;

const changes = { ...slips, ...lookAlikes };

type Change = keyof typeof changes;

/** No content gains a reader, and only a slip is refused. The ring of the history stays as it is. */
export const slippedDeploy: StepKind<{ readonly change: Change }> = {
  weight: 1,
  choose: (dice) => ({ change: dice.pick(Object.keys(changes) as Change[]) }),
  plan: ({ id, change }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, a site with passwords is deployed, and then changed: ${change}`);
        await using ring = await Ring.start({ servers: 1, site: "www/" });
        const server = ring.at(0);
        const lostPasswords: string[] = [];
        // A rule ahead of its folder is deployed alone.
        const first = { ...site, "_headers": rules };
        for (const texts of [first, site, changes[change]] as readonly Texts[]) {
          for (const [name, text] of Object.entries(texts)) {
            const path = `slipped${id}/${name}`;
            Deno.mkdirSync(dirname(path), { recursive: true });
            if (text === undefined) Deno.removeSync(path);
            else Deno.writeTextFileSync(path, text);
          }
          const { isOk, text } = await actor.with({ server, person: server.owner }).ring(
            "sync",
            `slipped${id}/`,
            "--yes",
          );
          if (!isOk && (texts !== changes[change] || change in lookAlikes)) {
            lostPasswords.push(
              `a harmless deploy fails: ${text}`,
            );
          }
        }
        for (const path of Object.keys({ ...site, ...changes[change] })) {
          for (const person of Object.values(visitors)) {
            const { text } = await hurry("a visit ends", server.send(person, { method: "GET", path, origin: "site" }));
            if (Object.entries(readers).some(([word, member]) => text.includes(word) && member !== person.visitor)) {
              lostPasswords.push(`${person.name} reads ${path}`);
            }
          }
        }
        actor.server.crashes.push(...server.crashes);
        return { isOk: true, text: "", lostPasswords };
      },
    },
};
