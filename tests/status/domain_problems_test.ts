/** The state of a domain at each server, and the problems with domains. */
import { assertEquals, assertMatch } from "@std/assert";
import type { Condition } from "../../lib/protocol/requests.ts";
import type { DomainState } from "../../lib/protocol/wire/health_messages.ts";
import { describeDomain } from "../../lib/status/domain_sentences.ts";
import { type Difference, healthWith } from "./seen_servers.ts";

const name = "shop.test";
const domains = [{ name, folder: "shop/" }];

/** A server with a web front, and this condition. */
function serverWith(condition: Partial<Condition>, url = "http://a:8043/"): Difference {
  return { sites: [{ url, folder: "" }], condition: { since: {}, ...condition } };
}

const serving = serverWith({ hosts: [{ name, certifiedUntil: 9 }] });
const unserved = [`No server serves ${name}`];

const states: readonly (readonly [DomainState, Difference, problems: readonly string[]])[] = [
  ["serves", serving, []],
  ["uncertified", serverWith({ hosts: [{ name }] }), []],
  ["proxy", serverWith({ hosts: [{ name }], hostObstacle: "proxy" }), []],
  ["ownCertificate", serverWith({ hosts: [{ name }], hostObstacle: "ownCertificate" }), []],
  ["hidden", serverWith({ hosts: [{ name }], hostObstacle: "hidden" }), unserved],
  ["declined", serverWith({ hosts: [], hostObstacle: "declined" }), unserved],
  ["unnamed", serverWith({ hosts: [{ name: "club.test", certifiedUntil: 9 }] }), unserved],
  ["noHttp", {}, unserved],
  // These two have problems of their own.
  ["port", serverWith({ hosts: [{ name }], hostObstacle: "port" }), []],
  ["off", { status: "dead" }, []],
  // A server of 2.0.0.
  ["serves", serverWith({}, `https://${name}/`), []],
  ["unnamed", serverWith({}), unserved],
];

Deno.test("each server has a state for a domain, and one that may serve it is enough", () => {
  for (const [state, b, titles] of states) {
    for (const [a, expected] of [[{}, titles], [serving, []]] as const) {
      const health = healthWith({ a, b }, { domains });
      const problems = health.problems.filter(({ kind }) => kind === "domain").map(({ title }) => title);
      assertEquals([health.domains?.[0]?.servers[1]?.state, problems], [state, expected]);
    }
  }
});

Deno.test("a domain has the earliest end of its certificates, and the reason of a failed order", () => {
  const b = serverWith({ hosts: [{ name, certifiedUntil: 5, failure: "NXDOMAIN" }] });
  const { certifiedUntil, failure } = healthWith({ a: serving, b }, { domains }).domains?.[0] ?? {};
  assertEquals([certifiedUntil, failure], [5, "NXDOMAIN"]);
  assertEquals(healthWith({ a: serving }).domains, undefined);
});

Deno.test("each private folder is one problem, with the command that publishes it", () => {
  const closed = [[name, "shop/"], ["a.test", "shop/"], ["b.test", "my blog/"]] as const;
  const a = serverWith({ hosts: closed.map(([name]) => ({ name })) });
  const { problems } = healthWith({ a }, {
    domains: closed.map(([name, folder]) => ({ name, folder, isClosed: true })),
  });
  assertEquals(problems.map(({ steps }) => steps[0]), [
    "Publish it: `ring public shop/`",
    'Publish it: `ring public "my blog/"`',
  ]);
  assertMatch(problems[0]?.title ?? "", /^Visitors cannot read the folder of shop\.test.* a\.test$/);
});

Deno.test("a port that cannot be opened has the step for its cause", () => {
  for (const [cause, step] of [["taken", /sport = 80/], ["forbidden", /sysctl/], ["other", /--http-ip/]] as const) {
    const a = serverWith({ hosts: [{ name, certifiedUntil: 9 }], closedPort: { port: 80, cause } });
    const { problems } = healthWith({ a }, { domains });
    assertEquals(problems.map(({ kind }) => kind), ["listen"]);
    assertMatch(problems[0]?.steps.join() ?? "", step);
  }
});

Deno.test("the line of a domain says in which ways its folder is no site of its own", () => {
  const [domain, site, marked] = [{ name, folder: "shop/", servers: [] }, "www/", ["shop/"]];
  const cases = [
    [domain, { site, apart: marked, namedOnly: marked }, "shop/"],
    [domain, { site, apart: marked }, "shop/  (also at /shop/ of the first site)"],
    [domain, { site, namedOnly: marked }, "shop/  (the passwords of www/ count for it)"],
    [{ ...domain, isClosed: true }, { site }, "shop/  (private)"],
    [{ ...domain, folder: "" }, { site }, "www/"],
    [{ ...domain, folder: "" }, {}, "/"],
    [{ ...domain, folder: "", redirect: "a.test" }, { site }, "-> a.test"],
  ] as const;
  for (const [one, privacy, text] of cases) assertEquals(describeDomain(one, privacy), `${name}  ${text}`);
});
