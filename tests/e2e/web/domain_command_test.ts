/** `ring domain` with real servers, real certificates and the port 443. */
import { assertEquals, assertMatch } from "@std/assert";
import { needsPebble, Pebble } from "../../certificates/acme/pebble.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { Machine, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webOrigin } from "../web_front.ts";
import { visitOverTls } from "./visit_over_tls.ts";

/** Whether the system lets this user listen at the port 443. */
function mayUseLowPorts(): boolean {
  const path = "/proc/sys/net/ipv4/ip_unprivileged_port_start";
  const read = () => new Deno.Command("cat", { args: [path] }).outputSync().stdout;
  return Deno.uid() === 0 || Number.parseInt(new TextDecoder().decode(read())) <= 443;
}

testOnMachine(
  "two running servers get two domains, and a visitor of the old address gets no error",
  async (machine) => {
    await using other = await Machine.create();
    const [ips, plainPort] = [[machine.ip, other.ip], freePort(machine.ip)];
    await using pebble = await Pebble.start({ ip: machine.ip, httpPort: plainPort });
    await Deno.writeTextFile(machine.path("secret"), (await machine.run(["secret"])).stdout, { mode: 0o600 });
    const secret = ["--secret-file", "secret"];
    const start = (ip: string, ...flags: string[]) =>
      machine.startServer([...secret, "--data", ip, "--plain-port", `${plainPort}`, ...flags], { ip });
    const [first, second] = [await start(machine.ip), await start(other.ip, "--prev-ip", machine.ip)];
    await waitForRing([first, second]);
    const ring = async (...words: string[]) => {
      const { code, stdout, stderr } = await machine.run([...words, ...second.clientFlags, ...secret]);
      assertEquals(code, 0, stderr);
      return stdout;
    };
    const deploy = async (folder: string, texts: Readonly<Record<string, string>>) => {
      await Deno.mkdir(machine.path(folder), { recursive: true });
      for (const [name, text] of Object.entries(texts)) await Deno.writeTextFile(machine.path(folder, name), text);
      return await ring("sync", folder, "--to", folder);
    };
    const ca = await pebble.root();
    const assertAnswers = async (answers: Readonly<Record<string, string>>) => {
      for (const host of ips) {
        for (const [url, text] of Object.entries(answers)) {
          assertEquals(await visitOverTls(url, { host, port: 443, ca }), text, `${url} at ${host}`);
        }
      }
    };

    await deploy("www/", { "index.html": "club" });
    const seen = new Set<string>();
    let isOver = false;
    const visiting = eventually(async () => {
      seen.add(await fetch(webOrigin(first)).then((answer) => answer.text(), String));
      return isOver;
    }, { withinMs: 240_000 });
    try {
      const authority = ["--agree", "--acme", pebble.url, "--acme-ca", pebble.authorityPath];
      assertMatch(await ring("domain", "add", "club.test", "--www", ...authority), /^(\S.*\n(.* serves it\n){2}){2}$/);
      assertMatch(await ring("domain", "add", "shop.test", "--folder", "shop/"), /shop\/\n(.* serves it\n){2}$/);
      assertMatch(await deploy("shop/", { "index.html": "shop" }), /^https:\/\/shop\.test\/$/m);
      await ring("domain", "set", "shop.test", "--spa");
    } finally {
      isOver = true;
      await visiting;
    }
    assertEquals([...seen], ["club"]);
    await assertAnswers({
      "club.test/": "club",
      "www.club.test/": "308",
      "shop.test/a": "shop",
      "club.test/shop/": "404",
    });
    assertMatch(await ring("login"), /https:\/\/club\.test:9043\//);

    await deploy("www/", { _headers: "/*\n  Basic-Auth: ada:lovelace\n" });
    await second.stop("SIGTERM");
    await waitForRing([first, await start(other.ip)]);
    await eventually(async () => await visitOverTls("shop.test/", { host: other.ip, port: 443, ca }) === "shop");
    await assertAnswers({ "club.test/": "401", "shop.test/": "shop" });
    const { domains } = JSON.parse(await ring("domain", "--json"));
    assertEquals(domains.map(({ name }: { name: string }) => name), ["club.test", "www.club.test", "shop.test"]);
  },
  { ignore: needsPebble.ignore || !mayUseLowPorts() },
);
