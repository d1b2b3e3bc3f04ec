/**
 * A visitor is on a page when its machine falls silent: the next click goes to the other machine. The machines, their
 * visitor and the name of the site are in a network of their own.
 */
import { assertEquals } from "@std/assert";
import type { Response } from "playwright-core";
import { eventually } from "../../support/eventually.ts";
import { needsOwnNetwork, OwnNetwork } from "../../support/own_network.ts";
import { runCommand } from "../../tools/chaos/command.ts";
import { type Machine, ringCommand } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";
import { launchBrowser, needsBrowser } from "./browser.ts";

const [one, two] = ["10.77.0.1", "10.77.0.2"] as const;
const site = "http://site.test:8043/";

/** Drops the packets to and from the first machine. Nobody is told, unlike when a process ends. */
const silence = `add table inet cut
add chain inet cut input { type filter hook input priority 0; }
add rule inet cut input ip daddr ${one} drop
add rule inet cut input ip saddr ${one} drop
`;

const needsNetwork = await needsOwnNetwork();
const needed = [needsBrowser(), needsNetwork, needsProgram("nft", "ss")];

testOnMachine(
  "a click reaches the other machine of a site if that of the open page has fallen silent",
  async (machine) => {
    await using network = await OwnNetwork.open([one, two]);
    const program = network.within(ringCommand());
    await machine.startServer(["--data", "one", "--insecure"], { ip: one, program });
    const previous = ["--insecure", "--prev-ip", one, "--prev-port", "4043"];
    await machine.startServer(["--data", "two", ...previous], { ip: two, program });
    await Deno.writeTextFile(machine.path("index.html"), '<a href="next.html">Next</a>');
    await Deno.writeTextFile(machine.path("next.html"), "<h1>Next</h1>");
    const put = await machine.run(["put", "index.html", "next.html", "--ip", one], { program });
    assertEquals(put.code, 0, put.stderr);

    await using browser = await launchBrowser({}, await browserWithin(network, machine));
    const page = await browser.newPage();
    assertEquals(await ipOf(await page.goto(site)), one);
    await eventually(async () => !await isConnected(network, one), {
      what: "the browser to have no idle connection to the machine",
      withinMs: 30_000,
    });
    await runCommand(network.within(["nft", "-f", "-"]), silence);
    const response = page.waitForResponse(`${site}next.html`, { timeout: 30_000 });
    await page.getByText("Next").click({ noWaitAfter: true });
    assertEquals(await ipOf(await response), two);
  },
  { ignore: needed.some(({ ignore }) => ignore) },
);

/**
 * Makes a program that starts the browser in the network. There, the name of the site has the addresses of both
 * machines. Of these, the browser's own resolver (`AsyncDns`) would take only one.
 */
async function browserWithin(network: OwnNetwork, machine: Machine): Promise<string> {
  const [hosts, path] = [machine.path("hosts"), machine.path("chromium")];
  await Deno.writeTextFile(hosts, `${one} site.test\n${two} site.test\n`);
  const mount = `mount --bind ${hosts} /etc/hosts && exec /usr/bin/chromium "$@" --disable-features=AsyncDns`;
  const command = network.within(["unshare", "--mount", "sh", "-c", `'${mount}'`, "sh"]);
  await Deno.writeTextFile(path, `#!/bin/sh\nexec ${command.join(" ")} "$@"\n`, { mode: 0o755 });
  return path;
}

/** Whether there is a connection to the HTTP port of a machine. */
async function isConnected(network: OwnNetwork, ip: string): Promise<boolean> {
  const filter = ["state", "established", "dst", `${ip}:8043`];
  const [program = "", ...args] = network.within(["ss", "--no-header", "--tcp", ...filter]);
  const { stdout } = await new Deno.Command(program, { args }).output();
  return stdout.length > 0;
}

async function ipOf(response: Response | null): Promise<string | undefined> {
  return (await response?.serverAddr())?.ipAddress;
}
