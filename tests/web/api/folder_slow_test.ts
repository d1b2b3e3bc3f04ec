/** Folders and searches, as the page asks for them. */
import { assert, assertEquals } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { needs } from "../../support/permission.ts";
import { openSite } from "../open_site.ts";

/** The names of the entries in a reply, with the number of files of each folder. */
function entriesOf(text: string): string[] {
  const { entries } = JSON.parse(text);
  return entries.map((entry: Record<string, unknown>) =>
    [entry.name, entry.files, entry.bytes, entry.isMore].filter((value) => value !== undefined).join(" ")
  );
}

Deno.test({
  name: "/_ring/folder.json lists one folder, and counts the files in each subfolder",
  ...needs("net"),
  fn: async () => {
    const files = { "a.txt": "1", "docs/b.txt": "22", "docs/old/c.txt": "333", "photos/d.jpg": "" };
    await using site = await openSite({}, files);
    const all = await site.ask("/_ring/folder.json");
    assertEquals(entriesOf(all.text), ["a.txt", "docs/ 2 5", "photos/ 1 0"]);
    const docs = await site.ask("/_ring/folder.json?name=docs/");
    assertEquals(entriesOf(docs.text), ["b.txt", "old/ 1 3"]);
    assertEquals(JSON.parse(docs.text).entries[0].size, 2);
    const quick = await site.ask("/_ring/folder.json?quick");
    assertEquals(entriesOf(quick.text), ["docs/", "photos/", "a.txt"]);
    assertEquals((await site.ask("/_ring/folder.json?name=docs")).status, 400);
  },
});

Deno.test({
  name: "/_ring/folder.json counts only as many files as it can at once",
  ...needs("net"),
  fn: async () => {
    const files = Object.fromEntries(Array.from({ length: 20_001 }, (_, index) => [`many/${index}`, "1"]));
    await using site = await openSite({}, files);
    const count = async () => entriesOf((await site.ask("/_ring/folder.json")).text)[0];
    assertEquals(await count(), "many/ 20000 20000 true");
    assertEquals(JSON.parse((await site.ask("/_ring/taken.json?cover&folder=many/")).text).isMore, true);
    // Several folders share the limit.
    for (let index = 1; index < 10; index++) site.backend.put(`other ${index}/a.txt`, "1");
    assertEquals(await count(), "many/ 2000 2000 true");
  },
});

Deno.test({
  name: "other requests are answered while the files of many small folders are counted",
  ...needs("net"),
  fn: async () => {
    const files = Object.fromEntries(Array.from({ length: 10_000 }, (_, index) => [`${index % 50}/${index}`, "1"]));
    await using site = await openSite({}, files);
    const list = site.backend.list.bind(site.backend);
    let [inTurn, most] = [0, 0];
    site.backend.list = async (query) => {
      const found = await list(query);
      inTurn += found?.length ?? 0;
      most = Math.max(most, inTurn);
      return found;
    };
    const turns = setInterval(() => inTurn = 0);
    const { text } = await site.ask("/_ring/folder.json");
    clearInterval(turns);
    assertEquals(entriesOf(text)[0], "0/ 200 200");
    assert(most < 5000, `${most} files were read in one turn`);
  },
});

Deno.test({
  name: "/_ring/files.json?search finds names in all folders, and continues where it has stopped",
  ...needs("net"),
  fn: async () => {
    const files = { "a/Boat 1.jpg": "", "b/boats/2.jpg": "", "b/c.txt": "", "boat.txt": "" };
    await using site = await openSite({}, files);
    const find = async (query: string) => {
      const { text } = await site.ask(`/_ring/files.json?search=${query}`);
      const { files, next } = JSON.parse(text);
      return [...files.map(({ name }: { name: string }) => name), next];
    };
    assertEquals(await find("BOAT"), ["a/Boat 1.jpg", "b/boats/2.jpg", "boat.txt", undefined]);
    assertEquals(await find("boat&limit=2"), ["a/Boat 1.jpg", "b/boats/2.jpg", "b/boats/2.jpg"]);
    assertEquals(await find("boat&after=b/boats/2.jpg"), ["boat.txt", undefined]);
    assertEquals(await find("b&prefix=b/"), ["b/boats/2.jpg", undefined]);
  },
});

