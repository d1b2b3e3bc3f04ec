/** Files that file managers hide, in the folder of a link. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { testWithNet } from "../support/permission.ts";
import { Home } from "./link_home.ts";

const hidden = ["Trip/.trashed-1-bin.jpg", "Trip/.thumbnails/bin.jpg", "Trip/day/.bin.jpg", "Trip/day/@eaDir/bin.jpg"];
const shown = ["Trip/1.jpg", "Trip/day/a.b.jpg", "Trip/me@eaDir.jpg"];

for (const [kind, closed] of [["read", "/"], ["album", "Trip/"]]) {
  testWithNet(`a link of the kind ${kind} shows no hidden file at any door, if ${closed} is private`, async () => {
    await using home = await Home.start([...hidden, ...shown]);
    await home.do(`POST _ring/access?folder=${closed}&acl=private`);
    await home.do("MKCOL Trip/.bin/");
    const guest = { ...await home.share(`folder=Trip/&kind=${kind}`), depth: "1" };
    const reads = ["GET ", "HEAD ", "PROPFIND ", "GET _ring/picture?size=tile&name=", "POST _ring/photo-link?file="];
    for (const name of [...hidden, ...shown]) {
      for (const read of reads) {
        const { status } = await home.send(read + name, guest);
        assertEquals([read, name, status < 300], [read, name, shown.includes(name)]);
      }
      const { status, text } = await home.send(`GET _ring/zip?name=${name}`, guest);
      assertEquals([name, status === 200 && text.includes(name)], [name, shown.includes(name)]);
    }
    for (const folder of ["Trip/", "Trip/day/"]) {
      const lists = ["files.json?prefix=", "files.json?search=jpg&prefix=", "folder.json?name=", "zip?name="];
      for (const list of ["PROPFIND ", ...lists.map((path) => `GET _ring/${path}`)]) {
        const { text } = await home.send(list + folder, guest);
        assertStringIncludes(text, ".jpg", list + folder);
        assertEquals([list, text.match(/bin|thumbnails|\/(@|%40)eaDir/)], [list, null]);
      }
    }
    for (const path of ["Trip?list-type=2", "_ring/taken.json?folder=Trip/", "_ring/taken.json?cover&folder=Trip/."]) {
      assertEquals([path, (await home.send(`GET ${path}`, guest)).text.includes("bin")], [path, false]);
    }
  });
}

testWithNet("a link opens a hidden file or folder that it names, and all of them if it can change files", async () => {
  await using home = await Home.start(hidden);
  await home.do("POST _ring/access?folder=/&acl=private");
  const links = [`file=${hidden[0]}&kind=read`, "folder=Trip/.thumbnails/&kind=read", "folder=Trip/&kind=write"];
  for (const [index, query] of links.entries()) {
    assertEquals((await home.send(`GET ${hidden[index]}`, await home.share(query))).text, hidden[index]);
  }
});
