/** The ports that a server remembers. */
import { assertEquals } from "@std/assert";
import { WebFront } from "../../../lib/server/ports/web_front.ts";
import { WebServer } from "../../../lib/web/http/web_server.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { ip } from "../ring.ts";

testWithNet("the page's port with --http-ip is not its usual one with --domain", async () => {
  using _ = replaceMethod(WebServer, "listen", (listen) => () => listen({ ip, firstPort: 0 }));
  const keys: string[] = [];
  for (const domains of [[], [{ name: "club.test", folder: "" }]]) {
    const options = { ip: "192.0.2.1", port: 4043, web: { ip, domains } };
    const files = await WebServer.listen({ ip, firstPort: 0 });
    const front = new WebFront({ files, ring: undefined, plain: undefined }, {
      options,
      address: "192.0.2.1:4043",
      port: 4043,
    });
    await front.openPage();
    keys.push(...Object.keys(front.chosenPorts));
    await front.close();
  }
  assertEquals(new Set(keys).size, 4);
});
