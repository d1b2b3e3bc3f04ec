import { assertEquals } from "@std/assert";
import { AccessLog } from "../../../lib/web/http/access_log.ts";
import { needs } from "../../support/permission.ts";

Deno.test({
  name: "the access log has a line for each request, which no client can break",
  ...needs("read", "write"),
  async fn() {
    const folder = await Deno.makeTempDir({ prefix: "ring-log-" });
    try {
      const path = `${folder}/access.log`;
      await Deno.writeTextFile(path, "before\n");
      {
        await using log = new AccessLog(path);
        const status = 200;
        log.add({ host: "10.0.0.1", line: "GET / HTTP/1.1", status, bytes: 5 });
        await Deno.rename(path, `${path}.1`);
        log.reopen();
        log.add({ host: "::1", line: 'GET /"\\\u001b[2J\n\u00e9 HTTP/1.1', status, bytes: 0 });
        log.add({ host: "::1", line: "", status: 400, bytes: 0 });
      }
      const time = /\[\d\d\/\w{3}\/\d{4}:\d\d:\d\d:\d\d \+0000\]/g;
      const read = async (path: string) => (await Deno.readTextFile(path)).replaceAll(time, "[time]").split("\n");
      assertEquals(await read(`${path}.1`), ["before", '10.0.0.1 - - [time] "GET / HTTP/1.1" 200 5', ""]);
      assertEquals(await read(path), [
        String.raw`::1 - - [time] "GET /\"\\\x1b[2J\x0a\xe9 HTTP/1.1" 200 -`,
        '::1 - - [time] "-" 400 -',
        "",
      ]);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
});
