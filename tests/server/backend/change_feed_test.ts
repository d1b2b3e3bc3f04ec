/** Clients that follow the changes of a server: WATCH, tombstones in a LIST, and versions that are added later. */
import { assertEquals } from "@std/assert";
import { randomBytes } from "node:crypto";
import { RingClient } from "../../../lib/client/client.ts";
import { clientSecretIn, encodeKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import type { WatchAnswer } from "../../../lib/protocol/requests.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { ChangeFeed } from "../../../lib/server/backend/change_feed.ts";
import { Activity } from "../../../lib/status/traffic/activity.ts";
import { testWithNet } from "../../support/permission.ts";
import { Ring } from "../ring.ts";

const timeoutMs = 20_000;

async function connect(ring: Ring, secret?: Secret, server = 0): Promise<RingClient> {
  const { address } = ring.server(server);
  return await RingClient.connect(address, { timeoutMs, ...(secret && { secret }) });
}

async function putText(client: RingClient, name: string, text: string, options = {}) {
  const body = new TextEncoder().encode(text);
  return await client.put(name, { size: body.length, body, ...options });
}

/** The names in an answer; those of deleted files begin with a minus sign. */
function namesIn({ files }: WatchAnswer): string {
  return files.map(({ name, deleted }) => deleted ? `-${name}` : name).join(" ");
}

testWithNet("a client that waits for changes gets the files that any server has written", async () => {
  await using ring = await Ring.start({ size: 2 });
  const [watcher, writer] = [await connect(ring), await connect(ring, undefined, 1)];
  using _ = { [Symbol.dispose]: () => [watcher, writer].forEach((client) => client.close()) };
  const first = await watcher.watch("", "");
  assertEquals([first.missed, first.files], [true, []]);
  const waiting = watcher.watch("", first.next);
  await putText(writer, "a.txt", "a");
  const second = await waiting;
  assertEquals([second.missed, namesIn(second)], [undefined, "a.txt"]);
  assertEquals(second.digest, (await writer.status()).digest);
  await putText(writer, "docs/b.txt", "b");
  await writer.delete("a.txt");
  await writer.change([{ name: "docs/b.txt" }]);
  // Each name comes once, with its newest record.
  const names = new Set<string>();
  for (let next = second.next; names.size < 2;) {
    const answer = await watcher.watch("", next);
    for (const name of namesIn(answer).split(" ")) names.add(name);
    next = answer.next;
  }
  assertEquals([...names].sort(), ["-a.txt", "-docs/b.txt"]);
  assertEquals(namesIn(await watcher.watch("docs/", second.next)), "-docs/b.txt");
  const listed = await Array.fromAsync(watcher.list("", { tombstones: true }));
  assertEquals(listed.map(({ name, deleted }) => [name, deleted]), [["a.txt", true], ["docs/b.txt", true]]);
  assertEquals(await Array.fromAsync(watcher.list()), []);
  // Older mirrors would save a marker as a file.
  const { next } = await watcher.watch("", "");
  await putText(writer, "_ring/folders/docs/empty", "");
  const asked = [["", {}], ["docs/", { markers: true }], ["other/", { markers: true }]] as const;
  const answers = await Promise.all(asked.map(([at, more]) => watcher.watch(at, next, more)));
  assertEquals(answers.map(namesIn), ["", "_ring/folders/docs/empty", ""]);
});

testWithNet("a client has missed a deletion whose tombstone is dropped already", async () => {
  await using ring = await Ring.start();
  const client = await connect(ring);
  using _ = { [Symbol.dispose]: () => client.close() };
  await putText(client, "a.txt", "a");
  const { next } = await client.watch("", "");
  await client.delete("a.txt");
  assertEquals(await client.collect(), 1);
  assertEquals((await client.watch("", next)).missed, true);
});

Deno.test("a client learns that it has missed changes, and a server that stops does not wait", async () => {
  const feed = new ChangeFeed(new Activity(), { readDigests: () => ({ digest: "" }), hasRecord: () => true });
  const watch = (after: string) => feed.watch({ type: "WATCH", prefix: "", after }, { look: () => undefined });
  const { next } = await watch("");
  for (const after of ["0123456789abcdef-0", `${next}9`, "-", "x"]) {
    assertEquals((await watch(after)).missed, true);
  }
  const waiting = watch(next);
  feed.close();
  assertEquals((await waiting).next, next);
});

testWithNet("a client with a key gets only changes in its folders", async () => {
  const secret = new Secret(Secret.generate());
  await using ring = await Ring.start({ server: { secret } });
  const owner = await connect(ring, secret);
  const key = { name: "ada", write: [], read: ["team/"], nonce: randomBytes(32).toString("hex") };
  await putText(owner, keyFileOf("ada"), encodeKey(key));
  const ada = await connect(ring, clientSecretIn(passwordOf(secret, key)));
  using _ = { [Symbol.dispose]: () => [owner, ada].forEach((client) => client.close()) };
  const { next } = await ada.watch("", "");
  for (const name of ["other/a", "team/b"]) await putText(owner, name, "text");
  await owner.delete("other/a");
  let [found, after] = ["", next];
  while (found === "") {
    const answer = await ada.watch("", after);
    [found, after] = [namesIn(answer), answer.next];
  }
  assertEquals(found, "team/b");
  const listed = await Array.fromAsync(ada.list("", { tombstones: true }));
  assertEquals(listed.map(({ name }) => name), ["team/b"]);
});

testWithNet("a version can be added before another one, on all servers", async () => {
  await using ring = await Ring.start({ size: 2 });
  const [client, other] = [await connect(ring), await connect(ring, undefined, 1)];
  using _ = { [Symbol.dispose]: () => [client, other].forEach((client) => client.close()) };
  for (const name of ["plan.txt", "pla\u0301n.txt"]) {
    await putText(client, name, "first");
    const { stamp = "" } = await putText(client, name, "winner");
    await putText(client, name, "loser", { before: stamp });
    // A client that got no answer repeats its request.
    await putText(client, name, "loser", { before: stamp });
    const texts: string[] = [];
    for await (const version of other.versions(name)) {
      const { body } = await other.get(name, { stamp: version.stamp });
      texts.push(new TextDecoder().decode((await Array.fromAsync(body))[0]));
    }
    assertEquals(texts, ["winner", "loser", "first"]);
  }
});
