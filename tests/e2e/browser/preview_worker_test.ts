/** The preview of a site with a service worker, in a real browser. */
import { assertEquals, assertMatch } from "@std/assert";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { Machine } from "../ring_process.ts";
import { launchBrowser, needsBrowser } from "./browser.ts";

/** Saves a site whose worker answers every navigation with its stored start page, as those of Workbox do. */
function build(machine: Machine, version: string): void {
  const install = "navigator.serviceWorker.register('/sw.js')" +
    ".then(() => navigator.serviceWorker.ready).then(() => 'installed', () => 'refused')" +
    ".then((result) => document.title = result)";
  Deno.mkdirSync(machine.path("site"), { recursive: true });
  Deno.writeTextFileSync(
    machine.path("site/index.html"),
    `<!doctype html><h1>${version}</h1><script>${install}</script>`,
  );
  Deno.writeTextFileSync(
    machine.path("site/sw.js"),
    `oninstall = (event) => event.waitUntil(caches.open("${version}").then((cache) => cache.add("/")));
    onfetch = (event) => event.request.mode === "navigate" && event.respondWith(caches.match("/"));`,
  );
}

Deno.test({
  name: "a service worker neither hides a preview, nor is installed by one",
  ...needsBrowser(),
  ...(needsOpenssl.ignore && { ignore: true }),
  fn: async () => {
    await using authority = await Authority.create();
    await using machine = await Machine.create();
    await authority.issue("a", { hosts: [`IP:${machine.ip}`, "DNS:site.test"] });
    const site = "https://site.test:8043/";
    const server = await machine.startServer([...[
      "--tls-cert",
      authority.path("a.pem"),
      "--tls-key",
      authority.path("a.key"),
    ], ...["--site-url", site]]);
    const sync = (...flags: string[]) =>
      machine.run(["sync", "site/", ...server.clientFlags, "--tls-ca", authority.path("ca.pem"), ...flags]);
    build(machine, "live");
    await sync();
    build(machine, "new");
    const { preview } = JSON.parse((await sync("--preview", "--json")).stdout);
    assertMatch(preview, /^https:\/\/site\.test\.:8043\//);

    await using stack = new AsyncDisposableStack();
    const names = { "site.test*": machine.ip };
    const browser = await launchBrowser(names, undefined, ["--ignore-certificate-errors"]);
    stack.defer(() => browser.close());
    const page = await browser.newPage();
    const visit = async (url: string) => {
      await page.goto(url);
      await page.waitForFunction("document.title !== ''");
      return [await page.textContent("h1"), await page.title()];
    };
    assertEquals(await visit(preview), ["new", "refused"]);
    assertEquals(await visit(site), ["live", "installed"]);
    assertEquals(await visit(preview), ["new", "refused"]);
    assertEquals(await visit(new URL("/_ring/preview/", preview).href), ["live", "installed"]);
    assertEquals(page.url(), site);
  },
});
