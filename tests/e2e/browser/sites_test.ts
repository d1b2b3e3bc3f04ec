/** The section "Sites" of the tab "Servers": each site with its domains, certificate and deploys. */
import { assertEquals, assertMatch } from "@std/assert";
import { needsPebble, Pebble } from "../../certificates/acme/pebble.ts";
import { freePort } from "../../support/free_port.ts";
import { Machine } from "../ring_process.ts";
import { launchBrowser, needsBrowser } from "./browser.ts";
import { saveSecret, secretFlags, siteFlags } from "./owner.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "the page shows each site with its domains, certificate and deploys, and follows `ring domain`",
  ...needsBrowser(),
  ...(needsPebble.ignore ? { ignore: true } : {}),
  fn: async () => {
    await using machine = await Machine.create();
    const { ip } = machine;
    const plainPort = freePort(ip);
    await using pebble = await Pebble.start({ ip, httpPort: plainPort });
    await saveSecret(machine);
    // Only a server with `--domain` can serve names at ports that need no privilege.
    const server = await machine.startServer([
      ...[...secretFlags, ...siteFlags, "--domain", "first.test"],
      ...["--agree", "--acme", pebble.url, "--acme-ca", pebble.authorityPath],
      ...["--http-ip", ip, "--http-port", "0", "--plain-port", `${plainPort}`],
    ]);
    const run = async (...words: string[]) => {
      const { code, stdout, stderr } = await machine.run([...words, ...server.clientFlags, ...secretFlags]);
      assertEquals(code, 0, stderr);
      return stdout;
    };
    await Deno.mkdir(machine.path("site"));
    const deploy = async (folder: string, label: string) => {
      await Deno.writeTextFile(machine.path("site", "index.html"), label);
      await run("sync", "site/", "--to", folder, "--label", label);
    };
    await deploy("www/", "home-1");
    await run("domain", "add", "shop.test", "--folder", "shop/", "--www");
    await deploy("shop/", "shop-1");

    await using browser = await launchBrowser({ "*.test": ip });
    await using watched = await WatchedPage.open(browser, (await run("login")).trim(), { ignoreHTTPSErrors: true });
    const { page } = watched;
    const [home, shop] = ["#sites li:has(b:text-is('www/'))", "#sites li:has(b:text-is('shop/'))"];
    await page.click("#tabs a:text('Servers')");
    await watched.waitForText(home, "first.test · certificate valid to 20");
    await watched.waitForText(home, "home-1 · live now");
    await watched.waitForText(shop, "www.shop.test · redirects to shop.test · certificate valid to 20");
    await deploy("shop/", "shop-2");
    await watched.waitForText(shop, "shop-2 · live now");
    assertMatch(await page.innerText(shop), /shop-2 · live now\s+Deployed .* · shop-1$/);
    assertEquals(await page.locator(`${home} a[href='#/deploys']`).count(), 1);

    const [visit] = await Promise.all([
      page.context().waitForEvent("page"),
      page.click(`${shop} a:text-is('shop.test')`),
    ]);
    assertEquals(await visit.textContent("body"), "shop-2");
    await visit.close();

    for (const [width, height] of [[1440, 900], [390, 844]] as const) {
      await page.setViewportSize({ width, height });
      await watched.assertAccessible();
      assertEquals(await page.evaluate("document.documentElement.scrollWidth"), width);
    }

    await run("domain", "remove", "shop.test");
    await watched.waitForCount("#sites li", 1);
    watched.assertNoComplaint();
  },
});
