/** The web UI of a small server whose larger peer is off. */
import { eventually } from "../../support/eventually.ts";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

Deno.test({
  name: "the web UI says that its list is incomplete, and names the server that has not stored a revocation",
  ...needsBrowser(),
  fn: async () => {
    await using album = await startAlbum(["--max-bytes", "200kB"]);
    const { machine } = album;
    await album.ask("PUT photos/small.txt", "small");
    await album.run(["key", "add", "ben", "--read", "photos/"]);
    const flags = ["--secret-file", "ring.secret"];
    const large = await machine.startServer(["--prev-port", "4043", ...flags]);
    await using owner = await openAsOwner(await openBrowser(), album);
    const { watched, page } = owner;
    await owner.go("photos/");
    await page.waitForSelector("#partial-hint", { state: "hidden" });

    Deno.writeFileSync(machine.path("film"), new Uint8Array(300_000));
    await machine.run(["put", "film", "--to", "photos/", ...large.clientFlags, ...flags]);
    await large.stop("SIGKILL");
    await eventually(async () => {
      const { isReady, members } = JSON.parse(await album.ask("GET _ring/status.json"));
      return isReady && members.some(({ status }: { status: string }) => status === "dead");
    });
    // This server knows the name of the film. `partial_lists_slow_test.ts` has one that does not.
    await page.route("**/status.json*", async (route) => {
      await route.fulfill({ json: { ...await (await route.fetch()).json(), isPartial: true } });
    });
    await page.reload();
    await watched.waitForText("#partial-hint:not([hidden])", "may be incomplete");
    await page.getByLabel("Select small.txt").waitFor({ state: "attached" });
    await watched.assertAccessible();

    await page.evaluate('location.hash = "#/servers"');
    await page.click("#access-open");
    await page.getByLabel("Revoke the key ben").click();
    await page.click("#question-confirm");
    await watched.waitForText("dialog.access [role=status]", "offline) has not stored this change");
  },
});
