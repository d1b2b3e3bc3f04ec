/** The page sends many small files together. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { needsBrowser } from "./browser.ts";
import { putAsOwner } from "./owner.ts";
import { waitForFile, withRealScene } from "./real_scene.ts";

Deno.test({
  name: "300 small files reach every server in three requests; a large one and a refused one are sent alone",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ origins, watched }) => {
      const { page } = watched;
      await putAsOwner(`${origins[0]}/taken/a.txt`, "a");
      const sent: string[] = [];
      page.on("request", (request) => {
        if (request.method() !== "GET") sent.push(new URL(request.url()).pathname);
      });
      const files = new Map(Array.from({ length: 300 }, (_, index) => [`${index}.txt`, `ü ${index}`]));
      files.set("taken", "a folder has this name").set("large.txt", "x".repeat(70_000));
      await page.setInputFiles(
        "#choose-files-input",
        [...files].map(([name, text]) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) })),
      );
      await watched.waitForText("#uploads-summary", "301 files added, 1 failed.");
      assertEquals(await page.getAttribute("#uploads-list .failed", "title"), "taken");
      const uploads = sent.filter((path) => path === "/_ring/put" || !path.startsWith("/_ring/"));
      assertEquals(uploads.sort(), [...Array(3).fill("/_ring/put"), "/large.txt"]);
      for (const origin of origins) {
        for (const name of ["0.txt", "128.txt", "299.txt"]) {
          await waitForFile(`${origin}/${name}`, files.get(name));
        }
      }
    }),
});
