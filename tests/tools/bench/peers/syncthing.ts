/** Two devices of Syncthing 2 that share a folder. They connect only to each other, over loopback. */
import type { Machine } from "../../../e2e/ring_process.ts";
import { freePorts, PeerProcess } from "./peer_process.ts";

const apiKey = "bench";

/** The least time that Syncthing can wait for more changes, in seconds. */
export const leastDelaySeconds = 0.01;

/** One device, which may not have been started yet. */
export class SyncthingDevice {
  private constructor(
    readonly machine: Machine,
    /** The shared folder, in the directory of the machine. */
    readonly folder: string,
    readonly id: string,
    readonly ports: { readonly sync: number; readonly api: number },
  ) {}

  /** Makes the keys and the configurations of two devices that know each other. Changes wait for `delaySeconds`. */
  static async pair(
    machine: Machine,
    folders: readonly [string, string],
    { delaySeconds }: { readonly delaySeconds: number },
  ): Promise<readonly [SyncthingDevice, SyncthingDevice]> {
    const ports = [...freePorts(machine.ip, 4)];
    const make = async (folder: string) => {
      const home = machine.path(`${folder}.home`);
      const args = ["generate", "--home", home, "--no-port-probing"];
      const { stdout, stderr } = await new Deno.Command("syncthing", { args }).output();
      const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
      const [id] = /[A-Z2-7]{7}(?:-[A-Z2-7]{7}){7}/.exec(output) ?? [];
      if (id === undefined) throw new Error(`Cannot make a device of Syncthing: ${output}`);
      const [sync = 0, api = 0] = ports.splice(0, 2);
      return new SyncthingDevice(machine, folder, id, { sync, api });
    };
    const devices = [await make(folders[0]), await make(folders[1])] as const;
    for (const device of devices) {
      await Deno.mkdir(machine.path(device.folder, ".stfolder"), { recursive: true });
      const path = machine.path(`${device.folder}.home`, "config.xml");
      await Deno.writeTextFile(path, device.#configuration(devices, delaySeconds));
    }
    return devices;
  }

  /** Starts the device, without the second process that normally restarts it. */
  start(): Promise<PeerProcess> {
    const { machine, folder, ports } = this;
    return PeerProcess.listening("syncthing", {
      args: ["serve", "--home", machine.path(`${folder}.home`), "--no-browser", "--no-restart"],
      env: { STMONITORED: "yes", STNOUPGRADE: "1", HOME: machine.directory },
      cwd: machine.directory,
      ip: machine.ip,
      port: ports.api,
    });
  }

  /** Whether this device has so many files, and needs none; with `other`, whether that device has the same. */
  async isComplete(files: number, other?: SyncthingDevice): Promise<boolean> {
    const { state, localFiles, needTotalItems } = await this.#ask("db/status?folder=shared");
    if (state !== "idle" || localFiles !== files || needTotalItems !== 0) return false;
    if (other === undefined) return true;
    const { completion } = await this.#ask(`db/completion?folder=shared&device=${other.id}`);
    return completion === 100;
  }

  async #ask(path: string): Promise<Readonly<Record<string, unknown>>> {
    const url = `http://${this.machine.ip}:${this.ports.api}/rest/${path}`;
    const response = await fetch(url, { headers: { "X-API-Key": apiKey } });
    const text = await response.text();
    return response.ok ? JSON.parse(text) : {};
  }

  /** The defaults, except that everything is off that would connect to others. */
  #configuration(devices: readonly SyncthingDevice[], delaySeconds: number): string {
    const { ip } = this.machine;
    const known = devices.map(({ id, ports }) =>
      `<device id="${id}"><address>tcp://${ip}:${ports.sync}</address></device>`
    );
    return `<configuration version="51">
  <folder id="shared" path="${this.machine.path(this.folder)}" type="sendreceive"
    rescanIntervalS="3600" fsWatcherEnabled="true" fsWatcherDelayS="${delaySeconds}">
    ${devices.map(({ id }) => `<device id="${id}"></device>`).join("")}
  </folder>
  ${known.join("\n  ")}
  <gui enabled="true" tls="false">
    <address>${ip}:${this.ports.api}</address><apikey>${apiKey}</apikey>
  </gui>
  <options>
    <listenAddress>tcp://${ip}:${this.ports.sync}</listenAddress>
    <globalAnnounceEnabled>false</globalAnnounceEnabled>
    <localAnnounceEnabled>false</localAnnounceEnabled>
    <relaysEnabled>false</relaysEnabled>
    <natEnabled>false</natEnabled>
    <stunKeepaliveStartS>0</stunKeepaliveStartS>
    <urAccepted>-1</urAccepted>
    <crashReportingEnabled>false</crashReportingEnabled>
    <autoUpgradeIntervalH>0</autoUpgradeIntervalH>
    <startBrowser>false</startBrowser>
    <setLowPriority>false</setLowPriority>
  </options>
</configuration>
`;
  }
}
