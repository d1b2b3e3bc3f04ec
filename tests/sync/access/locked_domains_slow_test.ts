/** A command that locks another domain names it. The tests add the printed lines, and then visit the sites. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { optional } from "../../../lib/protocol/field.ts";
import { startServer } from "../../../lib/server/server.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { fill, statusesOf } from "../../server/access/site_ring.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { assertRefused } from "../../support/refusals.ts";

const ruleFor = (path: string, login = "ada:secret") => `${path}\n  Basic-Auth: ${login}\n`;
const exemption = "/b/*\n  ! Basic-Auth\n";
const domains = Object.entries({
  "a.test": "",
  "www.a.test": "",
  "b.test": "b/",
  "new.test": "new/",
  "c.test": "www/c d/",
})
  .map(([name, folder]) => ({ name, folder }));

/** Adds a server with the domains. Commands and visitors use the first one. Without an authority, it orders nothing. */
async function addDomains({ ring, secret }: Owner): Promise<void> {
  const [previous, web] = [ring.server().address, { ip, port: 0, plainPort: 0, domains }];
  ring.servers.push(await startServer({ ip, port: 0, previous, web, ...optional("secret", secret) }));
  for (const { address } of ring.servers) await untilAlive(address, 2, secret);
}

function testWithDomains(name: string, body: (owner: Owner) => Promise<void>): void {
  testAsOwner(name, async (owner) => {
    await addDomains(owner);
    owner.save({ "site/index.html": "club", "site/bread.html": "", "shop/index.html": "bread", "shop/menu.pdf": "" });
    await fill(owner, { "media/a": "" });
    for (const line of ["public b/ media/", "sync ~/shop/ --to b/", "sync ~/site/"]) await owner.run(line);
    await body(owner);
  });
}

async function deploy(owner: Owner, rules: string, command = "sync ~/site/"): Promise<string> {
  owner.save({ "site/_headers": rules });
  return (await owner.run(command)).output;
}

function hostsIn(output: string): readonly string[] {
  return Array.from(output.matchAll(/also locks? (.*?)[.,] /g), ([, hosts = ""]) => hosts);
}

function adviceIn(output: string): string {
  return Array.from(output.matchAll(/^ {2}( *[/!].*\n)/gm), ([, line]) => line).join("");
}

const output = async (owner: Owner, line: string) => (await owner.run(line)).output;

const ways: Readonly<Record<string, string | ((owner: Owner) => Promise<string>)>> = {
  "a deploy": "sync ~/site/ --quiet",
  "a dry run": "sync ~/site/ --dry-run",
  "a preview": "sync ~/site/ --preview",
  "a put": "put ~/site/_headers --to www/",
  "the dry run of a put": "put ~/site/_headers --to www/ --dry-run",
  "a mirror": (owner) => owner.mirrorOnce("~/site --to www/"),
  "a published preview": async (owner) =>
    output(owner, `publish ${(await owner.run("sync ~/site/ --preview")).json.id}`),
  "an undo": async (owner) => {
    for (const rules of [ruleFor("/*"), ruleFor("/*") + exemption]) await deploy(owner, rules);
    return output(owner, "undo");
  },
  "a key for the first site": async (owner) => {
    owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/"] }));
    owner.address = owner.ring.server(1).address;
    assertEquals(hostsIn(await output(owner, "sync ~/site/ --dry-run")), ["b.test"]);
    return output(owner, "sync ~/site/");
  },
};

for (const [way, run] of Object.entries(ways)) {
  testWithDomains(`${way} names the domain that it locks, and two lines that open only that`, async (owner) => {
    owner.save({ "site/_headers": ruleFor("/*") });
    const said = await (typeof run === "string" ? output(owner, run) : run(owner));
    assertEquals([hostsIn(said), adviceIn(said), said.includes("also open")], [["b.test"], exemption, false], said);
    assertEquals(hostsIn(await deploy(owner, ruleFor("/*") + adviceIn(said), "sync ~/site/ --to www/")), []);
    assertEquals(await statusesOf(owner, "/b/", "/", "/bread", "/media/a", "/_headers"), [200, 401, 401, 401, 401]);
  });
}

testWithDomains(
  "the lines exempt a folder in the site, and a pattern, and keep a domain's own password",
  async (owner) => {
    await fill(owner, { "b/staff/_headers": ruleFor("/*"), "b/staff/a.pdf": "" });
    owner.save({ "site/c d/a.pdf": "", "site/a.pdf": "" });
    const said = await deploy(owner, ruleFor("/*.pdf"));
    assertEquals(hostsIn(said), ["b.test", "c.test"]);
    await deploy(owner, ruleFor("/*.pdf") + adviceIn(said));
    assertEquals(await statusesOf(owner, "/b/menu.pdf", "/c%20d/a.pdf", "/a.pdf", "/b/staff/a.pdf"), [
      200,
      200,
      401,
      401,
    ]);
  },
);

