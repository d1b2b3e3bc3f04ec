/** Files whose names are not composed get their `Name`, lose no content, and gain no reader. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { existsSync } from "node:fs";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { encodeReference, isName } from "../../../lib/protocol/records/name.ts";
import { emptySha256 } from "../../../lib/ring/file_record.ts";
import { startServer } from "../../../lib/server/server.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { type Owner, testWithoutSite } from "../../cli/owner.ts";
import { ip } from "../ring.ts";
import { recordOf } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { ask } from "../../web/exchange.ts";

const [é, old] = ["\u00e9", "e\u0301"];
/** Has twice as many bytes when it is composed. */
const long = "\u0958".repeat(200);

/** Defines a test whose ring has these files, as a server of 2.0.0 has left them. */
function testWithFiles(name: string, texts: Readonly<Record<string, string>>, body: (owner: Owner) => Promise<void>) {
  testWithoutSite(name, async (owner) => {
    await owner.mark(`closed-${é}/`);
    await restart(owner, texts);
    await body(owner);
  }, { onDisk: true });
}

async function restart({ ring, secret }: Owner, texts: Readonly<Record<string, string>>): Promise<void> {
  const [folder = ""] = ring.directories;
  await ring.servers.pop()?.stop();
  const store = openDiskStore(folder);
  store.write(
    Object.entries(texts).map(([name, text]) => {
      const body = new TextEncoder().encode(text);
      const more = text === "marked" && { more: withFacts(undefined, { acl: "private" }) };
      return { record: { ...recordOf(name, { body }), ...more }, body };
    }),
  );
  store.close();
  if (existsSync(`${folder}/converted`)) Deno.writeTextFileSync(`${folder}/converted`, "");
  const options = { ip, port: 0, dataDirectory: () => folder, ...secret && { secret }, web: { ip, port: 0 } };
  ring.servers.push(await startServer(options));
  await eventually(() => existsSync(`${folder}/converted`) && Deno.readTextFileSync(`${folder}/converted`) !== "");
}

/** The text of each file, with `!` if visitors cannot read it. */
async function readAll(owner: Owner): Promise<Readonly<Record<string, string>>> {
  const port = Number(new URL(owner.ring.server().web ?? "").port);
  const headers = { Authorization: `Bearer ${owner.secret?.reveal()}` };
  const texts: Record<string, string> = {};
  for (const name of await owner.names()) {
    assert(isName(name));
    const target = `/${encodeReference(name)}`;
    const mark = (await ask(port, target)).status === 200 ? "" : "!";
    texts[name.replace(/spelling-\w{8}/, "spelling")] = mark + (await ask(port, { target, headers })).text;
  }
  return texts;
}

const rules = `/${é}.txt\n  Basic-Auth: ada:a-long-password`;

testWithFiles("each content keeps its readers or loses some, and a second run changes nothing", {
  [`${old}/a.txt`]: "alone",
  [`marked/${old}.txt`]: "marked",
  [`closed-${old}/a.txt`]: "in a private folder",
  [`same/${old}.txt`]: "same",
  [`same/${é}.txt`]: "same",
  [`rule-${old}/_headers`]: rules,
  [`rule-${é}/${é}.txt`]: "composed",
  [`rule-${old}/${old}.txt`]: "decomposed",
  [`keys-${é}/.env`]: "one",
  [`keys-${old}/.env`]: "other",
  "mixed/\u00ea\u0323": "second",
  "mixed/e\u0323\u0302": "first",
  [`long/${long}.txt`]: "long name",
  [`long/${long}/a.txt`]: "long folder",
}, async (owner) => {
  assertEquals(await readAll(owner), {
    [`${é}/a.txt`]: "alone",
    [`marked/${é}.txt`]: "!marked",
    [`closed-${é}/a.txt`]: "!in a private folder",
    [`same/${é}.txt`]: "same",
    [`rule-${é}/_headers`]: `!${rules}`,
    [`rule-${é}/${é}.txt`]: "!composed",
    [`rule-${é}/spelling/${é}.txt`]: "!decomposed",
    [`keys-${é}/.env`]: "one",
    [`keys-${é}/.spelling/.env`]: "!other",
    "mixed/\u1ec7": "first",
    "mixed/spelling/\u1ec7": "!second",
    [`long/spelling/${long.slice(-28).normalize()}.txt`]: "!long name",
    "long/spelling/a.txt": "!long folder",
  });
  const { digest } = await owner.context().status();
  await restart(owner, {});
  assertEquals((await owner.context().status()).digest, digest);
});

testWithFiles("a mirror gets a converted file, and keeps it", { [`a/${old}.txt`]: "old" }, async (owner) => {
  owner.save({ "m/b.txt": "" });
  for (const text of ["first", "second"]) {
    await owner.mirrorOnce("~/m --to a/ --yes");
    assertEquals(Deno.readTextFileSync(owner.path(`m/${é}.txt`)), "old");
    await owner.send({ method: "PUT", target: "/a/c.txt", body: text });
  }
});

testWithFiles("a purge removes the versions under the old spelling", { [`${old}.txt`]: "old" }, async (owner) => {
  assertEquals((await owner.run(`purge ${é}.txt --yes`)).exitCode, 0);
  const versions = await owner.context().ask((client) => Array.fromAsync(client.list("", { versions: true })));
  assertEquals(versions.filter(({ name, deleted }) => !deleted && name.endsWith(".txt")), []);
});

for (const folder of ["/", `${é}/`]) {
  testWithoutSite(`${folder} can be restored to a time before its conversion`, async (owner) => {
    const before = new Date(Date.now() + 1).toISOString();
    await restart(owner, { [`${old}/a.txt`]: "old", [`${old}/b.txt`]: "old" });
    await owner.send({ method: "PUT", target: encodeURI(`/${é}/a.txt`), body: "new" });
    const { exitCode, output } = await owner.run(`restore ${folder} --at ${before} --yes`);
    assertEquals(exitCode, 0, output);
    assertEquals(await readAll(owner), { [`${é}/a.txt`]: "old", [`${é}/b.txt`]: "old" });
  }, { onDisk: true });
}

testWithoutSite("a new name that is too long when it is composed is refused", async (owner) => {
  assertEquals(await owner.send({ method: "PUT", target: encodeURI(`/${long}`), body: "a" }), 400);
  const line = { name: long, sha256: emptySha256, size: 0 };
  await assertRejects(() => owner.context().ask((client) => client.change([line])));
  assertEquals(await owner.names(), []);
});
