/** The lab while time is paused: it shows what a fresh page shows at the URL in its address bar. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import type { BrowserContextOptions, Page } from "playwright-core";
import { buildLab } from "../../../lib/build/lab.ts";
import { lessons } from "../../../lib/teaching/lab/lessons.ts";
import { eventually } from "../../support/eventually.ts";
import { solutions } from "../../teaching/lab/solutions.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { serveFiles } from "./serve_files.ts";
import { WatchedPage } from "./watched_page.ts";

const desktop = { viewport: { width: 1400, height: 1000 }, reducedMotion: "reduce" } as const;
const phone = { viewport: { width: 360, height: 640 }, hasTouch: true, isMobile: true } as const;

/** Gives the picture the same size with any controls, so that positions can be compared. */
const fixPicture = `addEventListener("DOMContentLoaded", () => {
  document.getElementById("picture").style.cssText = "flex: none; width: 560px; height: 480px";
})`;

/** Reads all that the lab shows of a moment, after the frames that a click has asked for. */
const readLab = `(async () => {
  for (let frame = 0; frame < 4; frame++) await new Promise(requestAnimationFrame);
  const all = (selector, read) => [...document.querySelectorAll(selector)].map(read);
  const texts = (selector) => all(selector, (one) => one.textContent + (one.disabled ? " (disabled)" : ""));
  const shapes = (selector) => all(selector, (one) => [
    one.parentElement.getAttribute("class"),
    ...["class", "aria-label", "opacity", "transform", "d"].map((name) => one.getAttribute(name)),
  ].join(" ").replace(/rotate\\(.*?\\)/, "").replace(/-?[\\d.]+(?=[ )A-Z]|$)/g, (number) => Math.round(number) + 0)).sort();
  return {
    picture: shapes(".marks > g, .server, .badge, .version, .arc, .cuts > *, .traveller .head"),
    words: texts(".centre p, #time, #play, #forward, #add, #promises li, #ended:not([hidden])"),
    step: document.getElementById("step").textContent,
    journal: texts("#journal li:not(.to-come)"),
    panel: texts("#chosen-title, #chosen > :not(.row), #timer"),
    buttons: texts("#chosen button, #actions button"),
    settings: all("#bugs, #copies, #seek", (one) => one.value),
  };
})()`;

