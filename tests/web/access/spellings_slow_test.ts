/** A decomposed path is the same file at every entrance, and has the same access rules. */
import { assertEquals } from "@std/assert";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { ask } from "../exchange.ts";
import { s3Client } from "../../features/s3/s3_client.ts";

const [folder, file] = ["docs/Fr\u00fch/", "docs/Fr\u00fch/\u00e9.txt"];
const [macFolder, macFile] = [folder.normalize("NFD"), file.normalize("NFD")];
const target = encodeURI(`/${macFile}`);

function portOf(owner: Owner): number {
  return Number(new URL(owner.ring.server().web ?? "").port);
}

/** Each entrance writes the decomposed path. `docs/source.txt` is in the ring, and `a/` has the local file. */
const entrances: Readonly<Record<string, (owner: Owner) => Promise<unknown>>> = {
  "HTTP": (owner) => owner.send({ method: "PUT", target, body: "text" }),
  "WebDAV's COPY": async (owner) => {
    await owner.send({ method: "MKCOL", target: encodeURI(`/${macFolder}`) });
    await owner.send({ method: "COPY", target: "/docs/source.txt", headers: { Destination: target } });
  },
  "tus": async (owner) => {
    const common = { Authorization: `Bearer ${owner.secret?.reveal()}`, "Tus-Resumable": "1.0.0" };
    const metadata = `filename ${new TextEncoder().encode(macFile).toBase64()}`;
    const headers = { ...common, "Upload-Length": "4", "Upload-Metadata": metadata };
    const begun = await ask(portOf(owner), { method: "POST", target: "/_ring/tus", headers });
    await ask(portOf(owner), {
      method: "PATCH",
      target: `/_ring/${begun.header("location")}`,
      headers: { ...common, "Upload-Offset": "0", "Content-Type": "application/offset+octet-stream" },
      body: "text",
    });
  },
  "S3": (owner) =>
    s3Client(portOf(owner), { secretKey: owner.secret?.reveal() ?? "" })({ method: "PUT", target, body: "text" }),
  "the ring's port": (owner) =>
    owner.context().ask((client) => client.put(macFile, { size: 4, body: new TextEncoder().encode("text") })),
  "ring put --as": (owner) => owner.run(`put ~/source.txt --as ${macFile}`),
  "ring put": (owner) => owner.run(`put ~/a/ --to ${macFolder}`),
  "ring sync": (owner) => owner.run(`sync ~/a/ --to ${macFolder} --yes`),
  "ring mirror": (owner) => owner.mirrorOnce(`~/a --to ${macFolder} --yes`),
  "ring move": async (owner) => {
    await owner.run("put ~/source.txt --as docs/moved.txt");
    await owner.run(`move docs/moved.txt ${macFile}`);
  },
};

/** Each rule names the folder in the decomposed spelling, too. */
const rules: Readonly<Record<string, (owner: Owner) => Promise<unknown>>> = {
  "a private folder": (owner) => owner.mark(macFolder),
  "a password": (owner) =>
    owner.send({ method: "PUT", target: "/_headers", body: `/${macFolder}*\n  Basic-Auth: ada:a-long-password` }),
};

for (const [entrance, write] of Object.entries(entrances)) {
  for (const [rule, protect] of Object.entries(rules)) {
    testWithoutSite(
      `${entrance} stores the composed name, which ${rule} and a key cover in each spelling`,
      async (owner) => {
        owner.save({ "source.txt": "text", [`a/${macFile.slice(macFolder.length)}`]: "text" });
        await owner.run("put ~/source.txt --to docs/");
        await protect(owner);
        await write(owner);
        assertEquals((await owner.names()).filter((name) => name.startsWith("docs/F")), [file]);
        const keys = [
          undefined,
          await owner.addKey({ name: "other", read: ["docs/Fruh/"], write: [] }),
          await owner.addKey({ name: "mac", read: [macFolder], write: [] }),
        ];
        for (const path of [file, macFile]) {
          const statuses = keys.map(async (key) => {
            const headers = key === undefined ? {} : { Authorization: `Bearer ${key}` };
            return (await ask(portOf(owner), { target: encodeURI(`/${path}`), headers })).status;
          });
          assertEquals(await Promise.all(statuses), [401, 403, 200], encodeURI(path));
        }
      },
    );
  }
}

testWithoutSite("an archive has a private file in each spelling, and only for its readers", async (owner) => {
  await owner.mark(macFolder);
  await owner.send({ method: "PUT", target, body: "the content" });
  const keys = [
    await owner.addKey({ name: "other", read: ["docs/Fruh/"], write: [] }),
    await owner.addKey({ name: "mac", read: [macFolder], write: [] }),
  ];
  for (const path of [file, macFile, folder, macFolder]) {
    const found = keys.map(async (key) => {
      const headers = { Authorization: `Bearer ${key}` };
      const { text } = await ask(portOf(owner), { target: encodeURI(`/_ring/zip?name=${path}`), headers });
      return text.includes("the content");
    });
    assertEquals(await Promise.all(found), [false, true], encodeURI(path));
  }
});
