/** The limits of unfinished uploads. */
import { assertEquals } from "@std/assert";
import { openUploadsMax, partsMax } from "../../../lib/files/uploads/resumable.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { testWithNet } from "../../support/permission.ts";
import { openSite } from "../open_site.ts";

testWithNet("a client has a limited number of unfinished uploads, and each of parts", async () => {
  await using site = await openSite();
  const tus = { "Tus-Resumable": "1.0.0" };
  const begin = () =>
    site.ask({
      method: "POST",
      target: "/_ring/tus/",
      headers: { ...tus, "Upload-Length": "99999", "Upload-Metadata": "filename YQ==" },
    });
  const id = (await begin()).header("location");
  for (let offset = 0; offset < partsMax; offset++) {
    site.backend.put(`${internalNames.parts}bytes/ring/${id}/${`${offset}`.padStart(16, "0")}`, "x");
  }
  const patch = await site.ask({
    method: "PATCH",
    target: `/_ring/tus/${id}`,
    body: "x",
    headers: { ...tus, "Upload-Offset": `${partsMax}`, "Content-Type": "application/offset+octet-stream" },
  });
  assertEquals(patch.status, 413);
  for (let count = 2; count < openUploadsMax; count++) {
    site.backend.put(`${internalNames.parts}open/ring/${count}`, "{}");
  }
  assertEquals([(await begin()).status, (await begin()).status], [201, 429]);
});
