/** Several servers follow the ring's sites, and their flags reach the ring. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { freePort } from "../../support/free_port.ts";
import { needsManyLoopbacks } from "../../support/system.ts";
import { ask } from "../../web/exchange.ts";
import { ip } from "../ring.ts";
import { type Hosting, testHosting, untilEqual } from "./hosting.ts";

/** Waits until the ring has these records, besides others. */
function untilRecords(hosting: Hosting, expected: Readonly<Record<string, object>>): Promise<void> {
  return untilEqual(async () => {
    const records = await hosting.records();
    return Object.fromEntries(Object.keys(expected).map((name) => [name, JSON.parse(records[name] ?? "null")]));
  }, expected);
}

testHosting(
  "running, joining and returning servers serve all sites",
  async (hosting) => {
    await hosting.start("a");
    await hosting.start("b");
    assertMatch(
      await hosting.ring(`domain add club.test ${hosting.agreed}`),
      /^club\.test {2}www\/\n( {2}[ab] serves it\n){2}$/,
    );
    await hosting.stop("b");
    const output = await hosting.ring("domain add shop.test --folder shop/ --spa");
    assertMatch(output, /a serves it\n.* does not answer; it follows when it is back/s);
    await hosting.deploy("shop/", { "index.html": "shop" });
    await hosting.ring("domain remove club.test");
    await hosting.start("b");
    await hosting.start("c");
    await hosting.until({ "shop.test/missing": "shop", "club.test/": 421 }, ["b", "c"]);
    await untilEqual(() => hosting.ring("domain"), "shop.test  shop/  --spa\n");
  },
);

testHosting("the commands on both sides of a partition count", async (hosting) => {
  await hosting.start("a");
  await hosting.start("b");
  await hosting.addTwoSites();
  await hosting.stop("b");
  for (const line of ["add blog.test --folder blog/", "set club.test --spa"]) await hosting.ring(`domain ${line}`);
  await hosting.deploy("blog/", { "index.html": "blog" });
  await hosting.stop("a");
  await hosting.start("b");
  for (const line of ["add store.test --folder shop/", "remove shop.test", "set club.test --cache-control no-store"]) {
    await hosting.ring(`domain ${line}`);
  }
  await hosting.start("a");
  const answers = { "blog.test/": "blog", "club.test/missing": "club", "store.test/": "shop", "shop.test/": 421 };
  await hosting.until(answers, ["a", "b"]);
  assertMatch(await hosting.ring("domain"), /^club\.test +www\/ +--spa +--cache-control "no-store"$/m);
});

testHosting("a port that is taken is a problem, and opens without a restart when it is free", async (hosting) => {
  const { https, plain } = hosting.portsOf("a");
  await hosting.start("a");
  await hosting.deploy("www/", { "index.html": "club" });
  {
    using _ = Deno.listen({ hostname: ip, port: https });
    const output = await hosting.ring(`domain add club.test ${hosting.agreed}`, 1);
    assertMatch(output, /a cannot open port .*no server serves it yet/s);
    await hosting.untilProblems(`a cannot open port ${https} for the ring's domains`);
    await hosting.assertAnswers({ "club.test/": "club" });
  }
  await hosting.untilProblems();
  await untilEqual(() => hosting.ring("domain"), "club.test  www/\n");
  const { header } = await ask(plain, { target: "/a?b", headers: { Host: "club.test" } });
  assertMatch(header("location") ?? "", /^https:\/\/club\.test(:\d+)?\/a\?b$/);
});

testHosting("a name that no server serves is a problem, and the command says why for each", async (hosting) => {
  await hosting.start("a", { endedFlags: ["domain"] });
  await hosting.start("b", { isHidden: true });
  await hosting.deploy("www/", { "index.html": "club" });
  const output = await hosting.ring(`domain add club.test ${hosting.agreed}`, 1);
  for (const text of ["a does not serve it, because it was started", "b does not serve it, as it is hidden"]) {
    assertStringIncludes(output, text);
  }
  await hosting.untilProblems("No server serves club.test");
  await hosting.start("a");
  await hosting.assertAnswers({ "club.test/": 421 });
  await hosting.start("c", { web: { siteUrl: "https://club.test/" }, previous: `${ip}:${hosting.portsOf("a").ring}` });
  await hosting.untilProblems();
  assertStringIncludes(await hosting.ring("domain"), "c serves it to its reverse proxy");
  assertEquals(hosting.authority.orders, []);
});

