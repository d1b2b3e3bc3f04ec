import { assertEquals } from "@std/assert";
import { findLocalFiles } from "../../../lib/sync/folder/local_files.ts";
import { findIgnoredLines } from "../../../lib/sync/folder/site_rule_files.ts";
import { needs } from "../../support/permission.ts";

Deno.test({
  name: "findIgnoredLines() names the lines of _headers and _redirects that servers ignore",
  ...needs("read", "write"),
  async fn() {
    const folder = await Deno.makeTempDir({ prefix: "ring-cli-" });
    try {
      await Deno.mkdir(`${folder}/a`);
      await Deno.mkdir(`${folder}/b`);
      await Deno.writeTextFile(`${folder}/_headers`, "/*\n  X-A: 1\n  Connection: close\n");
      await Deno.writeTextFile(`${folder}/_redirects`, "/a /b\n\n/ /de Country=de\n");
      await Deno.writeTextFile(`${folder}/a/_redirects`, "/a /b\n".repeat(200_000));
      await Deno.writeTextFile(`${folder}/b/redirects`, "none");
      const { files } = await findLocalFiles([folder]);
      assertEquals(findIgnoredLines(files).map((text) => text.replaceAll(folder, "site")), [
        'The servers will ignore line 3 of "site/_headers": the server itself sets Connection',
        'The servers will ignore line 3 of "site/_redirects": the condition Country=de is not supported',
        'The servers will ignore "site/a/_redirects": it is larger than 1.05 MB',
      ]);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});
