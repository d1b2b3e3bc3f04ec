/** A key sees no past from before it was made, in any way of reading the past. */
import { assert, assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { clientSecretIn } from "../../../lib/protocol/internal_files/access_key.ts";
import { pageRecordsMax } from "../../../lib/ring/file_record.ts";
import { ask, type HttpRequest } from "../../web/exchange.ts";
import { signedRequest } from "../../features/s3/s3_client.ts";
import { type Owner, testAsOwner } from "../owner.ts";

/** Ben, who has a key. */
class Ben implements Disposable {
  private constructor(
    readonly owner: Owner,
    readonly password: string,
    readonly client: RingClient,
    readonly port: number,
  ) {}

  /** Runs `ring key add ben` with these flags. */
  static async add(owner: Owner, flags: string): Promise<Ben> {
    const password = `${(await owner.run(`key add ben ${flags} --json`)).json?.password}`;
    const { page = "" } = await owner.context().status();
    const client = await RingClient.connect(owner.ring.server().address, { secret: clientSecretIn(password) });
    return new Ben(owner, password, client, Number(new URL(page).port));
  }

  send(request: HttpRequest) {
    return ask(this.port, { ...request, headers: { "Authorization": `Basic ${btoa(`ben:${this.password}`)}` } });
  }

  sendOverS3(call: Parameters<typeof signedRequest>[0]) {
    const { port } = new URL(this.owner.ring.server().web ?? "");
    return ask(Number(port), signedRequest(call, { accessKey: "ben", secretKey: this.password }));
  }

  async run(line: string) {
    this.owner.logIn(this.password);
    return await this.owner.run(line).finally(() => this.owner.logIn());
  }

  async listTrash(): Promise<readonly string[]> {
    return (await Array.fromAsync(this.client.deleted({ prefix: "" }))).map(({ record }) => record.name);
  }

  [Symbol.dispose](): void {
    this.client.close();
  }
}

async function put(owner: Owner, texts: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, body] of Object.entries(texts)) {
    assert(await owner.send({ method: "PUT", target: `/${name}`, body }) < 300);
  }
}

for (const folder of ["album/", "/"]) {
  testAsOwner(`a key for ${folder} finds nothing that was deleted, moved away or replaced before it`, async (owner) => {
    const names = ["album/deleted.txt", "album/moved.txt", "album/letter.txt"];
    await put(owner, Object.fromEntries(names.map((name) => [name, `confidential ${name}`])));
    const hidden = await owner.context().ask((client) => Array.fromAsync(client.list("album/")));
    await owner.run("list");
    const before = new Date().toISOString();
    await owner.run("delete album/deleted.txt");
    await owner.run("move album/moved.txt album/renamed.txt");
    await put(owner, { "album/letter.txt": "Dear all", "album/renamed.txt": "harmless" });
    await owner.run("list");
    using ben = await Ben.add(owner, `--write ${folder}`);

    const lists = [
      ...["deleted.json?name=album/", "log.json", `at/${before}/album/`].map((path) => `/_ring/${path}`),
      ...[...names, "album/renamed.txt"].map((name) => `/_ring/versions.json?earlier&name=${name}`),
    ];
    const texts = [
      ...await Promise.all(lists.map(async (target) => (await ben.send({ target })).text)),
      (await ben.sendOverS3({ target: "/album?versions" })).text,
      JSON.stringify(await ben.client.earlierVersions("album/renamed.txt")),
      JSON.stringify(await ben.listTrash()),
      ...folder === "/" ? [(await ben.run("log")).output] : [],
    ];
    assertNotMatch(texts.join("\n"), /deleted\.txt/);
    for (const { name, stamp, sha256 } of hidden) {
      const versions = JSON.stringify(await Array.fromAsync(ben.client.versions(name)));
      assertEquals([...texts, versions].filter((text) => text.includes(sha256) || text.includes(stamp)), []);
      await assertRejects(() => ben.client.get(name, { stamp }), RingError);
      const source = { "x-amz-copy-source": `/${name}?versionId=${stamp}` };
      const replies = [
        await ben.send({ target: `/_ring/at/${before}/${name}` }),
        await ben.send({ method: "POST", target: `/_ring/restore?name=${name}&stamp=${stamp}` }),
        await ben.sendOverS3({ target: `/${name}?versionId=${stamp}` }),
        await ben.sendOverS3({ method: "PUT", target: "/album/copy.txt", headers: source }),
      ];
      assertEquals(replies.map(({ status }) => status), [404, 404, 404, 404]);
    }
    await ben.send({ method: "POST", target: "/_ring/undelete?name=album/" });
    assertEquals(await owner.names(), ["album/letter.txt", "album/renamed.txt"]);

    // The deletion of the current version uncovers no hidden one.
    const [current] = await Array.fromAsync(ben.client.versions("album/letter.txt"));
    await ben.sendOverS3({ method: "DELETE", target: `/album/letter.txt?versionId=${current?.stamp}` });
    assertEquals(await owner.names(), ["album/renamed.txt"]);
  });
}