async function openLab(link: string, options: BrowserContextOptions = desktop) {
  await using resources = new AsyncDisposableStack();
  const site = resources.use(serveFiles(await buildLab()));
  const watched = resources.use(await WatchedPage.open(await openBrowser(), `${site.origin}/${link}`, options));
  const kept = resources.move();
  return { watched, page: watched.page, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

function choose(page: Page, server: string): Promise<void> {
  return page.click(`.server:has(.short-name:text-is("${server}")) .disc`);
}

/** Returns a function that compares the open lab with one that loads its address in another profile. */
async function startComparing(open: Page, fresh: Page) {
  for (const page of [open, fresh]) await page.addInitScript(fixPicture);
  await open.reload();
  let loads = 0;
  return async (what: string, { hasOwnButtons = false } = {}) => {
    const shown: Record<string, unknown> = await open.evaluate(readLab);
    // Without another query, the browser would keep the page.
    await fresh.goto((await open.evaluate<string>("location.href")).replace("#", `?${++loads}#`));
    await fresh.waitForSelector(".server.own");
    // The choice of a server is no part of the run.
    const chosen = await open.textContent(".server.own .short-name") ?? "";
    if (chosen !== "A") await choose(fresh, chosen);
    const loaded: Record<string, unknown> = await fresh.evaluate(readLab);
    assertEquals(shown, hasOwnButtons ? { ...loaded, buttons: shown["buttons"] } : loaded, `after ${what}`);
  };
}

Deno.test({
  name: "the paused lab equals a fresh one at its address, after every step, jump, action and lesson",
  ...needsBrowser(),
  async fn({ step }) {
    await using lab = await openLab("#ring=4");
    const { page, watched } = lab;
    await using other = await WatchedPage.open(await openBrowser(), "about:blank", desktop);
    const compare = await startComparing(page, other.page);
    async function press(...selectors: string[]): Promise<void> {
      for (const selector of selectors) {
        await (/^[A-G]$/.test(selector) ? choose(page, selector) : page.click(selector));
        await compare(selector);
      }
    }
    const button = (text: string) => `#chosen button:text-is("${text}")`;

    await step("actions, steps and jumps", async () => {
      await press(button("Put"), "#forward", "#forward", "#back", "B", button("Kill"), "#ahead", button("Start"));
      await press("#ahead", "#add", "#ahead", "E", "#part", "#ahead", "#ahead", button("Delete"), "#mend", "#ahead");
      await press("C", button("Freeze"), "#ahead", button("Unfreeze"), button("Fill its disk"), button("Clock +2 min"));
      await press(button("Free its disk"), button("Get"), button("D"), "#ahead", button("Shut down"), "#ahead", "E");
      // E has not been added at that time.
      await press("#journal button:has-text('You kill B')", "#journal button:has-text('You split')", "#back");
      for (const at of ["0", "30000", "7000"]) {
        await page.fill("#seek", at);
        await compare(`the slider at ${at}`);
      }
      await press("#add");
    });

    await step("an open message gives way to each other moment", async () => {
      for (const selector of ["#forward", "#back", "#ahead", "#part"]) {
        await page.click("#step");
        await watched.waitForText("#chosen-title", "as it is on the wire");
        await press(selector);
      }
    });

    await step("settings, a planted bug, and a pause", async () => {
      const choices = [["#lessons", "-1"], ["#copies", "3"], ["#bugs", { index: 1 }]] as const;
      for (const [list, value] of choices) {
        await page.selectOption(list, value);
        await press("#play:text-is('Pause')");
      }
      await page.selectOption("#speed", "4");
      await page.click("#show-bug");
      await page.waitForSelector(".broken");
      await compare("the end of the run");
      await press("#back");
    });

    await step("each lesson before and after its question, and a hidden bug", async () => {
      for (let index = 0; index <= lessons.length; index++) {
        await page.selectOption("#lessons", `${index}`);
        if (index < lessons.length) {
          await compare(`opening lesson ${index + 1}`);
          await page.getByRole("button", { name: solutions[index]?.answer ?? "", exact: true }).click();
        }
        await page.click(index === 0 ? "[data-key=put]" : "#forward");
        await page.waitForSelector("#play:text-is('Play')", { state: "attached" });
        // A shared moment has all controls, and a lesson only some.
        await compare(`a step in lesson ${index + 1}`, { hasOwnButtons: index < lessons.length });
      }
    });
    for (const each of [watched, other]) each.assertNoComplaint();
  },
});

Deno.test({
  name: "the address follows the running time, a reload keeps the lesson, and its buttons follow beside a message",
  ...needsBrowser(),
  async fn() {
    await using lab = await openLab("#lesson=2");
    const { page, watched } = lab;
    await page.getByRole("button", { name: "Within 2 seconds" }).click();
    await eventually(() => /at=[1-9]/.test(page.url()));
    assertEquals(await page.textContent("#play"), "Pause");
    await page.click("#ahead");
    await choose(page, "B");
    await page.click("#step");
    await watched.waitForText("#chosen-title", "as it is on the wire");
    await page.click("#actions button:text-is('Kill B')");
    await watched.waitForText("#actions", "Start B");
    assertMatch(page.url(), /do=\d+\.kill\.B/);
    await page.reload();
    await watched.waitForText("#question", "You expect: Within 2 seconds");
    await watched.waitForText("#journal", "You kill B");

    await page.click("#play");
    await page.evaluate(`location.hash = "#ring=7"`);
    await watched.waitForText("#centre-title", "7 of 7 run");
    assertEquals([new URL(page.url()).hash, await page.inputValue("#lessons")], ["#ring=7", "-1"]);
    watched.assertNoComplaint();
  },
});

Deno.test({
  name: "on a phone, a tapped message or server and a notice come into view, and the lab has a legend",
  ...needsBrowser(),
  async fn() {
    await using lab = await openLab("#ring=4&do=0.put.A.index.html&at=25", phone);
    const { page, watched } = lab;
    const isInView = (selector: string) =>
      page.evaluate(`((one) => {
        const { x, y, height } = one.getBoundingClientRect();
        return one.contains(document.elementFromPoint(x + 2, y + height / 2));
      })(document.querySelector("${selector}"))`);
    assertEquals(await isInView("#chosen-title"), false);
    await page.tap(".traveller.forward .head");
    await watched.waitForText("#chosen-title", "FORWARD");
    assertEquals([await isInView("#chosen-title"), await isInView("#chosen pre")], [true, true]);
    await page.evaluate("scrollTo(0, 0)");
    await page.tap(".server:has(.short-name:text-is('C')) .disc");
    await watched.waitForText("#chosen-title", "Server C");
    assertEquals([await isInView("#chosen-title"), await isInView("#chosen button")], [true, true]);

    for (const selector of ["#ahead", "#back", "#chosen [data-key=life]"]) await page.tap(selector);
    await watched.waitForText("#notice", "You have changed the past");
    const { y = -1, height = 0 } = await page.locator("#notice").boundingBox() ?? {};
    assert(y >= 0 && y + height <= phone.viewport.height, `the notice is at ${y}`);

    await page.tap("#legend summary");
    await page.getByText("It has the same files as the chosen server").waitFor();
    assertEquals(await page.evaluate("document.documentElement.scrollWidth"), 360);
    await watched.assertAccessible();
    watched.assertNoComplaint();
  },
});
