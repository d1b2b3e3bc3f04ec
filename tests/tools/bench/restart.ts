/**
 * The gap of the only public server: from a visitor's last page before a restart or an upgrade to the first one after it.
 *
 * The machines are those of docs/tutorials/home.md, with a real systemd (`tests/e2e/systemd/machines.ts`). That needs
 * root, mmdebstrap, systemd-container and nftables.
 */
import { fileURLToPath } from "node:url";
import { writeDebianPackage } from "../../../lib/build/debian.ts";
import { writeSelfExtracting } from "../../../lib/build/executable.ts";
import { builtReach } from "../../../lib/build/permissions.ts";
import { makeProgramFiles } from "../../../lib/build/program_files.ts";
import { type DebianMachine, Town } from "../../e2e/systemd/machines.ts";
import { eventually } from "../../support/eventually.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import type { Figures } from "./main.ts";

const fileCount = 20_000;
const ip = "203.0.113.7";

/** No authority answers at that address, so the certificate is self-signed. */
const install = `sudo ring service --install --ip ${ip} --site www/ --domain ${ip} --agree --http2 ` +
  "--acme https://127.0.0.1:14000/";

/** Makes `./new`, which unpacks itself into a new folder, as the next release would. */
const makeRelease = `sed "1,20s/^content='.\\{10\\}/content='$(date +%s)/" /opt/ring >new && chmod +x new`;

/** The same for a release that finds no copy of its Deno. */
const makeReleaseWithDeno = `${makeRelease} && sudo find /var/cache/ring -name deno -delete`;

const installPackage = "sudo apt install -y --reinstall /opt/ring.deb";
const replace = "sudo install new /usr/local/bin/ring && sudo systemctl restart ring";

/** Each kind of restart with its preparation, and its command. */
const kinds: readonly (readonly [name: string, preparation: string, command: string])[] = [
  ["systemctl restart", "true", "sudo systemctl restart ring"],
  ["ring upgrade to another Deno", makeReleaseWithDeno, "sudo ring upgrade new"],
  ["replacing the file", makeRelease, replace],
  ["replacing the file, with another Deno", makeReleaseWithDeno, replace],
  ["apt install", `sudo rm /usr/local/bin/ring && ${installPackage} && ${install}`, installPackage],
];

if (import.meta.main) console.log(JSON.stringify([...await measureLayouts()]));

/** Measures in a process of its own: the machines need /proc and /sys, which Deno opens only with all permissions. */
export async function measureRestart(): Promise<Figures> {
  const args = ["run", "-A", fileURLToPath(import.meta.url)];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  if (!success) throw new Error("Cannot measure restarts. That needs root, mmdebstrap, systemd-container and nftables");
  return new Map(JSON.parse(new TextDecoder().decode(stdout)));
}

/** Measures each kind in a ring of one, and then with a hidden server. */
async function measureLayouts(): Promise<Figures> {
  using folder = new TempDirectory();
  const files = await makeProgramFiles(builtReach());
  const architecture = Deno.build.arch === "aarch64" ? "arm64" : "amd64";
  const runtime = Deno.readFileSync(Deno.execPath());
  const deb = await writeDebianPackage(folder.path, { architecture, files, runtime, level: 1 });
  await writeSelfExtracting({ files, runtime: Deno.execPath(), output: `${folder.path}/ring` });
  await using town = await Town.open();
  const [rented, home] = [await town.add("rented", ip), await town.add("home", "192.168.1.10")];
  await rented.put(`${folder.path}/${deb}`, "/opt/ring.deb");
  await rented.put(`${folder.path}/ring`, "/opt/ring");
  await home.put(`${folder.path}/ring`, "/usr/local/bin/ring");

  const figures = new Map<string, number>();
  const measureKinds = async (layout: string) => {
    for (const [name, preparation, command] of kinds) {
      await rented.type(preparation);
      figures.set(`gap of ${name}, ${layout} (ms)`, await measureGap(command, { town, rented }));
    }
  };
  const installFile = `sudo install /opt/ring /usr/local/bin/ring && ${install}`;
  await rented.type(`${installFile} && mkdir site && cd site && echo Our club >index.html &&
    head -c ${(fileCount - 1) * 2000} /dev/urandom | split -b 2000 -a 5 -d && sudo ring sync ./ --quiet`);
  await measureKinds("alone");
  await rented.type(`sudo apt purge -y ring-server && ${installFile}`);
  const [invitation] = /\S+\/\w{36}/.exec(await rented.type("sudo ring invite")) ?? [];
  await home.type(`sudo ring service --install --join ${invitation}`);
  await home.until("curl -fs http://192.168.1.10:8043/_ring/ready");
  await measureKinds("with a hidden server");
  return figures;
}

/** Types a command, and returns the longest time between two pages of a visitor, in milliseconds. */
async function measureGap(command: string, { town, rented }: { town: Town; rented: DebianMachine }): Promise<number> {
  const ready = `curl -kfs https://${ip}/_ring/ready`;
  await rented.until(`sync && ${ready}`);
  const path = await Deno.makeTempFile({ prefix: "ring-visits-" });
  const visitor = fileURLToPath(new URL("restart_visitor.ts", import.meta.url));
  const visiting = town.runIn(
    "router",
    `'${Deno.execPath()}' run -A --no-config '${visitor}' https://${ip}/ '${path}'`,
  );
  const readTimes = () => Deno.readTextFileSync(path).split("\n").slice(0, -1).map(Number);
  const nextPage = (count = readTimes().length) => eventually(() => readTimes().length > count, { what: "a page" });
  try {
    await nextPage();
    await rented.type(command);
    await rented.until(ready);
    await nextPage();
    return Math.max(...readTimes().map((time, index, times) => time - (times[index - 1] ?? time)));
  } finally {
    await Deno.remove(path);
    await visiting;
  }
}