testHosting("a joining server gets the sites and the settings of a server with flags", async (hosting) => {
  const ringHttpPort = freePort(ip);
  await hosting.start("a", { domains: ["club.test", "203.0.113.7"], web: { ringHttpPort, spa: true, listing: true } });
  await hosting.deploy("www/", { "index.html": "club", "files/a.txt": "a" });
  await untilRecords(hosting, { "names/club.test": { folder: "" }, "page-port": { port: ringHttpPort } });
  assertEquals(Object.keys(await hosting.records()), ["authority", "folders/%2F/spa", "names/club.test", "page-port"]);
  await hosting.start("b");
  await hosting.until({ "club.test/missing": "club", "club.test/files/": "club" }, ["b"]);
});

testHosting("a joining server adopts the web UI's port, which share links have", async (hosting) => {
  const ringHttpPort = freePort(ip);
  await hosting.start("a", { domains: ["club.test"], web: { ringHttpPort } });
  await hosting.deploy("www/", { "index.html": "club" });
  await hosting.start("b", { web: { ip: "127.0.0.2" } });
  await untilRecords(hosting, { "page-port": { port: ringHttpPort } });
  await hosting.stop("a");
  await untilEqual(async () => (await hosting.status()).page, `https://club.test:${ringHttpPort}/`);
}, needsManyLoopbacks());

testHosting("a server takes no port from one with --domain at its address, while that restarts", async (hosting) => {
  const [flags, { https, plain }] = [
    { domains: ["club.test"], web: { ringHttpPort: freePort(ip) } },
    hosting.portsOf("a"),
  ];
  await hosting.start("a", flags);
  await hosting.deploy("www/", { "index.html": "club" });
  await untilRecords(hosting, { "page-port": { port: flags.web.ringHttpPort } });
  await hosting.start("b", { web: { httpsPort: https, plainPort: plain } });
  await hosting.stop("a");
  // The command waits until the server follows.
  assertStringIncludes(await hosting.ring("domain add shop.test", 1), "b cannot open port");
  await hosting.start("a", flags);
  await hosting.untilProblems(`b cannot open port ${https} for the ring's domains`);
});

testHosting("old flags undo no command, also after ring gc, but a changed flag is one", async (hosting) => {
  const flags = { domains: ["club.test", "shop.test=shop/"], web: { spa: true } };
  await hosting.start("a");
  await hosting.deploy("www/", { "index.html": "club" });
  await hosting.start("b", flags);
  await untilRecords(hosting, { "names/shop.test": { folder: "shop/" }, "folders/%2F/spa": { spa: true } });
  for (const line of ["domain remove shop.test", "domain set club.test --no-spa", "gc"]) await hosting.ring(line);
  // Each new name shows that the server has planned its writes.
  for (const name of ["b", "c"]) {
    await hosting.start(name, { ...flags, domains: [...flags.domains, `${name}.test`] });
    await untilRecords(hosting, { [`names/${name}.test`]: { folder: "" } });
    await hosting.until({ "shop.test/": 421, "club.test/missing": 404, "club.test/": "club" });
  }
  await hosting.start("b", { domains: ["shop.test"], web: { cleanUrls: false } });
  await untilRecords(hosting, {
    "names/shop.test": { folder: "" },
    "folders/%2F/spa": { spa: false },
    "folders/%2F/cleanUrls": { cleanUrls: false },
  });
  await hosting.start("b", { endedFlags: ["no-clean-urls"] });
  await untilRecords(hosting, {
    "names/b.test": { folder: "" },
    "folders/%2F/spa": { spa: false },
    "folders/%2F/cleanUrls": { cleanUrls: true },
  });
});

testHosting("no flag publishes a folder, and an empty server copies no flag", async (hosting) => {
  await hosting.start("a", { domains: ["notes.test=notes/"], web: { spa: true } });
  await untilEqual(() => Promise.resolve(hosting.authority.issued.length), 1);
  assertEquals(await hosting.records(), {});
  await hosting.deploy("notes/", { "index.html": "private" });
  await hosting.start("b");
  await hosting.until({ "notes.test/": 401 }, ["b"]);
  assertEquals((await hosting.status()).published, ["www/"]);
});

testHosting("a joining server with another --acme uses the ring's authority", async (hosting) => {
  await hosting.start("a");
  await hosting.ring(`domain add club.test ${hosting.agreed}`);
  // It looks at its certificates far more often than at the records.
  const authority = { directory: `${hosting.directory}2`, lookMs: 1 };
  await hosting.start("b", { domains: ["club.test"], authority, notify: { url: hosting.webhookUrl, lookMs: 2000 } });
  await hosting.ring("domain add shop.test");
  assertEquals(hosting.authority.orders, [["club.test"], ["club.test", "shop.test"]]);
});
