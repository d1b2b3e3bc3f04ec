/** The page in states that are rare in a real ring, simulated by a fake ring. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { drop } from "./drop.ts";
import { fakeFile, FakeRing } from "./fake_ring.ts";
import { withScene } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

/** Counts, in the page, the moving marks ("travellers"): all so far, and the most at one time. */
const countTravellers = `
  window.travellers = { all: 0, most: 0 };
  new MutationObserver((records) => {
    const counts = window.travellers;
    for (const { addedNodes } of records) counts.all += addedNodes.length;
    counts.most = Math.max(counts.most, document.querySelectorAll("#picture .traveller").length);
  }).observe(document.querySelector("#picture .travels"), { childList: true });
`;

/** Hides the page, or shows it again, as when the user changes to another tab and back. */
function setHidden(isHidden: boolean): string {
  return `Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));`;
}

/** Returns the positions of the servers' marks when all animations have ended. */
async function settledPlaces(watched: WatchedPage): Promise<readonly string[]> {
  let before: readonly string[] = [];
  while (true) {
    const places = await watched.page.locator("#picture .server").evaluateAll((marks) =>
      marks.map((mark) => mark.style.transform)
    );
    await watched.page.evaluate("new Promise((done) => requestAnimationFrame(done))");
    if (places.length > 0 && places.join() === before.join()) return places;
    before = places;
  }
}

/** The angle of a position in the picture, clockwise from the top. */
function angleOf(transform: string): number {
  const [x = 0, y = 0] = transform.match(/-?[\d.]+/g)?.map(Number) ?? [];
  return (Math.atan2(x, -y) + 2 * Math.PI) % (2 * Math.PI);
}

Deno.test({
  name: "the page shows a message once, although its sender and its receiver both report it",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3 }, async (ring, watched) => {
      await watched.page.evaluate(countTravellers);
      ring.tick();
      // Not with waitForFunction(): it repeats its check with `eval`, which the page's Content-Security-Policy
      // forbids.
      await eventually(async () => await watched.page.evaluate("window.travellers.all >= 3"), { what: "three hops" });
      await watched.waitForCount(".traveller", 0);
      assertEquals(await watched.page.evaluate("window.travellers"), { all: 3, most: 3 });
    }),
});

Deno.test({
  name: "the page shows how a file goes round the ring, one hop after the other",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 4 }, async (ring, watched) => {
      await watched.page.evaluate(countTravellers);
      ring.put(ring.servers[2]!, "a.html");
      await eventually(async () => await watched.page.evaluate("window.travellers.all === 4"), { what: "four hops" });
      await watched.waitForCount(".traveller", 0);
      assertEquals(await watched.page.evaluate("window.travellers"), { all: 4, most: 1 });
      await watched.waitForText("#files-summary", "1 file");
    }),
});

Deno.test({
  name: "twenty servers have separate places on the circle, and a dead one moves inwards from its place",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 20 }, async (ring, watched) => {
      const before = await settledPlaces(watched);
      assertEquals(new Set(before).size, 20);
      ring.servers[7]!.status = "dead";
      ring.tellLists();
      await watched.waitForText("#state h1", ":4050 does not answer");
      const dead = watched.page.locator("#picture .server.dead");
      assertMatch(await dead.getAttribute("aria-label") ?? "", /^4050 down since \d\d:\d\d$/);
      const after = await settledPlaces(watched);
      assertEquals(after.filter((place) => !before.includes(place)).length, 1);
      assert(Math.abs(angleOf(after[7] ?? "") - angleOf(before[7] ?? "")) < 0.01);
      assertEquals(await watched.page.locator("#picture .arc").count(), 19);
    }),
});

Deno.test({
  name: "the names and states of five servers fit into the picture",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 5 }, async (ring, watched) => {
      ring.servers[2]!.status = "dead";
      ring.servers[3]!.status = "joining";
      ring.tellLists();
      await watched.waitForText("#picture", "catching up");
      const overhang = await watched.page.evaluate<number>(`(() => {
        const bottomOf = (found) => found.getBoundingClientRect().bottom;
        const texts = [...document.querySelectorAll("#picture text")].map(bottomOf);
        return Math.max(...texts) - bottomOf(document.querySelector("#picture svg"));
      })()`);
      assert(overhang <= 0, `${overhang} pixels too low`);
    }),
});

