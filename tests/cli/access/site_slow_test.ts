/** `ring site` at a server. `tests/sync/access/site_plan_slow_test.ts` has the cases of its plan. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { endSite, setSite } from "../../../lib/cli/access/site.ts";
import { RingClient } from "../../../lib/client/client.ts";
import { listMarkers } from "../../../lib/sync/deploy/spared_files.ts";
import { main } from "../../../main.ts";
import { eventually } from "../../support/eventually.ts";
import { ask } from "../../web/exchange.ts";
import { type Owner, testWithoutSite } from "../owner.ts";
import { useTerminal } from "../terminal.ts";

const agreed = { yes: true, dryRun: false };

/** Puts files whose contents are their names. */
async function put(owner: Owner, ...names: string[]): Promise<void> {
  for (const name of names) owner.save({ [`put/${name}`]: name });
  await owner.run("put ~/put/ --to /");
  owner.save({ put: undefined });
}

async function convert(owner: Owner, consent = agreed): Promise<string> {
  const context = owner.context();
  await setSite(context, { site: "www/", ...consent });
  return context.output;
}

/** The text that a stranger gets at each path, or "closed". */
async function read(owner: Owner, ...paths: string[]): Promise<string[]> {
  const port = Number(new URL(owner.ring.server().web ?? "").port);
  const answers = await Promise.all(paths.map((path) => ask(port, `/${path}`)));
  return answers.map(({ status, text }) => status === 200 ? text : "closed");
}

/** Calls `act` once, just before the next change of a client. */
function beforeChange(act: () => Promise<unknown>): Disposable {
  const { change } = RingClient.prototype;
  const restore = () => void (RingClient.prototype.change = change);
  RingClient.prototype.change = async function (...args) {
    restore();
    await act();
    return await change.apply(this, args);
  };
  return { [Symbol.dispose]: restore };
}

testWithoutSite("public files move into the site and keep their addresses, also those in www/", async (owner) => {
  await put(owner, "a.txt", "www/a.txt", "docs/b.txt", "docs/tax.txt", "photos/c.jpg", "photos/d.jpg");
  await owner.set("private photos/ docs/tax.txt");
  await owner.set("public photos/c.jpg");
  const names = [...await owner.names()];
  const answers = await read(owner, ...names);
  assertMatch(await convert(owner), /^move +docs\/ to www\/docs\/ \(1 file\)$[^]*www\/ is the site: 4 files moved/m);
  assertEquals(await read(owner, ...names), answers);
  const after = ["docs/tax.txt", "photos/d.jpg", "www/a.txt", "www/docs/b.txt", "www/photos/c.jpg", "www/www/a.txt"];
  assertEquals(await owner.names(), after);
  assertMatch(await convert(owner), /^www\/\nVisitors read www\/, and nothing else/);
  assertEquals(await owner.names(), after);
  await assertRejects(() => setSite(owner.context(), { site: "web/", ...agreed }), Error, "ring site --off");
});

testWithoutSite("nothing changes in a dry run, without a terminal, after a no, or with an obstacle", async (owner) => {
  await put(owner, "a.txt", "www/b.txt");
  assertMatch(await convert(owner, { yes: true, dryRun: true }), /move +a.txt to www\/a.txt\n[^]*need a change/);
  for (const isTerminal of [false, true]) {
    using terminal = useTerminal(false);
    Deno.stdin.isTerminal = () => isTerminal;
    await assertRejects(() => convert(owner, { yes: false, dryRun: false }), Error, "add --yes");
    assertEquals(terminal.questions, isTerminal ? ["Make www/ the site?"] : []);
  }
  await owner.set("private www/b.txt");
  await assertRejects(() => convert(owner), Error, "`ring public www/b.txt`");
  await owner.assertFiles({ public: ["a.txt"], private: ["www/b.txt"] });
  using _ = useTerminal(true);
  await owner.run("delete www/b.txt");
  assertMatch(await convert(owner, { yes: false, dryRun: false }), /1 file moved/);
});

testWithoutSite("the way back is refused while only the site's password protects another folder", async (owner) => {
  await convert(owner);
  await put(owner, "media/a.txt");
  await owner.set("public media/");
  const putRules = async (name: string, path: string) => {
    const body = new TextEncoder().encode(`${path}\n  Basic-Auth: ada:lovelace\n`);
    await owner.context().ask((client) => client.put(name, { size: body.length, body }));
  };
  await putRules("www/_headers", "/media/*");
  await assertRejects(() => endSite(owner.context(), agreed), Error, '"media/a.txt"');
  await putRules("media/_headers", "/*");
  await endSite(owner.context(), agreed);
  assertEquals(await read(owner, "media/a.txt"), ["closed"]);
});

const meanwhile: readonly [string, (owner: Owner) => Promise<unknown>, readonly string[], RegExp][] = [
  ["a deleted file", (owner) => owner.run("delete a.txt"), ["www/d/b.txt"], /comparing again/],
  ["a closed file", (owner) => owner.set("private a.txt"), ["a.txt", "www/d/b.txt"], /comparing again/],
  [
    "a deploy",
    (owner) => {
      owner.save({ "more/c.txt": "c" });
      return owner.run("sync ~/more/ --to more/");
    },
    ["www/a.txt", "www/d/b.txt", "www/more/c.txt"],
    /comparing again/,
  ],
  ["a closed folder", (owner) => owner.set("private d/"), ["d/b.txt", "www/a.txt"], /comparing again/],
  ["a new password", (owner) => owner.send({ method: "PUT", target: "/d/_headers", body: "/*\n  Basic-Auth: a:b" }), [
    "www/a.txt",
    "www/d/_headers",
    "www/d/b.txt",
  ], /comparing again/],
  ["a new file", (owner) => put(owner, "c.txt"), ["c.txt", "www/a.txt", "www/d/b.txt"], /are private: "c.txt"/],
];

