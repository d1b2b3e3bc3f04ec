/**
 * A page that is monitored: its console messages and requests are recorded, so that a test can assert that there were
 * no errors.
 */
import { assertEquals } from "@std/assert";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { eventually } from "../../support/eventually.ts";

/**
 * The deadline for everything on the page, in milliseconds. It is long, because browsers slow down first on a busy
 * machine.
 */
const withinMs = 60_000;

/** Waits, in the page, until all animations have ended, except for endless ones. */
const waitForAnimations = `Promise.allSettled(document.getAnimations()
  .filter((animation) => animation.effect.getComputedTiming().endTime < Infinity)
  .map((animation) => animation.finished))`;

/** The fields of an axe-core violation that the tests read. */
interface Violation {
  readonly id: string;
  readonly impact?: string | null;
  readonly nodes: readonly { readonly html: string; readonly failureSummary?: string }[];
}

/** A page in a browser profile of its own. */
export class WatchedPage implements AsyncDisposable {
  readonly #complaints: { readonly text: string; readonly url: string }[] = [];
  readonly #killed: string[] = [];
  readonly #requested = new Set<string>();

  private constructor(
    /** Playwright's page. */
    readonly page: Page,
  ) {
    page.setDefaultTimeout(withinMs);
    page.on("console", (message) => {
      const isComplaint = message.type() === "error" || message.type() === "warning";
      if (isComplaint) this.#complain(message.text(), message.location().url);
    });
    page.on("pageerror", (error) => this.#complain(String(error.stack), page.url()));
    page.on("request", (request) => {
      if (!request.url().startsWith("data:")) this.#requested.add(new URL(request.url()).origin);
    });
  }

  /** Opens a page at a server. */
  static async open(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<WatchedPage> {
    const context = await browser.newContext(options);
    const watched = new WatchedPage(await context.newPage());
    await watched.page.goto(url);
    return watched;
  }

  /** The origins of all requests of the page. */
  get origins(): readonly string[] {
    return [...this.#requested].sort();
  }

  /**
   * Waits until the text of an element contains `text`.
   *
   * @throws {Error} after the deadline; the message contains the text of the page.
   */
  async waitForText(selector: string, text: string): Promise<void> {
    await this.#waitFor(
      `"${text}" in ${selector}`,
      async () => (await this.page.textContent(selector))?.includes(text) === true,
    );
  }

  /** Waits until there are `count` elements. */
  async waitForCount(selector: string, count: number): Promise<void> {
    await this.#waitFor(`${count} of ${selector}`, async () => await this.page.locator(selector).count() === count);
  }

  /** Marks a server as killed: {@linkcode assertNoComplaint} then ignores failed requests to it. */
  forgive(origin: string): void {
    this.#killed.push(origin);
  }

  /** Asserts that the console is empty, except for failed requests to killed servers. */
  assertNoComplaint(): void {
    const rest = this.#complaints.filter(({ url, text }) =>
      !(/^Failed to load resource: net::|Failed to fetch dynamically imported module/.test(text) &&
        this.#killed.some((origin) => url.startsWith(origin)))
    );
    assertEquals(rest, []);
  }

  /** Asserts that the page has sent requests to no other origins. */
  assertOnlyAsked(origins: readonly string[]): void {
    assertEquals(this.origins.filter((origin) => !origins.includes(origin)), []);
  }

  /** Asserts that axe-core finds no accessibility problems. */
  async assertAccessible(): Promise<void> {
    // Waits for elements to fade in: axe-core would report their low contrast.
    await this.page.evaluate(waitForAnimations);
    // Imported late, because axe-core reads environment variables during the import, which needs a permission.
    const { default: axe } = await import("axe-core");
    // Not with a script element: the page's Content-Security-Policy allows only its own scripts.
    await this.page.evaluate(axe.source);
    const violations = await this.page.evaluate("axe.run().then((result) => result.violations)");
    const found = (violations as Violation[]).map(({ id, impact, nodes }) => ({
      id,
      impact,
      nodes: nodes.map(({ html, failureSummary }) => `${html} ${failureSummary}`),
    }));
    assertEquals(found, []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.context().close();
  }

  async #waitFor(what: string, probe: () => Promise<boolean>): Promise<void> {
    try {
      await eventually(probe, { what, withinMs });
    } catch (cause) {
      const text = await this.page.innerText("body");
      const complaints = this.#complaints.map(({ text, url }) => `${url}: ${text}`).join("\n");
      const page = `The page says:\n${text}\nIts console:\n${complaints || "(nothing)"}`;
      throw new Error(`Timed out while waiting for ${what}. ${page}`, { cause });
    }
  }

  #complain(text: string, url: string): void {
    this.#complaints.push({ text, url });
  }
}