Deno.test({
  name: "the page warns in its text, title and icon when half of the servers are gone",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 4, files: 2 }, async (ring, watched) => {
      const icon = () => watched.page.locator("link[rel=icon]").getAttribute("href");
      const calm = await icon();
      for (const server of ring.servers.slice(1)) server.status = "dead";
      ring.tellLists();
      await watched.waitForText("#state.alarm h1", "1 of 4 servers answers");
      assertEquals(await watched.page.title(), "⚠ 1 of 4 servers answers – ring");
      assert(await icon() !== calm);
      await watched.waitForText("#state .why", ":4043 has every file, and is the only full copy.");
      await watched.page.click("#state summary:has-text('3 problems')");
      for (const colorScheme of ["light", "dark"] as const) {
        await watched.page.emulateMedia({ colorScheme });
        await watched.assertAccessible();
      }
      const json = { selection: "", files: 0, refused: 0, bytes: 0 };
      await watched.page.route("**/_ring/zip?*", (route) => route.fulfill({ json }));
      const asking = watched.page.waitForRequest("**/_ring/zip?*");
      await watched.page.click("#state button:text('Download all')");
      await asking;
      for (const server of ring.servers) Object.assign(server, { status: "alive", incarnation: 2 });
      ring.tellLists();
      await watched.waitForText("#state.calm h1", "All 4 servers");
      const largest = await watched.page.evaluate(`[...document.querySelectorAll("h1, h2, [role=heading]")]
        .filter((one) => one.checkVisibility())
        .map((one) => [parseFloat(getComputedStyle(one).fontSize), one.textContent])
        .sort(([a], [b]) => b - a)[0][1]`);
      assertEquals(largest, "All files");
      assertEquals(await icon(), calm);
    }),
});

Deno.test({
  name: "the page inserts a new server at its position in the list of members",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3 }, async (ring, watched) => {
      await ring.add(3, "0000.5", "joining");
      await watched.waitForText("#state h1", ":4046 is catching up");
      const places = await settledPlaces(watched);
      const labels = await watched.page.locator("#picture .server").evaluateAll((marks) =>
        marks.map((mark) => mark.getAttribute("aria-label")?.slice(0, 4) ?? "")
      );
      const angles = places.map(angleOf);
      const inOrder = labels.toSorted((a, b) => (angles[labels.indexOf(a)] ?? 0) - (angles[labels.indexOf(b)] ?? 0));
      assertEquals(inOrder, ["4043", "4046", "4044", "4045"]);
    }),
});

Deno.test({
  name: "the page reports that its server does not answer until it is back, even if it is the only one",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1 }, async (ring, watched) => {
      const [server] = ring.servers;
      await server!.close();
      await watched.waitForText("#state h1", "No server answers");
      await watched.waitForCount("#picture .server.own.dead", 1);
      // The view is disabled while its server is down.
      await watched.waitForCount("#view[inert]", 1);
      ring.files = [fakeFile("meanwhile.txt", 1, Date.now())];
      await server!.listen();
      await watched.waitForText("#state h1", "1 server, and no second copy");
      await watched.waitForCount("#view[inert]", 0);
      await watched.waitForText("#files-body .name", "meanwhile.txt");
      watched.forgive(server!.origin);
    }),
});

Deno.test({
  name: "what the servers have not sent for some seconds is not shown as the present",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 2, files: 3 }, async (ring, watched) => {
      const [first, second] = ring.servers;
      await watched.page.click("#tabs a:text('Servers')");
      await watched.waitForText("#plot-requests .value", "/s");
      first!.isOff = true;
      await watched.waitForText("#state h1", "4043 does not answer, and this page came from it");
      await watched.waitForCount("#servers-list li.alive", 1);
      second!.isOff = true;
      await watched.waitForText("#state h1", "No server answers");
      await watched.waitForCount("#servers-list li.dead", 2);
      await watched.waitForText("#servers-picture .centre", "0 of 2");
      await watched.waitForText("#plot-requests .value", "–");
      await watched.assertAccessible();
      for (const server of ring.servers) server.isOff = false;
      await watched.waitForText("#state h1", "Both servers are up to date");
      await watched.waitForCount("#servers-list li.alive", 2);
    }),
});

