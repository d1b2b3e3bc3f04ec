/** The site folder that a new ring with a secret gets without a flag. */
import { assertEquals, assertRejects } from "@std/assert";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { ask } from "../../web/exchange.ts";
import { startSecond } from "./club.ts";

const options = { server: { defaultSite: "www/" } };

async function siteOf(owner: Owner): Promise<string | undefined> {
  return (await owner.context().status()).site;
}

async function visit({ ring }: Owner, path: string): Promise<number> {
  return (await ask(Number(new URL(ring.server().web ?? "").port), path)).status;
}

/** Puts a file at a new server with the default. As the command does, it tries again until that server has joined. */
async function putAtSecond(owner: Owner, name: string): Promise<void> {
  owner.address = (await startSecond(owner, { ...options.server, previous: owner.ring.server().address })).address;
  owner.save({ [name]: name });
  await eventually(async () => (await owner.run(`put ~/${name}`)).exitCode === 0);
}

/** The first writes of a ring, each of which has to store the default before it is made. */
const firstWrites: Readonly<Record<string, (owner: Owner) => Promise<unknown>>> = {
  "a put": (owner) => owner.run("put ~/site/index.html"),
  "a deploy": (owner) => owner.run("sync ~/site/"),
  "a folder": (owner) => owner.mark("docs/"),
  "ring public": (owner) => owner.run("public blog/"),
  "several puts at once": (owner) =>
    Promise.all(["a", "b", "c"].map((name) => owner.run(`put ~/site/index.html --as ${name}`))),
};

for (const [what, write] of Object.entries(firstWrites)) {
  testWithoutSite(`a new ring has the site www/ before and after ${what}`, async (owner) => {
    owner.save({ "site/index.html": "start", "tax.txt": "tax" });
    assertEquals(await siteOf(owner), "www/");
    await write(owner);
    await owner.run("put ~/tax.txt");
    assertEquals([await siteOf(owner), await visit(owner, "/tax.txt")], ["www/", 404]);
  }, options);
}

testWithoutSite("the undo of the first command leaves the site folder", async (owner) => {
  owner.save({ "tax.txt": "tax" });
  await owner.run("put ~/tax.txt");
  await owner.run("undo --yes");
  assertEquals([await siteOf(owner), await owner.names()], ["www/", []]);
}, options);

testAsOwner("--site / also holds at a server without the flag", async (owner) => {
  await putAtSecond(owner, "a.txt");
  await owner.assertFiles({ public: ["a.txt"] });
}, { ...options, web: { site: "" } });

testWithoutSite("the first write at a server that has just joined stores the default", async (owner) => {
  await putAtSecond(owner, "tax.txt");
  assertEquals([await siteOf(owner), await visit(owner, "/tax.txt")], ["www/", 404]);
}, options);

testWithoutSite("a server with the default leaves the site of a ring that has files", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  await putAtSecond(owner, "b.txt");
  await owner.assertFiles({ public: ["a.txt", "b.txt"] });
});

testWithoutSite("a backup gives a new ring its published folders", async (owner) => {
  owner.save({ "media/a.jpg": "a" });
  for (const line of ["put ~/media", "public media/", "backup ~/backup"]) await owner.run(line);
  await owner.ring.server().stop();
  const second = await startSecond(owner, options.server);
  owner.address = second.address;
  await owner.run("restore / --from ~/backup");
  assertEquals((await owner.context().status()).published?.toSorted(), ["media/", "www/"]);
}, options);

testWithoutSite("a ring without a secret gets no site folder", async (owner) => {
  owner.save({ "a.txt": "a" });
  await owner.run("put ~/a.txt");
  assertEquals([await siteOf(owner), await visit(owner, "/a.txt")], [undefined, 200]);
}, { ...options, hasSecret: false });

testWithoutSite("a new ring refuses to become public as a whole", async (owner) => {
  await assertRejects(() => owner.run("public /"), Error, "stays private");
}, options);
