/** The sentence that says the state of the ring, for each state that it can be in. */
import { assert, assertEquals } from "@std/assert";
import { problemKinds } from "../../lib/protocol/health.ts";
import type { Health, Problem } from "../../lib/protocol/requests.ts";
import { describeState } from "../../lib/status/state.ts";

type Facts = Parameters<typeof describeState>[0];
type Server = Facts["servers"][number];

const now = new Date(2026, 11, 20, 7, 52).getTime();
const minute = 60_000;

/** Servers 10.0.0.1 and so on; the page came from the first. */
function servers(count: number, change: (index: number) => Partial<Server> = () => ({})): Server[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `10.0.0.${index + 1}`,
    address: `10.0.0.${index + 1}:4043`,
    isOwn: index === 0,
    state: "alive",
    equality: "equal",
    href: `http://10.0.0.${index + 1}:8043/_ring/`,
    ...change(index),
  }));
}

function healthWith(...problems: Problem[]): Health {
  const servers = ["a", "b", "c"].map((id) => ({ id, name: id, has: "everything", text: "has every file" } as const));
  return { problems, dismissed: 0, servers };
}

function problem(kind: string, title: string): Problem {
  return { key: kind, kind, since: now - 9 * minute, title, risk: "That is the risk.", steps: ["Type `ring verify`."] };
}

const gone = problem("gone", "10.0.0.2 does not answer");
const lost = { ...problem("lost", "2 files are lost"), names: ["a.txt", "b.txt"] };
const behind = problem("behind", "10.0.0.3 is catching up");
const past = { at: now - 1440 * minute, folder: "photos/", files: 12 };

const stored = { files: 5238, bytes: 951_000_000, now, health: healthWith() };
const forReader = { ...stored, health: undefined, isReader: true };
const silent = { state: "dead", since: now - 9 * minute } as const;

/** Each state with its tone and its sentence, and a part of what it means. */
const states: Record<string, readonly [Facts, string, string, string]> = {
  "all servers are equal": [
    { servers: servers(3), ...stored },
    ...[
      "calm",
      "All 3 servers are up to date",
      "All is well: every file is on all 3 servers. 5,238 files, 951 MB.",
    ] as const,
  ],
  "the health has a problem": [
    { servers: servers(3, (index) => index === 1 ? silent : {}), ...stored, health: healthWith(gone, behind) },
    ...["warn", gone.title, "That is the risk."] as const,
  ],
  "the owner has dismissed a problem": [
    { servers: servers(3), ...stored, health: { ...healthWith(), dismissed: 1 } },
    ...["calm", "All 3 servers are up to date", "apart from 1 problem that you have dismissed."] as const,
  ],
  "one is silent, and the health does not have that yet": [
    { servers: servers(3, (index) => index === 1 ? silent : {}), ...stored },
    ...["warn", "2 of 3 servers answer", "10.0.0.2 does not answer."] as const,
  ],
  "three of a hundred are silent, and a reader looks": [
    { servers: servers(100, (index) => index > 96 ? silent : {}), ...forReader },
    ...["warn", "97 of 100 servers answer", "10.0.0.98, 10.0.0.99 and 10.0.0.100 do not answer."] as const,
  ],
  "most are gone": [
    { servers: servers(20, (index) => index > 0 ? silent : {}), ...stored, health: healthWith(gone) },
    ...["alarm", "1 of 20 servers answers", "That is the risk."] as const,
  ],
  "most are gone, and a reader looks": [
    { servers: servers(20, (index) => index > 0 ? silent : {}), ...forReader },
    ...["alarm", "1 of 20 servers answers", "and 16 more do not answer."] as const,
  ],
  "the server is gone that the page came from": [{
    servers: servers(3, (index) => index === 0 ? silent : {}),
    ...stored,
    silentSince: now,
  }, ...["warn", "10.0.0.1 does not answer, and this page came from it", "is from 07:52"] as const],
  "no server answers any more": [{
    servers: servers(2, () => silent).map(({ href: _, ...server }) => server),
    now,
    silentSince: now,
  }, ...["warn", "No server answers", "Is this device online?"] as const],
  "the only server is silent that the page can ask": [
    { servers: servers(2, () => silent), now, silentSince: now },
    ...["warn", "10.0.0.1 does not answer, and this page came from it", "may answer"] as const,
  ],
  "somebody looks at the past": [
    { servers: servers(3), ...stored, past, health: healthWith(behind) },
    ...["past", "As it was yesterday at 07:52", "12 files in photos/ then."] as const,
  ],
  "a server goes while somebody looks at the past": [
    { servers: servers(3), ...stored, past, health: healthWith(gone) },
    ...["warn", gone.title, "That is the risk."] as const,
  ],
  "one is slow": [{
    servers: servers(3, (index) => index === 2 ? { state: "slow", answerMs: 840 } : { answerMs: 3 }),
    ...stored,
  }, ...["late", "10.0.0.3 is slow", "It answers in 840 ms, the others in 3.0 ms."] as const],
  "one is joining, and the health does not have that yet": [
    { servers: servers(4, (index) => index === 3 ? { state: "joining", share: 0.62 } : {}), ...stored },
    ...["calm", "4 of 4 servers answer", "5,238 files, 951 MB."] as const,
  ],
  "there is one server": [
    { servers: servers(1), ...stored, joinCommand: "ring server --prev-port 4043" },
    ...["late", "1 server, and no second copy", "run on another machine"] as const,
  ],
  "there are no files": [
    { servers: servers(3), ...stored, files: 0 },
    ...["calm", "All 3 servers are ready", "No files."] as const,
  ],
  "no server has answered yet": [{ servers: [] }, "calm", "Asking the servers…", ""],
  "the only server in the list may be all that a guest sees": [
    { servers: servers(1), lacksStatus: true },
    ...["calm", "Asking the servers…", ""] as const,
  ],
  "files are on their way": [
    { servers: servers(3), ...stored, uploads: 2 },
    ...["calm", "Copying files to all 3 servers", ""] as const,
  ],
  "a server has other files, and the health does not have that yet": [
    { servers: servers(3, (index) => index === 2 ? { equality: "differs" } : {}), ...stored },
    ...["calm", "3 of 3 servers answer", "5,238 files, 951 MB."] as const,
  ],
  "this person can only read": [
    { servers: servers(3), ...forReader },
    ...["calm", "3 of 3 servers answer", "951 MB. You can look and download; log in to change files."] as const,
  ],
};

