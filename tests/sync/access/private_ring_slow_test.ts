/** `ring private /` and `ring public` in a ring that is private as a whole, and its backups. */
import { assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { ServerOptions } from "../../../lib/server/options.ts";
import { Owner, testWithoutSite } from "../../cli/owner.ts";
import { ip, Ring } from "../../server/ring.ts";

/** Puts files whose contents are their names. */
async function put(owner: Owner, ...names: string[]): Promise<void> {
  for (const name of names) await owner.send({ method: "PUT", target: `/${name}`, body: name });
}

function move(owner: Owner, from: string, to: string): Promise<number> {
  return owner.send({ method: "MOVE", target: `/${from}`, headers: { Destination: `/${to}` } });
}

/** Calls `act` with the owner of another ring, who has the same local folder. */
async function inNewRing(
  { home }: Owner,
  act: (owner: Owner) => Promise<void>,
  web: ServerOptions["web"] = {},
): Promise<void> {
  const secret = new Secret(Secret.generate());
  await using ring = await Ring.start({ server: { secret, web: { ip, port: 0, ...web } } });
  await act(new Owner(ring, home, secret));
}

testWithoutSite("a private ring shows only what is published, until it is closed", async (owner) => {
  await put(owner, "tax.txt", "poster.jpg", "www.txt", "www/.env", "www/a.txt");
  await owner.set("private /");
  await assertRejects(() => owner.set("public www/"), Error, 'secrets: "www/.env"');
  await owner.set("private www/.env");
  assertMatch(await owner.set("public www/ poster.jpg"), /2 files:\n {2}www\/a.txt\n {2}poster.jpg\n/);
  owner.save({ "site/a.txt": "www/a.txt", "site/b.txt": "b" });
  await owner.run("sync ~/site/ --to www/ --yes");
  await owner.assertFiles({
    public: ["poster.jpg", "www/a.txt", "www/b.txt"],
    private: ["tax.txt", "www.txt", "www/.env"],
  });
  await put(owner, "poster.jpg");
  assertStringIncludes(await owner.set("private /"), "no longer public: poster.jpg www/");
  await owner.assertFiles({ private: [...await owner.names()] });
});

testWithoutSite("ring public / leaves private what was made so, and lists the rest", async (owner) => {
  await owner.set("private / docs/");
  await put(owner, "a.txt", "docs/tax.txt", "docs/sub/b.txt", "notes/.env");
  await assertRejects(() => owner.set("public docs/sub/"), Error, 'as it is in "docs/"');
  await move(owner, "docs/tax.txt", "tax.txt");
  await owner.set("private notes/");
  const output = await owner.set("public /");
  assertStringIncludes(output, "public /\nEverybody can now read 1 file:\n  a.txt\n");
  assertMatch(output, /No visitor can read 3 files: "docs\/sub\/b.txt"/);
  await owner.assertFiles({ public: ["a.txt"], private: ["docs/sub/b.txt", "notes/.env", "tax.txt"] });
});

testWithoutSite("the folder of a private mirror stays private when the ring is opened", async (owner) => {
  await owner.set("private /");
  owner.save({ "docs/tax.txt": "tax" });
  await owner.mirrorOnce("~/docs --private");
  await owner.set("public /");
  await owner.assertFiles({ private: ["docs/tax.txt"] });
});

testWithoutSite("a file that is moved into a published folder stays private", async (owner) => {
  await owner.set("private /");
  await put(owner, "draft.txt", "new/a.txt", "www/old.txt");
  await owner.set("public www/");
  await move(owner, "draft.txt", "www/draft.txt");
  await move(owner, "www/old.txt", "www/older.txt");
  // Moves within the private part leave no trace.
  await move(owner, "new/", "blog/");
  await owner.set("public blog/");
  await owner.assertFiles({ public: ["blog/a.txt", "www/older.txt"], private: ["www/draft.txt"] });
});

testWithoutSite("neither an undo nor a restore opens a private ring", async (owner) => {
  owner.save({ "a.txt": "1" });
  await owner.run("put ~/a.txt");
  await owner.run("backup ~/public");
  owner.save({ "a.txt": "2" });
  await owner.run("put ~/a.txt");
  await owner.set("private /");
  await assertRejects(() => owner.run("undo"), Error, "ring public /");
  const [id] = (await owner.run("log")).output.split(" ");
  for (const line of [`undo ${id}`, "gc", "restore / --from ~/public"]) {
    await owner.run(line);
    await owner.assertFiles({ private: ["a.txt"] });
  }
});

testWithoutSite("the backup of a private ring is private in every other ring", async (owner) => {
  await owner.set("private /");
  await put(owner, "photos/a.jpg", "tax.txt", "www/a.txt");
  await owner.set("public www/");
  await owner.run("backup ~/backup");
  const same = { public: ["www/a.txt"], private: ["photos/a.jpg", "tax.txt"] };
  await inNewRing(owner, async (next) => {
    assertMatch((await next.run("restore / --from ~/backup")).output, /The ring is private now/);
    await put(next, "zoo.txt");
    await next.assertFiles({ ...same, private: [...same.private, "zoo.txt"] });
  });
  await inNewRing(owner, async (next) => {
    await next.run("restore photos/ --from ~/backup");
    await put(next, "zoo.txt");
    await next.assertFiles({ private: ["photos/a.jpg"], public: ["zoo.txt"] });
    await next.run("put ~/backup/");
    await next.assertFiles({ ...same, public: ["www/a.txt", "zoo.txt"] });
  });
  await inNewRing(owner, async (next) => {
    assertMatch((await next.run("restore / --from ~/backup")).output, /ring public www\//);
    await next.assertFiles({ private: [...await next.names()] });
  }, { isPrivate: true });
});

testWithoutSite("ring public / names the server whose flag will close the ring again", async (owner) => {
  await put(owner, "a.txt");
  assertMatch(await owner.set("public /"), /started with --private.*next start/);
  await owner.assertFiles({ public: ["a.txt"] });
}, { web: { isPrivate: true } });

testWithoutSite("a ring without a secret cannot be private", async (owner) => {
  await assertRejects(() => owner.set("private /"), Error, "This ring has no secret");
}, { hasSecret: false });
