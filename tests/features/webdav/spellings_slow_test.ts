/** WebDAV lists a name in the form of Unicode in which it was first uploaded. */
import { assertEquals } from "@std/assert";
import { encodeReference } from "../../../lib/protocol/records/name.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { ask } from "../../web/exchange.ts";

const [file, folder] = ["caf\u00e9.md", "Fr\u00fchling"];
const [macFile, macFolder] = [file.normalize("NFD"), folder.normalize("NFD")];

/** A WebDAV client. Its paths begin at the folder `notes/`. */
async function connect(owner: Owner, { password = owner.secret?.reveal(), agent = "test" } = {}) {
  const port = Number(new URL((await owner.context().status()).page ?? "").port);
  const pathOf = (name: string) => `/notes/${encodeReference(name)}`;
  const send = (method: string, name: string, more = {}, body = "") => {
    const headers = { "Authorization": `Bearer ${password}`, "User-Agent": agent, ...more };
    return ask(port, { method, target: pathOf(name), headers, body });
  };
  return {
    send,
    put: (name: string) => send("PUT", name, {}, crypto.randomUUID()),
    move: (from: string, to: string) => send("MOVE", from, { Destination: pathOf(to) }),
    async list(name = ""): Promise<readonly string[]> {
      const { text } = await send("PROPFIND", name, { Depth: "1" });
      return Array.from(text.matchAll(/<D:href>\/notes\/([^<]+)</g), ([, href = ""]) => decodeURIComponent(href));
    },
  };
}

for (const [first, other] of [[macFile, file], [file, macFile]] as const) {
  testAsOwner(`a name keeps the spelling ${encodeURI(first)} while it has a file`, async (owner) => {
    const dav = await connect(owner);
    await dav.put(first);
    const save = async (line: string) => {
      owner.save({ [`a/${other}`]: line });
      await owner.run(line);
    };
    const edits = {
      "the first upload": () => {},
      "a PUT": () => dav.put(other),
      "ring put": () => save("put ~/a/ --to notes/"),
      "ring sync": () => save("sync ~/a/ --to notes/"),
      "ring undo": () => owner.run("undo --yes"),
      "a save by renaming": async () => {
        await dav.put("tmp");
        await dav.move(other, "old");
        await dav.move("tmp", other);
        await dav.send("DELETE", "old");
      },
      "a save by deleting and renaming": async () => {
        await dav.put("tmp");
        await dav.send("DELETE", other);
        await dav.move("tmp", other);
      },
    };
    for (const [what, edit] of Object.entries(edits)) {
      await edit();
      assertEquals(await dav.list(), [first], what);
    }
    await owner.run(`delete notes/${first}`);
    await dav.put(other);
    assertEquals(await dav.list(), [other]);
    assertEquals(await owner.names(), [`notes/${file}`]);
  });
}

testAsOwner("folders and moved files are listed as a key has named them, below the requested path", async (owner) => {
  const dav = await connect(owner, { password: await owner.addKey({ name: "mac", read: [], write: ["notes/"] }) });
  await dav.put("a.md");
  await dav.send("MKCOL", macFolder);
  await dav.move("a.md", `${macFolder}/${macFile}`);
  assertEquals(await dav.list(), [`${macFolder}/`]);
  for (const asked of [macFolder, folder]) assertEquals(await dav.list(asked), [`${asked}/`, `${asked}/${macFile}`]);
  await dav.move(macFolder, `2-${macFolder}`);
  await owner.run(`move notes/2-${folder}/ notes/3/`);
  assertEquals(await dav.list("3"), ["3/", `3/${macFile}`]);
  await dav.move(`3/${macFile}`, file);
  await dav.move("3", macFolder);
  assertEquals(await dav.list(), [`${macFolder}/`, file]);
});

for (const agent of ["lftp/4.9", "WinSCP/6", "rclone/v1.73"]) {
  testAsOwner(`${agent} loses no file if it uploads its own spelling, and deletes the listed one`, async (owner) => {
    const [mac, dav] = [await connect(owner), await connect(owner, { agent })];
    await mac.send("MKCOL", "");
    await mac.send("MKCOL", macFolder);
    for (const name of [macFile, `${macFolder}/a.md`]) await mac.put(name);
    await dav.send("MKCOL", folder);
    for (const name of [file, `${folder}/a.md`]) await dav.put(name);
    for (const name of [macFile, `${macFolder}/a.md`]) await dav.send("DELETE", name);
    assertEquals(await owner.names(), [`notes/${folder}/a.md`, `notes/${file}`]);
  });
}

for (const [listed, own] of [[macFolder, folder], [folder, macFolder]] as const) {
  testAsOwner(`rclone adds a file by its own spelling, and deletes another in ${encodeURI(listed)}`, async (owner) => {
    const dav = await connect(owner, { agent: "rclone/v1.73" });
    for (const name of ["", listed, own]) await dav.send("MKCOL", name);
    for (const name of [`${listed}/old.md`, `${own}/new.md`]) await dav.put(name);
    await dav.send("DELETE", `${listed}/old.md`);
    assertEquals(await owner.names(), [`notes/${folder}/new.md`]);
  });
}