testWithDomains("the files of the first site that the lines would open are named", async (owner) => {
  owner.save({ "site/b.html": "", "site/b/plan": "" });
  const said = await deploy(owner, ruleFor("/*"));
  assertStringIncludes(said, 'a rule of its own: "www/b.html", "www/b/plan"\n');
  await deploy(owner, ruleFor("/*") + ruleFor("/b.html") + ruleFor("/b/plan") + adviceIn(said));
  assertEquals(await statusesOf(owner, "/b/", "/b", "/b.html", "/b/plan"), [200, 401, 401, 401]);
});

testWithDomains("no lines are printed that would not work", async (owner) => {
  const said = await deploy(owner, ruleFor("/b/menu.pdf"));
  assertEquals([hostsIn(said), adviceIn(said)], [["b.test"], ""]);
});

for (const lines of [["public new/", "sync ~/shop/ --to new/"], ["sync ~/shop/ --to new/", "public new/"]]) {
  testWithDomains(`a new domain beside a locked site is named by ${lines[1]}`, async (owner) => {
    await deploy(owner, ruleFor("/*"));
    for (const line of lines) assertEquals(hostsIn(await output(owner, line)), line === lines[1] ? ["new.test"] : []);
  });
}

testWithDomains("commands that lock no further domain name none", async (owner) => {
  const play = async (steps: readonly (readonly [Record<string, string>, string?])[]) => {
    for (const [texts, line = "sync ~/site/"] of steps) {
      owner.save(texts);
      for (const flag of [" --dry-run", ""]) {
        const { output, exitCode } = await owner.run(line + flag);
        assertEquals([hostsIn(output), output.includes("will ignore"), exitCode], [[], false, 0], output);
      }
    }
  };
  await play([
    [{ "site/_headers": "/*\n  X-A: 1\n" }],
    [{ "site/_headers": ruleFor("/bread") }],
    [{ "site/members/_headers": ruleFor("/*"), "site/members/a": "" }],
    [{ "site/_headers": ruleFor("/bread") + ruleFor("/media/*") }],
    [{ "shop/_headers": `${ruleFor("/*.pdf")}  X-A: 1\n` }, "sync ~/shop/ --to b/"],
    [{ "site/_headers": ruleFor("/*") + exemption }],
    [{}, "sync ~/site/ --to copy/"],
  ]);
  assertEquals(hostsIn(await deploy(owner, ruleFor("/*"))), ["b.test"]);
  await play([
    [{ "site/new.html": "" }],
    [{ "site/_headers": ruleFor("/*", "ada:new") }],
    [{ "shop/new.html": "" }, "sync ~/shop/ --to b/"],
    [{}, "sync ~/site/members/ --to b/draft/"],
    [{}, "private b/"],
  ]);
});

testWithoutSite("a ring without a site folder names a locked domain, too", async (owner) => {
  await addDomains(owner);
  owner.save({ "site/index.html": "club", "shop/index.html": "bread" });
  await owner.run("sync ~/shop/ --to b/");
  const said = await deploy(owner, ruleFor("/*"));
  assertEquals([hostsIn(said), adviceIn(said)], [["b.test"], exemption]);
  assertStringIncludes(said, "with `ring put`");
  await deploy(owner, ruleFor("/*") + adviceIn(said), "put ~/site/_headers");
  await owner.run("sync ~/site/");
  assertEquals(await statusesOf(owner, "/b/", "/"), [200, 401]);
});

testWithDomains("the exemption of a domain does not end that domain's own password", async (owner) => {
  owner.save({ "shop/menu.pdf": "rolls" });
  const deployShop = (
    rules: string,
  ) => (owner.save({ "shop/_headers": rules }), owner.run("sync ~/shop/ --to b/ --yes"));
  await deploy(owner, ruleFor("/*") + exemption);
  await deployShop(ruleFor("/*", "bob:other"));
  await assertRefused(() => deployShop("# lost\n"), "losesPassword");
  await deployShop(`${ruleFor("/menu.pdf", "bob:other")}/\n  ! Basic-Auth\n/index.html\n  ! Basic-Auth\n`);
  await assertRefused(() => owner.run("move b/menu.pdf b/card.pdf"), "losesPassword");
  assertEquals(await statusesOf(owner, "/b/", "/b/menu.pdf"), [200, 401]);
  await deploy(owner, `/*\n  ! Basic-Auth\n${exemption}`);
  await assertRefused(() => deployShop("# lost\n"), "losesPassword");
  assertEquals(await statusesOf(owner, "/", "/b/menu.pdf"), [200, 401]);
});
