/** Files from links in a browser: nothing in them runs, and media still open. */
import { assertEquals, assertMatch } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { ask } from "../../web/exchange.ts";
import { portOf, secretKey, startS3Ring } from "../../features/s3/s3_ring.ts";
import { needsBrowser, openBrowser } from "./browser.ts";

/** A sound of eight samples. */
const sound = Uint8Array.fromBase64("UklGRiwAAABXQVZFZm10IBAAAAABAAEAQB8AAEAfAAABAAgAZGF0YQgAAACAgICAgICAgA==");

Deno.test({
  name: "a browser runs no page, script or service worker of a guest, and plays a guest's sound",
  ...needsBrowser(),
  fn: async () => {
    await using ring = await startS3Ring();
    await using stack = new AsyncDisposableStack();
    const secret = new Secret(secretKey);
    const client = await RingClient.connect(ring.server().address, { timeoutMs: 20_000, secret });
    stack.defer(() => client.close());
    const { key, body } = createKey({ name: "anna", read: [], write: [""], isLink: true });
    await client.put(keyFileOf("anna"), { size: body.length, body });
    const [link, script] = [passwordOf(secret, key), 'document.title = "ran"'];
    const files = [
      [link, "card.html", `<title>quiet</title><script>${script}</script>`],
      [link, "app.js", script],
      [link, "sound.mp3", sound],
      [secretKey, "own.html", '<title>quiet</title><script src="app.js"></script>'],
    ] as const;
    for (const [token, name, body] of files) {
      const headers = { "Authorization": `Bearer ${token}` };
      await ask(portOf(ring), { method: "PUT", target: `/${name}`, headers, body });
    }
    const page = stack.adopt(await (await openBrowser()).newPage(), (page) => page.close());
    const open = (name: string) => page.goto(`http://127.0.0.1:${portOf(ring)}/${name}`);
    for (const name of ["card.html", "own.html"]) {
      await open(name);
      assertEquals([name, await page.title()], [name, "quiet"]);
    }
    const refusal = await page.evaluate('navigator.serviceWorker.register("app.js").catch(String)');
    assertMatch(String(refusal), /unsupported MIME type/);
    await open("sound.mp3");
    await page.locator("video").waitFor({ state: "attached" });
    await eventually(async () => await page.evaluate('document.querySelector("video").readyState > 0') === true);
  },
});
