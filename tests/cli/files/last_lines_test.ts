import { assertEquals } from "@std/assert";
import { printLastLines } from "../../../lib/cli/steps/last_lines.ts";
import { previewUrls } from "../../../lib/cli/files/publish.ts";
import { refusal } from "../../../lib/client/answer.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import type { SiteAddress } from "../../../lib/protocol/requests.ts";
import { canUndo, commonName, urlOf } from "../../../lib/sync/ring_paths.ts";
import { testAsOwner } from "../owner.ts";

const names: [string[], string][] = [
  [["css/a.css"], "css/a.css"],
  [["css/a.css", "css/b/c.css"], "css/"],
  [["css/a.css", "css2/a.css"], ""],
  [["site/a", "site/b", "other"], ""],
  [["a/b", "a/bc"], "a/"],
];
for (const [given, common] of names) {
  Deno.test(`${given.join(" and ")} are in the folder "${common}"`, () => {
    assertEquals(commonName(given), common);
  });
}

Deno.test("canUndo() is false for files in a bucket, of which the ring keeps no versions", () => {
  const record = { size: 1, contentType: "", sha256: "", stamp: "" };
  const status = { undoBytes: 1_000_000, mounts: ["films/"] };
  assertEquals(canUndo(status, [{ ...record, name: "films.txt" }]), true);
  assertEquals(canUndo(status, [{ ...record, name: "a" }, { ...record, name: "films/a" }]), false);
});

const here: readonly SiteAddress[] = [{ url: "http://10.0.0.1:8043/", folder: "" }];
const domains: readonly SiteAddress[] = [
  { url: "https://example.org/", folder: "" },
  { url: "https://a.example.org/", folder: "a/" },
];
const urls: [string, readonly SiteAddress[] | undefined, string | undefined][] = [
  ["", here, "http://10.0.0.1:8043/"],
  ["project.git/", here, "http://10.0.0.1:8043/project.git/"],
  ["ä b/#1?.txt", here, "http://10.0.0.1:8043/%C3%A4%20b/%231%3F.txt"],
  ["a/index.html", domains, "https://a.example.org/index.html"],
  ["b.html", domains, "https://example.org/b.html"],
  ["b.html", domains.slice(1), undefined],
  ["b.html", undefined, undefined],
];
for (const [name, sites, url] of urls) {
  Deno.test(`the URL of "${name}" is ${url}`, () => {
    assertEquals(urlOf(name, { ...(sites && { sites }) }), url);
  });
}

const previews: [string, readonly SiteAddress[], string[]][] = [
  ["", here, ["http://10.0.0.1:8043/_ring/preview/5f0c/"]],
  ["docs/", here, ["http://10.0.0.1:8043/_ring/preview/5f0c/docs/"]],
  ["a/", domains, ["https://a.example.org/_ring/preview/5f0c/"]],
  ["", domains.slice(1), ["https://a.example.org/_ring/preview/5f0c/"]],
  ["b/", domains.slice(1), []],
];
for (const [folder, sites, urls] of previews) {
  Deno.test(`a preview of "${folder}" is at ${urls.join(" and ") || "no address"}`, () => {
    assertEquals(previewUrls("5f0c", { folder, status: { sites, members: [], id: "a" } }), urls);
  });
}

Deno.test("the addresses of a site behind a proxy have its path", () => {
  const sites = [{ url: "https://a.org/", path: "files/", folder: "" }];
  const status = { sites, members: [], id: "a" };
  assertEquals(urlOf("docs/a.txt", status), "https://a.org/files/docs/a.txt");
  assertEquals(previewUrls("5f0c", { folder: "docs/", status }), ["https://a.org/files/_ring/preview/5f0c/docs/"]);
});

Deno.test("a site with a service worker is previewed at another origin, if its server has one", () => {
  const rootOf = (url: string, { hasWorker = true, isCertified = true } = {}) => {
    const certified = isCertified && { certifiedUntil: 1 };
    const status = { sites: [{ url, folder: "" }], members: [], id: "a", ...certified };
    return previewUrls("5f0c", { folder: "", status, hasWorker })[0]?.split("_ring")[0];
  };
  assertEquals(rootOf("https://a.org:8443/"), "https://a.org.:8443/");
  assertEquals(rootOf("https://a.org/", { hasWorker: false }), "https://a.org/");
  assertEquals(rootOf("https://a.org/", { isCertified: false }), "https://a.org/");
  assertEquals(rootOf("https://10.0.0.1/"), "https://10.0.0.1/");
});

const refusals = {
  "older versions": refusal({
    type: "PLAN",
    status: 409,
    steps: [],
    error: "This server is still getting the older versions",
  }, { type: "PLAN", undo: "", after: "" }),
  "files": new RingError("unavailable", "Cannot undo a command: no server that holds every file can be reached"),
};

for (const [lacking, error] of Object.entries(refusals)) {
  testAsOwner(`a change ends without an error at a server that still fetches ${lacking}`, async (owner) => {
    const context = owner.context();
    context.beginCommand("delete a.txt", { type: "other" });
    const connect = context.connect.bind(context);
    context.connect = async () => Object.assign(await connect(), { findLost: () => Promise.reject(error) });
    await printLastLines(context, { outcome: { json: {} }, names: ["a.txt"] });
    assertEquals(context.output.split("\n")[0], `to undo this: ring undo ${context.commandId}`);
  });
}
