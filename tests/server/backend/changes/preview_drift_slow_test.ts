/** A preview shows the site that was built, or says that it is outdated. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../../lib/client/client.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../../cli/owner.ts";
import { ask, type HttpAnswer } from "../../../web/exchange.ts";
import { replaceMethod } from "../../double.ts";

const site = {
  "site/index.html": "live",
  "site/a.css": "style",
  "site/logo.svg": "logo",
  "site/.ringignore": "cron.txt",
};

function get(owner: Owner, target: string, entered?: HttpAnswer): Promise<HttpAnswer> {
  const cookies = entered?.fields.filter(([name]) => name === "set-cookie").map(([, value]) => value.split(";")[0]);
  const headers = { Accept: "text/html", ...(cookies && { Cookie: cookies.join("; ") }) };
  return ask(Number(new URL(owner.ring.server().web ?? "").port), { target, headers });
}

/** Deploys the site, and previews a new start page. Returns the path of the preview. */
async function preview(owner: Owner): Promise<string> {
  owner.save({ ...site, a: "a" });
  await owner.run("sync ~/site/");
  owner.save({ ...Object.fromEntries(Object.entries(site).map(([name, text]) => [`new-${name}`, text])) });
  owner.save({ "new-site/index.html": "next" });
  return new URL(`${(await owner.run("sync ~/new-site/ --preview")).json?.preview}`).pathname;
}

function deploy(owner: Owner, files: Parameters<Owner["save"]>[0]): Promise<unknown> {
  owner.save(files);
  return owner.run("sync ~/site/");
}

type Changes = Readonly<Record<string, (owner: Owner) => Promise<unknown>>>;

for (
  const [line, isPublished] of [
    ["move D/ E/", true],
    ["delete D/ F/", true],
    ["move D/ www/D/", false],
    ["delete D/ www/img/", false],
  ] as const
) {
  testAsOwner(`after ${line}, a preview ${isPublished ? "can" : "cannot"} be published`, async (owner) => {
    owner.save({ "D/a": "a", "F/b": "b", "site/index.html": "live", "site/img/a.svg": "logo" });
    await owner.run("put ~/D ~/F");
    await owner.run("sync ~/site/");
    owner.save({ "site/index.html": "next" });
    const id = (await owner.run("sync ~/site/ --preview")).json?.id;
    await owner.run(line);
    if (isPublished) await owner.run(`publish ${id}`);
    else await assertRejects(() => owner.run(`publish ${id}`), Error, "since the preview was made");
    assertEquals((await get(owner, "/")).text, isPublished ? "next" : "live");
  });
}

const outdating: Changes = {
  "a deploy of another style": (owner) => deploy(owner, { "site/a.css": "other" }),
  "a deploy that renames the logo": (owner) => deploy(owner, { "site/logo.svg": undefined, "site/new.svg": "logo" }),
  "a put": (owner) => owner.run("put ~/a --as www/a.css"),
  "a deletion": (owner) => owner.run("delete www/logo.svg"),
  "a deletion and a gc": (owner) => owner.run("delete www/logo.svg").then(() => owner.run("gc")),
  "a purge": (owner) => owner.run("purge www/logo.svg --yes"),
  "a move": (owner) => owner.run("move www/logo.svg www/other.svg"),
};

for (const [what, change] of Object.entries(outdating)) {
  for (const isOpen of [true, false]) {
    testAsOwner(`after ${what}, a preview that was ${isOpen ? "" : "never "}opened answers 410`, async (owner) => {
      const path = await preview(owner);
      const before = isOpen ? await get(owner, path) : undefined;
      await change(owner);
      assertEquals((await get(owner, "/", before)).text, "live");
      const gone = await get(owner, path);
      assertEquals([gone.status, gone.header("set-cookie")], [410, undefined]);
      assert(/no-cache|no-store/.test(gone.header("cache-control") ?? ""));
      assertStringIncludes(gone.text, "ring sync FOLDER --preview");
      const link = new URL(/href="([^"]*over-live-site)"/.exec(gone.text)?.[1] ?? "", `http://ring${path}`);
      const { text } = await get(owner, "/", await get(owner, link.pathname + link.search));
      assert(text.startsWith("next") && text.includes("mixed with today's site"), text);
    });
  }
}

