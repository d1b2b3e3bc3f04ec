/** The rules about uploaded documents, beyond whole deploys (`tests/sync/deploy/slips_slow_test.ts`). */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ServerBackend } from "../../../lib/server/backend/backend.ts";
import { OwnState } from "../../../lib/server/backend/own_state.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../double.ts";
import { atPage, fill, statusesOf } from "./site_ring.ts";

const rule = (path: string) => `${path}\n  Basic-Auth: ada:secret\n`;
const site = { "index.html": "start", "members/pay.html": "pay", "members/_headers": rule("/*") };
const sameBytes = "only in protected files";

async function deploy(
  owner: Owner,
  texts: Readonly<Record<string, string | undefined>>,
  command = "sync ~/site/ --yes",
) {
  for (const [name, text] of Object.entries(texts)) owner.save({ [`site/${name}`]: text });
  return await owner.run(command).catch((error) => ({ exitCode: 1, output: `${error}` }));
}

async function put(owner: Owner, [name, body]: readonly [string, string]): Promise<number> {
  return (await atPage(owner, `PUT /${name}`, { body })).status;
}

for (const onDisk of [false, true]) {
  const store = onDisk ? "on disk" : "in memory";

  testAsOwner(
    `${store}, a program that uploads file by file has to send a renamed folder's _headers first`,
    async (owner) => {
      const film = "film".repeat(50_000);
      await deploy(owner, { ...site, "members/film.mp4": film });
      const files = [["www/club/pay.html", "pay"], ["www/club/film.mp4", film]] as const;
      for (const file of files) assertEquals(await put(owner, file), 409);
      await fill(owner, { "archive/pay.html": "pay", "www/club/_headers": rule("/*"), ...Object.fromEntries(files) });
      assertEquals(await statusesOf(owner, "/club/pay.html", "/club/film.mp4"), [401, 401]);
    },
    { onDisk },
  );

  testAsOwner(`${store}, one public file among many protected ones makes a content public`, async (owner) => {
    const logos = Array.from({ length: 40 }, (_, index) => [`members/${index}.png`, "logo"]);
    await deploy(owner, { ...site, ...Object.fromEntries(logos) });
    assertEquals(await put(owner, ["www/a.png", "logo"]), 409);
    await owner.set("public media/");
    await fill(owner, { "media/logo.png": "logo", "www/z.png": "logo" });
    await owner.run("delete media/logo.png");
    assertEquals(await put(owner, ["www/a.png", "logo"]), 201);
  }, { onDisk });
}

testAsOwner("single uploads of a page's data, and past a mistyped rule, are refused", async (owner) => {
  await deploy(owner, { ...site, "members.html": "news" });
  await fill(owner, { "www/staff/_headers": rule("/staff/*") });
  for (const name of ["www/members.txt", "www/staff/rota.html"]) assertEquals(await put(owner, [name, name]), 409);
  await fill(owner, { "www/robots.txt": "robots", "www/staff/a.css": "style" });
});

testAsOwner("the dry run of a put foresees the refusal", async (owner) => {
  await deploy(owner, site);
  assertStringIncludes((await owner.run("put ~/site/members/pay.html --to www/ --dry-run")).output, sameBytes);
});

testAsOwner("a rule that protects no document keeps its drawings", async (owner) => {
  await deploy(owner, { ...site, "plans/_headers": rule("/*"), "plans/hall.svg": "hall" });
  assertStringIncludes((await deploy(owner, { "plans/hall.svg": undefined, "hall.svg": "hall" })).output, sameBytes);
});

testAsOwner("the refusal tells a key nothing about the other file", async (owner) => {
  await deploy(owner, { ...site, "_headers": rule("/merger.pdf"), "merger.pdf": "plan" });
  owner.logIn(await owner.addKey({ name: "blog", read: [], write: ["www/blog/"] }));
  const { output } = await deploy(owner, { "blog/a.pdf": "plan" }, "sync ~/site/blog/ --to www/blog/");
  assertStringIncludes(output, sameBytes);
  assert(!output.includes("merger"), output);
});

testAsOwner("an upload lists no folder, and a deploy without the index lists the site once", async (owner) => {
  await deploy(owner, site);
  let lists = 0;
  using _ = replaceMethod(ServerBackend.prototype, "list", (list) =>
    function (this: ServerBackend, query) {
      if (query.prefix === "www/") lists++;
      return list.call(this, query);
    });
  await fill(owner, { "www/a.html": "a", "www/members/b.html": "b" });
  assertEquals([await put(owner, ["www/pay.html", "pay"]), lists], [409, 0]);
  const posts = (text: string) =>
    Object.fromEntries(Array.from({ length: 20 }, (_, n) => [`posts/${n}.html`, text + n]));
  const countLists = async (texts: Record<string, string>) => {
    lists = 0;
    return [(await deploy(owner, texts, "put ~/site/posts --to www/")).exitCode, lists] as const;
  };
  const [, usual] = await countLists(posts("a"));
  using _index = replaceMethod(OwnState.prototype, "filesWithBody", () => () => undefined);
  assertEquals(await countLists(posts("b")), [0, usual + 1]);
  assertEquals((await countLists({ "posts/z.html": "pay" }))[0], 1);
});

