/** A link that has lost its folder gets another. */
import { assertEquals } from "@std/assert";
import { testWithNet } from "../../support/permission.ts";
import { Home } from "./link_home.ts";

for (const folder of ["Rome/", "Trip/"]) {
  testWithNet(`a link that has lost Trip/ can be given ${folder}, and sees no versions from before`, async () => {
    await using home = await Home.start(["Trip/1.jpg"], 2);
    await home.do("POST _ring/access?folder=/&acl=private");
    const guest = await home.share("folder=Trip/&kind=write");
    await home.do("DELETE Trip/");
    for (const body of ["older", "newer"]) await home.do(`PUT ${folder}a.txt`, { body });
    await home.do(`POST _ring/relink?name=Oma&folder=${folder}`);
    assertEquals((await home.send(`GET ${folder}a.txt`, guest)).text, "newer");
    const { text } = await home.send(`GET _ring/versions.json?name=${folder}a.txt`, guest);
    assertEquals(JSON.parse(text).versions.length, 1);

    await home.do(`POST _ring/undo?id=${(await home.do(`DELETE ${folder}a.txt`)).id}`);
    assertEquals(await home.placeOf(guest), folder);
    await home.do(`MOVE ${folder} Paris/`);
    assertEquals(await home.placeOf(guest), "Paris/");
  });
}

testWithNet("only the owner gives a link another place, and only if it has lost one and was not ended", async () => {
  await using home = await Home.start(["Trip/1.jpg", "Rome/1.jpg"]);
  const guest = await home.share("folder=Trip/&kind=write&private");
  const owner = { authorization: `Bearer ${home.secret.reveal()}` };
  const relink = async (query: string, sender: typeof guest = owner) =>
    (await home.send(`POST _ring/relink?name=Oma&${query}`, sender)).status;
  assertEquals([await relink("folder=Rome/"), await relink("folder=Rome/", guest)], [409, 403]);
  await home.do("DELETE Trip/");
  for (const query of ["folder=", "folder=Rome", "folder=_ring/", "file=Rome/1.jpg"]) {
    assertEquals([query, await relink(query)], [query, 400]);
  }
  await home.do("POST _ring/unshare?name=Oma");
  assertEquals([await relink("folder=Rome/"), await home.works(guest)], [404, false]);
});

testWithNet("a link that was given another file keeps it when the first one comes back", async () => {
  await using home = await Home.start(["a.txt", "b.txt"]);
  await home.do("POST _ring/access?folder=/&acl=private");
  const guest = await home.share("file=a.txt&kind=read");
  const { id } = await home.do("DELETE a.txt");
  await home.do("POST _ring/relink?name=Oma&file=b.txt");
  await home.do(`POST _ring/undo?id=${id}`);
  assertEquals([(await home.send("GET a.txt", guest)).status, (await home.send("GET b.txt", guest)).status], [
    403,
    200,
  ]);
});