const harmless: Changes = {
  "a deploy of the page that the preview has itself": (owner) => deploy(owner, { "site/index.html": "other" }),
  "a deploy that adds a page": (owner) => deploy(owner, { "site/added.txt": "added" }),
  "a deploy that adds redirects": (owner) => deploy(owner, { "site/_redirects": "/a.css /other.css 302!" }),
  "a deploy that is undone": (owner) => deploy(owner, { "site/a.css": "other" }).then(() => owner.run("undo")),
  "a put of the same content": (owner) => owner.run("put ~/site/a.css --to www/"),
  "two puts of an ignored file": async (owner) => {
    for (const path of ["a", "site/a.css"]) await owner.run(`put ~/${path} --as www/cron.txt`);
  },
  "a deploy of an inner folder": (owner) => owner.run("sync ~/site/ --to www/docs/"),
  "a private upload": (owner) => owner.run("put ~/a --to photos/"),
  "another preview": (owner) => owner.run("sync ~/new-site/ --preview"),
};

for (const [what, change] of Object.entries(harmless)) {
  testAsOwner(`after ${what}, a preview is the site that was built`, async (owner) => {
    const path = await preview(owner);
    await get(owner, "/a.css", await get(owner, path));
    await change(owner);
    const entered = await get(owner, path);
    const [page, style, added] = await Promise.all(
      ["/", "/a.css", "/added.txt"].map((one) => get(owner, one, entered)),
    );
    assertEquals([entered.status, style?.text, added?.status], [303, "style", 404]);
    assert(page?.text.startsWith("next") && page.text.includes("This is a preview."), page?.text);
  });
}

testAsOwner("a deploy during the upload of a preview outdates it", async (owner) => {
  using _ = replaceMethod(
    RingClient.prototype,
    "change",
    (change) =>
      async function (this: RingClient, files, options) {
        if (options?.preview) await deploy(owner, { "site/a.css": "other" });
        return await change.call(this, files, options);
      },
  );
  assertEquals((await get(owner, await preview(owner))).status, 410);
});

testAsOwner("a file that only a put has stored counts once the preview takes it", async (owner) => {
  owner.save(site);
  await owner.run("put ~/site/ --to www/");
  owner.save({ "site/index.html": "next", a: "a" });
  const path = new URL(`${(await owner.run("sync ~/site/ --preview")).json?.preview}`).pathname;
  assertEquals((await get(owner, path)).status, 303);
  await owner.run("put ~/a --as www/a.css");
  assertEquals((await get(owner, path)).status, 410);
});

testWithoutSite("without a site folder, private files beside the site do not outdate a preview", async (owner) => {
  owner.save({ a: "a", b: "b" });
  await owner.mark("photos/");
  await owner.run("put ~/a ~/b --to photos/");
  const path = await preview(owner);
  await owner.run("put ~/b --as photos/a");
  await owner.run("delete photos/b");
  assertEquals((await get(owner, path)).status, 303);
  await owner.run("delete a.css");
  assertEquals((await get(owner, path)).status, 410);
});

testAsOwner("a server that keeps no versions notices a changed file, too", async (owner) => {
  const path = await preview(owner);
  assertEquals((await get(owner, path)).status, 303);
  await deploy(owner, { "site/logo.svg": undefined });
  assertEquals((await get(owner, path)).status, 410);
}, { server: { keepVersionsMs: 0 } });

testAsOwner("entering and leaving a preview clears the cache, and live files do not", async (owner) => {
  const entered = await get(owner, await preview(owner));
  const answers = [entered, await get(owner, "/_ring/preview/", entered), await get(owner, "/a.css")];
  assertEquals(answers.map((answer) => answer.header("clear-site-data")), ['"cache"', '"cache"', undefined]);
});
