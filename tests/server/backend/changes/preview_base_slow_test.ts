/** A preview shows the site that was built, without the files that were withdrawn since. */
import { assert, assertEquals, assertRejects } from "@std/assert";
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

const withdrawing: Changes = {
  "a deletion": (owner) => owner.run("delete www/logo.svg"),
  "a deletion and a gc": (owner) => owner.run("delete www/logo.svg").then(() => owner.run("gc")),
  "a purge": (owner) => owner.run("purge www/logo.svg --yes"),
  "a move": (owner) => owner.run("move www/logo.svg www/other.svg"),
  "a deletion of its next content": (owner) =>
    deploy(owner, { "site/logo.svg": "other" }).then(() => owner.run("delete www/logo.svg")),
  "a deletion and a deploy of another content": (owner) =>
    owner.run("delete www/logo.svg").then(() => deploy(owner, { "site/logo.svg": "other" })),
};

for (const [what, change] of Object.entries(withdrawing)) {
  testAsOwner(`after ${what}, a file is gone from a preview that was open`, async (owner) => {
    const entered = await get(owner, await preview(owner));
    assertEquals((await get(owner, "/logo.svg", entered)).text, "logo");
    await change(owner);
    const [logo, style] = [await get(owner, "/logo.svg", entered), await get(owner, "/a.css", entered)];
    assertEquals([logo.status, style.text], [404, "style"]);
  });
}

testAsOwner("after the undo of a put, its file is gone from the preview that took it", async (owner) => {
  await deploy(owner, site);
  owner.save({ "site/scan.txt": "passport", "site/index.html": "next" });
  const put = await owner.run("put ~/site/scan.txt --to www/");
  const path = new URL(`${(await owner.run("sync ~/site/ --preview")).json?.preview}`).pathname;
  assertEquals((await get(owner, "/scan.txt", await get(owner, path))).text, "passport");
  await owner.run(`undo ${put.json?.undo}`);
  assertEquals((await get(owner, "/scan.txt", await get(owner, path))).status, 404);
});

testAsOwner("a file that a deploy has removed with its password stays closed in a preview", async (owner) => {
  await deploy(owner, { ...site, "site/m/a.txt": "minutes", "site/_headers": "/m/*\n  Basic-Auth: ada:secret\n" });
  owner.save({ "site/index.html": "next" });
  const path = new URL(`${(await owner.run("sync ~/site/ --preview")).json?.preview}`).pathname;
  await deploy(owner, { "site/m": undefined, "site/_headers": undefined });
  assertEquals((await get(owner, "/m/a.txt", await get(owner, path))).status, 401);
});

testAsOwner("a preview can be published after a deploy and its undo", async (owner) => {
  const [, id] = /preview\/(\w+)/.exec(await preview(owner)) ?? [];
  await deploy(owner, { "site/a.css": "other", "site/index.html": "other" });
  await assertRejects(() => owner.run(`publish ${id}`), Error, "since the preview was made");
  await owner.run("undo");
  await owner.run(`publish ${id}`);
  assertEquals((await get(owner, "/")).text, "next");
});

testAsOwner("a preview keeps a file that is written more often than versions are kept", async (owner) => {
  const path = await preview(owner);
  for (let count = 0; count < 130; count++) await owner.send({ method: "PUT", target: "/www/a.css", body: `${count}` });
  assertEquals([(await get(owner, "/a.css")).text, (await get(owner, "/a.css", await get(owner, path))).text], [
    "129",
    "style",
  ]);
});

const harmless: Changes = {
  "a deploy of another style": (owner) => deploy(owner, { "site/a.css": "other" }),
  "a deploy that deletes the style": (owner) => deploy(owner, { "site/a.css": undefined }),
  "a put": (owner) => owner.run("put ~/a --as www/a.css"),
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

testAsOwner("a deploy during the upload of a preview does not change it", async (owner) => {
  using _ = replaceMethod(
    RingClient.prototype,
    "change",
    (change) =>
      async function (this: RingClient, files, options) {
        if (options?.preview) await deploy(owner, { "site/a.css": "other" });
        return await change.call(this, files, options);
      },
  );
  assertEquals((await get(owner, "/a.css", await get(owner, await preview(owner)))).text, "style");
});

testAsOwner("a file that only a put has stored counts once the preview takes it", async (owner) => {
  owner.save(site);
  await owner.run("put ~/site/ --to www/");
  owner.save({ "site/index.html": "next", a: "a" });
  const path = new URL(`${(await owner.run("sync ~/site/ --preview")).json?.preview}`).pathname;
  assertEquals((await get(owner, path)).status, 303);
  await owner.run("put ~/a --as www/a.css");
  assertEquals((await get(owner, "/a.css", await get(owner, path))).text, "style");
});

testWithoutSite("without a site folder, private files beside the site do not change a preview", async (owner) => {
  owner.save({ a: "a", b: "b" });
  await owner.mark("photos/");
  await owner.run("put ~/a ~/b --to photos/");
  const path = await preview(owner);
  await owner.run("put ~/b --as photos/a");
  await owner.run("delete photos/b");
  assertEquals((await get(owner, path)).status, 303);
  await owner.run("delete a.css");
  assertEquals((await get(owner, "/a.css", await get(owner, path))).status, 404);
});

testAsOwner("a server that keeps no versions ends a preview when one of its files changes", async (owner) => {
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