testAsOwner("a key has the versions that were current when it was made, and all later ones", async (owner) => {
  await put(owner, { "album/a.txt": "first", "album/b.txt": "b" });
  await owner.run("list");
  const before = new Date().toISOString();
  using ben = await Ben.add(owner, "--write /");
  await put(owner, { "album/a.txt": "second" });
  await owner.run("delete album/b.txt");
  assertEquals((await ben.send({ target: `/_ring/at/${before}/album/a.txt` })).text, "first");
  const [, first] = await Array.fromAsync(ben.client.versions("album/a.txt"));
  assertEquals((await ben.sendOverS3({ target: `/album/a.txt?versionId=${first?.stamp}` })).text, "first");
  assertEquals(await ben.listTrash(), ["album/b.txt"]);
  assertMatch((await ben.run("log")).output, /delete album\/b\.txt/);
  await ben.send({ method: "POST", target: "/_ring/undelete?name=album/" });
  assertEquals(await owner.names(), ["album/a.txt", "album/b.txt"]);
});

testAsOwner("the pages of a key's trash neither end at a hidden name nor skip a file", async (owner) => {
  const old = Array.from({ length: 2 * pageRecordsMax }, (_, index) => [`album/m/${index}.txt`, "old"]);
  owner.save({ ...Object.fromEntries(old), "album/a.txt": "a", "album/z.txt": "z" });
  await owner.run("put ~/album");
  await owner.run("delete album/m/ --yes");
  using ben = await Ben.add(owner, "--write album/");
  await owner.run("delete album/a.txt album/z.txt");
  assertEquals(await ben.listTrash(), ["album/a.txt", "album/z.txt"]);
});

testAsOwner("a renewed key keeps the past of the folders that it could write, and gains no other", async (owner) => {
  const deleteIn = async (...folders: readonly string[]) => {
    await put(owner, Object.fromEntries(folders.map((folder) => [`${folder}x`, "x"])));
    await owner.run(`delete ${folders.map((folder) => `${folder}x`).join(" ")}`);
  };
  const trashAfter = async (flags: string) => {
    using ben = await Ben.add(owner, flags);
    return await ben.listTrash();
  };
  await deleteIn("a/old/");
  await trashAfter("--write a/ --read b/");
  await deleteIn("a/", "a/inner/", "b/", "c/");
  assertEquals(await trashAfter("--write a/"), ["a/inner/x", "a/x"]);
  assertEquals(await trashAfter("--write /"), ["a/inner/x", "a/x"]);
  assertEquals(await trashAfter("--write a/inner/ --write b/"), ["a/inner/x"]);
  assertEquals(await trashAfter("--write a/"), ["a/inner/x"]);
  await owner.run("key remove ben");
  assertEquals(await trashAfter("--write a/"), []);
});

testAsOwner("a key undoes its first deploy, also after a renewal, but not that of a removed key", async (owner) => {
  const deploy = async (text: string) => {
    owner.save({ "site/index.html": text });
    using ben = await Ben.add(owner, "--write www/");
    return (await ben.run("sync ~/site/ --yes")).json?.undo;
  };
  owner.save({ "site/index.html": "the owner's", "site/old.html": "old" });
  await owner.run("sync ~/site/");
  owner.save({ "site/old.html": undefined });
  const first = await deploy("first");
  using renewed = await Ben.add(owner, "--write www/");
  await renewed.run(`undo ${first}`);
  assertEquals((await renewed.send({ target: "/www/index.html" })).text, "the owner's");
  assertEquals(await owner.names(), ["www/index.html", "www/old.html"]);

  const second = await deploy("second");
  await owner.run("key remove ben");
  using another = await Ben.add(owner, "--write www/");
  await assertRejects(() => another.run(`undo ${second}`), RingError, "only its own deploys");
});

testAsOwner("a mirror that goes on with a new key follows the changes from before that key", async (owner) => {
  owner.save({ "docs/changed.txt": "first", "docs/deleted.txt": "d", "docs/moved.txt": "m", "docs/purged.txt": "p" });
  await owner.mirrorOnce("~/docs --to docs/");
  await put(owner, { "docs/changed.txt": "second" });
  await owner.run("delete docs/deleted.txt");
  await owner.run("move docs/moved.txt docs/renamed.txt");
  await owner.run("purge docs/purged.txt --yes");
  using ben = await Ben.add(owner, "--write docs/");
  owner.logIn(ben.password);
  await owner.mirrorOnce("~/docs --to docs/");
  assertEquals(await owner.names(), ["docs/changed.txt", "docs/renamed.txt"]);
  const local = Array.from(Deno.readDirSync(owner.path("docs")), ({ name }) => name).filter((name) => name[0] !== ".");
  assertEquals(local.sort(), ["changed.txt", "renamed.txt"]);
  assertEquals(Deno.readTextFileSync(owner.path("docs/changed.txt")), "second");
});

testAsOwner("a restore names the key that gains a file from before its time", async (owner) => {
  await put(owner, { "album/a.txt": "a" });
  await owner.run("delete album/a.txt");
  using _ = await Ben.add(owner, "--write album/");
  assertMatch((await owner.run("restore album/ --deleted")).output, /ben/);
});