for (const [name, act, names, said] of meanwhile) {
  testWithoutSite(`the move takes account of ${name} after its plan`, async (owner) => {
    await put(owner, "a.txt", "d/b.txt");
    using _ = beforeChange(() => act(owner));
    assertMatch(await convert(owner), said);
    assertEquals(await owner.names(), names);
  });
}

testWithoutSite("a later deploy takes the moved files for the site's, and spares an inner deploy", async (owner) => {
  owner.save({ "site/index.html": "i", "site/old.html": "o", "manual/a.html": "a", "manual/b.html": "b" });
  await owner.run("sync ~/site/");
  await owner.run("sync ~/manual/ --to docs/");
  await convert(owner);
  owner.save({ "site/old.html": undefined, "manual/b.html": undefined });
  await owner.run("sync ~/site/ --yes");
  assertEquals(await owner.names(), ["www/docs/a.html", "www/docs/b.html", "www/index.html"]);
  await owner.run("sync ~/manual/ --to www/docs/ --yes");
  assertEquals(await owner.names(), ["www/docs/a.html", "www/index.html"]);
});

testWithoutSite("an undo or a restore from before the move puts no page at the top", async (owner) => {
  owner.save({ "site/index.html": "first", "site/old.html": "old" });
  await owner.run("sync ~/site/");
  const earlier = new Date().toISOString();
  owner.save({ "site/index.html": "second", "site/old.html": undefined });
  const [, id] = /ring undo (\w+)/.exec((await owner.run("sync ~/site/ --yes")).output) ?? [];
  await convert(owner);
  for (const line of [`undo ${id} --yes`, `restore index.html --at ${earlier}`, `restore www/ --at ${earlier}`]) {
    await assertRejects(() => owner.run(line), Error, "site");
  }
  assertEquals(await owner.names(), ["www/index.html"]);
});

testWithoutSite("empty public folders move, and the moved folders leave nothing behind", async (owner) => {
  for (const target of ["/empty/", "/docs/"]) await owner.send({ method: "MKCOL", target });
  await put(owner, "docs/a.txt");
  await convert(owner);
  const markers = await owner.context().ask(listMarkers);
  assertEquals(markers.filter(({ deleted }) => !deleted).map(({ name }) => name), [
    "_ring/folders/www",
    "_ring/folders/www/empty",
  ]);
});

testWithoutSite("a running mirror of the whole ring follows the move, and loses nothing", async (owner) => {
  const pages = Array.from({ length: 60 }, (_, index) => `pages/${index}.html`);
  owner.save(Object.fromEntries(["a.txt", ...pages].map((name) => [`all/${name}`, name])));
  await using mirror = await owner.mirror("~/all --to /");
  await eventually(async () => /up to date/.test((await owner.run("status")).output));
  assertMatch(await convert(owner), /follows the move/);
  const local = () => Array.from(Deno.readDirSync(owner.path("all")), ({ name }) => name).sort().join(" ");
  await eventually(() => local() === ".ring www", { what: mirror.output });
  for (const name of ["a.txt", ...pages]) assertEquals(Deno.readTextFileSync(owner.path(`all/www/${name}`)), name);
  assertEquals(await read(owner, "a.txt"), ["a.txt"]);
});

testWithoutSite("the way back keeps all readers, also if the whole ring is opened afterwards", async (owner) => {
  await put(owner, "a.txt");
  await convert(owner);
  await put(owner, "tax.txt", "photos/a.jpg", "www/news/b.txt");
  await endSite(owner.context(), { yes: true, dryRun: true });
  assertEquals((await owner.context().status()).site, "www/");
  const context = owner.context();
  await endSite(context, agreed);
  assertMatch(context.output, /private +photos\/\nprivate +tax.txt\n[^]*Remove --site/);
  const { site, isPrivate } = await context.status();
  assert(site === undefined && isPrivate);
  const readers = { public: ["www/a.txt", "www/news/b.txt"], private: ["photos/a.jpg", "tax.txt"] };
  await owner.assertFiles(readers);
  await owner.set("public /");
  await owner.assertFiles(readers);
});

testWithoutSite("after the way back, the same folder becomes the site again as it is", async (owner) => {
  await put(owner, "a.txt");
  await convert(owner);
  await endSite(owner.context(), agreed);
  assertMatch(await convert(owner), /keep +www\/ as it is/);
  assertEquals(await read(owner, "a.txt"), ["a.txt"]);
});

testWithoutSite("only the secret sets a site folder, and only one at the top", async (owner) => {
  const [ip = "", port = ""] = owner.ring.server().address.split(":");
  const run = (...words: string[]) =>
    main(["site", ...words, "--yes", "--quiet", "--ip", ip, "--port", port, "--secret-file", owner.path("secret")]);
  for (const words of [["/"], ["a/b/"], ["www/", "--off"]]) assertEquals(await run(...words), 2);
  owner.logIn(await owner.addKey({ name: "ci", write: [""], read: [] }));
  assertEquals(await run("www/"), 1);
  owner.logIn();
  assertEquals((await owner.context().status()).site, undefined);
  assertEquals(await run("www"), 0);
  assertEquals((await owner.context().status()).site, "www/");
});
