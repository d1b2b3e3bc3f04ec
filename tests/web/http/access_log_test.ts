import { assertEquals } from "@std/assert";
import { AccessLog } from "../../../lib/web/http/access_log.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { statusFor } from "../../server/access/site_ring.ts";
import { replaceMethod } from "../../server/double.ts";
import { recordLog } from "../../server/recorded_log.ts";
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

const printed = new AccessLog("-");

testAsOwner("the access log names a member or a key, and no name with a wrong password", async (owner) => {
  let text = "";
  using _ = replaceMethod(Deno.stdout, "write", () => (bytes) => {
    text += new TextDecoder().decode(bytes);
    return Promise.resolve(bytes.length);
  });
  owner.save({ "site/index.html": "", "site/a/a.txt": "a", "site/a/_headers": "/*\n  Basic-Auth: ada:a [😀:b\n" });
  await owner.run("sync ~/site/");
  const key = await owner.addKey({ name: "ci", read: ["www/"], write: [] });
  for (const login of ["ada:a", "[😀:b", `ci:${key}`, "ada:b", `ada:${owner.secret?.reveal()}`]) {
    await statusFor(owner, [login, "/a/a.txt"]);
  }
  await statusFor(owner, ["ada:b", "/"]);
  await owner.ring.server().stop();
  await printed[Symbol.asyncDispose]();
  const users = text.trim().split("\n").map((line) => line.split(" ")[2]);
  assertEquals(users, ["ada", "\\x5b%F0%9F%98%80", "ci", "-", "-", "-"]);
}, { server: { accessLog: printed } });

Deno.test("an access log that cannot be written says so once, not for each request", async () => {
  using _ = replaceMethod(Deno.stdout, "write", () => () => Promise.reject(new Error("full")));
  using recorded = recordLog();
  {
    await using log = new AccessLog("-");
    for (const status of [200, 304, 404]) {
      log.add({ host: "::1", line: "", status, bytes: 0 });
      log.reopen();
    }
  }
  assertEquals(recorded.lines, [
    "Cannot write the access log: Error: full. Requests are still answered, but not logged: check its disk",
  ]);
});
