/** Older versions of objects. */
import { assertEquals } from "@std/assert";
import { countCalls } from "../../support/longest_turn.ts";
import { testWithNet } from "../../support/permission.ts";
import { openSite } from "../../web/open_site.ts";
import { clientOf, startS3Ring, textsIn } from "./s3_ring.ts";

testWithNet("older versions are listed, read and brought back", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  for (const body of ["first", "second"]) await s3({ method: "PUT", target: "/b01/a", body });
  await s3({ method: "DELETE", target: "/b01/a" });
  await s3({ method: "PUT", target: "/b01/b%2F", body: "" });
  await s3({ method: "PUT", target: "/b01/c/d", body: "" });
  const all = await s3("/b01?versions&delimiter=%2F");
  assertEquals(textsIn(all, "Key"), ["a", "a", "a"]);
  assertEquals(textsIn(all, "IsLatest"), ["true", "false", "false"]);
  assertEquals([...all.text.matchAll(/<CommonPrefixes>/g)].length, 2);
  const [marker, second, first = ""] = textsIn(all, "VersionId");
  // The same list in pages with one version each.
  const paged: string[] = [];
  for (let query = ""; paged.length < 10;) {
    const page = await s3(`/b01?versions&max-keys=1${query}`);
    paged.push(...textsIn(page, "Key"));
    if (textsIn(page, "IsTruncated")[0] !== "true") break;
    const [key = ""] = textsIn(page, "NextKeyMarker");
    const [id] = textsIn(page, "NextVersionIdMarker");
    query = `&key-marker=${encodeURIComponent(key)}&version-id-marker=${id}`;
  }
  assertEquals(paged, ["a", "a", "a", "b/", "c/d"]);
  assertEquals((await s3(`/b01/a?versionId=${first}`)).text, "first");
  assertEquals((await s3(`/b01/a?versionId=${second}`)).text, "second");
  assertEquals((await s3(`/b01/a?versionId=${marker}`)).status, 405);
  assertEquals((await s3({ method: "DELETE", target: `/b01/a?versionId=${first}` })).status, 501);
  const headers = { "x-amz-copy-source": `b01/a?versionId=${first}` };
  assertEquals((await s3({ method: "PUT", target: "/b01/a", headers })).status, 200);
  assertEquals((await s3("/b01/a")).text, "first");
});

testWithNet("a list of versions skips the files with a common prefix", async () => {
  const names = ["a", "b"].flatMap((folder) => Array.from({ length: 1000 }, (_, i) => `b01/${folder}/${i}`));
  await using site = await openSite({}, Object.fromEntries(names.map((name) => [name, ""])));
  let pages = 0;
  countCalls(site.backend.past, "filesAfter", () => pages++);
  const headers = { "x-amz-date": "20261221T000000Z" };
  const list = await site.ask({ target: "/b01?versions&delimiter=%2F", headers });
  assertEquals(list.text.match(/<CommonPrefixes>/g)?.length, 2);
  assertEquals(pages, 3);
});

testWithNet("deleting the newest version by its ID uncovers the one before", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  const ids = async () => textsIn(await s3("/b01?versions"), "VersionId");
  const remove = async (id = "") => (await s3({ method: "DELETE", target: `/b01/a?versionId=${id}` })).status;
  const shown = async () => {
    const { status, text } = await s3("/b01/a");
    return status === 200 ? text : status;
  };
  await s3({ method: "PUT", target: "/b01" });
  for (const body of ["first", "second"]) await s3({ method: "PUT", target: "/b01/a", body });
  await s3({ method: "DELETE", target: "/b01/a" });
  const [marker, second, first] = await ids();
  assertEquals([await remove(second), await shown()], [501, 404]);
  assertEquals([await remove(marker), await shown(), await ids()], [204, "second", [second, first]]);
  assertEquals([await remove(second), await shown(), await ids()], [204, "first", [first]]);
  assertEquals([await remove(second), await shown()], [204, "first"], "a repeated request");
  assertEquals((await s3(`/b01/a?versionId=${second}`)).status, 404);

  await s3({ method: "PUT", target: "/b01/b", headers: { "x-amz-copy-source": "b01/a" } });
  await s3({ method: "PUT", target: "/b01/a", body: "third" });
  const [third, below, copy] = await ids();
  assertEquals([below, await remove(third), await shown()], [first, 204, "first"]);
  assertEquals([await remove(first), await shown(), await ids()], [204, 404, [copy]]);
});

for (const size of [1, 2, 1000]) {
  testWithNet(`a bucket is emptied by deleting its versions, ${size} at a time`, async () => {
    await using ring = await startS3Ring();
    const s3 = clientOf(ring);
    await s3({ method: "PUT", target: "/b01" });
    for (const body of ["1", "2", "3"]) {
      for (const key of ["a", "d/b"]) await s3({ method: "PUT", target: `/b01/${key}`, body });
    }
    await s3({ method: "DELETE", target: "/b01/a" });
    for (let query = "", isTruncated = true; isTruncated;) {
      const page = await s3(`/b01?versions&max-keys=${size}${query}`);
      const [keys, ids] = [textsIn(page, "Key"), textsIn(page, "VersionId")];
      const objects = keys.map((key, index) =>
        `<Object><Key>${key}</Key><VersionId>${ids[index]}</VersionId></Object>`
      );
      const body = `<Delete>${objects.join("")}</Delete>`;
      const deleted = await s3({ method: "POST", target: "/b01?delete", body });
      assertEquals([deleted.status, textsIn(deleted, "Code")], [200, []]);
      query = `&key-marker=${encodeURIComponent(keys.at(-1) ?? "")}&version-id-marker=${ids.at(-1)}`;
      isTruncated = textsIn(page, "IsTruncated")[0] === "true";
    }
    assertEquals((await s3({ method: "DELETE", target: "/b01" })).status, 204);
  });
}
