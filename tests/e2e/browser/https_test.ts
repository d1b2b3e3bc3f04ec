/**
 * The page over HTTPS: it receives events from every server, without mixed content or violations of its
 * Content-Security-Policy.
 */
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { Machine } from "../ring_process.ts";
import { pageOrigin, webOrigin } from "../web_front.ts";
import { chosenFile } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { saveSecret, secret, secretFlags, siteFlags } from "./owner.ts";
import { waitForEquality } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name:
    "over HTTPS the page is connected to every server, and uploads files to all of them, also through another server",
  ...needsBrowser(),
  ...(needsOpenssl.ignore ? { ignore: true } : {}),
  fn: async () => {
    await using authority = await Authority.create();
    await using machine = await Machine.create();
    await authority.issue("a", { hosts: [`IP:${machine.ip}`] });
    await saveSecret(machine);
    const servers = await machine.startRing(3, [...secretFlags, ...siteFlags, ...[
      "--tls-cert",
      authority.path("a.pem"),
      "--tls-key",
      authority.path("a.key"),
    ], ...["--tls-ca", authority.path("ca.pem")]]);
    await Promise.all(servers.map((server) => server.waitForLine(/^page /)));
    const origins = servers.map(pageOrigin);
    const browser = await openBrowser();
    // As if the user had imported the certificate authority.
    await using watched = await WatchedPage.open(browser, `${origins[0]}/_ring/`, { ignoreHTTPSErrors: true });
    await watched.page.getByLabel("the ring's secret").fill(secret);
    await watched.page.getByRole("button", { name: "Log in" }).click();
    await waitForEquality(watched, 3, false);
    await Deno.writeTextFile(machine.path("a.txt"), "dropped");
    await drop(watched.page, [machine.path("a.txt")]);
    await watched.waitForText("#uploads-list", "on 3 of 3 servers");
    await watched.page.route(`${origins[0]}/_ring/tus/**`, (route) => route.abort());
    await watched.page.setInputFiles("#choose-files-input", [chosenFile("b.txt", "x".repeat(300_000))]);
    await watched.page.waitForSelector("tr[data-name='b.txt']");
    await servers[1]?.stop("SIGKILL");
    await watched.waitForText("#state h1", ":4044 does not answer");
    watched.assertOnlyAsked([...origins, ...servers.map(webOrigin)]);
  },
});
