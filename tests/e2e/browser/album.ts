/** A scene for uploads from a phone: a server with a secret, its owner, and a line to its page. */
import { Buffer } from "node:buffer";
import type { Browser } from "playwright-core";
import { Machine } from "../ring_process.ts";
import { pageOrigin, webOrigin } from "../web_front.ts";
import { Line } from "./line.ts";
import { saveSecret, secretFlags, sendAsOwner, siteFlags } from "./owner.ts";
import { WatchedPage } from "./watched_page.ts";

/** The settings of a browser that imitates a phone. */
export const phone = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };

/** A file for `setInputFiles`. */
export function chosenFile(name: string, content: string | Uint8Array) {
  return { name, mimeType: "application/octet-stream", buffer: Buffer.from(content) };
}

/** Starts a server with the site folder `www/`, and these flags. */
export function startAlbum(flags: readonly string[] = []) {
  return startWithSecret([...siteFlags, ...flags]);
}

/** Starts a server whose site is `/`. */
export function startWithoutSite() {
  return startWithSecret(["--site", "/"]);
}

/** Starts a server with a secret, and only these flags. */
export async function startWithSecret(flags: readonly string[] = []) {
  await using resources = new AsyncDisposableStack();
  const machine = resources.use(await Machine.create());
  await saveSecret(machine);
  const server = await machine.startServer([...secretFlags, ...flags]);
  const origin = pageOrigin(server);
  const site = webOrigin(server);
  const line = resources.use(await Line.to(origin));

  /** Sends a request such as `GET a.txt` as the owner, and returns the body of the answer. */
  function ask(request: string, content?: string | Uint8Array): Promise<string> {
    const [method = "", path] = request.split(" ");
    const body = content instanceof Uint8Array ? new Uint8Array(content) : content ?? null;
    return sendAsOwner(`${origin}/${path}`, { method, body });
  }

  /** Runs a command as the owner. */
  function run(words: readonly string[]) {
    return machine.run([...words, ...server.clientFlags, ...secretFlags]);
  }

  /** Whether a visitor gets a path at the site's address. */
  async function isPublic(path: string): Promise<boolean> {
    return (await fetch(`${site}/${path}`, { method: "HEAD" })).ok;
  }

  /** Makes a link, or a code for the owner with the action `pass`, and returns its address on the line. */
  async function linkOf(action: string): Promise<string> {
    return `${line.origin}/${JSON.parse(await ask(`POST _ring/${action}`)).link}`;
  }

  /** Opens a link on a phone, and waits until the page knows its rights. */
  async function open(browser: Browser, link: string): Promise<WatchedPage> {
    const watched = await WatchedPage.open(browser, link, phone);
    await watched.page.waitForSelector("body.guest, body.owner");
    return watched;
  }

  async function filesIn(folder: string): Promise<{ name: string; sha256: string }[]> {
    const files = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const query: URLSearchParams = new URLSearchParams({ prefix: folder, after });
      const page = JSON.parse(await ask(`GET _ring/files.json?${query}`));
      files.push(...page.files);
      after = page.next;
    }
    return files;
  }

  const kept = resources.move();
  return {
    machine,
    server,
    line,
    site,
    ask,
    run,
    isPublic,
    linkOf,
    open,
    filesIn,
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}
