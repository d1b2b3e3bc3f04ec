/// <reference lib="dom" />
/** Files that are dropped on the page, before they are uploaded. */
import { assertEquals } from "@std/assert";
import { isSiteRoot, placeFiles, readDrop } from "../../lib/page/uploads/dropped.ts";
import { chooseFiles } from "../../lib/page/uploads/left_out.ts";
import type { PathAudience } from "../../lib/protocol/audiences.ts";
import type { OwnStatus } from "../../lib/protocol/http_replies.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";

function filesOf(...names: string[]): { name: string; file: File }[] {
  return names.map((name) => ({ name, file: new File([], name) }));
}

const project = ["a.txt", ".env", ".git/config", ".git/HEAD", "a/.DS_Store", ".well-known/security.txt", "old~/b.txt"];

/** The places that are left out when `project/` is added to `to/`. */
async function leftOutOf(
  audiences: readonly PathAudience[],
  files = filesOf(...project.map((one) => `project/${one}`)),
) {
  const { wanted, leftOut } = await chooseFiles(placeFiles(files, "to/"), { audiences, obeysPasswords: () => true });
  assertEquals(wanted.filter(({ name }) => !name.endsWith("/")).length + (leftOut?.files.length ?? 0), files.length);
  return leftOut?.places.map((place) => place.slice("to/project/".length));
}

for (const audience of ["visitors", "unknown"] as const) {
  Deno.test(`secrets and version control are left out, and named, for the audience ${audience}`, async () => {
    assertEquals(await leftOutOf([{ place: "to/", audience }]), [".env", ".git/", "a/.DS_Store", "old~/"]);
  });
}

Deno.test("a shared folder gets the files that its links omit", async () => {
  assertEquals(await leftOutOf([{ place: "to/", audience: "guests" }]), ["a/.DS_Store", "old~/"]);
});

Deno.test("packages are left out at the top and beside a package.json, but the files of a build are not", async () => {
  const names = ["node_modules/a.js", "app/package.json", "app/node_modules/a.js", "assets/node_modules/a.ttf"];
  const files = filesOf(...[...names, "assets/.store-Bx3kQ9aZ.js"].map((name) => `project/${name}`));
  assertEquals(await leftOutOf([], files), ["node_modules/", "app/node_modules/"]);
});

Deno.test("a private folder gets all but system files, and each file is judged by its own path", async () => {
  const closed = { place: "to/", audience: "nobody" } as const;
  assertEquals(await leftOutOf([closed]), ["a/.DS_Store"]);
  assertEquals(await leftOutOf([closed, { place: "to/project/.git/", audience: "guests" }]), [".git/", "a/.DS_Store"]);
});

Deno.test("a private folder gets no secrets beside a _headers that may open it, and no secret of a ring", async () => {
  const closed = [{ place: "to/", audience: "nobody" }] as const;
  assertEquals(await leftOutOf(closed, filesOf("project/a/_headers", "project/a/.env", "project/.env")), ["a/.env"]);
  const file = new File([`RING_SECRET=${Secret.generate()}\n`], ".env");
  assertEquals(await leftOutOf(closed, [{ name: "project/.env", file }]), [".env"]);
});

Deno.test("a file that was chosen by itself is wanted", async () => {
  assertEquals(await leftOutOf([], filesOf(".env", "notes.txt")), undefined);
});

Deno.test("a folder keeps its name, unless it is a web site at the root of one", () => {
  const sites = [{ url: "https://b.example/", folder: "b/" }];
  const rootsOf = (status: OwnStatus) => ["", "www/", "www/a/", "b/", "c/"].filter((one) => isSiteRoot(one, status));
  assertEquals([{ site: "www/", sites }, {}, { isPrivate: true as const }].map(rootsOf), [["www/", "b/"], [""], []]);
  const namesOf = (...names: string[]) =>
    placeFiles(filesOf(...names), "to/", { mayBeSite: true }).map(({ name }) => name);
  assertEquals(namesOf("trip/a.jpg", "trip/b.jpg"), ["to/trip/a.jpg", "to/trip/b.jpg"]);
  assertEquals(namesOf("site/index.html", "site/a.jpg"), ["to/index.html", "to/a.jpg"]);
});

Deno.test("all files of a large folder are read", async () => {
  const file = new File([], "a");
  const entry = { isFile: true, fullPath: "/photos/a", file: (done: (file: File) => void) => done(file) };
  const parts = [new Array(150_000).fill(entry), []];
  const reader = { readEntries: (done: (entries: unknown) => void) => done(parts.shift()) };
  const folder = { isDirectory: true, createReader: () => reader };
  const items = [{ kind: "file", webkitGetAsEntry: () => folder, getAsFile: () => null }];
  assertEquals((await readDrop({ items } as unknown as DataTransfer)).length, 150_000);
});
