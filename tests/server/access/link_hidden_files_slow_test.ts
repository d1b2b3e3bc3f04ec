/** Files that file managers hide, in the folder of a link. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { startServer } from "../../../lib/server/server.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { mountFolder, openStore } from "../../features/buckets/mounted_ring.ts";
import { Home } from "./link_home.ts";
import { ip } from "../ring.ts";

const hidden = [
  "Trip/.trashed-1-bin.jpg",
  "Trip/.thumbnails/bin.jpg",
  "Trip/day/.bin.jpg",
  "Trip/day/@eaDir/bin.jpg",
  "Trip/bin.kdbx",
  "Trip/bin.pem",
];
const privateKey = `-----BEGIN PRIVATE KEY-----\n${"A".repeat(64)}\n-----END PRIVATE KEY-----\n`;
const shown = ["Trip/1.jpg", "Trip/day/a.b.jpg", "Trip/me@eaDir.jpg"];

for (const [kind, closed] of [["read", "/"], ["album", "Trip/"], ["write", "Trip/"]]) {
  testWithNet(
    `a link of the kind ${kind} shows no hidden file and no secret at any door, if ${closed} is private`,
    async () => {
      await using home = await Home.start([...hidden, ...shown]);
      await home.do(`POST _ring/access?folder=${closed}&acl=private`);
      await home.do("PUT Trip/bin.pem", { body: privateKey });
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
      for (
        const path of ["Trip?list-type=2", "_ring/taken.json?folder=Trip/", "_ring/taken.json?cover&folder=Trip/."]
      ) {
        assertEquals([path, (await home.send(`GET ${path}`, guest)).text.includes("bin")], [path, false]);
      }
    },
  );
}

testWithNet("a link opens a hidden file or folder that it names", async () => {
  await using home = await Home.start(hidden);
  await home.do("POST _ring/access?folder=/&acl=private");
  const links = {
    [`file=${hidden[0]}`]: hidden[0],
    "folder=Trip/.thumbnails/": hidden[1],
    "file=Trip/bin.kdbx": "Trip/bin.kdbx",
  };
  for (const [query, name] of Object.entries(links)) {
    assertEquals((await home.send(`GET ${name}`, await home.share(`${query}&kind=read`))).text, name);
  }
});

testWithNet(
  "a guest who may write gets no secret by a move, a copy or a version, and keeps a key of their own",
  async () => {
    await using home = await Home.start(["Trip/day/.env", "Trip/day/a.txt"]);
    await home.do("POST _ring/access?folder=/&acl=private");
    const guest = {
      ...await home.share("folder=Trip/&kind=write"),
      "sec-fetch-site": "same-origin",
      origin: new URL(home.ring.server().web ?? "").origin,
    };
    for (let count = 0; count < 2; count++) await home.do("PUT Trip/id", { body: privateKey + count });
    for (const name of ["Trip/day/.env", "Trip/id"]) {
      const requests = [`COPY ${name} Trip/b`, `MOVE ${name} Trip/b`, `PUT ${name}`, `DELETE ${name}`];
      for (const request of [...requests, `GET _ring/versions.json?name=${name}`]) {
        assertEquals([request, (await home.send(request, guest)).status], [request, 403]);
      }
    }
    assertEquals((await home.send("PUT Trip/own.pem", { ...guest, body: privateKey })).status, 201);
    assertEquals((await home.send("GET Trip/own.pem", guest)).text, privateKey);
    assertEquals((await home.send("MOVE Trip/day/ Trip/night/", guest)).status, 201);
    assertEquals((await home.send("DELETE Trip/night/", guest)).status, 204);
    assertEquals((await home.do("GET Trip/day/.env")).text, "Trip/day/.env");
  },
);

testWithNet("a guest who may write gets no older version of a private key that is deleted or replaced", async () => {
  await using home = await Home.start(["Trip/a.txt"]);
  await home.do("POST _ring/access?folder=/&acl=private");
  const guest = await home.share("folder=Trip/&kind=write");
  for (const end of ["DELETE Trip/deleted", "PUT Trip/replaced"]) {
    const name = end.split(" ")[1];
    await home.do(`PUT ${name}`, { body: privateKey });
    const { versions: [{ stamp }] } = await home.json(`GET _ring/versions.json?name=${name}`);
    await home.do(end);
    const origin = new URL(home.ring.server().web ?? "").origin;
    const restore = `POST _ring/restore?name=${name}&stamp=${stamp}`;
    assertEquals((await home.send(restore, { ...guest, origin, "sec-fetch-site": "same-origin" })).status, 404);
    assertEquals((await home.send(`GET _ring/versions.json?name=${name}`, guest)).text.includes(stamp), false);
  }
});

testWithNet("a link shows no private key that is in a bucket", async () => {
  await using store = await openStore();
  await using home = await Home.start([]);
  await home.do("POST _ring/access?folder=/&acl=private");
  await home.ask((client) => mountFolder({ client, store }, { folder: "films/", prefix: "", secret: home.secret }));
  await home.do("PUT films/id", { body: privateKey });
  await home.do("PUT films/letter.txt", { body: "Dear Oma" });
  const guest = await home.share("folder=films/&kind=read");
  const { link } = JSON.parse((await home.send("POST _ring/photo-link?file=films/id", guest)).text);
  assertEquals((await home.send(`GET films/id?${link.split("?")[1]}&visit=1`)).status, 403);
  for (const fields of [{ range: "bytes=-70" }, { range: "bytes=28-91" }, {}]) {
    assertEquals((await home.send("GET films/id", { ...guest, ...fields })).status, 403);
  }
  assertEquals((await home.send("GET films/letter.txt", { ...guest, range: "bytes=5-" })).text, "Oma");
  // The server knows the key by now, so it leaves it out of lists and archives.
  const { status, text } = await home.send("GET _ring/zip?name=films/", guest);
  assertEquals([status, text.includes("Dear Oma"), text.includes("PRIVATE KEY")], [200, true, false]);
  assertEquals((await home.send("GET films/id", await home.share("file=films/id&kind=read"))).text, privateKey);
});

testWithNet("a link shows no private key at a server that has no space for it", async () => {
  await using home = await Home.start([]);
  const { ring, secret } = home;
  await home.do("POST _ring/access?folder=/&acl=private");
  await home.do("PUT Trip/letter.txt", { body: "Dear Oma" });
  const guest = await home.share("folder=Trip/&kind=read");
  await home.do("PUT Trip/id", { body: privateKey.padEnd(16_000) });
  const options = { ip, port: 0, secret, web: { ip, port: 0 }, previous: ring.server().address, bytesMax: 10_000 };
  ring.servers.push(await startServer(options));
  await eventually(async () => (await home.send("GET Trip/letter.txt", guest)).text === "Dear Oma");
  assertEquals((await home.send("GET Trip/id", guest)).status, 403);
});