Deno.test({
  name: "a page that was hidden for long asks the servers again before it shows their state",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 2, files: 3 }, async (ring, watched) => {
      const { page } = watched;
      await page.clock.install();
      await page.reload();
      await watched.waitForText("#state h1", "Both servers are up to date");
      await page.evaluate(setHidden(true));
      await page.clock.fastForward("08:00:00");
      for (const server of ring.servers) await server.waitForListeners(0);
      await eventually(async () => await page.title() === "ring", { what: "a title without state" });
      for (const server of ring.servers) server.isOff = true;
      await page.evaluate(setHidden(false));
      await watched.waitForText("#state h1", "No server answers");
      for (const server of ring.servers) server.isOff = false;
      await watched.waitForText("#state h1", "Both servers are up to date");
    }),
});

Deno.test({
  name: "a folder with thousands of files has rows only for the visible ones, and the search finds every file",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 4321 }, async (_ring, watched) => {
      const { page } = watched;
      await watched.waitForText("#files-body .name", "photos");
      await page.click("#files-body a[title='photos']");
      await watched.waitForText("#files-summary", "4,321 files");
      await watched.waitForText("#files-body tr:first-child .name", "00000.jpg");
      assert(await page.locator("#files-body tr").count() < 100);
      await page.evaluate("scrollTo(0, document.documentElement.scrollHeight)");
      await page.waitForSelector("#files-body a[title='04320.jpg']");
      assert(await page.locator("#files-body tr").count() < 100);
      await page.keyboard.press("/");
      await page.keyboard.type("0432");
      await watched.waitForText("#files-summary", "2 files found");
      await watched.waitForCount("#files-body tr", 2);
      await page.fill("#files-search", "nowhere");
      await watched.waitForText("#files-empty", "No file has “nowhere” in its name");
      await page.click("#crumbs a");
      await watched.waitForText("#files-body .name", "photos");
      await page.goBack();
      await watched.waitForText("#files-summary", "4,321 files");
    }),
});

Deno.test({
  name: "files can be sorted by name, size and time, in both directions",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1, files: 300 }, async (ring, watched) => {
      const { page } = watched;
      const first = "#files-body tr:first-child .name";
      await page.click("#files-body a[title='photos']");
      await watched.waitForText(first, "00000.jpg");
      await page.click("button[data-sort='name']");
      await watched.waitForText(first, "00299.jpg");
      const largest = ring.files.toSorted((a, b) => b.size - a.size)[0]?.name ?? "";
      await page.click("button[data-sort='size']");
      await watched.waitForText(first, largest.replace("photos/", ""));
      await page.click("button[data-sort='modified']");
      await watched.waitForText(first, "00000.jpg");
      assertEquals(await page.locator("th[aria-sort]").count(), 1);
    }),
});

Deno.test({
  name: "a server whose files differ is marked until it has the same files",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3, files: 3 }, async (ring, watched) => {
      ring.servers[2]!.digest = "e".repeat(64);
      for (let told = 0; told < 5; told++) ring.tick();
      await watched.waitForText("#state h1", "The servers do not have the same files yet");
      await watched.waitForText("#picture", "not equal");
      ring.servers[2]!.digest = ring.servers[0]!.digest;
      ring.tick();
      await watched.waitForText("#state h1", "All 3 servers are up to date");
    }),
});

Deno.test({
  name: "the page shows no moving marks if the user prefers reduced motion",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3, context: { reducedMotion: "reduce" } }, async (ring, watched) => {
      await watched.page.evaluate(countTravellers);
      ring.put(ring.servers[0]!, "a.html");
      ring.tick();
      await watched.waitForText("#files-body .name", "a.html");
      assertEquals(await watched.page.evaluate("window.travellers"), { all: 0, most: 0 });
    }),
});

