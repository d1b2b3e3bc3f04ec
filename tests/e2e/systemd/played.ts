/**
 * `.ci/service`: types docs/tutorials/home.md on machines with a real systemd, and then lets years pass. The
 * name of this file keeps it out of the other tests: it needs root, and takes minutes.
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { writeDebianPackage } from "../../../lib/build/debian.ts";
import { writeSelfExtracting } from "../../../lib/build/executable.ts";
import { builtReach } from "../../../lib/build/permissions.ts";
import { makeProgramFiles } from "../../../lib/build/program_files.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import { runCommand } from "../../tools/chaos/command.ts";
import { unpackProgram, unpackTooOldStub } from "../older_releases/release.ts";
import {
  backUpWithoutDisk,
  backUpWithoutServer,
  cutPower,
  loseFlag,
  startWebhook,
  testWebhookAgain,
  watchSite,
} from "./alarms.ts";
import { breakBackups } from "./failed_backups.ts";
import { type DebianMachine, Town } from "./machines.ts";
import { correctSlips, keepDomains } from "./slips.ts";
import { liveThroughYears } from "./years.ts";

const files = await makeProgramFiles(builtReach());
const manual = Deno.readTextFileSync(new URL("../../../docs/tutorials/home.md", import.meta.url));
const architecture = Deno.build.arch === "aarch64" ? "arm64" : "amd64";
const mainProcess = "systemctl show --property=MainPID --value ring";

/** Types the blocks of the manual, each on the machine that its first line names. Returns the outputs by the lines. */
async function typeManual(machines: Readonly<Record<string, DebianMachine>>) {
  const outputs = new Map<string, string>();
  for (const [, place = "", lines = ""] of manual.matchAll(/^```sh\n# (.*?)\n(.*?)\n```$/gms)) {
    const chosen = Object.entries(machines).filter(([name]) => place.includes(name) || place === "on all three");
    assert(chosen.length > 0, place);
    for (const line of lines.split("\n")) {
      const invitation = /\S+\/\w{36}/.exec(outputs.get("sudo ring invite") ?? "")?.[0] ?? "";
      const typed = line.replace("INVITATION", invitation).replace("amd64", architecture).replace(
        "apt install",
        "$& -y",
      );
      // The reader presses Ctrl-C when the mirror has said this.
      const command = line.startsWith("ring mirror")
        ? `${typed} >said 2>&1 & until grep -q 'equal with' said; do kill -0 $! || exit; sleep 0.2; done; kill $!; wait`
        : typed;
      for (const output of await Promise.all(chosen.map(([, machine]) => machine.type(command)))) {
        outputs.set(line, output);
      }
    }
  }
  return outputs;
}

/** Builds the package in a folder. `add` boots a machine that has its file. */
async function buildPackage(town: Town, folder: TempDirectory) {
  const runtime = Deno.readFileSync(Deno.execPath());
  const deb = await writeDebianPackage(folder.path, { architecture, files, runtime, level: 1 });
  const add = async (name: string, address: string) => {
    const machine = await town.add(name, address);
    await machine.put(`${folder.path}/${deb}`, `/home/ada/${deb}`);
    return machine;
  };
  return { deb, add };
}

/** Sets up the three machines of the manual. */
async function followManual(town: Town, folder: TempDirectory) {
  const { deb, add } = await buildPackage(town, folder);
  const rented = await add("rented", "203.0.113.7");
  const home = await add("home", "192.168.1.10");
  const laptop = await add("laptop", "192.168.1.20");
  await laptop.type(`mkdir -p site Documents Pictures/summer
    for name in site/index.html Documents/tax.txt Pictures/summer/a.jpg; do echo $name >$name; done`);
  await home.type("sudo mkdir /mnt/disk /mnt/backup");
  const outputs = await typeManual({ rented, home, laptop });
  return { rented, home, laptop, deb, add, outputs };
}

