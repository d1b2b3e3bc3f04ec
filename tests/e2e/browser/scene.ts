/** A scene: a fake ring, and its page in a browser. */
import type { BrowserContextOptions } from "playwright-core";
import { everyServer } from "../../../lib/status/state.ts";
import { openBrowser } from "./browser.ts";
import { fakeFile, FakeRing } from "./fake_ring.ts";
import { WatchedPage } from "./watched_page.ts";

export interface SceneOptions {
  readonly servers: number;
  readonly files?: number;
  /** The settings of the browser: size, theme and so on. */
  readonly context?: BrowserContextOptions;
}

/** Opens the page at the first server of a fake ring, runs `act`, and asserts that the console has no errors. */
export async function withScene(
  { servers, files = 0, context }: SceneOptions,
  act: (ring: FakeRing, watched: WatchedPage) => Promise<void>,
): Promise<void> {
  await using ring = await FakeRing.create(servers);
  const now = Date.now();
  ring.files = Array.from(
    { length: files },
    (_, index) => fakeFile(`photos/${`${index}`.padStart(5, "0")}.jpg`, (index * 7919) % 100_003, now - 1000 * index),
  );
  const browser = await openBrowser();
  await using watched = await WatchedPage.open(browser, `${ring.servers[0]?.origin}/_ring/`, context);
  await waitForEquality(watched, servers, files > 0);
  await act(ring, watched);
  watched.assertNoComplaint();
}

/** Waits until the page shows that all `servers` servers have the same files. */
export async function waitForEquality(watched: WatchedPage, servers: number, hasFiles = true): Promise<void> {
  const state = `${everyServer(servers)} ${hasFiles ? "up to date" : "ready"}`;
  await watched.waitForText("#state h1", servers === 1 ? "1 server, and no second copy" : state);
  // The health may arrive before the events of the other servers.
  if (servers > 1) await watched.waitForText("#picture .centre", " on each");
}

/** Opens the page of a server that stores and deletes every file except `refused.txt`. */
export async function withRefusal(act: (watched: WatchedPage) => Promise<void>): Promise<void> {
  await using ring = await FakeRing.create(1);
  ring.hasSpace = true;
  ring.files = ["a.txt", "refused.txt"].map((name) => fakeFile(name, 1, Date.now()));
  const browser = await openBrowser();
  await using watched = await WatchedPage.open(browser, `${ring.servers[0]?.origin}/_ring/`);
  await watched.page.route(
    "**/refused.txt",
    (route) => route.fulfill({ status: 507, json: { detail: "There is no room on this disk" } }),
  );
  await act(watched);
}
