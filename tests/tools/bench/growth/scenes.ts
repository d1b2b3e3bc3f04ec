/** The scenes of `deno task bench --only growth`. Each plays on servers of its own. */
import pMap from "p-map";
import type { Household } from "./household.ts";

/** Steps that depend on each other. */
export interface Scene {
  /** How many files, folders, links or parts a household has of these. */
  readonly items: number;
  play(home: Household, items: number): Promise<void>;
}

/** All scenes, by their names for `--scene`. */
export const growthScenes: ReadonlyMap<string, Scene> = new Map([
  ["bulk", { items: 2000, play: playBulk }],
  ["trash", { items: 1000, play: playTrash }],
  ["web", { items: 1000, play: playWeb }],
  ["lists", { items: 1000, play: playLists }],
  ["site", { items: 400, play: playSite }],
  ["folders", { items: 400, play: playFolders }],
  ["links", { items: 100, play: playLinks }],
  ["s3", { items: 200, play: playS3 }],
  ["missing", { items: 1000, play: playMissing }],
]);

/** Commands that change many files of two servers. */
async function playBulk(home: Household, count: number): Promise<void> {
  await home.start("a");
  await home.start("b");
  home.write("old", { count });
  await measureCommand(home, "put old");
  await measureCommand(home, "move old/ new/");
  await measureCommand(home, "delete new/ --yes");
  await home.measure("ring undo, of the deletion", () => home.ring("undo --yes"));
  await home.measure("ring undo, of the move", () => home.ring("undo --yes"));
}

async function playTrash(home: Household, count: number): Promise<void> {
  await startWithFiles(home, count);
  await home.ring("delete docs/ --yes");
  await measureRequest(home, "GET /_ring/deleted.json");
  await measureCommand(home, "log");
  await measureRequest(home, "GET /_ring/log.json");
  await measureCommand(home, "restore docs/ --deleted --yes");
  const at = new Date().toISOString();
  home.write("docs", { count, edition: 2 });
  await home.ring("put docs");
  await home.measure("ring restore docs/ --at", () => home.ring(`restore docs/ --at ${at} --yes`));
  await measureCommand(home, "purge docs/ --yes");
}

/** The actions of the web UI and of WebDAV. */
async function playWeb(home: Household, count: number): Promise<void> {
  await startWithFiles(home, count);
  await home.measure("WebDAV MOVE", () => home.http("MOVE /docs/", { Destination: "/moved/" }));
  await home.measure("POST /_ring/undo, of the move", () => undoInPage(home));
  await home.measure("WebDAV COPY", () => home.http("COPY /docs/", { Destination: "/copy/" }));
  await home.measure("WebDAV DELETE", () => home.http("DELETE /docs/"));
  await measureRequest(home, "POST /_ring/undelete?name=docs/");
  await home.measure("WebDAV PUT of each file", () => forEach(count, (index) => home.http(`PUT /docs/${index}.txt`)));
}

async function playLists(home: Household, count: number): Promise<void> {
  await home.start("a");
  await home.s3("PUT /flat");
  await home.measure("S3 PUT of each file", () => forEach(count, (index) => home.s3(`PUT /flat/${index}`, `${index}`)));
  await measureCommand(home, "list flat/");
  await measureRequest(home, "GET /_ring/folder.json?name=flat/");
  await measureRequest(home, "GET /_ring/files.json?words=9");
  await home.measure("WebDAV PROPFIND", () => home.http("PROPFIND /flat/", { Depth: "1" }));
  await home.measure("S3 list, one page", () => home.s3("GET /flat?list-type=2"));
  await home.measure("S3 list of versions, one page", () => home.s3("GET /flat?versions"));
  await measureRequest(home, "GET /_ring/zip?name=flat/");
  await measureCommand(home, "backup backup");
  await measureCommand(home, "verify");
}

/** Deploys of a key, whose older versions are protected, and previews. */
async function playSite(home: Household, count: number): Promise<void> {
  await home.start("a", ["--site", "site/"]);
  const { password } = JSON.parse(await home.ring("key add ci --write site/ --json"));
  const asKey = (line: string) => home.ring(line, { env: { RING_SECRET: password, RING_SECRET_FILE: "" } });
  const build = (edition: number) => home.write("site", { count, edition });
  build(1);
  await measureCommand(home, "sync site/ --to site/");
  build(2);
  const deploy = await home.measure("ring sync, by a key", () => asKey("sync site/ --to site/ --yes"));
  await home.measure("ring undo, by a key", () => asKey(`${find(deploy, /ring (undo \w+)/)} --yes`));
  build(3);
  const preview = await measureCommand(home, "sync site/ --to site/ --preview --yes");
  await measureRequest(home, "GET /_ring/previews.json");
  await home.measure("ring publish", () => home.ring(`${find(preview, /ring (publish \w+)/)} --yes`));
  await measureRequest(home, "GET /_ring/deploys.json");
}

