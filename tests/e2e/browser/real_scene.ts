/** Scenes with real servers: a ring of three, and its page in a browser. */
import { eventually } from "../../support/eventually.ts";
import { Machine, type ServerProcess } from "../ring_process.ts";
import { pageOrigin, webOrigin } from "../web_front.ts";
import { openBrowser } from "./browser.ts";
import { fetchAsOwner, loginLink, saveSecret, secretFlags, siteFlags } from "./owner.ts";
import { waitForEquality } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

/** Three servers, and a page at the first. */
export interface RealScene {
  readonly machine: Machine;
  readonly servers: readonly ServerProcess[];
  /** The origins of the servers' pages, where the owner reaches every file. */
  readonly origins: readonly string[];
  /** The origins for visitors. In a plain ring, they are the same as `origins`. */
  readonly sites: readonly string[];
  /** The flags that a command or a further server needs. */
  readonly accessFlags: readonly string[];
  readonly watched: WatchedPage;
}

/**
 * Starts three servers with a secret, the site folder `www/` and these flags. Logs the owner in, runs the test, and
 * stops everything.
 */
export async function withRealScene(
  act: (scene: RealScene) => Promise<void>,
  flags: readonly string[] = [],
): Promise<void> {
  await using machine = await Machine.create();
  await saveSecret(machine);
  const servers = await machine.startRing(3, [...secretFlags, ...siteFlags, ...flags]);
  const origins = await eventually(() => servers.every(hasPage) && servers.map(pageOrigin), { what: "the pages" });
  await using watched = await openPage(await loginLink(`${origins[0]}`));
  await watched.page.waitForSelector("body.owner");
  await act({ machine, servers, origins, sites: servers.map(webOrigin), accessFlags: secretFlags, watched });
}

/** The same with the ring of the README, which has neither a secret nor a site folder. */
export async function withPlainScene(act: (scene: RealScene) => Promise<void>): Promise<void> {
  await using machine = await Machine.create();
  const servers = await machine.startRing(3);
  const origins = servers.map(webOrigin);
  await using watched = await openPage(`${origins[0]}/_ring/`);
  await act({ machine, servers, origins, sites: origins, accessFlags: [], watched });
}

/** Both scenes with their names, for a test of something that works differently in each. */
export const bothScenes = [["with a site folder", withRealScene], ["in a plain ring", withPlainScene]] as const;

function hasPage({ lines }: ServerProcess): boolean {
  return lines.some((line) => line.startsWith("page "));
}

/** Opens the page, and waits until it is connected to all servers. */
async function openPage(url: string): Promise<WatchedPage> {
  const watched = await WatchedPage.open(await openBrowser(), url, {
    viewport: { width: 1280, height: 800 },
    reducedMotion: "no-preference",
  });
  await waitForEquality(watched, 3, false);
  return watched;
}

/** Waits until a GET of the owner returns `body`; if `body` is `undefined`, until the file does not exist. */
export async function waitForFile(url: string, body: string | undefined): Promise<void> {
  await eventually(async () => {
    const answer = await fetchAsOwner(url);
    const text = await answer.text();
    return body === undefined ? answer.status === 404 : answer.ok && text === body;
  }, { what: `${url} to be ${body}` });
}