testAsOwner("a mirror with a rule ahead of its folder goes on, but publishes no protected content", async (owner) => {
  owner.save({ "www/index.html": "start", "www/_headers": rule("/staff/*") + rule("/a/*"), "www/a/pay.html": "pay" });
  await using mirror = await owner.mirror("~/www --to www/");
  owner.save({ "www/pay.html": "pay" });
  await mirror.says(/would lose its password/);
  assertEquals(await statusesOf(owner, "/", "/a/pay.html", "/pay.html"), [200, 401, 404]);
});

testAsOwner("a rollback and an undo bring back a page that has moved behind a password", async (owner) => {
  await deploy(owner, { ...site, "tour.html": "tour" });
  const [first] = /^\w{10}/m.exec((await owner.run("deploys")).output) ?? [];
  for (const back of ["undo --yes", `publish ${first} --yes`]) {
    await deploy(owner, { "tour.html": "tour" }, "list");
    await deploy(owner, { "tour.html": undefined, "members/tour.html": "tour" });
    assertEquals(await statusesOf(owner, "/tour.html"), [404]);
    assertEquals((await owner.run(back)).exitCode, 0);
    assertEquals(await statusesOf(owner, "/tour.html"), [200]);
  }
});

testAsOwner("a rollback past a new password is refused, and names the undo that works", async (owner) => {
  await deploy(owner, { "index.html": "start", "members/pay.html": "pay" });
  const [first] = /^\w{10}/m.exec((await owner.run("deploys")).output) ?? [];
  await deploy(owner, { ...site, "index.html": "next" });
  const [, undo = ""] = /`ring (undo \w+)`/.exec((await deploy(owner, {}, `publish ${first} --yes`)).output) ?? [];
  assertEquals(await statusesOf(owner, "/members/pay.html"), [401]);
  await owner.run(`${undo} --yes`);
  assertEquals(await statusesOf(owner, "/members/pay.html"), [200]);
});

testAsOwner("a preview is not published if its pages' data has come to need a password", async (owner) => {
  await deploy(owner, { "index.html": "start", "members.html": "news", "members/a.html": "a" });
  const { output } = await deploy(owner, { "members.txt": "data" }, "sync ~/site/ --preview");
  await fill(owner, { "www/members/_headers": rule("/*") });
  assertStringIncludes((await deploy(owner, {}, `${/publish \w+/.exec(output)} --yes`)).output, "Add /members.txt");
  assertEquals(await statusesOf(owner, "/members.txt"), [404]);
});

const page = (title: string, text: string) => `<title>${title} | Choir</title><nav>Start</nav><p>${text}</p>`;

const sections = {
  "index.html": page("Start", "We sing."),
  "_headers": rule("/members/*") + rule("/admin/*") + rule("/files/*") + rule("/draft/*") + rule("/2025/*") +
    rule("/es/*"),
  "members/index.html": page("Members", "Welcome."),
  "members/intro/index.html": page("Intro", "How to join."),
  "members/pay/index.html": page("Pay", "What we pay."),
  "admin/index.html": "<title>App</title><noscript>Enable JavaScript</noscript><script>start()</script>",
  "files/index.html": page("Files", "Start"),
};

/** New folders that resemble a protected one, or the path of an idle rule. */
const lookAlikes: Readonly<Record<string, Record<string, string>>> = {
  "the same names and other texts": {
    "docs/index.html": page("Docs", "Welcome."),
    "docs/intro/index.html": page("Intro", "How to sing."),
    "docs/pay/index.html": page("Pay", "What it costs."),
  },
  "the text of one page among three": { "news/intro/index.html": `${page("Intro", "How to join.")}<!-- news -->` },
  "the same empty frame": {
    "shop/index.html": "<title>App</title><noscript>Enable JavaScript</noscript><script>shop()</script>",
  },
  "an empty list": { "events/index.html": page("Events", "Start") },
  "another year, language or word": {
    "2026/a.html": "1",
    "en/a.html": "2",
    "craft/a.html": "3",
    "drafting/a.html": "4",
  },
};

for (const [what, texts] of Object.entries(lookAlikes)) {
  testAsOwner(`a new folder with ${what} is published`, async (owner) => {
    await deploy(owner, { "_headers": sections._headers }, "put ~/site/_headers --to www/");
    for (const next of [sections, texts]) {
      const { exitCode, output } = await deploy(owner, next);
      assertEquals(exitCode, 0, output);
    }
  });
}

testAsOwner(
  "a rebuilt section is refused also if it leaves an alias for each page, or its rule goes",
  async (owner) => {
    await deploy(owner, { ...sections, "_headers": rule("/members/*") });
    const pages = Object.entries(sections).filter(([name]) => name.startsWith("members/"));
    const renamed = pages.map((
      [name, text],
    ) => [name.replace("members", "club"), `${text.replace("Members", "Clubs")}<a>`]);
    const aliases = pages.map(([name]) => [name, `see ${name}`]);
    for (
      const texts of [Object.fromEntries([...renamed, ...aliases]), { "members": undefined, "_headers": undefined }]
    ) {
      assertStringIncludes((await deploy(owner, texts)).output, "has the text of www/members/");
    }
    assertEquals((await deploy(owner, { "_headers": "/club/*\n  ! Basic-Auth\n" })).exitCode, 0);
  },
);

testAsOwner("a rebuilt section with one page is refused if that has a text of its own", async (owner) => {
  const text = "The code of the door is 1234, and the key to the cash box lies under the piano.";
  await deploy(owner, { ...site, "staff/_headers": rule("/*"), "staff/index.html": page("Staff", text) });
  assertStringIncludes((await deploy(owner, { "team/index.html": page("Team", text) })).output, "has the text of");
});
