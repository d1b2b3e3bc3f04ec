/** The lines that exempt the public folder `b/` also open the site's own `b.html` and `b/`. A deploy says so, once. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { useTerminal } from "../../cli/terminal.ts";
import { statusesOf } from "../../server/access/site_ring.ts";

const ruleFor = (path: string) => `${path}\n  Basic-Auth: ada:secret\n`;
const openFor = (path: string) => `${path}\n  ! Basic-Auth\n`;
const rules = ruleFor("/*") + openFor("/b/*");

async function prepare(owner: Owner, texts: Record<string, string> = {}): Promise<void> {
  owner.save({ "site/index.html": "club", "site/_headers": rules, ...texts });
  for (const line of ["public b/ café/", "sync ~/site/ --yes"]) await owner.run(line);
}

async function previewOf(owner: Owner): Promise<string> {
  return `${(await owner.run("sync ~/site/ --preview")).json.id}`;
}

testAsOwner("a script needs --yes for the files of the site that an exemption opens, and names them", async (owner) => {
  await prepare(owner);
  const play = async (name: string, ...lines: readonly string[]) => {
    owner.save({ [`site/${name}`]: name });
    for (const line of lines) {
      const { output } = await owner.run(line.includes("ID") ? line.replace("ID", await previewOf(owner)) : line);
      assertMatch(output, new RegExp(`exempt.* 1 file: "www/${name}"`));
    }
    assertEquals(await statusesOf(owner, `/${name}`, "/"), [200, 401]);
  };
  owner.save({ "site/b.html": "" });
  for (const line of ["sync ~/site/", `publish ${await previewOf(owner)}`]) {
    await assertRejects(() => owner.run(line), Error, "would lose their password; add --yes");
  }
  assertEquals((await owner.names()).includes("www/b.html"), false);
  await play("b.html", "sync ~/site/ --dry-run", "sync ~/site/ --preview", "sync ~/site/ --quiet --yes");
  await play("b/1", "publish ID --dry-run", "publish ID --yes");
  await play("b/2", "put ~/site/b/ --to www/b/");
  using terminal = useTerminal(false);
  await play("b/3", "sync ~/site/ --json --yes");
  owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/b/"] }));
  await play("b/4", "sync ~/site/b/ --to www/b/ --yes");
  assertEquals(terminal.questions, []);
});

testAsOwner("a terminal asks before new lines open a file of the site", async (owner) => {
  await prepare(owner, { "site/_headers": ruleFor("/*.pdf"), "site/café/a.pdf": "debts" });
  owner.save({ "site/_headers": ruleFor("/*.pdf") + openFor("/café/*.pdf") });
  for (const line of ["sync ~/site/", `publish ${await previewOf(owner)}`]) {
    using terminal = useTerminal(false);
    await assertRejects(() => owner.run(line), Error, "Nothing was changed");
    assertEquals(terminal.questions, ['Let everybody read 1 file: "www/café/a.pdf"?']);
  }
  assertEquals(await statusesOf(owner, "/caf%C3%A9/a.pdf"), [401]);
  using _ = useTerminal(true);
  await owner.run("sync ~/site/");
  assertEquals(await statusesOf(owner, "/caf%C3%A9/a.pdf"), [200]);
});

testAsOwner("deploys that open nothing by an exemption neither warn nor ask", async (owner) => {
  await prepare(owner, { "site/b.html": "first" });
  const harmless: readonly (readonly [Record<string, string | undefined>, string?])[] = [
    [{ "site/b.html": "edited" }],
    [{ "site/_headers": `${rules}# edited\n` }],
    [{ "site/b.html": undefined }],
    [{ "site/bread.html": "", "site/b.pdf": "", "site/de/b.html": "" }],
    [{ "shop/index.html": "", "shop/_headers": "" }, "sync ~/shop/ --to b/"],
    [{ "site/_headers": rules + openFor("/join/*"), "site/join/a": "" }],
    [{ "site/_headers": rules + openFor("/b/menu/*"), "site/b/menu/a": "" }],
    [{ "site/b/staff/_headers": ruleFor("/*"), "site/b/staff/a": "" }],
    [{ "site/_headers": rules + ruleFor("/b.html"), "site/b.html": "" }],
    [{ "site/_headers": rules + openFor("/b.html") }],
    [{ "site/_headers": openFor("/*") + openFor("/b/*"), "site/b/new": "" }],
  ];
  using terminal = useTerminal(false);
  for (const [texts, line = "sync ~/site/"] of harmless) {
    owner.save(texts);
    const { output, exitCode } = await owner.run(line);
    assertEquals([output.includes("exempt"), exitCode, terminal.questions], [false, 0, []], output);
  }
});