Deno.test("a ring at home, by the manual", async (t) => {
  using folder = new TempDirectory();
  await using town = await Town.open();
  const { rented, home, laptop, deb, add, outputs } = await followManual(town, folder);
  // No authority can be reached from here, so the certificate is self-signed.
  const statusOf = (path: string, login = "") =>
    laptop.type(`curl -ks -o /dev/null -w '%{http_code}' ${login} https://203.0.113.7${path}`);
  const backups = async () => Number(await home.type("sudo find /mnt/backup/ring -name tax.txt | wc -l"));

  await t.step("the site is public, and documents and the album are not", async () => {
    const password = /password (\S+)/.exec(outputs.get("ring key add grandma --read album/") ?? "")?.[1];
    assertEquals([await statusOf("/index.html"), await statusOf("/Documents/tax.txt")], ["200", "404"]);
    assertEquals(await statusOf(":8043/album/summer/a.jpg"), "401");
    assertEquals(await statusOf(":8043/album/summer/a.jpg", `-u grandma:${password}`), "200");
    assertStringIncludes(outputs.get("ring sync site/") ?? "", "https://203.0.113.7/");
    assertEquals(await backups(), 1);
    const [, installed = ""] = [...outputs].find(([line]) => line.includes("--domain")) ?? [];
    assertMatch(installed, /There is no certificate for 203\.0\.113\.7/);
    assertMatch(installed, /the test message to the webhook has failed/);
    for (const output of outputs.values()) assert(!output.includes("this one lacks"), output);
    await home.type("sudo ring verify && sudo ring login && sudo ring get www/index.html -o /dev/null");
  });

  await t.step("no user and no journal has an invitation, the secret or the webhook", async () => {
    for (const machine of [rented, home]) {
      const seen = await machine.type("ps -ef; systemctl cat ring; systemctl show ring; sudo journalctl -u ring");
      assert(!/\/[0-9a-z]{36}\b|ring\.[\w-]{43}|TOPIC/.test(seen), seen);
      assertEquals(await machine.type("stat -c '%a %U' /etc/ring.env"), "600 root\n");
    }
  });

  await t.step("the unit is hardened, and the journal has priorities", async () => {
    const exposure = /level for ring.service: ([\d.]+)/.exec(await home.type("systemd-analyze security ring"))?.[1];
    console.log(`The exposure is ${exposure}.`);
    assert(Number(exposure) < 2);
    assertMatch(
      await rented.until("sudo journalctl -u ring -p warning -o cat | grep certificate"),
      /^server: Cannot get/,
    );
    await laptop.put(new URL("../../../docs/pictures/page.png", import.meta.url).pathname, "/home/ada/page.png");
    await laptop.type("ring put page.png");
    await rented.type(`curl -kfs -o /dev/null -u "ring:$(sudo cat /var/lib/ring/ring-data/4043/secret)" \
      'https://203.0.113.7:8043/_ring/picture?size=tile&name=page.png'`);
  });

  await t.step("a wrong flag or address destroys no working service", async () => {
    const settings = await rented.type("sudo cat /etc/ring.env");
    assertStringIncludes((await rented.tryTyping("sudo ring service --install --privat")).output, "--private");
    const { code, output } = await rented.tryTyping("sudo ring service --install --ip 203.0.113.99");
    assertMatch(output, /did not start: .*no such address.* It runs with its former settings/);
    assertEquals([code, await rented.type("sudo cat /etc/ring.env")], [1, settings]);
    await rented.type("sudo ring status");
    assertStringIncludes((await home.tryTyping("sudo ring service --install --data /home/ada")).output, "other files");
    const { output: atOtherPort } = await rented.tryTyping("sudo ring service --install --port 5000");
    assertStringIncludes(atOtherPort, 'without its files: add --data "/var/lib/ring/ring-data/4043"');
  });

  await t.step("a slip in the settings costs one correction", () => correctSlips({ rented, home }));

  await t.step("a service keeps its ports, or fails", async () => {
    await home.type(`sudo systemctl stop ring && sudo systemd-run --unit=other systemd-socket-activate -l 8043 true`);
    await home.until("ss -ltn | grep -q :8043");
    assert((await home.tryTyping("sudo systemctl start ring")).code !== 0);
    await home.until("sudo journalctl -u ring | grep ':8043 for HTTP: the port is taken'");
    await home.type("sudo systemctl stop other");
    await home.until("curl -fs http://192.168.1.10:8043/_ring/health && sudo ring status");
  });

  await t.step("a mirror's service says what it waits for, and finds a folder with a hyphen", async () => {
    await laptop.type("mkdir My-Docs && systemctl --user start ring-mirror@My-Docs");
    await laptop.until(
      `systemctl --user status ring-mirror@My-Docs | grep 'Status: "Waiting for a mirror in /home/ada/My-Docs'`,
    );
    await laptop.type(`rm said; ring mirror My-Docs --private >said 2>&1 &
      until grep -qs 'equal with' said; do kill -0 $! || break; sleep 0.2; done; kill $!; wait; echo a >My-Docs/a`);
    await rented.until("sudo ring get My-Docs/a");
    await laptop.type("systemctl --user stop ring-mirror@My-Docs");
  });

  await t.step("a mirror that starts without its folder reports that, also under a new host name", async () => {
    await laptop.type("mv My-Docs away && sudo hostname renamed && systemctl --user start ring-mirror@My-Docs");
    await rented.until("sudo ring status | grep 'The folder of the mirror on laptop is gone'");
    await laptop.type("mv away My-Docs");
    await rented.until("sudo ring status | grep 'My-Docs/: up to date'");
    assertEquals(await rented.type("sudo ring status | grep -c My-Docs"), "1\n");
    await laptop.type("systemctl --user stop ring-mirror@My-Docs && sudo hostname laptop");
  });

  await t.step("a bare `ring leave` on the laptop stops no server", async () => {
    assertMatch((await laptop.tryTyping("ring leave")).output, /nothing was stopped.*--ip.*ring join --forget/);
    for (const machine of [rented, home]) await machine.type("systemctl is-active ring");
  });

  await t.step("a command in a unit without HOME finds the ring that root has joined", async () => {
    await laptop.type(`sudo ring join $(ring invite) && sudo systemd-run --wait --pipe ring get www/index.html &&
      sudo ring join --forget`);
  });

  await t.step("a server that is killed, or hangs, is started again", async () => {
    await home.type(`sudo mkdir -p /run/systemd/system/ring.service.d
      printf '[Service]\\nWatchdogSec=10\\nRestartSec=1\\n' | sudo tee /run/systemd/system/ring.service.d/quick.conf
      sudo systemctl daemon-reload`);
    for (const signal of ["KILL", "STOP"]) {
      const process = (await home.type(mainProcess)).trim();
      await home.type(`sudo kill -${signal} ${process}`);
      await home.until(`systemctl is-active ring && [ $(${mainProcess}) != ${process} ] && sudo ring status`);
    }
    await home.type(
      "sudo systemctl restart --no-block ring && sudo systemctl reload-or-restart ring && sudo ring status",
    );
  });

  await t.step("after a reboot the server waits for a late disk, and a missed backup runs", async () => {
    await home.type(`sudo systemctl stop ring && sudo mv /mnt/disk /srv/disk && sudo mkdir /mnt/disk
      echo '/srv/disk /mnt/disk none bind,nofail,x-systemd.requires=late.service' | sudo tee -a /etc/fstab
      printf '[Service]\\nType=oneshot\\nExecStart=sleep 3\\n' | sudo tee /etc/systemd/system/late.service
      sudo touch -d '2 days ago' /var/lib/systemd/timers/stamp-ring-backup.timer`);
    await home.reboot();
    assertMatch(
      await home.until("sudo journalctl -b -u ring-backup -o cat | grep -E '^(Finished|Failed)'"),
      /^Finished/,
    );
    assertEquals([await backups(), await home.type("sudo ring get www/index.html")], [2, "site/index.html\n"]);
  });

  await t.step("apt upgrades the package, and ring upgrade leaves it alone", async () => {
    const process = await home.type(mainProcess);
    const reinstall = `sudo apt install -y --reinstall ./${deb}`;
    const output = await home.type(`${reinstall} && sudo ring status`);
    assert(await home.type(mainProcess) !== process && !output.includes("cache file"), output);
    await home.type(
      `sudo systemctl stop ring && ${reinstall} && ! systemctl is-active ring && sudo systemctl start ring`,
    );
    assertMatch(await laptop.type("script -qc 'ring --version' /dev/null"), /^ring \S+\s*$/);
    const ofMirror = "systemctl --user show --property=MainPID --value ring-mirror@Documents";
    const mirror = (await laptop.type(ofMirror)).trim();
    await laptop.type(reinstall);
    await laptop.until(`systemctl --user is-active ring-mirror@Documents && [ $(${ofMirror}) != ${mirror} ]`);
    assertStringIncludes((await home.tryTyping(`sudo ring upgrade ${deb}`)).output, "apt has installed");
  });

  const spare = await add("spare", "203.0.113.8");
  await spare.type(`sudo apt install -y ./${deb} && ! systemctl is-active ring`);
  const away = await add("away", "203.0.113.20");
  await away.type(`sudo apt install -y ./${deb}`);
  await startWebhook(away);
  await liveThroughYears(t, { town, rented, spare, home, laptop, away });

  await t.step("the server that has replaced another one reports a power cut at home", () => cutPower({ home, away }));
  await t.step("a lost flag is a problem, unless --install ends it", () => loseFlag(spare));
  await t.step("a backup whose disk is not mounted fails, and writes nothing", () => backUpWithoutDisk(spare));
  await t.step("a backup that reaches no server tries again", () => backUpWithoutServer(spare));
  await t.step("a backup that is killed, or cannot write, has failed", () => breakBackups(spare));
  await t.step("--install sends a test message if it names --notify", () => testWebhookAgain(spare, { away }));

  await t.step("`ring site` works on both servers, although one is behind the router", async () => {
    await spare.until(`[ "$(sudo ring status | grep -cw alive)" = 2 ]`);
    await spare.type("sudo ring site --off --yes");
    for (const machine of [spare, home]) {
      assertStringIncludes(await machine.type("sudo ring site www/ --dry-run"), "private  everything else");
    }
  });

  await t.step("a new --domain, or a deleted line, drops no name and moves no port", () => keepDomains(spare));

  await t.step("a server that has left stays away after a reboot, and a purge keeps its data", async () => {
    await rented.reboot();
    await rented.type(`! systemctl is-active ring && sudo apt purge -y ring-server && ! [ -e /usr/lib/ring ] &&
      sudo test -s /var/lib/ring/ring-data/4043/ring.db`);
    await home.type(`sudo apt purge -y ring-server && ! systemctl is-enabled ring-backup.timer &&
      ! systemctl is-active ring-backup.timer`);
  });

  await t.step("lintian finds no error", async () => {
    await runCommand(["sh", "-c", 'lintian --allow-root --fail-on error "$0" >&2', `${folder.path}/${deb}`]);
  });
});

