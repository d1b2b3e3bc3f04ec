/** The configuration for Prometheus in the manual. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { needs } from "../permission.ts";
import { Machine } from "./ring_process.ts";
import { needsProgram, pageOrigin } from "./web_front.ts";

Deno.test({
  name: "promtool accepts the manual's configuration, and a server has the metrics of its five rules",
  ignore: needs("read", "write", "net", "run", "env").ignore || needsProgram("promtool").ignore,
  async fn() {
    await using machine = await Machine.create();
    const page = await Deno.readTextFile(new URL("../../docs/monitoring.md", import.meta.url));
    const [configuration = "", rules = ""] = page.matchAll(/^```yaml\n([^`]+)/gm).map(([, block]) => block);
    const secret = Secret.generate();
    const files = { "prometheus.yml": configuration, "ring.rules.yml": rules, "ring.secret": secret };
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(machine.path(name), text, { mode: 0o600 });
    }
    const checked = await machine.run(["check", "config", "prometheus.yml"], { program: ["promtool"] });
    assertEquals(checked.code, 0, checked.stderr);
    assertStringIncludes(checked.stdout, "5 rules found");

    const server = await machine.startServer(["--secret-file", "ring.secret"]);
    const headers = { "Authorization": `Bearer ${secret}` };
    const metrics = await (await fetch(`${pageOrigin(server)}/_ring/metrics`, { headers })).text();
    for (const [name] of page.matchAll(/\bring_\w+/g)) {
      assert(metrics.includes(`# TYPE ${name} `) || name.includes("certificate"), name);
    }
    const linted = await machine.run(["check", "metrics"], { program: ["promtool"], stdin: metrics });
    assertEquals(linted.code, 0, linted.stderr);
  },
});
