/**
 * Small Debian machines with a real systemd, in networks of their own: an "internet", and a home behind a router.
 *
 * All machines share one read-only image, and each has its changes in a folder. `systemd-nspawn` boots them, so they
 * have the kernel and the clock of the host. That needs root, overlayfs and cgroup2, but no systemd on the host.
 */
import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { eventually } from "../../support/eventually.ts";
import { runCommand } from "../../tools/chaos/command.ts";

/** Kept between runs: making it takes a minute. */
const image = `${tmpdir()}/ring-machine-image-1`;

const packages = "systemd,systemd-sysv,dbus-user-session,libpam-systemd,sudo,login,iproute2,procps,curl";

/** Makes the image from the host's source of packages. Its user ada has sudo. */
const makeImage = `
  . /etc/os-release
  source=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
  rm -rf --one-file-system "$0.new"
  apt-config dump | grep -E '^Acquire::(Check-|https?::)' >"$0.conf" || :
  mmdebstrap --quiet --mode=root --variant=apt --aptopt="$0.conf" --dpkgopt=force-unsafe-io --include=${packages} \
    "$VERSION_CODENAME" "$0.new" "$source"
  chroot "$0.new" useradd --create-home --shell /bin/bash ada
  echo 'ada ALL=(ALL) NOPASSWD: ALL' >"$0.new/etc/sudoers.d/ada"
  : >"$0.new/etc/machine-id"
  : >"$0.new/etc/resolv.conf"
  rm -f "$0.conf" "$0.new/etc/apt/apt.conf.d/99mmdebstrap"
  for unit in apt-daily.timer apt-daily-upgrade.timer console-getty.service; do
    ln -s /dev/null "$0.new/etc/systemd/system/$unit"
  done
  mv "$0.new" "$0"`;

/** Boots the machine in the folder $0, with the network $1. It sees only its own control group. */
const boot = `
  exec 3<"/run/netns/$1"
  mount -t overlay overlay -o "lowerdir=${image},upperdir=$0/changes,workdir=$0/work" "$0/root"
  mount -t tmpfs tmpfs /run
  : >/run/network
  mount --bind /proc/self/fd/3 /run/network
  umount --recursive --lazy /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --quiet --boot --directory "$0/root" --hostname "\${0##*/}" \
    --register=no --keep-unit --link-journal=no --resolv-conf=off --timezone=off --console=read-only \
    --network-namespace-path=/run/network 3<&-`;

/** How long a boot, a shutdown or a command may take, in milliseconds. */
const patienceMs = 120_000;

function sh(script: string, ...args: readonly string[]): Promise<void> {
  return runCommand(["bash", "-ec", script, ...args]);
}

/** How a command has ended, and all that it has printed. */
export interface Typed {
  readonly code: number;
  readonly output: string;
}

/** The machines of one test, and their networks. */
export class Town implements AsyncDisposable {
  readonly #name = `ring${crypto.randomUUID().slice(0, 6)}`;
  readonly #folder = Deno.makeTempDirSync({ prefix: "ring-machines-" });
  readonly #stack = new AsyncDisposableStack();

  /** Makes the image if there is none, the internet, and the router at 203.0.113.50. */
  static async open(): Promise<Town> {
    if (!existsSync(image)) await sh(makeImage, image);
    await using stack = new AsyncDisposableStack();
    const town = stack.use(new Town());
    for (const name of ["internet", "router"]) {
      await town.#addNetwork(name);
      await town.runIn(name, "ip link add switch up type bridge");
    }
    await town.#plug("router", { into: "internet", address: "203.0.113.50" });
    await town.runIn(
      "router",
      `ip address add 192.168.1.1/24 dev switch
      echo 1 >/proc/sys/net/ipv4/ip_forward
      nft 'add table ip router; add chain ip router out { type nat hook postrouting priority 100; }'
      nft add rule ip router out oifname eth0 masquerade`,
    );
    stack.move();
    return town;
  }

  /** Boots a new machine: at home if its address begins with 192.168.1, and otherwise in the internet. */
  async add(name: string, address: string): Promise<DebianMachine> {
    const isAtHome = address.startsWith("192.168.1.");
    await this.#addNetwork(name);
    await this.#plug(name, { into: isAtHome ? "router" : "internet", address });
    if (isAtHome) await this.runIn(name, "ip route add default via 192.168.1.1");
    const machine = this.#stack.use(new DebianMachine(`${this.#folder}/${name}`, `${this.#name}-${name}`));
    await machine.boot();
    return machine;
  }

  /** Runs a script of the host in the network of a machine, or of the `router`. */
  runIn(name: string, script: string): Promise<void> {
    return runCommand(["ip", "netns", "exec", `${this.#name}-${name}`, "sh", "-ec", script]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
    await runCommand(["rm", "-rf", "--one-file-system", this.#folder]);
  }

  async #addNetwork(name: string): Promise<void> {
    await runCommand(["ip", "netns", "add", `${this.#name}-${name}`]);
    this.#stack.defer(() => runCommand(["ip", "netns", "delete", `${this.#name}-${name}`]));
    await this.runIn(name, "ip link set lo up");
  }

  async #plug(name: string, { into, address }: { into: string; address: string }): Promise<void> {
    await this.runIn(into, `ip link add to-${name} up master switch type veth peer eth0 netns ${this.#name}-${name}`);
    await this.runIn(name, `ip address add ${address}/24 dev eth0; ip link set eth0 up`);
  }
}

/** One machine. */
export class DebianMachine implements AsyncDisposable {
  readonly #folder: string;
  readonly #network: string;
  readonly #group: string;
  #running: Deno.ChildProcess | undefined;

