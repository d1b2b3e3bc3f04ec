/** One tab of a browser, which is used with real clicks. */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import type { Driver, Point } from "./drivers.ts";
import { showsGreenPage } from "./pdf.ts";

/** The longest wait, in milliseconds. */
export const withinMs = 60_000;

/** The steps of a user. Expressions can call `all(selector)` and `text(selector)`. */
export class Tab {
  constructor(readonly driver: Driver, readonly engine: string) {}

  async open(url: string): Promise<void> {
    await this.driver.go(url);
    await this.waitForStart();
  }

  /** Waits until the script of the page has started, and collects its errors from then on. */
  async waitForStart(): Promise<void> {
    await this.waitUntil(`all("#too-old").length === 0 && all("#theme").length`);
    await this.value(`{
      window.errors = [];
      addEventListener("error", ({ message }) => errors.push(message));
      addEventListener("unhandledrejection", ({ reason }) => errors.push(String(reason)));
      addEventListener("securitypolicyviolation", ({ blockedURI }) => errors.push(blockedURI));
      // Under its driver, WebKit closes the dialog for files at once.
      addEventListener("cancel", ({ target }) => window.hasOpenedDialog ||= target.type === "file", true);
    }`);
  }

  async value(expression: string): Promise<unknown> {
    const all = "(selector) => [...document.querySelectorAll(selector)]";
    const text = `(selector) => document.querySelector(selector)?.textContent ?? ""`;
    const result = `((all, text) => ${expression})(${all}, ${text})`;
    return JSON.parse(await this.driver.run(`JSON.stringify(${result} ?? null)`));
  }

  async waitUntil(expression: string): Promise<void> {
    try {
      // A page that is being replaced cannot run scripts.
      await eventually(() => this.value(expression).then(Boolean, () => false), { what: expression, withinMs });
    } catch (cause) {
      const state = await this.value("[location.href, window.errors, document.body.innerText.slice(-600)]");
      throw new Error(`The page has ${JSON.stringify(state)}`, { cause });
    }
  }

  waitFor(selector: string): Promise<void> {
    return this.waitUntil(`all("${selector}").length`);
  }

  /** Waits until a `greenPdf` is on the screen. Scripts cannot look into a browser's viewer. */
  async waitForPdf(what: string): Promise<void> {
    await eventually(async () => showsGreenPage(await this.driver.screenshot()), { what, withinMs });
  }

  /** Clicks the middle of an element. Aims again if that has moved away while a slow driver moved the mouse. */
  async click(selector: string, times = 1): Promise<void> {
    for (let tries = 0; tries < 3; tries++) {
      await this.driver.click(await this.#aimAt(selector), times);
      if (!await this.value("window.hasMissed").catch(() => false)) return;
    }
    throw new Error(`Three clicks have missed ${selector}`);
  }

  /** Returns the middle of an element, as soon as that rests on the screen and nothing covers it. */
  async #aimAt(selector: string): Promise<Point> {
    const middle = `{
      const [target] = all("${selector}");
      target.scrollIntoView({ block: "nearest", behavior: "instant" });
      const { left, top, width, height } = target.getBoundingClientRect();
      const [x, y] = [Math.round(left + width / 2), Math.round(top + height / 2)];
      const isFree = target instanceof SVGElement || target.contains(document.elementFromPoint(x, y));
      const isResting = window.middle?.x === x && window.middle.y === y;
      window.middle = { x, y };
      return isFree && isResting && !target.closest(".pill")?.getAnimations().length;
    }`;
    await this.waitUntil(middle);
    return await this.value(`{
      window.hasMissed = false;
      addEventListener("click", (event) => {
        window.hasMissed = !event.target.closest("${selector}") && !(all("${selector}")[0] instanceof SVGElement);
        if (hasMissed) event.stopPropagation(), event.preventDefault();
      }, { capture: true, once: true });
      return middle;
    }`) as Point;
  }

  /** Adds files. The click has to open the dialog, in which no driver can choose. */
  async add(paths: readonly string[]): Promise<void> {
    await this.value("window.hasOpenedDialog = false");
    await this.click("#choose-files");
    await this.waitUntil("hasOpenedDialog");
    await this.driver.choose("#choose-files-input", paths);
    await this.waitUntil(`text("#toast").includes("${paths.length} file") && all("#uploads[hidden], .guest").length`);
  }

  async logIn(secret: string): Promise<void> {
    await this.click("#log-in");
    await this.click("#login-secret");
    await this.driver.type(secret);
    await this.click("#login-form .primary");
  }

  /** Begins an upload, and holds its bytes back, as a slow line would. Returns the function that lets them go. */
  async holdUpload(path: string): Promise<() => Promise<unknown>> {
    await this.value(`{
      const { prototype, prototype: { send } } = XMLHttpRequest;
      prototype.send = function (body) {
        if (!body) return send.call(this);
        prototype.send = send;
        window.release = () => send.call(this, body);
      };
    }`);
    await this.driver.choose("#choose-files-input", [path]);
    await this.waitUntil(`"release" in window`);
    return () => this.value("release()");
  }

  async assertNoError(): Promise<void> {
    assertEquals(await this.value("errors"), []);
  }

  async shoot(name: string, widths = [390, 1440, 1200]): Promise<void> {
    const folder = Deno.env.get("SCREENSHOTS");
    for (const width of folder === undefined ? [] : widths) {
      await this.driver.resize(width, 800);
      await this.waitUntil(`innerWidth === ${width} && all("tbody img").every((tile) => tile.naturalWidth > 0)`);
      await Deno.writeFile(`${folder}/${name}-${width}-${this.engine}.png`, await this.driver.screenshot());
    }
  }
}
