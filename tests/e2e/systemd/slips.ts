/** Mistakes in the settings of a service. Each is refused with its remedy, and the service keeps its data. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import type { DebianMachine } from "./machines.ts";

const install = "sudo ring service --install";

async function assertRefused(machine: DebianMachine, [command, pattern]: readonly [string, RegExp]): Promise<void> {
  const { code, output } = await machine.tryTyping(command);
  assert(code !== 0, output);
  assertMatch(output, pattern);
}

/** Makes the mistakes on the two servers of docs/tutorials/home.md, and leaves them as they were. */
export async function correctSlips({ rented, home }: Record<"rented" | "home", DebianMachine>): Promise<void> {
  const edit = (script: string) => `sudo sed -i '${script}' /etc/ring.env`;
  const restart =
    "! sudo systemctl restart ring && sudo journalctl --sync && sudo journalctl -u ring -p err -n 4; false";
  await assertRefused(rented, [`${install} --data /srv/ring`, /without its files.*sudo mv -T \S+4043 \/srv\/ring/]);
  await rented.type("sudo cp /var/lib/ring/ring-data/4043/secret secret && chmod 700 ~");
  await assertRefused(rented, [`${install} --secret-file secret`, /permission denied.*the user ring.*former settings/]);

  await home.type("sudo systemctl stop ring && sudo mv -T /mnt/disk/ring /mnt/away");
  await assertRefused(home, [restart, /files are missing in "\/mnt\/disk\/ring"/]);
  await home.type("sudo systemctl stop ring && sudo mv -T /mnt/away /mnt/disk/ring");

  await assertRefused(home, [`${edit("s/^RING_DATA/export &/")} && ${install}`, /line \d+ of \/etc\/ring.env/]);
  await assertRefused(home, [restart, /without its files: add --data "\/mnt\/disk\/ring"/]);
  await home.type(`sudo systemctl stop ring && sudo mv -T /mnt/disk/ring /srv/ring &&
    ${edit('s|^export RING_DATA.*|RING_DATA="/srv/ring"|')}`);
  await assertRefused(home, [restart, /read-only.*sudo ring service --install/]);
  await home.type(`${install} && sudo ring get www/index.html`);
  await home.type(`sudo systemctl stop ring && sudo mv -T /srv/ring /mnt/disk/ring &&
    ${install} --data /mnt/disk/ring && sudo ring get www/index.html`);
}

/** Names only the new one of two domains, deletes their line from the settings, and then ends them for this server. */
export async function keepDomains(machine: DebianMachine): Promise<void> {
  const bothNames = `[ "$(sudo ring domain | grep -c '^[ab].test ')" = 2 ]`;
  const ports = "ss -ltnH | awk '{ print $4 }' | grep -E ':(80|443|[89]043)$' | sort";
  await machine.type(`${install} --domain a.test --agree --acme https://127.0.0.1:14000/`);
  await machine.type(`${install} --domain b.test=b/`);
  await machine.type(`sudo grep 'RING_DOMAIN="a.test b.test=b/"' /etc/ring.env`);
  await machine.until(bothNames);

  const before = await machine.type(ports);
  await machine.type("sudo sed -i /RING_DOMAIN/d /etc/ring.env && sudo systemctl restart ring");
  const output = await machine.type(install);
  assert(!output.includes("no longer has"), output);
  assertEquals(await machine.type(ports), before);
  await machine.type(bothNames);

  await machine.type(`${install} --no-domain && ${bothNames}`);
  await machine.until("sudo ring domain | grep 'because it was started with --no-domain'");
  await machine.type("! ss -ltn | grep ':443 '");
}
