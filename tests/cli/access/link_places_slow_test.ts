/** `ring key add --link` and GPS locations, for files in the ring and in a bucket. */
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { jpeg } from "../../files/photos/samples.ts";
import { atPage } from "../../server/access/site_ring.ts";
import { mountFolder, openStore } from "../../server/buckets/mounted_ring.ts";
import { ask } from "../../web/exchange.ts";
import { testAsOwner } from "../owner.ts";

const document = Buffer.from(`%PDF ${"text ".repeat(100_000)}`);

/** The flags of a link, whether its guest gets the location of a photo, and the status for a document. */
const links = [
  ["--read trip/", false, 200],
  ["--read trip/ --add-to trip/", false, 200],
  ["--read trip/ --keep-places", true, 200],
  ["--read trip/ --hide-places", false, 403],
  ["--write trip/", true, 200],
] as const;

for (const place of ["the ring", "a bucket"]) {
  testAsOwner(`a new link to photos in ${place} strips their locations by default, and says so`, async (owner) => {
    await using store = await openStore();
    const mount = { folder: "trip/", prefix: "", secret: owner.secret };
    if (place === "a bucket") await owner.context().ask((client) => mountFolder({ client, store }, mount));
    await atPage(owner, "PUT /trip/a.jpg", { body: jpeg({ pixels: 300_000 }) });
    await atPage(owner, "PUT /trip/a.pdf", { body: document });
    for (const [index, [flags, hasLocation, status]] of links.entries()) {
      const { json, output } = await owner.run(`key add guest${index} --link ${flags}`);
      assertEquals(output.includes("--keep-places"), !hasLocation && status === 200, output);
      const { port, search } = new URL(`${json.url}`);
      const get = (path: string) => ask(Number(port), `${path}${search}&visit=1&name=trip/`);
      for (const target of ["/trip/a.jpg", "/_ring/zip"]) {
        const photo = await get(target);
        assertEquals([photo.status, photo.text.includes("SECRET")], [200, hasLocation], `${flags} ${target}`);
      }
      const other = await get("/trip/a.pdf");
      assertEquals([other.status, document.equals(other.body)], [status, status === 200], flags);
    }
  });
}

testAsOwner("--keep-places needs a link, and excludes --hide-places", async (owner) => {
  await assertRejects(() => owner.run("key add a --read trip/ --keep-places"), Error, "add --link");
  await assertRejects(() => owner.run("key add a --link --read trip/ --keep-places --hide-places"), Error, "-places");
});
