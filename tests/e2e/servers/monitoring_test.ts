/** The lines for cron, and the configuration for Prometheus, in the manual. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { Machine } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, pageOrigin, webOrigin, webUrl } from "../web_front.ts";

function readManual(): string {
  return Deno.readTextFileSync(new URL("../../../docs/reference/monitoring.md", import.meta.url));
}

function blocksOf(language: string): string[] {
  return [...readManual().matchAll(new RegExp(`^\`{3}${language}\n([^\`]+)`, "gm"))].map(([, block = ""]) => block);
}

Deno.test({
  name: "promtool accepts the manual's configuration, and a server has the metrics of its three rules",
  ignore: needs("read", "write", "net", "run", "env").ignore || needsProgram("promtool").ignore,
  async fn() {
    await using machine = await Machine.create();
    const page = readManual();
    const [configuration = "", rules = ""] = blocksOf("yaml");
    const secret = Secret.generate();
    const files = { "prometheus.yml": configuration, "ring.rules.yml": rules, "ring.secret": secret, "ring.key": "" };
    for (const [name, text] of Object.entries(files)) {
      await Deno.writeTextFile(machine.path(name), text, { mode: 0o600 });
    }
    const checked = await machine.run(["check", "config", "prometheus.yml"], { program: ["promtool"] });
    assertEquals(checked.code, 0, checked.stderr);
    assertStringIncludes(checked.stdout, "3 rules found");

    const server = await machine.startServer(["--secret-file", "ring.secret"]);
    const addKey = [.../`ring (key add .*?)`/.exec(page)?.[1]?.split(" ") ?? [], "--secret-file", "ring.secret"];
    const { password } = JSON.parse((await machine.run([...addKey, ...server.clientFlags, "--json"])).stdout);
    const headers = { "Authorization": `Bearer ${password}` };
    const metrics = await (await fetch(`${pageOrigin(server)}/_ring/metrics`, { headers })).text();
    for (const [name] of page.matchAll(/\bring_\w+/g)) {
      assert(metrics.includes(`# TYPE ${name} `), name);
    }
    for (const kind of rules.matchAll(/kind.~"(.*?)"/g).flatMap(([, kinds = ""]) => kinds.split("|"))) {
      assertStringIncludes(metrics, `ring_problems{kind="${kind}"} 0\n`);
    }
    const linted = await machine.run(["check", "metrics"], { program: ["promtool"], stdin: metrics });
    assertEquals(linted.code, 0, linted.stderr);
  },
});

testOnMachine("the manual's outside check sends a message only when no server is ready", async (machine) => {
  const messages: string[] = [];
  await using webhook = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, async (request) => {
    messages.push(await request.text());
    return new Response("ok");
  });
  await Deno.writeTextFile(machine.path("ring.secret"), Secret.generate(), { mode: 0o600 });
  const servers = await machine.startRing(2, ["--secret-file", "ring.secret"]);
  const origins = [...servers.map(webOrigin), `http://127.0.0.1:${webhook.addr.port}`];
  const [lines = ""] = blocksOf("sh");
  assertEquals(lines.match(/https?:/g)?.length, origins.length);
  const script = lines.replace(/https?:\/\/[^/]+/g, () => origins.shift() ?? "");
  const check = async () => {
    const { code, stdout, stderr } = await machine.run(["-c", script], { program: ["sh"], env: { no_proxy: "*" } });
    assertEquals([code, stdout + stderr], [0, ""]);
  };
  for (const server of servers) {
    const isReady = async () => (await fetch(webUrl(server, "_ring/ready"), { method: "HEAD" })).ok;
    await eventually(isReady, { what: "a server that has caught up" });
  }
  for (const server of servers) {
    await check();
    assertEquals(messages, []);
    await server.stop("SIGKILL");
  }
  await check();
  assertEquals(messages, ["No server of the ring has the site"]);
}, needsProgram("curl"));

testOnMachine("the manual's line for cron prints something only if the ring has a problem", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first !== undefined && second !== undefined);
  const [line = ""] = blocksOf("crontab");
  const [, ...words] = line.trim().split(" ").slice(5);
  const mail = async () => {
    const { stdout, stderr } = await machine.run([...words, ...first.clientFlags]);
    return stdout + stderr;
  };
  await eventually(async () => await mail() === "", { what: "no mail" });
  await second.stop("SIGTERM");
  await eventually(async () => (await mail()).includes("was stopped"), { what: "a mail with the problem" });
});