Deno.test("the owner hears of a closed port, and not of a reboot or an upgrade", async () => {
  using folder = new TempDirectory();
  await using town = await Town.open();
  const { rented, home, deb, add } = await followManual(town, folder);
  const away = await add("away", "203.0.113.20");
  await startWebhook(away);
  await watchSite({ rented, home, away }, { town, deb });
});

Deno.test("apt keeps the package of 1.4.0 while another such server runs", async (t) => {
  using folder = new TempDirectory();
  await unpackTooOldStub({ directory: folder.path });
  await using town = await Town.open();
  const { deb, add } = await buildPackage(town, folder);
  const [rented, home] = [await add("rented", "203.0.113.7"), await add("home", "192.168.1.10")];
  await Promise.all([rented, home].map(async (machine) => {
    // The package of 1.4.0: the same layout, with a stub for its program.
    await machine.put(`${folder.path}/ring.js`, "/home/ada/ring.js");
    await machine.type(
      `dpkg-deb -R ${deb} old && rm old/DEBIAN/{preinst,md5sums} && cp ring.js old/usr/lib/ring/old.js &&
      sed -i 's/^Version: .*/Version: 1.4.0/' old/DEBIAN/control &&
      sed -i 's|^run .*|DENO_DIR=/dev/null/deno exec /usr/lib/ring/deno run -qA --unstable-net /usr/lib/ring/old.js "$@"|' \\
        old/usr/bin/ring && dpkg-deb --root-owner-group -Znone -b old old.deb && sudo apt install -y ./old.deb`,
    );
  }));
  await rented.type("sudo ring service --install --ip 203.0.113.7 --public --site www/");
  await rented.type("echo a >a && sudo ring put a --as www/a");
  const invitation = /\S+\/\w{36}/.exec(await rented.type("sudo ring invite"))?.[0];
  await home.type(`sudo ring service --install --join ${invitation}`);
  const install = `sudo apt install -y ./${deb}`;
  const state = `ring --version; dpkg-query -Wf '\${Status} \${Version}\\n' ring-server; ${mainProcess}`;
  const isServed = () => home.until("curl -fs http://203.0.113.7:8043/a");

  await t.step("it refuses on both sides of the router", async () => {
    for (const [machine, other] of [[rented, "home"], [home, "rented"]] as const) {
      await machine.until(`[ "$(sudo ring status --json | grep -o '"version":"1.4.0"' | wc -l)" = 3 ]`);
      const before = await machine.type(state);
      const { code, output } = await machine.tryTyping(install);
      assertStringIncludes(output, `${other} runs ring 1.4.0, which is too old`);
      assertEquals([code === 0, await machine.type(state)], [false, before]);
    }
    await isServed();
  });

  await t.step("the new program finds the server behind the router, too", async () => {
    const { output } = await rented.tryTyping(`dpkg-deb -x ${deb} new &&
      sudo new/usr/lib/ring/deno run -A new/usr/lib/ring/start.js upgrade --check --data /var/lib/ring/ring-data/4043`);
    assertStringIncludes(output, "home runs ring 1.4.0, which is too old");
  });

  await t.step("a hidden server that was off is stopped, until it has the new package", async () => {
    await home.cutPower();
    await rented.until("sudo ring status | grep -w dead");
    await rented.type(install);
    await home.boot();
    await home.until("sudo journalctl -u ring | grep 'too old for its ring'");
    const status = await rented.until("sudo ring status | grep -A9 'home runs ring 1.4.0, which is too old'");
    assert(!status.includes("forget"), status);
    await isServed();
    await home.type(install);
    await rented.until(`[ "$(sudo ring status | grep -cw alive)" = 2 ]`);
  });
});

