/**
 * Types the commands of "A ring at home" on three machines. The test stands in for systemd and cron, and `--hidden`
 * for the router.
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { dirname } from "node:path";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { eventually } from "../eventually.ts";
import { FakeWebhook } from "../server/fake_webhook.ts";
import { Machine } from "./ring_process.ts";
import { testOnMachine } from "./test_on_machine.ts";

/** A user at one of the machines. */
class Shell {
  /** The texts that were written with `sudo tee`, by their paths. */
  readonly written = new Map<string, string>();

  /** `variables` stand for the network of a machine with a server: on loopback, it would have no address and no secret. */
  constructor(readonly machine: Machine, readonly variables: Record<string, string> = {}) {}

  get #env(): Record<string, string> {
    const { directory } = this.machine;
    return { HOME: directory, XDG_CONFIG_HOME: `${directory}/config`, ...this.variables };
  }

  /** Carries out a line, and returns its output. */
  async type(line: string): Promise<string> {
    const [command = "", target] = line.split(" | sudo tee ");
    if (command.startsWith("sudo useradd ")) return "";
    if (command === "sudo systemctl enable --now ring") return await this.#startService();
    const output = /^echo '(.*)'$/.exec(command)?.[1] ?? await this.#run(command);
    if (target !== undefined) this.written.set(target, output);
    return output;
  }

  async #run(command: string): Promise<string> {
    const [program, ...words] = command.replace(/^sudo /, "").split(" ").map((word) =>
      word.replace(/^(~|\/mnt)/, this.machine.directory)
    );
    assertMatch(program ?? "", /(^|\/)ring$/);
    const until = words[0] === "mirror" && { until: /equal with the ring/ };
    const { code, stdout, stderr } = await this.machine.run(words, { env: this.#env, ...until });
    assert(code === 0 || (until && code === 130), `${command}\n${stdout}${stderr}`);
    return stdout;
  }

  async #startService(): Promise<string> {
    const unit = this.written.get("/etc/systemd/system/ring.service") ?? "";
    const [, flags = ""] = /^ExecStart=\S+ server (.*)$/m.exec(unit) ?? [];
    const [, file = ""] = /^EnvironmentFile=(\/.*)$/m.exec(unit) ?? [];
    const [name = "", url = ""] = Deno.readTextFileSync(file).split(/='|'/);
    assert(!unit.includes(url), unit);
    // The machine adds its address itself.
    const words = flags.replace(/--ip \S+ /, "").split(" ");
    const env = { ...this.#env, [name]: url };
    const server = await this.machine.startServer(words, { env });
    return server.stdout;
  }
}

testOnMachine("the manual leads from nothing to a site, documents, an album and a backup", async (machine) => {
  await using atHome = await Machine.create();
  await using laptop = await Machine.create();
  await using webhook = new FakeWebhook();
  const rented = new Shell(machine, { RING_IP: machine.ip, RING_SECRET_FILE: machine.path("secret") });
  Deno.writeTextFileSync(machine.path("secret"), Secret.generate(), { mode: 0o600 });
  const home = new Shell(atHome, { RING_IP: atHome.ip, RING_HIDDEN: "true" });
  const shells = new Map([
    ["# on the rented machine", rented],
    ["# at home", home],
    ["# on the laptop", new Shell(laptop)],
  ]);
  for (const name of ["site/index.html", "Documents/tax.txt", "Pictures/summer/a.jpg"]) {
    Deno.mkdirSync(dirname(laptop.path(name)), { recursive: true });
    Deno.writeTextFileSync(laptop.path(name), name);
  }

  const page = await Deno.readTextFile(new URL("../../docs/home.md", import.meta.url));
  const outputs = new Map<string, string>();
  const found = (command: string, pattern: RegExp) => pattern.exec(outputs.get(command) ?? "")?.[1] ?? "";
  for (const [, place = "", lines = ""] of page.matchAll(/^```sh\n(.*?)\n(.*?)\n```$/gms)) {
    const shell = shells.get(place);
    assert(shell !== undefined, place);
    for (const line of lines.split("\n")) {
      const typed = line.replace("203.0.113.7", machine.ip).replace("https://ntfy.sh/TOPIC", webhook.url).replace(
        "INVITATION",
        found("sudo ring invite", /(\S+\/\w{20,})/),
      );
      outputs.set(line, await shell.type(typed));
    }
  }

  const password = found("ring key add grandma --read album/", /password\s+(\S+)/);
  const statusOf = async (name: string, login?: string) => {
    const headers = login === undefined ? {} : { Authorization: `Basic ${btoa(login)}` };
    const answer = await fetch(`http://${machine.ip}:8043/${name}`, { headers });
    await answer.body?.cancel();
    return answer.status;
  };
  const names = ["index.html", "album/summer/a.jpg", "Documents/tax.txt"];
  assertEquals(await Promise.all(names.map((name) => statusOf(name))), [200, 401, 401]);
  const asGuest = await Promise.all(names.slice(1).map((name) => statusOf(name, `grandma:${password}`)));
  assertEquals(asGuest, [200, 403]);

  await home.type(home.written.get("/etc/cron.d/ring")?.replace(/^.* root /, "") ?? "");
  const [night] = Deno.readDirSync(atHome.path("backup/ring")).filter(({ isDirectory }) => isDirectory);
  for (const name of names) Deno.statSync(atHome.path("backup/ring", night?.name ?? "", name));
  assertMatch(await rented.type("sudo ring status"), /^backup .*backup\/ring: last complete/m);
  await eventually(() => webhook.tests.length === 2, { what: "a test message of each server" });
});