for (const [what, [facts, tone, title, part]] of Object.entries(states)) {
  Deno.test(`describeState() says it in one sentence when ${what}`, () => {
    const state = describeState(facts);
    const why = state.why.map((part) => typeof part === "string" ? part : "").join("");
    assertEquals([state.tone, state.title, why.includes(part) ? part : why], [tone, title, part]);
  });
}

Deno.test("describeState() says what to do whenever somebody has to do something", () => {
  for (const [what, [facts]] of Object.entries(states)) {
    const { tone, steps = [], links = [], command = "" } = describeState(facts);
    const hasHelp = steps.length > 0 || links.length > 0 || command !== "";
    assertEquals([what, hasHelp], [what, tone !== "calm" && tone !== "past"]);
  }
});

Deno.test("describeState() does not mistake a port for the name of a server", () => {
  const ports = servers(3, (index) => ({ name: `${4043 + index}`, ...(index === 1 ? silent : {}) }));
  assertEquals(describeState({ servers: ports, now }).why, ["Server 4044 does not answer."]);
});

Deno.test("describeState() shows a problem of each kind, however calm the servers look", () => {
  for (const kind of [...problemKinds, "of a later release"]) {
    for (const count of [1, 3]) {
      const health = healthWith(problem(kind, "It is wrong"));
      const state = describeState({ servers: servers(count), ...stored, uploads: 1, health });
      assertEquals(state.title, "It is wrong", kind);
      for (const part of ["07:43", "That is the risk.", "ring verify"]) {
        assert(JSON.stringify(state).includes(part), part);
      }
    }
  }
});

Deno.test("describeState() has all problems with their names, also in an alarm", () => {
  const health = healthWith(lost, gone, behind);
  const shownWith = (silentCount: number) => {
    const all = servers(4, (index) => index >= 4 - silentCount ? silent : {});
    const { names, more = [] } = describeState({ servers: all, ...stored, health });
    return [names, more.map(({ title }) => title)];
  };
  assertEquals(shownWith(1), [lost.names, [gone.title, behind.title]]);
  assertEquals(shownWith(2), [lost.names, [lost.title, gone.title, behind.title]]);
});

Deno.test("guests learn only whether their page works, and nothing about servers", () => {
  const server = { name: "attic", address: "10.0.0.2:4043", equality: "equal" } as const;
  const servers = [{ ...server, isOwn: true, state: "alive" }, { ...server, isOwn: false, state: "dead" }] as const;
  assertEquals(describeState({ servers, isGuest: true }).tone, "calm");
  const { tone, title } = describeState({ servers, isGuest: true, silentSince: 0 });
  assertEquals([tone, title], ["warn", "These files cannot be reached now"]);
});
