/** The previews of source files in the file panel. */
import { assertEquals } from "@std/assert";
import { startAlbum } from "./album.ts";
import { needsBrowser, openBrowser } from "./browser.ts";
import { openAsOwner } from "./owner_page.ts";

const sources = [
  ...["a.py", "a.sh", "a.sql", "README", "Makefile", "a.go", "a.php", "a.tsx", "a.m3u", "a.conf"],
  ...["ts/a.ts", "ts/b.ts", "ts/c.ts", "ts/d.mts"],
];

Deno.test({
  name: "source files have a preview that stays text, and a folder of TypeScript is no album",
  ...needsBrowser(),
  async fn() {
    await using album = await startAlbum();
    const textOf = (name: string) => `${name}\n\t<img src=x><script>document.title = "ran"</script> ü`;
    for (const name of sources) await album.ask(`PUT code/${name}`, textOf(name));
    const binary = new Uint8Array([0x47, 0x40, 0, 0x10, 0, 0xb0]);
    for (const name of ["program", "stream.ts"]) await album.ask(`PUT code/${name}`, binary);
    await album.ask("PUT code/empty.py", "");
    await using owner = await openAsOwner(await openBrowser(), album);
    const { page, watched } = owner;
    for (const name of sources) {
      await owner.go(`code/${name}`);
      await watched.waitForText(".preview pre", textOf(name));
      assertEquals(await page.locator(".preview pre *, .preview video, .preview iframe, .tiles").count(), 0, name);
    }
    await owner.go("code/empty.py");
    await page.waitForSelector(".preview svg");
    const read = page.waitForEvent("requestfinished", (request) => request.url().includes("code/program"));
    await owner.go("code/program");
    await read;
    await watched.waitForText("#panel .facts", "Only people with a login");
    assertEquals(await page.locator(".preview pre").count(), 0);
    await owner.go("code/stream.ts");
    await watched.waitForText(".preview", "This video cannot be played here");
    watched.assertNoComplaint();
  },
});
