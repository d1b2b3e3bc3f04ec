/** `ring domain` with one server. `tests/server/domains/` has the tests with several, and those of flags. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { RingError } from "../../../lib/client/ring_error.ts";
import { markNameOf } from "../../../lib/protocol/internal_files/privacy.ts";
import { siteFiles } from "../../../lib/protocol/internal_files/sites.ts";
import { putText, readText } from "../../../lib/sync/ring_files.ts";
import { passwordRule, testHosting, untilEqual } from "../../server/domains/hosting.ts";
import { testWithoutSite } from "../owner.ts";

testHosting("two domains show two sites, and the list names them", async (hosting) => {
  await hosting.start("a");
  assertEquals((await hosting.owner.run("domain")).json, { domains: [] });
  await hosting.deploy("www/", { "index.html": "club" });
  assertEquals(await hosting.ring(`domain add Club.Test. ${hosting.agreed}`), "club.test  www/\n  a serves it\n");
  assertStringIncludes(await hosting.ring("domain add shop.test --folder shop/"), "shop.test  shop/\n  a serves it\n");
  assertMatch(await hosting.deploy("shop/", { "index.html": "shop" }), /^https:\/\/shop\.test:\d+\/$/m);
  await hosting.assertAnswers({ "club.test/": "club", "shop.test/": "shop", "other.test/": "club" });
  await hosting.assertAnswers({ "club.test/shop/": 404, "other.test/shop/": 404, "shop.test/www/": 404 });
  for (const line of ["domain", "domain list"]) {
    assertEquals(await hosting.ring(line), "club.test  www/\nshop.test  shop/\n");
  }
  assertEquals((await hosting.status()).health?.problems, []);
});

testHosting("a bad name or flag gets a clear error, and changes nothing", async (hosting) => {
  const { owner, agreed, directory } = hosting;
  await hosting.start("a");
  await hosting.deploy("notes/", { "a.txt": "private" });
  owner.save({ "empty.pem": "no certificate" });
  const stateNow = async () => {
    const { published, apart, namedOnly } = await hosting.status();
    return { published, apart, namedOnly, records: await hosting.records() };
  };
  const assertRefused = async (cases: readonly (readonly [string, string])[]) => {
    const before = await stateNow();
    for (const [line, text] of cases) await assertRejects(() => owner.run(`domain ${line}`), Error, text);
    assertEquals(await stateNow(), before);
  };
  await assertRefused([
    [`add club.test --acme ${directory}`, "add --agree"],
    [`add club.test ${agreed} --email ada`, "--email must be an email address"],
    [`add club.test ${agreed} --acme-ca ~/empty.pem`, "--acme-ca needs a few certificates"],
    [`add club.test ${agreed} --acme-ca ~/missing.pem`, "missing.pem"],
    [`add club.test --agree --acme ${directory.replace("https", "http")}`, "--acme must be the https URL"],
    [`add notes.test --folder notes/ ${agreed}`, "notes/ has private files"],
  ]);
  await hosting.ring(`domain add club.test --www ${agreed}`);
  await untilEqual(async () => "page-port" in await hosting.records(), true);
  await assertRefused([
    ["shop.test", "A subcommand is missing"],
    ["--spa", "A subcommand is missing"],
    ["add", "NAME"],
    ["add a.test b.test", "b.test"],
    ["add https://shop.test/", "did you mean shop.test?"],
    ["add shop.test:443", "did you mean shop.test?"],
    ["add shop.test=shop/", "is no public host name"],
    ...["localhost", "*.shop.test", "a..test", "a_b.test", "../authority", `${"a".repeat(64)}.test`].map((name) =>
      [`add ${name}`, "is no public host name"] as const
    ),
    ["add 203.0.113.7", "start that with --domain 203.0.113.7"],
    ["add www.shop.test --www", "give the name without www."],
    ["add club.test --folder shop/", "as club.test shows www/"],
    ["add shop.test --folder shop/inner/", "--folder needs a top-level folder"],
    ["add shop.test --folder /", "--folder needs a top-level folder"],
    ["add shop.test --folder ../", ".."],
    ["add shop.test --folder _ring/", "_ring"],
    ["add shop.test --folder shop/ --cors shop.test", "--cors must be * or an origin"],
    ["add shop.test --folder shop/ --cache-control ä", "--cache-control must be"],
    ["add shop.test --spa --no-spa", "cannot be given together"],
    ["set club.test", "Name a setting"],
    ["set shop.test --spa", "The ring has no domain shop.test"],
    ["set www.club.test --spa", "change the settings of club.test"],
    ["set club.test --folder shop/", "--folder"],
    [`set --spa --acme ${directory}2`, "add --agree"],
    ["remove", "NAME"],
    ["remove shop.test", "The ring has no domain shop.test"],
    ["remove club.test --spa", "--spa"],
  ]);
});

testWithoutSite("a ring without a secret gets no domain", async (owner) => {
  await assertRejects(() => owner.run("domain set --spa"), Error, "needs a ring with a secret");
}, { hasSecret: false });

testHosting("a key can neither read nor change the records and the marks of sites", async (hosting) => {
  const { owner } = hosting;
  await hosting.start("a");
  await hosting.addTwoSites();
  const names = [
    `${siteFiles.names}shop.test`,
    `${siteFiles.names}new.test`,
    `${siteFiles.folders}%2Fshop%2F/spa`,
    siteFiles.authority,
    siteFiles.pagePort,
  ];
  for (const [index, folder] of ["", "shop/"].entries()) {
    owner.logIn();
    owner.logIn(await owner.addKey({ name: `ci${index}`, write: [folder], read: [] }));
    for (const line of ["domain", "domain add new.test", "domain set shop.test --spa", "domain remove shop.test"]) {
      await assertRejects(() => owner.run(line), Error, "list or change domains");
    }
    await owner.context().ask(async (client) => {
      const requests = [
        ...names.map((name) => () => putText(client, name, { text: "{}" })),
        ...names.map((name) => () => client.delete(name)),
        ...names.map((name) => () => readText(client, name)),
        () => client.change([{ name: markNameOf("apart", "shop/") }]),
        () => putText(client, markNameOf("apart", "staging/"), { text: "" }),
      ];
      for (const request of requests) {
        const error = await assertRejects(request);
        assertEquals(error instanceof RingError && error.kind, "forbidden");
      }
    });
  }
  await hosting.assertAnswers({
    "club.test/": "club",
    "shop.test/": "shop",
    [`club.test/${siteFiles.authority}`]: 401,
  });
});

testHosting("--www redirects with the path and the query, and ends with its name", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  assertStringIncludes(await hosting.ring("domain add shop.test --www"), "www.shop.test  -> shop.test\n  a serves it");
  const answer = await hosting.ask("WWW.shop.test/a%20b?c=d");
  assertEquals([answer.status, answer.header("location")], [308, "https://shop.test/a%20b?c=d"]);
  await hosting.assertAnswers({ "shop.test/": "shop" });
  assert(hosting.authority.issued.some(({ names }) => names.includes("www.shop.test")));

  const removed = "removed www.shop.test\nremoved shop.test\nshop/ stays public: `ring private shop/` closes it\n";
  assertEquals(await hosting.ring("domain remove shop.test"), removed);
  await hosting.assertAnswers({
    "shop.test/": 421,
    "www.shop.test/": 421,
    "club.test/": "club",
    "club.test/shop/": 404,
  });
  await hosting.ring("domain add shop.test --folder shop/");
  await hosting.assertAnswers({ "shop.test/": "shop", "www.shop.test/": 421 });
});

testHosting("a setting changes one site at once, and its opposite ends it", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  for (const folder of ["www/", "shop/"]) {
    await hosting.deploy(folder, { "index.html": "start", "about.html": "about", "files/a.txt": "a" });
  }
  const preflight = {
    method: "OPTIONS",
    headers: { "Origin": "https://app.test", "Access-Control-Request-Method": "GET" },
  };
  const seenAt = async (host: string) => {
    const start = await hosting.ask(`${host}/`);
    return {
      missing: (await hosting.ask(`${host}/missing`)).text === "start",
      about: (await hosting.ask(`${host}/about`)).text === "about",
      files: (await hosting.ask(`${host}/files/`)).text.includes("a.txt"),
      cache: [start, await hosting.ask(`${host}/files/a.txt`)].map((answer) => answer.header("cache-control")).join(),
      origin: start.header("access-control-allow-origin"),
      methods: (await hosting.ask(`${host}/`, preflight)).header("access-control-allow-methods"),
    };
  };
  const usual = await seenAt("club.test");
  const cases = [
    ["--spa", "--no-spa", { missing: true }],
    ["--no-clean-urls", "--clean-urls", { about: false }],
    ["--listing", "--no-listing", { files: true }],
    ["--cache-control max-age=5", "--no-cache-control", { cache: "max-age=5,max-age=5" }],
    ["--cors https://app.test", "--no-cors", { origin: "https://app.test", methods: "GET, HEAD, OPTIONS" }],
  ] as const;
  for (const [host, other] of [["shop.test", "club.test"], ["club.test", "shop.test"]] as const) {
    for (const [flag, opposite, changed] of cases) {
      await hosting.ring(`domain set ${host} ${flag}`);
      assertEquals([await seenAt(host), await seenAt(other)], [{ ...usual, ...changed }, usual], flag);
      assertStringIncludes(await hosting.ring(`domain set ${host} ${opposite}`), "has the defaults");
      assertEquals(await seenAt(host), usual, opposite);
    }
  }
});

testHosting("a new site takes no setting from the flags of a server", async (hosting) => {
  await hosting.start("a", { web: { spa: true } });
  await hosting.addTwoSites();
  await hosting.assertAnswers({ "club.test/missing": "club", "shop.test/missing": 404 });
});

testHosting("a key for one site can neither lock nor redirect the other", async (hosting) => {
  const { owner } = hosting;
  await hosting.start("a");
  await hosting.addTwoSites();
  owner.logIn(await owner.addKey({ name: "ci", write: ["www/"], read: [] }));
  await hosting.deploy("www/", { "index.html": "club", "_headers": passwordRule() });
  await hosting.assertAnswers({ "club.test/": 401, "shop.test/": "shop" });
  await hosting.deploy("www/", { "_headers": "/*\n  ! Basic-Auth\n", "_redirects": "/* /shop/index.html 200\n" });
  await hosting.assertAnswers({ "club.test/a": 404, "club.test/shop/a": 404, "shop.test/": "shop" });
});

testHosting("a rewrite of the first site reaches each folder that is published inside it", async (hosting) => {
  await hosting.start("a");
  for (const folder of ["media/", "docs/"]) {
    await hosting.deploy(folder, { "a.txt": folder });
    await hosting.ring(`public ${folder} --yes`);
  }
  const _redirects = "/film /media/a.txt 200\n/docs/film /media/a.txt 200\n";
  await hosting.deploy("www/", { "index.html": "club", _redirects });
  await hosting.assertAnswers({ "club.test/film": "media/", "club.test/docs/film": "media/" });
});

testHosting("a domain whose folder is private is a problem, until it is published or removed", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  for (const remedy of ["public shop/ --yes", "domain remove shop.test"]) {
    await hosting.ring("private shop/");
    await hosting.untilProblems("Visitors cannot read the folder of shop.test");
    assertStringIncludes(await hosting.ring("domain"), "shop.test  shop/  (private)");
    await hosting.ring(remedy);
    await hosting.untilProblems();
  }
});

testHosting("a name that the authority refuses is added, with the reason", async (hosting) => {
  await hosting.start("a");
  hosting.authority.failing.set("club.test", "dns");
  const output = await hosting.ring(`domain add club.test ${hosting.agreed}`);
  assertMatch(output, /a has no certificate for it yet: .*NXDOMAIN/);
});

testHosting("another authority replaces the certificate without a restart", async (hosting) => {
  await hosting.start("a");
  await hosting.ring(`domain add club.test ${hosting.agreed}`);
  await hosting.ring(`domain set ${hosting.agreed}2`);
  await untilEqual(() => Promise.resolve(hosting.authority.issued.length), 2);
});

testHosting("a damaged record stops no start, shows no wrong site, and is replaced by a command", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  for (const text of ["", "null", '{"folder":7}', "\0{"]) {
    await hosting.owner.context().ask(async (client) => {
      const names = [
        `${siteFiles.names}shop.test`,
        `${siteFiles.folders}%2Fshop%2F/spa`,
        siteFiles.authority,
        siteFiles.pagePort,
      ];
      for (const name of names) await putText(client, name, { text });
    });
    await hosting.assertAnswers({ "club.test/": "club", "shop.test/": 421 });
  }
  await hosting.start("a");
  await hosting.assertAnswers({ "club.test/": "club", "shop.test/": 421 });
  await hosting.ring(`domain add shop.test --folder shop/ --spa ${hosting.agreed}`);
  await hosting.assertAnswers({ "shop.test/missing": "shop" });
});