Deno.test("a lone service of the last release with the unit of a824f753 is upgraded, and gets the new units", async (t) => {
  using folder = new TempDirectory();
  await unpackProgram({ directory: folder.path });
  await writeSelfExtracting({ files, runtime: Deno.execPath(), output: `${folder.path}/new` });
  await using town = await Town.open();
  const machine = await town.add("old", "203.0.113.9");
  await machine.put(Deno.execPath(), "/opt/deno");
  await machine.put(`${folder.path}/ring.js`, "/opt/old.js");
  await machine.put(`${folder.path}/new`, "/opt/new");
  await machine.put(new URL("a824f753.service", import.meta.url).pathname, "/opt/ring.service");
  const script = (path: string, line: string) =>
    machine.type(`printf '#!/bin/sh\\n%s\\n' '${line}' | sudo tee ${path} && sudo chmod 755 ${path}`);
  await script("/usr/local/bin/ring", 'RING_PROGRAM=/usr/local/bin/ring exec /opt/deno run -A /opt/old.js "$@"');
  const flags = "--ip 203.0.113.9 --domain 203.0.113.9 --agree";
  const hasFile = async () => assertEquals(await machine.type("sudo ring get a"), "a\n");
  await machine.type(`sudo tee /etc/systemd/system/ring.service </opt/ring.service &&
    sudo useradd --system ring && sudo systemctl enable --now ring && echo a >a`);
  await machine.until("sudo ring put a");

  await t.step("the old unit runs the new program", async () => {
    assertMatch(await machine.type("sudo ring upgrade /opt/new"), /^ready$/m);
    await hasFile();
  });

  await t.step("a printed unit makes a new data folder, and the next command finds it", async () => {
    await machine.type(`sudo mkdir /mnt/disk && sudo rm /var/lib/ring/running &&
      ring service ${flags} --data /mnt/disk/ring | sudo tee /etc/systemd/system/ring.service &&
      sudo systemctl daemon-reload && sudo systemctl restart ring && sudo ring put a && sudo test -e /mnt/disk/ring/ring.db`);
  });

  await t.step("--install replaces that unit only with all its flags", async () => {
    assertStringIncludes((await machine.tryTyping(`sudo ring service --install ${flags}`)).output, "has --data");
    await machine.type(`sudo ring service --install ${flags} --data /mnt/disk/ring --access-log -`);
    await hasFile();
    await machine.until("curl -ks https://203.0.113.9/a && sudo journalctl -u ring | grep 'GET /a '");
  });

  await t.step("an upgrade with HTTPS fails if the new server ends after two seconds", async () => {
    await script(
      "/opt/ends",
      '[ $1 != server ] || { (until curl -ks https://203.0.113.9/a; do sleep 0.2; done; sleep 2; kill -9 $$) & }; exec /opt/new "$@"',
    );
    assertStringIncludes((await machine.tryTyping("sudo ring upgrade /opt/ends")).output, "the old program runs again");
    await hasFile();
  });

  await t.step("Ctrl-C brings the old program back", async () => {
    await script("/opt/hangs", '[ $1 != server ] || { echo hanging; exec sleep 1000; }; exec /opt/new "$@"');
    const { output } = await machine.tryTyping(`sudo sh -c 'echo $$ >pid; exec ring upgrade /opt/hangs' &
      until sudo journalctl -u ring | grep hanging; do sleep 0.2; done; sudo kill -INT $(cat pid); wait $!`);
    assertStringIncludes(output, "was interrupted, and the old program runs again");
    await hasFile();
  });

  await t.step("an upgrade unpacks the new program first, and waits for a download", async () => {
    await machine.type(
      "head -c 30000000 /dev/urandom >film && sudo ring put film --as www/film && sudo rm -r /var/cache/ring/*",
    );
    // The download begins when the new program is checked, and is slow until the command says that it waits.
    await script(
      "/opt/next",
      '[ $1 != upgrade ] || { touch checked; until [ -s got ]; do sleep 0.1; done; }; exec /opt/new "$@"',
    );
    const output = await machine.type(`sudo ring upgrade /opt/next >said &
      until [ -e checked ]; do sleep 0.1; done
      curl -kfsS https://203.0.113.9/film | {
        until grep -q 'the old server' said; do head -c 100000; sleep 0.2; done
        sudo find /var/cache/ring -name deno -user ring >unpacked; cat
      } >got && wait $! && cmp film got && [ -s unpacked ] && cat said`);
    assertMatch(output, /^ready$/m);
  });
});
