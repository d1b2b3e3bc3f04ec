/**
 * A lone server that lacks files, and has lost their names: which requests it refuses, and which go on. The model has
 * the lists themselves, and `tests/web/files/lacking_files_slow_test.ts` a server that knows the names.
 */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { startServer } from "../../../lib/server/server.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { s3Client } from "../../features/s3/s3_client.ts";
import { atPage, fill, visit } from "../access/site_ring.ts";
import { ip, untilAlive } from "../ring.ts";
import { checkIntervalMs, openClub, pictureOf, startSecond, untilOneIsRefused } from "../access/club.ts";

const options = { server: { checkIntervalMs } };

/** Leaves a server alone that has room for `Pictures/1.jpg`, but not for `Pictures/film.mp4`. */
async function leaveSmallAlone(owner: Owner): Promise<void> {
  await openClub(owner);
  await owner.run("backup ~/backup");
  await fill(owner, { "Pictures/film.mp4": "film".padEnd(600_000) });
  owner.address = (await startSecond(owner, { previous: owner.ring.server().address, bytesMax: 500_000 })).address;
  await untilOneIsRefused(owner);
  await owner.ring.server().stop();
  await owner.ring.server(1).stop();
  owner.save({ "second/due.private": undefined });
  owner.address = (await startSecond(owner, { bytesMax: 500_000 })).address;
  await eventually(async () => {
    const { isPartial, members } = await owner.context().status();
    return isPartial && members.some(({ status }) => status === "alive");
  });
}

testAsOwner("a lone server refuses exactly the requests that depend on the files that it lacks", async (owner) => {
  await leaveSmallAlone(owner);
  const second = owner.ring.server(1);
  const [body, destination] = ["new", "/Copy/"];
  const dav: readonly (readonly [string, Readonly<Record<string, string>>, number])[] = [
    ["PROPFIND /Pictures/", { depth: "1" }, 503],
    ["PROPFIND /Pictures/film.mp4", { depth: "0" }, 503],
    ["DELETE /Pictures/film.mp4", {}, 503],
    ["DELETE /Pictures/", {}, 503],
    ["MOVE /Pictures/", { destination }, 503],
    ["COPY /Pictures/", { destination }, 503],
    ["PUT /Pictures/film.mp4", { "if-none-match": "*" }, 503],
    ["PROPFIND /Pictures/1.jpg", { depth: "0" }, 207],
    ["PROPFIND /www/", { depth: "1" }, 207],
    ["GET /www/none.html", {}, 404],
    ["GET /Pictures/1.jpg", {}, 200],
    ["PUT /Pictures/a.txt", {}, 201],
    ["DELETE /Pictures/a.txt", {}, 204],
  ];
  for (const [line, headers, status] of dav) {
    assertEquals(
      (await atPage(owner, line, { headers, ...(line.startsWith("PUT") && { body }) })).status,
      status,
      line,
    );
  }
  const s3 = s3Client(Number(new URL(second.web ?? "").port), { secretKey: owner.secret?.reveal() ?? "" });
  for (
    const [call, status] of [
      ["/", 503],
      ["/Pictures?list-type=2", 503],
      ["/Pictures/film.mp4", 503],
      [{ method: "DELETE", target: "/Pictures/film.mp4" }, 503],
      [{ method: "PUT", target: "/Pictures/film.mp4", body, headers: { "if-none-match": "*" } }, 503],
      ["/www?list-type=2", 200],
      ["/Pictures/1.jpg", 200],
      [{ method: "PUT", target: "/Pictures/b.txt", body }, 200],
    ] as const
  ) assertEquals((await s3(call)).status, status, JSON.stringify(call));
  assertMatch((await s3("/Pictures?list-type=2")).text, /missing that only a server which is off has/);

  owner.save({ "site/index.html": "new", "site/logo.png": pictureOf("logo") });
  assertEquals((await owner.run("sync ~/site/")).exitCode, 0);
  assertEquals([(await visit(second, "/")).text, (await visit(second, "/none")).status], ["new", 404]);
  assertNotMatch((await owner.run("list www/")).output, /incomplete/);
  assertEquals((await owner.run("list Pictures/")).json.isPartial, true);
  await owner.run("delete Pictures/1.jpg");
  assertEquals((await owner.run("restore Pictures/1.jpg --from ~/backup")).exitCode, 0);
  assertMatch((await owner.run("status")).output, /unknown number of files is missing[^]*will delete their copies/);
}, options);

testAsOwner(
  "a complete server that restarts beside a small one goes on listing while a third is off",
  async (owner) => {
    await openClub(owner);
    await fill(owner, { "Pictures/film.mp4": "film".padEnd(600_000) });
    const { ring, secret } = owner;
    const previous = ring.server().address;
    const complete = await startSecond(owner);
    await untilAlive(complete.address, 2, secret);
    const small = await startServer({
      ip,
      port: 0,
      checkIntervalMs,
      previous,
      bytesMax: 500_000,
      ...(secret && { secret }),
    });
    ring.servers.push(small);
    owner.address = small.address;
    await untilOneIsRefused(owner);
    await ring.server().stop();
    await complete.stop();
    owner.address = (await startSecond(owner, { previous: small.address })).address;
    await eventually(async () => {
      const { id, members } = await owner.context().status();
      return members.some((member) => member.id === id && member.status === "alive");
    });
    assertEquals((await atPage(owner, "PROPFIND /Pictures/", { headers: { depth: "1" } })).status, 207);
    assertNotMatch((await owner.run("status")).output, /: .* missing \(since/);
  },
  options,
);

testAsOwner("a server counts the files of an upload that it has refused, unless all servers have", async (owner) => {
  const second = await startSecond(owner, { previous: owner.ring.server().address, bytesMax: 100_000 });
  await untilAlive(second.address, 2, owner.secret);
  const lackingAfter = async (count: number) => {
    owner.save(Object.fromEntries(Array.from({ length: count }, (_, n) => [`${count}/${n}.jpg`, pictureOf(`${n}`)])));
    owner.address = undefined;
    const { exitCode } = await owner.run(`put ~/${count}`).catch(() => ({ exitCode: 1 }));
    owner.address = second.address;
    const lacking = exitCode === 0 ? count : 0;
    // A pull would count them, too, but it begins only after nine seconds.
    await eventually(async () => (await owner.context().status()).completeness?.lacking === lacking);
    return lacking;
  };
  assertEquals([await lackingAfter(20), await lackingAfter(5)], [0, 5]);
}, { server: { checkIntervalMs, bytesMax: 1_000_000 } });
