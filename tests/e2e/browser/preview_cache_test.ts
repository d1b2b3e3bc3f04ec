/** A preview in a real browser that has cached the live site. */
import { assertEquals } from "@std/assert";
import { Machine } from "../ring_process.ts";
import { launchBrowser, needsBrowser } from "./browser.ts";

Deno.test({
  name: "a preview shows no cached live file, and stays the same after a deploy",
  ...needsBrowser(),
  fn: async () => {
    await using machine = await Machine.create();
    const server = await machine.startServer([]);
    const sync = async (files: Readonly<Record<string, string>>, ...flags: string[]) => {
      Deno.mkdirSync(machine.path("site"), { recursive: true });
      for (const [name, text] of Object.entries(files)) Deno.writeTextFileSync(machine.path(`site/${name}`), text);
      return JSON.parse((await machine.run(["sync", "site/", ...server.clientFlags, "--json", ...flags])).stdout);
    };
    const script = (title: string) => ({ "app.js": `document.title = "${title}"` });
    const site = { "index.html": "<!doctype html><script src=app.js></script>", "logo.svg": "old" };
    const { url } = await sync({ ...site, ...script("live"), _headers: "/*\n  Cache-Control: max-age=3600\n" });
    const { preview } = await sync(script("new"), "--preview");

    await using stack = new AsyncDisposableStack();
    const browser = await launchBrowser();
    stack.defer(() => browser.close());
    const page = await browser.newPage();
    const titles: string[] = [];
    for (const address of [url, preview, new URL("/_ring/preview/", preview).href]) {
      await page.goto(address);
      titles.push(await page.title());
    }
    assertEquals(titles, ["live", "new", "live"]);

    await sync({ ...script("live"), "logo.svg": "new" });
    await page.goto(preview);
    const logo = await page.evaluate(async () => await (await fetch("/logo.svg")).text());
    assertEquals([await page.title(), logo], ["new", "old"]);
  },
});
