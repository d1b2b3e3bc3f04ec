/** HAProxy with the configuration in the manual, in front of two servers. */
import { assertEquals } from "@std/assert";
import { createServer } from "node:http";
import { Control } from "../../../lib/web/api/control.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip, untilAlive } from "../../server/ring.ts";
import { checkIntervalMs, openClub, split, startSecond, untilStatus, withoutBodies } from "../../server/club.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { ask } from "../../web/exchange.ts";
import { needsProgram } from "../web_front.ts";

const name = "the manual's HAProxy refuses nobody after a split, or when a server has stopped";

if (needsProgram("haproxy").ignore) Deno.test.ignore(name, () => {});
else {
  testAsOwner(name, async (owner) => {
    await openClub(owner);
    await untilAlive((await startSecond(owner)).address, 2, owner.secret);
    const { ring } = owner;
    const page = Deno.readTextFileSync(new URL("../../../docs/reference/sites.md", import.meta.url));
    const [, recipe = ""] = /```haproxy\n([^`]+)/.exec(page) ?? [];
    const port = freePort(ip);
    owner.save({
      "haproxy.cfg": recipe.replace("bind :80", `bind ${ip}:${port}`)
        .replace(/10\.0\.0\.(\d):8043/g, (_, number) => new URL(ring.server(number - 1).web ?? "").host),
    });
    let checks = 0;
    using _counting = replaceMethod(Control.prototype, "serving", (serving) =>
      function (this: Control) {
        checks++;
        return serving.call(this);
      });
    const args = ["-db", "-f", owner.path("haproxy.cfg")];
    await using haproxy = new Deno.Command("haproxy", { args, stdout: "null", stderr: "piped" }).spawn();
    const log = new Response(haproxy.stderr).text();
    await eventually(() => checks >= 2, { what: "HAProxy's first checks" });

    /** Visits the site until HAProxy has made so many more checks. */
    const visitDuring = async (more: number) => {
      const [last, statuses] = [checks + more, new Set<number>()];
      await eventually(async () => statuses.add((await ask(port, "/about")).status) && checks >= last);
      assertEquals([...statuses], [200]);
    };
    using _photos = withoutBodies(/^Pictures/);
    await split(owner);
    const meeting = ring.servers.map((server) => untilStatus(server, ["/_ring/ready", 503]));
    await Promise.all([visitDuring(6), ...meeting]);
    await visitDuring(8);
    const secondPort = Number(new URL(ring.server(1).web ?? "").port);
    await ring.server(1).stop();
    await visitDuring(2);
    // A port that closes drops the connections in its queue. This stand-in does so with every visitor.
    let dropped = 0;
    await using _closing = createServer(({ url, socket }, response) => {
      if (url !== "/about") return void response.end();
      dropped++;
      socket.destroy();
    }).listen(secondPort, ip);
    await eventually(() => visitDuring(0).then(() => dropped > 0), { what: "a dropped connection" });
    haproxy.kill();
    assertEquals((await log).match(/.*(?:attic is DOWN|code: 503).*/g), null);
  }, { server: { checkIntervalMs } });
}
