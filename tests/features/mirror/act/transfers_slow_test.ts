/** In a mirror, nothing waits for anything else. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { systemClock } from "../../../../lib/runtime/clock.ts";
import { batchBytesMax } from "../../../../lib/features/mirror/act/transfers.ts";
import { testWithoutSite } from "../../../cli/owner.ts";
import { ip } from "../../../server/ring.ts";
import { manyTexts, PlayedMirrors } from "../played_mirrors.ts";

/** Photos of which two fill a batch. */
function photos(folder: string, count: number): Record<string, string> {
  return Object.fromEntries(
    Array.from(
      { length: count },
      (_, index) => [`${folder}/${index}.jpg`, `${index}`.padEnd(batchBytesMax / 2 - count + index)],
    ),
  );
}

testWithoutSite("saves go ahead of photos, which are confirmed batch by batch", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { a, b } = mirrors;
  a.slowLine = b.slowLine = { ms: 60_000, bytesMin: 1_000_000 };
  owner.save(photos("a/photos", 6));
  await mirrors.pass(1000);
  // One of the photos that wait is saved again.
  owner.save({ "a/plan.txt": "plan", "a/photos/5.jpg": "small", "b/news.txt": "news" });
  await mirrors.pass(1000);
  mirrors.assertTexts({ "b/plan.txt": "plan", "b/photos/5.jpg": "small", "a/news.txt": "news" });
  await Array.fromAsync(a.run({ ms: 60_000 }));
  assertEquals((await owner.names()).filter((name) => name.endsWith(".jpg")).length, 5);
  // The same holds while they are downloaded.
  owner.save({ "a/plan.txt": "second" });
  await mirrors.pass(1000);
  mirrors.assertTexts({ "b/plan.txt": "second", "b/photos/0.jpg": undefined });
});

testWithoutSite("the download of a conflict's loser holds up no save", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  mirrors.b.slowLine = { ms: 60_000, bytesMin: 1_000_000 };
  owner.save({ ...photos("a", 1), "b/0.jpg": "small and newer" });
  Deno.utimeSync(owner.path("b/0.jpg"), new Date(), Date.now() / 1000 + 60);
  await mirrors.pass(1000);
  owner.save({ "b/plan.txt": "plan" });
  await mirrors.pass(1000);
  mirrors.assertTexts({ "a/plan.txt": "plan" });
  assert(!/Conflict/.test(mirrors.b.output));
  await mirrors.pass(130_000);
  mirrors.assertTexts({ "a/0.jpg": "small and newer" });
});

testWithoutSite("the first files are sent before the last are hashed", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await mirrors.a.stop();
  owner.save(manyTexts("a/many", 1200));
  await mirrors.a.start(0);
  await Array.fromAsync(mirrors.a.run({ ms: 1000 }));
  const commands = await owner.context().ask((client) => Array.fromAsync(client.log()));
  assertEquals(commands.map(({ put }) => put).sort(), [1000, 200]);
});

testWithoutSite("a program that deletes a file every second holds up no deletion", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ ...manyTexts("a/frames", 30), "a/letter.txt": "letter" });
  await mirrors.pass(1000);
  owner.save({ "a/letter.txt": undefined });
  for (let index = 0; index < 6; index++) {
    owner.save({ [`a/frames/${index}.txt`]: undefined });
    // This passes twice for `a`.
    await mirrors.pass(500);
  }
  mirrors.assertTexts({ "b/letter.txt": undefined });
});

testWithoutSite("a start waits whichever connection a busy server closes", async (owner) => {
  const [hostname = "", port] = owner.ring.server().address.split(":");
  using listener = Deno.listen({ hostname: ip, port: 0 });
  let [count, closedAt] = [0, 0];
  const passing = new Set<Promise<unknown>>();
  const pass = async (client: Deno.Conn) => {
    if (++count === closedAt) return client.close();
    const server = await Deno.connect({ hostname, port: Number(port) });
    await Promise.allSettled([client.readable.pipeTo(server.writable), server.readable.pipeTo(client.writable)]);
  };
  const accepting = (async () => {
    for await (const client of listener) passing.add(pass(client));
  })();
  owner.address = `${ip}:${listener.addr.port}`;
  const sleep = (ms: number, signal?: AbortSignal) => systemClock.sleep(Math.min(ms, 50), signal);
  for (const number of [1, 2, 3]) {
    // The first start of a folder, and a later one.
    for (const _ of [1, 2]) {
      [count, closedAt] = [0, number];
      await using mirror = await owner.mirror(`~/a${number} --private`, { clock: { ...systemClock, sleep } });
      assertMatch(mirror.output, /Waiting for the ring/);
    }
  }
  listener.close();
  await Promise.all([accepting, ...passing]);
});

testWithoutSite("a mirror whose named server is gone uses another that it knows", async (owner) => {
  await owner.mirrorOnce("~/a --to /");
  {
    using listener = Deno.listen({ hostname: ip, port: 0 });
    owner.address = `${ip}:${listener.addr.port}`;
  }
  owner.save({ "a/plan.txt": "plan" });
  assertMatch(await owner.mirrorOnce("~/a --to /"), /put plan\.txt/);
});

testWithoutSite("a mirror does not send its own output again and again", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  for (let count = 0; count < 4; count++) {
    owner.save({ "a/mirror.log": mirrors.a.output });
    await mirrors.pass(1000);
  }
  assertEquals(mirrors.a.output.match(/put mirror\.log/g)?.length, 1);
});

for (const first of ["a", "b"]) {
  testWithoutSite(`chmod +x and an edit are no conflict if ${first} is first`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    const second = first === "a" ? "b" : "a";
    owner.save({ "a/run.sh": "old" });
    await mirrors.pass(1000);
    Deno.chmodSync(owner.path(`${first}/run.sh`), 0o755);
    owner.save({ [`${second}/run.sh`]: "edited" });
    for (const _ of [1, 2]) await mirrors.pass(30_000);
    mirrors.assertTexts({ "a/run.sh": "edited", "b/run.sh": "edited" });
    for (const { folder, output } of [mirrors.a, mirrors.b]) {
      assertEquals((Deno.statSync(`${folder.root}/run.sh`).mode ?? 0) & 0o100, 0o100);
      assert(!/Conflict/.test(output), output);
    }
  });
}

testWithoutSite("a file whose folder is renamed during its upload is sent once", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
  const { a } = mirrors;
  const uploaded: string[] = [];
  a.handleAnswer = (request) => request.type === "PUT" && request.size === 100_000 && uploaded.push(request.item);
  a.slowLine = { ms: 10_000, bytesMin: 100_000 };
  owner.save({ "a/old/film": "x".repeat(100_000) });
  while (uploaded.length === 0) await mirrors.pass(500);
  a.slowLine = undefined;
  Deno.renameSync(owner.path("a/old"), owner.path("a/new"));
  for (const ms of [1000, 45_000]) await mirrors.pass(ms);
  assertEquals([uploaded, await owner.names()], [["docs/old/film"], ["docs/new/film"]]);
});

testWithoutSite("a dry run adds up the bytes that would travel", async (owner) => {
  owner.save({ "a/old": "moved" });
  await owner.mirrorOnce("~/a --to /");
  owner.save({ "a/old": undefined, "a/new": "moved", "a/1": "1".repeat(1000), "a/2": "2".repeat(500) });
  await owner.send({ method: "PUT", target: "/3", body: "333" });
  const { output, json } = await owner.run("mirror ~/a --to / --dry-run");
  assertMatch(output, /would upload 1.5 kB and download 3 B in all/);
  assertEquals([json.uploadBytes, json.downloadBytes], [1500, 3]);
});