Deno.test({
  name: "a refused upload shows the reason that the server gave",
  ...needsBrowser(),
  fn: async () => {
    const file = await Deno.makeTempFile({ suffix: ".txt" });
    try {
      await Deno.writeTextFile(file, "too much");
      await using ring = await FakeRing.create(1);
      const browser = await openBrowser();
      await using watched = await WatchedPage.open(browser, `${ring.servers[0]?.origin}/_ring/`);
      await drop(watched.page, [file]);
      await watched.waitForText("#uploads-list .failed", "There is no room on this disk");
      await watched.page.click("#uploads-close");
      await watched.page.waitForSelector("#uploads", { state: "hidden" });
    } finally {
      await Deno.remove(file);
    }
  },
});

Deno.test({
  name: "the page has the theme of the system until the user chooses another one, which it remembers",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 1 }, async (_ring, { page }) => {
      const background = () => page.evaluate("getComputedStyle(document.body).backgroundColor");
      const light = await background();
      await page.emulateMedia({ colorScheme: "dark" });
      const dark = await background();
      assert(light !== dark);
      await page.click("#theme");
      assertEquals(await background(), light);
      await page.reload();
      await page.waitForSelector("#picture .server");
      assertEquals(await background(), light);
    }),
});

Deno.test({
  name: "a file name that looks like HTML is shown as text",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 2 }, async (ring, watched) => {
      const name = "<img src=x onerror=alert(1)>.txt";
      ring.put(ring.servers[0]!, name);
      await watched.waitForText("#files-body .name", name);
      await watched.page.route("**/*.txt?*", (route) => route.fulfill({ body: "<img src=x>" }));
      await watched.page.click("#files-body .name a");
      await watched.waitForText("#panel h2", name);
      await watched.waitForText("#panel pre", "<img src=x>");
      assertEquals(await watched.page.locator("img:not(#album-cover)").count(), 0);
    }),
});

Deno.test({
  name: "the servers can be reached with the keyboard, and the middle of the picture describes the selected one",
  ...needsBrowser(),
  fn: () =>
    withScene({ servers: 3 }, async (_ring, watched) => {
      const { page } = watched;
      await page.locator("#picture .server").first().focus();
      await watched.waitForText("#picture .centre", "4043shows this page");
      await page.keyboard.press("Tab");
      await watched.waitForText("#picture .centre", "4044equal");
      await page.focus("#files-search");
      await watched.waitForText("#picture .centre", "0files on each");
    }),
});

Deno.test({
  name: "on a phone a link scrolls to the command that adds a server",
  ...needsBrowser(),
  fn: () => {
    const context = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
    return withScene({ servers: 3, files: 3, context }, async (_ring, watched) => {
      const { page } = watched;
      await page.evaluate("location.hash = '#/servers/add'");
      await page.waitForSelector("#invitation code");
      const top = await page.evaluate<number>("document.querySelector('#invitation').getBoundingClientRect().top");
      assert(top > 0 && top < 844, `The command is at ${top} pixels`);
    });
  },
});

/**
 * Lists, in the page, the controls that are too small for a finger: less than 44 pixels high or wide. Links in
 * sentences are exempt.
 */
const findSmall = `[...document.querySelectorAll("a, button, summary, input")].flatMap((found) => {
  const target = found.closest("label") ?? found;
  const { width, height } = target.getBoundingClientRect();
  const isSeen = found.checkVisibility({ visibilityProperty: true, opacityProperty: true }) && width > 1;
  const isInText = found.matches("p a, small a, .skip") || found.closest("svg") !== null;
  return isSeen && !isInText && (height < 44 || width < 44)
    ? [found.outerHTML.slice(0, 80) + " " + width + " × " + height]
    : [];
})`;

Deno.test({
  name: "on a phone all buttons and links are large enough for a finger",
  ...needsBrowser(),
  fn: () => {
    const context = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
    return withScene({ servers: 3, files: 3, context }, async (_ring, watched) => {
      const { page } = watched;
      await page.route("**/photos/*", (route) => route.fulfill({ body: "a picture" }));
      await page.getByLabel("Select photos/").check();
      const small: string[] = [];
      for (const route of ["files", "files/photos/", "files/photos/00001.jpg", "history", "servers"]) {
        await page.evaluate(`location.hash = "#/${route}"`);
        if (route.endsWith("jpg")) await watched.waitForText("#panel h2", "00001.jpg");
        small.push(...await page.evaluate<string[]>(findSmall));
      }
      assertEquals(small, []);
    });
  },
});
