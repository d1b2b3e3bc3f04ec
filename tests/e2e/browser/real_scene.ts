/** A scene with real servers: a ring of three, and its page in a browser. */
import type { Browser } from "playwright-core";
import { eventually } from "../../support/eventually.ts";
import { Machine, type ServerProcess } from "../ring_process.ts";
import { webOrigin } from "../web_front.ts";
import { openBrowser } from "./browser.ts";
import { waitForEquality } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

/** Three servers, the origins of their web fronts, and a page at the first. */
export interface RealScene {
  readonly machine: Machine;
  readonly servers: readonly ServerProcess[];
  readonly origins: readonly string[];
  readonly watched: WatchedPage;
}

/** Starts three servers with these flags, opens the page, runs the test, and stops everything. */
export async function withRealScene(
  act: (scene: RealScene) => Promise<void>,
  flags: readonly string[] = [],
): Promise<void> {
  await using machine = await Machine.create();
  const servers = await machine.startRing(3, flags);
  const origins = servers.map(webOrigin);
  const browser = await openBrowser();
  await using watched = await openPage(browser, origins);
  await act({ machine, servers, origins, watched });
}

/** Opens the page at the first server, and waits until it is connected to all servers. */
async function openPage(browser: Browser, origins: readonly string[]): Promise<WatchedPage> {
  const watched = await WatchedPage.open(browser, `${origins[0]}/_ring/`, {
    viewport: { width: 1280, height: 800 },
    reducedMotion: "no-preference",
  });
  await waitForEquality(watched, origins.length, false);
  return watched;
}

/** Waits until a GET returns `body`; if `body` is `undefined`, until the file does not exist. */
export async function waitForFile(url: string, body: string | undefined): Promise<void> {
  await eventually(async () => {
    const answer = await fetch(url);
    const text = await answer.text();
    return body === undefined ? answer.status === 404 : answer.ok && text === body;
  }, { what: `${url} to be ${body}` });
}
