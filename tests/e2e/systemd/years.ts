/** The events of some years in a ring at home, in a random order, while two mirrors save a file every second. */
import { assert, assertStringIncludes } from "@std/assert";
import { Random } from "../../../lib/simulator/random.ts";
import { readPage } from "../../support/manual_pages.ts";
import { joinByGuide } from "./alarms.ts";
import type { DebianMachine, Town } from "./machines.ts";

/** The machines after the manual was typed. `spare` has only the package, and so has the laptop `away`. */
export interface Household extends Readonly<Record<"rented" | "spare" | "home" | "laptop" | "away", DebianMachine>> {
  readonly town: Town;
}

const invitationIn = (text: string) => /\S+\/\w{36}/.exec(text)?.[0] ?? "";

/** Waits until a machine sees so many servers that are alive. */
function untilAlive(machine: DebianMachine, count: number): Promise<string> {
  return machine.until(`[ "$(sudo ring status | grep -cw alive)" = ${count} ]`);
}

/** Plays all events. The variable `SEED` chooses their order. */
export async function liveThroughYears(t: Deno.TestContext, household: Household): Promise<void> {
  const { town, spare, home, laptop, away } = household;
  await home.type(`ring join ${invitationIn(await home.type("sudo ring invite"))} && mkdir Documents`);
  await home.type(`ring mirror Documents --private >said 2>&1 &
    until grep -q 'equal with' said; do kill -0 $! || exit; sleep 0.2; done; kill $!; wait
    sudo loginctl enable-linger ada && systemctl --user enable --now ring-mirror@Documents`);
  const save = "for ((n = 1; ; n++)); do echo $n >Documents/$(uname -n)-$n; sleep 1; done";
  for (const machine of [home, laptop]) {
    await machine.type(`echo '${save}' >save && systemd-run --user --same-dir --unit=save bash save`);
  }
  /** Waits until the newest save of each mirror has reached the other. */
  const untilSaved = async () => {
    for (const [from, to] of [[home, laptop], [laptop, home]] as const) {
      const name = (await from.type("ls Documents/$(uname -n)-* | sort -V | tail -n 1")).trim();
      await to.until(`test -s ${name}`);
    }
  };
  const joinAgain = async (output: string) => {
    for (const machine of [home, laptop]) await machine.type(`ring join ${invitationIn(output)}`);
  };
  let { rented } = household;
  const events: Record<string, () => Promise<unknown>> = {
    "the router gives the machine at home a new address while the internet is down": async () => {
      await town.runIn("router", "ip link set eth0 down");
      await town.runIn(
        "home",
        "ip address flush dev eth0; ip address add 192.168.1.11/24 dev eth0; ip route add default via 192.168.1.1",
      );
      await laptop.until("curl -fs http://192.168.1.11:8043/_ring/health");
      await town.runIn("router", "ip link set eth0 up");
    },
    "the rented machine is replaced, and then the server at home is off": async () => {
      await joinByGuide(spare, invitationIn(await rented.type("sudo ring invite")));
      await untilAlive(spare, 3);
      await rented.until("sudo ring leave --ip 203.0.113.7");
      await rented.until("sudo test -e /var/lib/ring/left");
      assert((await rented.tryTyping("sudo ring service --install --ip 203.0.113.99")).code !== 0);
      await rented.type("sudo test -e /var/lib/ring/left");
      rented = spare;
      await spare.until("sudo ring forget rented");
      await untilSaved();
      await home.type("sudo systemctl stop ring");
      await untilSaved();
      await home.type("sudo systemctl start ring");
    },
    "a laptop is lost and forgotten, turns up, and is stolen with the secret": async () => {
      const [forget = ""] = /(?<=## A machine is stolen[^$]*\$ ).*/.exec(readPage("docs/troubleshooting.md")) ?? [];
      assertStringIncludes(await home.type(forget), "forgot the computer laptop");
      await laptop.until("(ring list 2>&1 || true) | grep -q 'does not accept this computer'");
      await home.type("echo 1 >Documents/after-the-loss");
      await rented.until("sudo ring get Documents/after-the-loss");
      await laptop.type("test ! -e Documents/after-the-loss");
      await laptop.type(`ring join ${invitationIn(await home.type("ring invite"))}`);
      await laptop.until("test -s Documents/after-the-loss");
      await laptop.type("cp -r .config stolen");
      await home.type(`ring join ${invitationIn(await laptop.type("ring secret change --yes"))}`);
      const { code, output } = await laptop.tryTyping("XDG_CONFIG_HOME=~/stolen ring list");
      assert(code !== 0);
      assertStringIncludes(output, "another secret");
      await home.type("sudo systemctl restart ring");
    },
    "the secret is changed on the rented machine": async () => {
      await untilAlive(rented, 2);
      await joinAgain(await rented.type("sudo ring secret change --yes"));
    },
    "the secret is changed from away": async () => {
      await untilAlive(rented, 2);
      await away.type(`ring join ${invitationIn(await rented.type("sudo ring invite"))}`);
      await joinAgain(await away.type("ring secret change --yes"));
    },
    "the secret is changed while the server at home is off": async () => {
      await home.type("sudo systemctl stop ring");
      await untilAlive(rented, 1);
      const output = await rented.type("sudo ring secret change --yes");
      const [, advice = ""] = /run `(sudo [^`]+)` there/.exec(output) ?? [];
      await home.type(`sudo systemctl start ring && ${advice.replace("INVITATION", invitationIn(output))}`);
      await joinAgain(output);
    },
    "the internet is down": async () => {
      await town.runIn("router", "ip link set eth0 down");
      await untilAlive(home, 1);
      await untilSaved();
      await town.runIn("router", "ip link set eth0 up");
    },
  };
  const random = new Random(Deno.env.get("SEED") ?? "1");
  const names = Object.keys(events);
  for (let name = random.pick(names); name !== undefined; name = random.pick(names)) {
    names.splice(names.indexOf(name), 1);
    await t.step(name, async ({ name }) => {
      await events[name]?.();
      for (const machine of [home, rented]) await untilAlive(machine, 2);
      await untilSaved();
    });
  }
  await t.step("every save is in both mirrors, and on the rented machine", async () => {
    for (const machine of [home, laptop]) await machine.type("systemctl --user stop save");
    for (const name of ["home", "laptop"]) {
      const count = Number(
        await (name === "home" ? home : laptop).type(`ls Documents/${name}-* | sort -V | tail -n 1 | cut -d - -f 2`),
      );
      const hasAll = (list: string) => `[ "$(${list} | grep -cE '${name}-[0-9]+$')" = ${count} ]`;
      for (const machine of [home, laptop]) await machine.until(hasAll("ls Documents"));
      await rented.until(hasAll("sudo ring list Documents/"));
    }
  });
}