Deno.test({
  name: "/_ring/files.json?words needs one word below the folder of its prefix",
  ...needs("net"),
  fn: async () => {
    const folder = "Große Documents #1/2025/";
    const names = ["02/20/tax.pdf", "a.doc", "b #2.txt"];
    await using site = await openSite({}, Object.fromEntries(names.map((name) => [folder + name, ""])));
    const find = async (words: string, prefix = folder) => {
      const { text } = await site.ask(`/_ring/files.json?${new URLSearchParams({ words, prefix })}`);
      return JSON.parse(text).files.map(({ name }: { name: string }) => name.slice(folder.length));
    };
    for (const words of [".doc", "2025 doc"]) assertEquals(await find(words), ["a.doc"], words);
    for (const words of ["tax 2025", "2025-02-20"]) assertEquals(await find(words), ["02/20/tax.pdf"], words);
    assertEquals([await find("grosse"), await find("#"), await find("")], [[], ["b #2.txt"], names]);
    assertEquals(await find("doc", "Große Doc"), names);
  },
});

Deno.test({
  name: "a quick search finds no files that the client may not see",
  ...needs("net"),
  fn: async () => {
    const headers = "/hidden/*\n  Basic-Auth: ann:secret\n/b.txt\n  Basic-Auth: ann:secret\n";
    const files = { "_headers": headers, "a.txt": "", "b.txt": "", "hidden/c.txt": "", "d/e.txt": "" };
    await using site = await openSite({}, files);
    const { backend } = site;
    let searches = 0;
    backend.search = ({ text, prefix, after }) => {
      searches++;
      const found = backend.store.scan({ prefix, after, limit: 100, tombstones: false });
      return { files: found.filter(({ name }) => name.includes(text)) };
    };
    const { text } = await site.ask("/_ring/files.json?search=.TXT");
    const names = JSON.parse(text).files.map(({ name }: { name: string }) => name);
    assertEquals([names, searches], [["a.txt", "d/e.txt"], 1]);
  },
});

Deno.test({
  name: "a search never names a hidden file as the place to continue, and skips the rest of a closed folder",
  ...needs("net"),
  fn: async () => {
    const hidden = Object.fromEntries(Array.from({ length: 50 }, (_, index) => [`hidden/tax ${index}`, ""]));
    const files = { "_headers": "/hidden/*\n  Basic-Auth: ann:secret\n", "a/Tax": "", ...hidden, "z/tax": "" };
    await using site = await openSite({}, files);
    let steps = 0;
    site.backend.search = ({ prefix, after }) => {
      steps++;
      const files = site.backend.store.scan({ prefix, after, limit: 3, tombstones: false });
      return { files, ...files[2] && { next: files[2].name } };
    };
    for (const query of ["search=tax", "words=TÄX"]) {
      const find = async (more: string) => {
        const { files, next } = JSON.parse((await site.ask(encodeURI(`/_ring/files.json?${query}${more}`))).text);
        return [...files.map(({ name }: { name: string }) => name), next];
      };
      steps = 0;
      assertEquals([await find(""), steps], [["a/Tax", "z/tax", undefined], 2]);
      assertEquals(await find("&limit=1"), ["a/Tax", "a/Tax"]);
      assertEquals(await find("&prefix=hidden/"), [undefined]);
    }
  },
});

Deno.test({
  name: "/_ring/folder.json?file= says who reads a file, and tells a visitor nothing about closed files",
  ...needs("net"),
  fn: async () => {
    const secret = Secret.generate();
    const files = { "a.txt": "1", "club/_headers": "/*\n  Basic-Auth: ada:secret\n", "club/b.txt": "2" };
    await using site = await openSite({ secret: new Secret(secret) }, files);
    const ask = async (file: string, headers = {}) => {
      const { status, text } = await site.ask({ target: `/_ring/folder.json?file=${file}`, headers });
      return status === 200 ? Object.keys(JSON.parse(text)).filter((key) => /^(is|has)/.test(key)).join() : status;
    };
    const [names, owner] = [[...Object.keys(files), "a", ""], { Authorization: `Bearer ${secret}` }];
    assertEquals(await Promise.all(names.map((name) => ask(name, owner))), ["", "isPrivate", "hasPassword", 404, 404]);
    assertEquals(await Promise.all(names.map((name) => ask(name))), ["", 404, 404, 404, 404]);
  },
});