  constructor(folder: string, network: string) {
    const [, groups] = /^\S+ (\S+) cgroup2 /m.exec(Deno.readTextFileSync("/proc/mounts")) ?? [];
    [this.#folder, this.#network, this.#group] = [folder, network, `${groups}/${network}`];
    for (const name of ["changes/etc", "work", "root"]) Deno.mkdirSync(`${folder}/${name}`, { recursive: true });
    const host = folder.split("/").at(-1);
    Deno.writeTextFileSync(`${folder}/changes/etc/hostname`, `${host}\n`);
    Deno.writeTextFileSync(`${folder}/changes/etc/hosts`, `127.0.0.1 localhost ${host}\n`);
  }

  /** Boots it, and waits until all its services have started. */
  async boot(): Promise<void> {
    Deno.mkdirSync(this.#group);
    const start = `echo $$ >${this.#group}/cgroup.procs; exec "$@" >>${this.#folder}/console 2>&1`;
    const namespaces = ["unshare", "--mount", "--cgroup", "--pid", "--fork", "--mount-proc"];
    const args = ["-ec", start, "sh", ...namespaces, "bash", "-ec", boot, this.#folder, this.#network];
    this.#running = new Deno.Command("sh", { args, stdin: "null" }).spawn();
    const hasBooted = async () =>
      this.#systemd !== undefined &&
      /^(running|degraded)/.test((await this.#enter(["systemctl", "is-system-running"])).output);
    await eventually(hasBooted, { what: "a boot", withinMs: patienceMs }).catch((cause) => {
      throw new Error(Deno.readTextFileSync(`${this.#folder}/console`).slice(-2000), { cause });
    });
  }

  /** Shuts it down, and boots it again. */
  async reboot(): Promise<void> {
    await this.#enter(["systemctl", "poweroff"]);
    await this.#untilOff();
    await this.boot();
  }

  /** Types a command as ada, in a login session. */
  tryTyping(command: string): Promise<Typed> {
    return this.#enter(["runuser", "--login", "ada", "--command", `set -o pipefail; ${command}`]);
  }

  /** Types a command that has to succeed, and returns its output. */
  async type(command: string): Promise<string> {
    const { code, output } = await this.tryTyping(command);
    if (code !== 0) throw new Error(`${command}: exit code ${code}\n${output}${await this.#journal()}`);
    return output;
  }

  /** Repeats a command until it succeeds, for at most so many seconds, and returns its output. */
  until(command: string, seconds = 90): Promise<string> {
    return this.type(`until (${command}) >/tmp/out 2>&1; do [ $SECONDS -lt ${seconds} ] || { cat /tmp/out; exit 1; }
      sleep 0.5; done; cat /tmp/out`);
  }

  /** Copies a file of the host into the machine. Everybody may read and run it. */
  async put(source: string, path: string): Promise<void> {
    await runCommand(["install", "-D", "-m", "755", source, `/proc/${this.#systemd}/root${path}`]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cutPower();
  }

  /** Ends all its processes at once. */
  async cutPower(): Promise<void> {
    if (this.#running === undefined) return;
    Deno.writeTextFileSync(`${this.#group}/cgroup.kill`, "1");
    await this.#untilOff();
  }

  async #untilOff(): Promise<void> {
    const isOff = () => Deno.readTextFileSync(`${this.#group}/cgroup.events`).includes("populated 0");
    await eventually(isOff, { what: "a shutdown", withinMs: patienceMs });
    await this.#running?.status;
    this.#running = undefined;
    await runCommand(["find", this.#group, "-depth", "-type", "d", "-delete"]);
  }

  /** The ID of its first process on the host, once that runs. */
  get #systemd(): string | undefined {
    const read = (path: string) => {
      try {
        return Deno.readTextFileSync(path);
      } catch {
        return ""; // The group does not exist yet, or the process has ended.
      }
    };
    const processes = read(`${this.#group}/payload/init.scope/cgroup.procs`).split("\n");
    return processes.find((id) => /^NSpid:.*\s1$/m.test(read(`/proc/${id}/status`)));
  }

  /** Runs a program as root. It has to be in the machine's control group to get a session. */
  async #enter(words: readonly string[]): Promise<Typed> {
    const join = `echo $$ >${this.#group}/payload/init.scope/cgroup.procs; exec "$@" 2>&1`;
    const enter = ["timeout", "-s", "KILL", `${patienceMs / 1000}`, "nsenter", "--all", `--target=${this.#systemd}`];
    const env = { PATH: "/usr/local/bin:/usr/sbin:/usr/bin", LANG: "C.UTF-8" };
    const args = ["-c", join, "sh", ...enter, ...words];
    const { code, stdout } = await new Deno.Command("/bin/sh", { args, env, clearEnv: true, stdin: "null" }).output();
    return { code, output: new TextDecoder().decode(stdout) };
  }

  async #journal(): Promise<string> {
    const lines = "journalctl --lines=2000 | grep -E ' (ring|sh)\\[|ring.*service' | tail -n 25";
    return (await this.#enter(["sh", "-c", lines])).output;
  }
}
