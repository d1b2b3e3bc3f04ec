/** Content that a server has already needs no space. */
import { assert, assertEquals } from "@std/assert";
import { hash, randomBytes } from "node:crypto";
import { SmallDisk } from "../../storage/small_disk.ts";
import { type Owner, testAsOwner } from "../owner.ts";

/** A small file, one that is sent whole, and one that is sent in pieces. */
const [small, medium, large] = [60_000, 300_000, 4_400_000];

function randomText(size: number): string {
  return randomBytes(size / 2).toHex();
}

/** Lets each disk have this much free space. */
function limitDisks(owner: Owner, freeBytes: number): Disposable {
  const stack = new DisposableStack();
  for (const path of owner.ring.directories) stack.use(new SmallDisk(path, { freeBytes, isReported: true }));
  return stack;
}

/** Puts and deletes `a/film`, and returns its content. */
async function deleteFilm(owner: Owner, size: number): Promise<string> {
  const body = randomText(size);
  owner.save({ "a/film": body });
  for (const line of ["put ~/a", "delete a/film"]) assertEquals((await owner.run(line)).exitCode, 0);
  return body;
}

async function assertStored(owner: Owner, { name, body }: { name: string; body: string }): Promise<void> {
  for (const { address } of owner.ring.servers) {
    owner.address = address;
    await owner.run(`get ${name} -o ~/got`);
    assert(Deno.readTextFileSync(owner.path("got")) === body, `${address} has another ${name}`);
    owner.save({ got: undefined });
  }
  owner.address = undefined;
}

/** Puts the deleted film again in every way, and then another content. */
async function playAll(owner: Owner, body: string): Promise<void> {
  const put = (target: string, headers = {}) => owner.send({ method: "PUT", target, body, headers });
  const ways: readonly [string, () => Promise<unknown>][] = [
    ["a/film", () => owner.run("put ~/a")],
    ["a/film", () => put("/a/film")],
    ["b/film", () => put("/b/film", { "Repr-Digest": `sha-256=:${hash("sha256", body, "base64")}:` })],
    ["www/film", () => owner.run("sync ~/a --yes")],
    ["c/film", () => owner.mirrorOnce("~/a --to c/")],
    ["d/film", () => owner.run("put ~/a/film --to d/")],
    ["d/film", () => owner.run("undo --yes")],
  ];
  for (const [name, write] of ways) {
    await write();
    await assertStored(owner, { name, body });
    await owner.run(`delete ${name}`);
  }
  for (const other of [`x${body.slice(1)}`, `${body.slice(0, -1)}x`]) {
    assertEquals(await owner.send({ method: "PUT", target: "/a/film", body: other }), 507);
  }
  await owner.run("put ~/a/film --to a/");
  await assertStored(owner, { name: "a/film", body });
}

for (const size of [small, medium, large]) {
  for (const server of [{}, { keepAtLeastMs: 86_400_000 }]) {
    testAsOwner(
      `a deleted file of ${size} bytes fits into the quota again: ${JSON.stringify(server)}`,
      async (owner) => await playAll(owner, await deleteFilm(owner, size)),
      { onDisk: size !== medium, server: { ...server, bytesMax: 1.5 * size } },
    );
  }
}

for (const size of [medium, large]) {
  testAsOwner(`a deleted file of ${size} bytes fits on two small disks again`, async (owner) => {
    await owner.ring.add();
    const body = await deleteFilm(owner, size);
    using _ = limitDisks(owner, size / 2);
    await playAll(owner, body);
  }, { onDisk: true });
}

testAsOwner("a deleted folder of small and large files fits again, with a new file", async (owner) => {
  for (let n = 0; n < 10; n++) owner.save({ [`a/${n}`]: randomText(n < 8 ? small : medium) });
  for (const line of ["sync ~/a --to a/", "delete a/ --yes"]) await owner.run(line);
  owner.save({ "a/new": "new" });
  for (const line of ["put ~/a", "delete a/ --yes", "sync ~/a --to a/"]) {
    assertEquals([line, (await owner.run(line)).exitCode], [line, 0]);
  }
  assertEquals((await owner.names()).length, 11);
}, { onDisk: true, server: { bytesMax: 1_200_000 } });

testAsOwner("a file that is put again evicts no other version", async (owner) => {
  owner.save({ photo: randomText(large) });
  for (const line of ["put ~/photo", "delete photo"]) await owner.run(line);
  await deleteFilm(owner, large);
  using _ = limitDisks(owner, large / 2);
  for (const line of ["put ~/a", "restore photo --deleted --yes"]) assertEquals((await owner.run(line)).exitCode, 0);
}, { onDisk: true, server: { keepAtLeastMs: 0 } });

testAsOwner("a key puts its own deleted file again, and learns nothing about those of others", async (owner) => {
  const passwords = await Promise.all(["a", "b"].map((name) => owner.addKey({ name, read: [], write: [`${name}/`] })));
  const body = await deleteFilm(owner, medium);
  using _ = limitDisks(owner, medium / 2);
  const digest = `sha-256=:${hash("sha256", body, "base64")}:`;
  const put = (target: string, password?: string) =>
    owner.send({
      method: "PUT",
      target,
      body,
      headers: { Authorization: `Bearer ${password}`, "Repr-Digest": digest },
    });
  assertEquals([await put("/b/film", passwords[1]), await put("/a/film", passwords[0])], [507, 201]);
  await owner.run("delete a/film");
  owner.logIn(passwords[1]);
  assertEquals((await owner.run("put ~/a/film --to b/")).exitCode, 1);
  owner.logIn(passwords[0]);
  assertEquals((await owner.run("put ~/a/film --to a/")).exitCode, 0);
}, { onDisk: true });

testAsOwner(
  "an upload replaces a stored content that is damaged, and a wrong hash stores the real bytes",
  async (owner) => {
    const body = await deleteFilm(owner, large);
    const sha256 = hash("sha256", body);
    const headers = { "Repr-Digest": `sha-256=:${hash("sha256", body, "base64")}:` };
    const other = `${body.slice(0, -1)}x`;
    assertEquals(await owner.send({ method: "PUT", target: "/b/film", body: other, headers }), 201);
    await assertStored(owner, { name: "b/film", body: other });
    Deno.writeTextFileSync(`${owner.ring.directories[0]}/bodies/${sha256.slice(0, 2)}/${sha256}`, other);
    assertEquals(await owner.send({ method: "PUT", target: "/a/film", body, headers }), 201);
    await assertStored(owner, { name: "a/film", body });
  },
  { onDisk: true },
);
