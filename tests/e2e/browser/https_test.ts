/**
 * The page over HTTPS: it receives events from every server, without mixed content or violations of its
 * Content-Security-Policy.
 */
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { Machine } from "../ring_process.ts";
import { webOrigin } from "../web_front.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { waitForEquality } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

Deno.test({
  name: "over HTTPS the page is connected to every server, and uploads a file to all of them",
  ...needsBrowser(),
  ...(needsOpenssl.ignore ? { ignore: true } : {}),
  fn: async () => {
    await using authority = await Authority.create();
    await using machine = await Machine.create();
    await authority.issue("a", { hosts: [`IP:${machine.ip}`] });
    const servers = await machine.startRing(3, [...[
      "--tls-cert",
      authority.path("a.pem"),
      "--tls-key",
      authority.path("a.key"),
    ], ...["--tls-ca", authority.path("ca.pem")]]);
    const origins = servers.map(webOrigin);
    const browser = await openBrowser();
    // As if the user had imported the certificate authority.
    await using watched = await WatchedPage.open(browser, `${origins[0]}/_ring/`, { ignoreHTTPSErrors: true });
    await waitForEquality(watched, 3, false);
    await Deno.writeTextFile(machine.path("a.txt"), "dropped");
    await drop(watched.page, [machine.path("a.txt")]);
    await watched.waitForText("#uploads-list", "on 3 of 3 servers");
    await servers[1]?.stop("SIGKILL");
    await watched.waitForText("#state h1", ":4044 does not answer");
    watched.assertOnlyAsked(origins);
  },
});
