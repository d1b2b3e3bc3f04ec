/** The alarms of a ring at home: a backup without its disk, lost flags, a closed port, and a machine without power. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { readPage } from "../../support/manual_pages.ts";
import type { DebianMachine, Town } from "./machines.ts";

/** The address of the laptop that is away. */
const webhookUrl = "http://203.0.113.20:8000/";

/** Starts a webhook on that laptop. It appends the text of each message to the file `messages`. */
export async function startWebhook(away: DebianMachine): Promise<void> {
  const program = `Deno.serve(async (request) => {
    Deno.writeTextFileSync("messages", (await request.json()).text + "\\n", { append: true });
    return new Response();
  });`;
  await away.put(Deno.execPath(), "/opt/deno");
  await away.type(`echo '${program}' >hook.js && sudo systemd-run --uid=ada --same-dir /opt/deno run -A hook.js`);
  await away.until("ss -ltn | grep -q :8000");
}

/** Adds a server with the command of docs/guides/replace-server.md. */
export async function joinByGuide(machine: DebianMachine, invitation: string): Promise<void> {
  const [command = ""] = /^sudo ring service .*/m.exec(readPage("docs/guides/replace-server.md")) ?? [];
  const output = await machine.type(command.replace("INVITATION", invitation).replace(/https:\S+/, webhookUrl));
  assertStringIncludes(output, "the webhook has accepted the test message");
  assertStringIncludes(output, "flags that this one lacks: --domain");
}

/** Cuts the power of the machine at home, and waits for the message of the server that has joined by the guide. */
export async function cutPower({ home, away }: Record<"home" | "away", DebianMachine>): Promise<void> {
  // An earlier absence has to be over: a problem is sent only once.
  await away.until(
    "! tac messages | sed '/^home .* is back/,$d' | grep -E '^home \\S+ (does not answer|was stopped)'",
    110,
  );
  await away.type(": >messages");
  await home.cutPower();
  try {
    await away.until("grep '^home .* does not answer' messages", 110);
  } finally {
    await home.boot();
  }
}

/** Reboots and upgrades both servers, closes port 443 and opens it, and then cuts the power of the rented one. */
export async function watchSite(
  { rented, home, away }: Record<"rented" | "home" | "away", DebianMachine>,
  { town, deb }: { town: Town; deb: string },
): Promise<void> {
  const readTitles = async () =>
    (await away.type("cat messages")).split(/\n\nSent by .*\n|\n\n/).slice(0, -1).map((text) => text.split("\n")[0]);
  const titles: string[] = [];
  const expectMessage = async (title: string) => {
    titles.push(title);
    const hasCome = async () => (await away.tryTyping(`timeout 60 sh -c '${waitFor(titles.length)}'`)).code === 0;
    await eventually(hasCome, { what: title, withinMs: 480_000 });
    assertEquals(await readTitles(), titles);
  };
  const waitFor = (count: number) => `until [ $(grep -c "^Sent by" messages) -ge ${count} ]; do sleep 1; done`;
  // No authority can be reached from here.
  await rented.type("sudo ring status --dismiss $(sudo ring status | sed -n 's/.*--dismiss //p')");
  for (const machine of [rented, home]) await machine.type(`sudo ring service --install --notify ${webhookUrl}`);
  await away.type(": >messages");
  for (const machine of [rented, home]) {
    await machine.reboot();
    await machine.until("sudo ring status --check");
    await machine.type(`sudo apt install -y --reinstall ./${deb}`);
    await machine.until("sudo ring status --check");
  }
  await town.runIn(
    "rented",
    `nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }'
    nft add rule inet wall in iifname eth0 tcp dport 443 drop`,
  );
  await expectMessage("home cannot reach the site: rented (203.0.113.7:4043) runs, but its port 443 is closed");
  await rented.type("! sudo ring status --check");
  await town.runIn("rented", "nft delete table inet wall");
  await expectMessage("The site port of rented (203.0.113.7:4043) is open again");
  await rented.cutPower();
  await expectMessage("home cannot reach the site: rented (203.0.113.7:4043) does not answer");
}

/** Removes `--keep-versions` from the settings: behind the back of the command, and then with it. */
export async function loseFlag(machine: DebianMachine): Promise<void> {
  await machine.type(`sudo ring service --install --keep-versions 365d &&
    sudo sed -i /RING_KEEP_VERSIONS/d /etc/ring.env && sudo systemctl stop ring`);
  assertStringIncludes((await machine.tryTyping("sudo ring status")).output, "journalctl -u ring");
  await machine.type("sudo systemctl start ring && sudo journalctl -u ring | grep 'remembers --keep-versions 365d'");
  const output = await machine.type("sudo ring service --install --no-keep-versions");
  assertStringIncludes(output, "no longer has --keep-versions 365d");
}

/** Lets the first night of a backup lack its disk: one in /etc/fstab, and one that was mounted by hand. */
export async function backUpWithoutDisk(machine: DebianMachine): Promise<void> {
  const install = (disk: string) => `sudo ring service backup /mnt/${disk}/ring --install`;
  const night = "! sudo systemctl start ring-backup";
  await machine.type(`sudo mkdir /mnt/usb /mnt/stick &&
    echo 'none /mnt/usb tmpfs noauto,size=wrong' | sudo tee -a /etc/fstab && ${install("usb")} && ${night}`);
  await machine.until("sudo ring status | grep '/mnt/usb/ring: never complete; failed .*its disk cannot be mounted'");
  const replacing = await machine.type(
    `sudo mount -t tmpfs none /mnt/stick && ${install("stick")} && sudo umount /mnt/stick &&
    ${night} && sudo systemctl start ring-backup-unmounted`,
  );
  assertStringIncludes(replacing, "This replaces the nightly backup to /mnt/usb/ring.");
  await machine.type("! sudo ring status | grep /mnt/usb");
  assertMatch(await machine.type("sudo ring status"), /stick\/ring: never complete; failed .*which is not mounted/);
  assertEquals(await machine.type("sudo find /mnt/usb /mnt/stick -mindepth 1"), "");
}

/** Installs a backup, whose timer fires while no server answers. */
export async function backUpWithoutServer(machine: DebianMachine): Promise<void> {
  const install = (folder: string) => machine.type(`sudo ring service backup '/srv/${folder}' --install`);
  await install("100% $ure");
  assertMatch(await machine.type("sudo ring status"), /ure: installed .*, not run yet/);
  await machine.type(`sudo mkdir -p /run/systemd/system/ring-backup.service.d
    printf '[Service]\\nRestartSec=2\\n' | sudo tee /run/systemd/system/ring-backup.service.d/quick.conf
    sudo systemctl stop ring`);
  assertMatch(await install("nights"), /backup to \/srv\/100% \$ure\. .*\n.*the ring does not know of it yet/);
  await machine.type("sudo systemctl start --no-block ring-backup");
  await machine.until("[ $(systemctl show --property=NRestarts --value ring-backup) -gt 0 ]");
  await machine.type("sudo systemctl start ring");
  await machine.until("sudo ring status | grep '/srv/nights: last complete'");
  await machine.type("! sudo ring status | grep 'cannot be mounted'");
}

/** Repeats `--install` with and without `--notify`. */
export async function testWebhookAgain(machine: DebianMachine, { away }: { away: DebianMachine }): Promise<void> {
  await away.type(": >messages");
  assert(!(await machine.type("sudo ring service --install")).includes("test message"));
  assertStringIncludes(
    await machine.type(`sudo ring service --install --notify ${webhookUrl}`),
    "has accepted the test",
  );
  assertEquals(await away.type("grep -c 'This is a test' messages"), "1\n");
}
