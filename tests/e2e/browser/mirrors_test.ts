/** The page lists the mirrors and the backups. */
import { assertMatch } from "@std/assert";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { needsBrowser } from "./browser.ts";
import { sendAsOwner } from "./owner.ts";
import { withRealScene } from "./real_scene.ts";

Deno.test({
  name: "the page shows that a mirror at another server is up to date, that it was killed, and a failed backup",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ machine, servers: [first, server], origins: [origin], accessFlags, watched }) => {
      if (first === undefined || server === undefined) throw new TypeError("A server is missing");
      await using mirror = await MirroredFolder.start(machine, "docs", { server, flags: accessFlags });
      const isListed = async () =>
        (await machine.run(["status", ...first.clientFlags, ...accessFlags])).stdout.includes("up to date");
      await mirror.isEqual();
      await mirror.until(isListed, "the report");
      await watched.page.goto(`${origin}/_ring/#/servers`);
      await watched.page.reload();
      await watched.waitForCount("#mirrors .mirror-current", 1);
      await mirror.stop("SIGKILL");
      await watched.waitForCount("#mirrors .mirror-away", 1);
      assertMatch(await watched.page.innerText("#mirrors"), /docs ↔ docs\/\s+last seen/);
      // The folder has other files.
      await machine.run(["backup", "docs", ...first.clientFlags, ...accessFlags]);
      await watched.page.reload();
      await watched.page.getByText(/^The backup on \S+ has failed$/).first().waitFor();
      await watched.page.getByText(/never complete; failed/).waitFor();
    }),
});

Deno.test({
  name: "the page says that a mirror uses the folder that it has renamed",
  ...needsBrowser(),
  fn: () =>
    withRealScene(async ({ machine, servers: [server], origins: [origin], accessFlags, watched }) => {
      if (server === undefined) throw new TypeError("A server is missing");
      await using mirror = await MirroredFolder.start(machine, "docs", {
        server,
        flags: ["--to", "docs/", ...accessFlags],
      });
      mirror.save({ "a.txt": "a" });
      await mirror.says(/put a\.txt/);
      const isListed = async () => JSON.parse(await sendAsOwner(`${origin}/_ring/mirrors.json`)).mirrors.length > 0;
      await mirror.until(isListed, "the report");
      const { page } = watched;
      await page.goto(`${origin}/_ring/#/files/docs/`);
      await page.click("#rename-folder");
      await page.keyboard.type("papers");
      await page.keyboard.press("Enter");
      await page.getByText(/A mirror on \S+ uses the old name/).first().waitFor();
    }),
});