/** Empty folders. */
async function playFolders(home: Household, count: number): Promise<void> {
  await home.start("a");
  await home.http("MKCOL /old/");
  await home.measure("WebDAV MKCOL of each", () => forEach(count, (index) => home.http(`MKCOL /old/${index}/`)));
  await home.measure("WebDAV PROPFIND", () => home.http("PROPFIND /old/", { Depth: "1" }));
  await measureRequest(home, "GET /_ring/folder.json?name=old/");
  await measureCommand(home, "move old/ new/");
  await measureRequest(home, "GET /_ring/log.json");
  await measureCommand(home, "log");
  await measureCommand(home, "undo --yes");
  await home.measure("WebDAV DELETE", () => home.http("DELETE /old/"));
  await measureRequest(home, "GET /_ring/deleted.json");
}

/** Share links, each to a folder of its own. */
async function playLinks(home: Household, count: number): Promise<void> {
  await home.start("a");
  await home.s3("PUT /old");
  await forEach(count, (index) => home.s3(`PUT /old/${index}/a.txt`, "a"));
  await home.measure("POST /_ring/share for each", async () => {
    for (let index = 0; index < count; index++) {
      await home.http(`POST /_ring/share?folder=old/${index}/&kind=read&name=guest${index}`);
    }
  });
  await measureCommand(home, "access");
  await measureRequest(home, "GET /_ring/access.json");
  await measureCommand(home, "key list");
  await measureRequest(home, "GET /_ring/shares.json");
  await measureRequest(home, "GET /_ring/folder.json?name=old/");
  await measureCommand(home, "move old/ new/");
  await home.measure("WebDAV MOVE", () => home.http("MOVE /new/", { Destination: "/old/" }));
}

async function playS3(home: Household, count: number): Promise<void> {
  await home.start("a");
  await home.s3("PUT /bucket");
  const upload = `/bucket/large?uploadId=${find(await home.s3("POST /bucket/large?uploads"), /<UploadId>(.+?)</)}`;
  await home.measure(
    "parts of one upload",
    () => forEach(count, (index) => home.s3(`PUT ${upload}&partNumber=${index + 1}`, `${index}`)),
  );
  await home.measure("list of the parts", () => home.s3(`GET ${upload}`));
  await home.measure("abort of the upload", () => home.s3(`DELETE ${upload}`));
  await forEach(count, (index) => home.s3(`POST /bucket/${index}?uploads`));
  await home.measure("list of unfinished uploads", () => home.s3("GET /bucket?uploads"));
  await forEach(count, (index) => home.s3(`PUT /bucket/${index}/a`, `${index}`));
  await home.measure("list of folders, one page", () => home.s3("GET /bucket?list-type=2&delimiter=%2F"));
  await home.measure("DELETE of each file", () => forEach(count, (index) => home.s3(`DELETE /bucket/${index}/a`)));
}

/** Files that a full server lacks, after the only server that had them is lost. */
async function playMissing(home: Household, count: number): Promise<void> {
  const [lost, full] = [await home.start("a"), await home.start("b", ["--max-bytes", "1kB"])];
  home.write("docs", { count });
  await home.ring("put docs");
  await measureCommand(home, "backup backup");
  for (const server of [lost, full]) await server.stop("SIGKILL");
  await home.start("b", ["--max-bytes", "1GB"]);
  await measureRequest(home, "GET /_ring/health.json");
  await measureRequest(home, "GET /_ring/files.json");
  find(await measureCommand(home, "restore / --lost --from backup"), /^(restored) /m);
}

async function startWithFiles(home: Household, count: number): Promise<void> {
  await home.start("a");
  home.write("docs", { count });
  await home.ring("put docs");
}

/** Undoes the last command as the web UI does, a page at a time. */
async function undoInPage(home: Household): Promise<void> {
  const [{ id }] = JSON.parse(await home.http("GET /_ring/log.json")).commands;
  for (let after: string | undefined = ""; after !== undefined;) {
    after = JSON.parse(await home.http(`POST /_ring/undo?id=${id}&after=${encodeURIComponent(after)}`)).next;
  }
}

function measureCommand(home: Household, line: string): Promise<string> {
  return home.measure(`ring ${line.replace(" --yes", "")}`, () => home.ring(line));
}

function measureRequest(home: Household, line: string): Promise<string> {
  return home.measure(line, () => home.http(line));
}

/** Sends a request for each index, four at a time, as rclone does. */
async function forEach(count: number, send: (index: number) => Promise<unknown>): Promise<void> {
  await pMap(Array(count).keys(), send, { concurrency: 4 });
}

/** Returns the first group of a pattern in an output, and throws if there is none. */
function find(output: string, pattern: RegExp): string {
  const found = pattern.exec(output)?.[1];
  if (found === undefined) throw new Error(`There is no ${pattern} in: ${output.slice(-2000)}`);
  return found;
}
