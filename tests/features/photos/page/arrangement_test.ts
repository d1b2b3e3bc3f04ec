/// <reference lib="dom" />
/** The tiles of an album: their order, their days, their lines, and the files that share one. */
import { assertEquals } from "@std/assert";
import { linesOf } from "../../../../lib/page/files/list_layout.ts";
import { followerName, groupByShot, withFollowers } from "../../../../lib/features/photos/page/shot_files.ts";
import { lookOf } from "../../../../lib/file_kinds/file_kind.ts";
import { arrange, formatLength, type PhotoFacts, timesOf } from "../../../../lib/features/photos/page/arrangement.ts";
import { contentTypeOf } from "../../../../lib/file_kinds/content_type.ts";

/** The tiles of these files as texts, with their headings and their further files. */
function tilesOf(files: Record<string, PhotoFacts>, isByDay = true): string[] {
  const facts = new Map(Object.entries(files));
  const modified = new Date(2025, 0, 2, 12).getTime();
  const entries = [...facts.keys()].map((name) => ({ name, contentType: contentTypeOf(name), modified }));
  const { tiles, companions, headings } = arrange(entries, { facts, times: timesOf(facts), isByDay });
  return tiles.map(({ name }, index) =>
    [headings.get(index), name, ...companions.get(name)?.map(({ name }) => name) ?? []].filter(Boolean).join(" ")
  );
}

Deno.test("an album follows the clock where its photos were taken, whether they name their zone or not", () => {
  const files = {
    "more/": {},
    "camera.jpg": { taken: "2024-07-14T23:40:00" },
    "film.mp4": { taken: "2024-07-14T15:10:00.000Z" },
    "notes.txt": {},
    "phone.heic": { taken: "2024-07-14T23:30:00+09:00" },
    "scan.png": {},
  };
  assertEquals(tilesOf(files), [
    "more/",
    "Sun 14 Jul 2024 phone.heic",
    "camera.jpg",
    "Mon 15 Jul 2024 film.mp4",
    "Thu 2 Jan 2025 scan.png",
    "Other files notes.txt",
  ]);
  assertEquals(tilesOf(files, false), Object.keys(files));
});

Deno.test("a Live Photo and a raw file share the tile of their photo; a long film and another day's do not", () => {
  const [taken, later] = ["2024-07-14T10:00:00+02:00", "2024-08-01T10:00:00+02:00"];
  const files = {
    "1.HEIC": { taken },
    "1.mov": { taken, seconds: 2.9 },
    "2.CR2": {},
    "2.jpg": { taken },
    "3.jpg": { taken },
    "3.mov": { taken, seconds: 60 },
    "4.jpg": { taken },
    "4.mov": { taken: later, seconds: 2 },
    "5.nef": {},
  };
  assertEquals(tilesOf(files, false), ["1.HEIC 1.mov", "2.jpg 2.CR2", "3.jpg", "3.mov", "4.jpg", "4.mov", "5.nef"]);
});

Deno.test("a poster and its short video have a tile each, because at most one of them records its time", () => {
  const taken = "2024-07-14T10:00:00Z";
  for (const [poster, video] of [[{}, {}], [{ taken }, {}], [{}, { taken }]]) {
    const files = { "hero.jpg": { ...poster }, "hero.mov": { ...video, seconds: 4 } };
    assertEquals(tilesOf(files, false), ["hero.jpg", "hero.mov"]);
  }
});

Deno.test("a film of the same day shares the tile of a photo only if a time zone explains the difference", () => {
  const count = (time: string) =>
    tilesOf({ "1.jpg": { taken: "2024-07-14T10:00:00" }, "1.mov": { taken: `2024-07-14T${time}`, seconds: 2 } }).length;
  assertEquals(["09:59:58", "15:29:58", "10:03:00", "16:41:07"].map(count), [1, 1, 2, 2]);
});

Deno.test("short days share a line, and a long one has its own lines", () => {
  const lines = linesOf(13, { columns: 4, starts: [1, 2, 4, 6, 12] });
  assertEquals(lines.map(({ first, end, hasHeading, headed }) => [first, end, hasHeading, headed]), [
    [0, 1, false, 0],
    [1, 4, true, 0],
    [4, 6, true, 1],
    [6, 10, true, 2],
    [10, 12, false, 3],
    [12, 13, true, 3],
  ]);
});

Deno.test("formatLength() shows the length of a film", () => {
  assertEquals([0.2, 47, 600, 3723, 36_000].map(formatLength), ["0:01", "0:47", "10:00", "1:02:03", "10:00:00"]);
});

Deno.test("a folder has covers if most of its entries are albums, but not at the top of the ring", () => {
  const album = { name: "album/", modified: 0, files: 3, isAlbum: true };
  const [other, uncounted] = [{ name: "css/", modified: 0, files: 3 }, { name: "later/", modified: 0 }];
  const looks = [[album, album, other], [album, uncounted, uncounted], [album, other], []]
    .map((entries) => lookOf(entries, { folder: "a/", isShared: false }));
  assertEquals(looks, ["covers", "covers", "rows", "rows"]);
  assertEquals(lookOf([album], { folder: "", isShared: false }), "rows");
});

Deno.test("a film and edits follow their photo, unless another photo still needs them", () => {
  const facts = new Map<string, PhotoFacts>([
    ["a.jpg", { taken: "2024-07-14T10:00:00" }],
    ["A.MOV", { seconds: 2, taken: "2024-07-14T09:59:59" }],
    ["a.webm", { seconds: 2 }],
    ["a.mp4", { seconds: 60 }],
    ["a.mov", { seconds: 2, taken: "2023-01-01T10:00:00Z" }],
  ]);
  const cases: [chosen: string, others: string, along: string][] = [
    ["a.jpg", "a.AAE A.JPG.xmp a.txt aa.xmp y/a.xmp", "a.AAE A.JPG.xmp"],
    ["a.jpg", "a.mov.XMP a.xmp A.MOV", "A.MOV a.mov.XMP a.xmp"],
    ["a.jpg", "a.nef a.xmp a.jpg.xmp a.nef.xmp", "a.jpg.xmp"],
    ["a.jpg a.nef", "a.xmp a.nef.xmp", "a.xmp a.nef.xmp"],
    ["a.jpg", "a.heic A.MOV a.aae", ""],
    ["a.jpg a.heic", "A.MOV", "A.MOV"],
    ["a.png", "A.MOV", ""],
    ["a.jpg", "a.webm", ""],
    ["a.png", "a.webm", ""],
    ["a.jpg", "a.mp4 a.mov", ""],
    ["A.MOV", "a.jpg a.xmp", ""],
    ["a.xmp", "a.jpg A.MOV", ""],
  ];
  for (const [chosen, others, along] of cases) {
    const files = `${chosen} ${others}`.split(" ").map((name) => ({ name, contentType: contentTypeOf(name) }));
    const options = { chosen: new Set(chosen.split(" ")), facts };
    const going = groupByShot(files).flatMap((group) => withFollowers(group, options));
    assertEquals(going.join(" "), `${chosen} ${along}`.trim(), others);
  }
});

Deno.test("the files of a renamed photo get its stem, and keep their endings", () => {
  const names = ["a.jpg", "A.MOV", "a.AAE", "A.JPG.xmp", "a.nef.xmp"];
  const renamed = (to: string) => names.map((name) => followerName(name, { from: "a.jpg", to }));
  assertEquals(renamed("b.1.jpeg"), ["b.1.jpeg", "b.1.MOV", "b.1.AAE", "b.1.jpeg.xmp", "b.1.nef.xmp"]);
  assertEquals(renamed("a.jpg"), names);
});
