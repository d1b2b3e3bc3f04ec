/** TiddlyWiki, a notebook in one HTML file, saves itself to the server from which it was opened. */
import { assertStringIncludes } from "@std/assert";
import config from "../../../deno.json" with { type: "json" };
import { launchBrowser, needsBrowser } from "../browser/browser.ts";
import { webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { denoWithPackages, makeFiles, putText, runProgram } from "./program.ts";

testOnMachine("TiddlyWiki 5.3 can save its changes to a ring", async (machine) => {
  const { directory: cwd } = machine;
  const [first = "", second = ""] = (await machine.startRing(2)).map(webOrigin);
  const themes = ["tiddlywiki/vanilla", "tiddlywiki/snowwhite"];
  await makeFiles(cwd, { "notes/tiddlywiki.info": JSON.stringify({ plugins: [], themes }) });
  const program = [...denoWithPackages, config.imports.tiddlywiki];
  const render = ["notes", "--render", "$:/core/save/all", "notes.html", "text/plain"];
  // Deno finds its cache by these variables.
  await runProgram([...program, ...render], { cwd, env: Deno.env.toObject() });
  await putText(`${first}/notes.html`, await Deno.readTextFile(`${cwd}/notes/output/notes.html`));
  const browser = await launchBrowser();
  try {
    const page = await browser.newPage();
    // TiddlyWiki sends OPTIONS to find out whether it can save to this server.
    const asked = page.waitForResponse((response) => response.request().method() === "OPTIONS");
    await page.goto(`${first}/notes.html`);
    await (await asked).finished();
    for (const text of ["first note", "second note"]) {
      const saved = page.waitForResponse((response) => response.request().method() === "PUT");
      await page.evaluate(`$tw.wiki.addTiddler({ title: "Note", text: "${text}" })`);
      await page.click(`button[aria-label="save changes"]`);
      await (await saved).finished();
      assertStringIncludes(await (await fetch(`${second}/notes.html`)).text(), text);
    }
  } finally {
    await browser.close();
  }
}, { ignore: needsBrowser().ignore });
