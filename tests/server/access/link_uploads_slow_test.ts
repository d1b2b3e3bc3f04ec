/** The folder in which the upload of a guest lands. */
import { assertEquals } from "@std/assert";
import { LinkTargets } from "../../../lib/server/access/link_targets.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { Home } from "./link_home.ts";

const tus = { "tus-resumable": "1.0.0", "content-type": "application/offset+octet-stream" };

/** The fields that begin an upload of four bytes. */
function beginning(field: "filename" | "pathInLink", name: string): Record<string, string> {
  return { ...tus, "upload-length": "4", "upload-metadata": `${field} ${btoa(name)}` };
}

async function namesIn(home: Home): Promise<string[]> {
  return (await home.json("GET _ring/files.json")).files.map(({ name }: { name: string }) => name);
}

testWithNet("a link puts its folder before a bare name, and refuses a path outside of it", async () => {
  await using home = await Home.start(["Trip/1.jpg"]);
  const guest = await home.share("folder=Trip/&kind=album&private");
  const cases = [
    ["filename", "2.jpg", 201],
    ["filename", "Trip/day/3.jpg", 201],
    ["filename", "Documents/passport.jpg", 400],
    ["filename", "Trip2/passport.jpg", 400],
    ["pathInLink", "Trip/4.jpg", 201],
    ["pathInLink", "../5.jpg", 400],
    ["pathInLink", "", 400],
  ] as const;
  for (const [field, name, due] of cases) {
    const { status } = await home.send("POST _ring/tus/", { ...guest, ...beginning(field, name), body: "abcd" });
    assertEquals([name, status], [name, due]);
  }
  assertEquals((await home.send("PUT _ring/add/Documents/passport.jpg", guest)).status, 400);
  assertEquals(await namesIn(home), ["Trip/1.jpg", "Trip/2.jpg", "Trip/Trip/4.jpg", "Trip/day/3.jpg"]);
});

for (const kind of ["album", "add", "write"]) {
  testWithNet(`an upload with a link of the kind ${kind} keeps its bytes and its room through a rename`, async () => {
    await using home = await Home.start(["Trip/1.jpg"]);
    const guest = await home.share(`folder=Trip/&kind=${kind}&private&bytes=16`);
    const begin = (name: string) =>
      home.send("POST _ring/tus/", { ...guest, ...beginning("pathInLink", name), body: "ab" });
    const id = (await begin("2.jpg")).headers.get("location");
    await home.do("MOVE Trip/ Rome/");
    assertEquals((await begin("3.jpg")).status, 507);
    await home.send(`PATCH _ring/tus/${id}`, { ...guest, ...tus, "upload-offset": "2", body: "cd" });
    assertEquals(await namesIn(home), ["Rome/1.jpg", "Rome/2.jpg"]);
    assertEquals((await home.do("GET Rome/2.jpg")).text, "abcd");
  });
}

testWithNet("files that a guest adds in the middle of a rename follow the album, also back with an undo", async () => {
  await using home = await Home.start(["Trip/1.jpg"]);
  const guest = await home.share("folder=Trip/&kind=album&private");
  const late = ["2.jpg", "3.jpg"];
  const add = async () => late.length > 0 && await home.send(`PUT _ring/add/${late.shift()}`, guest);
  using _ = replaceMethod(
    LinkTargets.prototype,
    "prepare",
    (prepare) =>
      async function (this: LinkTargets, lines) {
        await add();
        const linked = await prepare.bind(this)(lines);
        await add();
        return linked;
      },
  );
  const { id } = await home.do("MOVE Trip/ Rome/");
  assertEquals([await home.placeOf(guest), await namesIn(home)], ["Rome/", ["Rome/1.jpg", "Rome/2.jpg", "Rome/3.jpg"]]);
  assertEquals((await home.send("GET Rome/3.jpg")).status, 401);
  await home.do(`POST _ring/undo?id=${id}`);
  assertEquals([await home.placeOf(guest), await namesIn(home)], ["Trip/", ["Trip/1.jpg", "Trip/2.jpg", "Trip/3.jpg"]]);
});
