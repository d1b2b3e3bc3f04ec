/**
 * Machines that are far apart: a network namespace for each, and links between them that are slow, have a low
 * bandwidth, lose packets or are broken.
 *
 * The kernel does not have to delay packets: each namespace has a TUN device, and this process carries the packets
 * between them (`link.ts`). All packets from one machine share one link, as at home. This process has its own device,
 * whose packets are neither delayed nor counted.
 */
import { runCommand } from "../chaos/command.ts";
import { Link, type LinkKind, packetBytesMax } from "./link.ts";
import { TunDevice, waitForPacket } from "./tun_device.ts";

/** The longest wait for packets before other work is checked, in milliseconds. */
const waitMsMax = 100;

/** The maximum number of packets that are read from one device before the next one. */
const packetsPerTurn = 64;

/**
 * The length of a device's queue in packets: so long that it loses none, because only the simulated links may lose
 * packets.
 */
const unreadPacketsMax = 10_000;

/** The setting for TCP's congestion control, which each namespace has separately. */
const congestionSetting = "/proc/sys/net/ipv4/tcp_congestion_control";

/** The offset of the last byte of the destination address in an IPv4 packet (RFC 791). */
const destinationEnd = 19;
const headerBytes = 20;

/** The last byte of the address of this process. */
const ownHost = 254;

/** How much a machine has sent to others, including lost packets. */
export interface Sent {
  readonly packets: number;
  readonly bytes: number;
  /** The number of packets that were dropped because the queue of the link was full. */
  readonly dropped: number;
}

type Packet = Uint8Array<ArrayBuffer>;

/** A machine: its device, its link to all others, and the totals of that link. */
interface Machine {
  readonly device: TunDevice;
  link: Link<Packet>;
  sent: Sent;
}

/** How to create a network. */
export interface FarNetworkOptions {
  readonly machines: number;
  readonly kind: LinkKind;
  /** The congestion control of TCP, for example `cubic`. By default that of this machine. */
  readonly congestionControl?: string | undefined;
}

/** The network. Names and addresses are random, so that several runs do not collide. */
export class FarNetwork implements AsyncDisposable {
  readonly #name = `far${randomByte(0, 255).toString(16)}${randomByte(0, 255).toString(16)}`;
  readonly #net = `10.${randomByte(64, 254)}.${randomByte(0, 255)}`;
  readonly #machines: Machine[] = [];
  readonly #resources = new AsyncDisposableStack();
  /** Pairs of machines whose links are broken. */
  #broken: readonly (readonly [number, number])[] = [];
  #isOpen = true;

  private constructor() {}

  /**
   * Makes a network with links of one kind.
   *
   * @throws {Error} if something is missing: root, iproute2 or /dev/net/tun.
   */
  static async open(options: FarNetworkOptions): Promise<FarNetwork> {
    const network = new FarNetwork();
    try {
      for (let index = 0; index < options.machines; index++) {
        await network.#addMachine(index, options);
      }
      const own = network.#resources.use(TunDevice.open(network.#name));
      await network.#addAddress(network.#name, ownHost, []);
      const carried = network.#carry(own);
      network.#resources.defer(async () => {
        network.#isOpen = false;
        await carried;
      });
      return network;
    } catch (error) {
      await network[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The address of a machine. */
  ip(machine: number): string {
    return `${this.#net}.${machine + 1}`;
  }

  /** The addresses of all machines. */
  get addresses(): readonly string[] {
    return this.#machines.map((_, index) => this.ip(index));
  }

  /** The command prefix that runs a program on a machine. */
  prefix(machine: number): readonly string[] {
    return ["ip", "netns", "exec", this.#namespace(machine)];
  }

  /** Gives all machines new links of another kind; packets on the old ones are lost. */
  setKind(kind: LinkKind): void {
    for (const machine of this.#machines) machine.link = new Link(kind, Math.random);
  }

  /** Breaks the links between exactly these pairs of machines, both ways. */
  setBroken(pairs: readonly (readonly [number, number])[]): void {
    this.#broken = pairs;
  }

  /** How much each machine has sent to the others. */
  get sent(): readonly Sent[] {
    return this.#machines.map(({ sent }) => sent);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }

  async #addMachine(index: number, { kind, congestionControl }: FarNetworkOptions): Promise<void> {
    const [namespace, name] = [this.#namespace(index), `${this.#name}t${index}`];
    await runCommand(["ip", "netns", "add", namespace]);
    this.#resources.defer(() => runCommand(["ip", "netns", "delete", namespace]));
    const device = this.#resources.use(TunDevice.open(name));
    await runCommand(["ip", "link", "set", name, "netns", namespace]);
    await runCommand(["ip", "-n", namespace, "link", "set", "lo", "up"]);
    await this.#addAddress(name, index + 1, ["-n", namespace]);
    if (congestionControl !== undefined) {
      await runCommand([...this.prefix(index), "tee", congestionSetting], congestionControl);
    }
    const link = new Link<Packet>(kind, Math.random);
    this.#machines.push({ device, link, sent: { packets: 0, bytes: 0, dropped: 0 } });
  }

  /** Gives a device its address, and starts it. `flags` of `ip` select its network namespace. */
  async #addAddress(device: string, host: number, flags: readonly string[]): Promise<void> {
    const sizes = ["mtu", String(packetBytesMax), "txqueuelen", String(unreadPacketsMax)];
    await runCommand(["ip", ...flags, "addr", "add", `${this.#net}.${host}/24`, "dev", device]);
    await runCommand(["ip", ...flags, "link", "set", device, ...sizes, "up"]);
  }

  /** Carries packets until the network is closed. */
  async #carry(own: TunDevice): Promise<void> {
    const devices = [...this.#machines.map(({ device }) => device), own];
    while (this.#isOpen) {
      const next = Math.min(...this.#machines.map(({ link }) => link.arrivesAt));
      const waitMs = Math.min(waitMsMax, Math.max(0, Math.ceil(next - performance.now())));
      await waitForPacket(devices, waitMs);
      devices.forEach((device, from) => {
        for (const packet of packetsOf(device)) this.#pass(packet, { from, own });
      });
      const now = performance.now();
      for (const { link } of this.#machines) {
        for (const packet of link.receive(now)) {
          this.#machines[destination(packet)]?.device.write(packet);
        }
      }
    }
  }

  /** Forwards a packet from the machine `from`, or from this process if there is no such machine. */
  #pass(packet: Packet, { from, own }: { readonly from: number; readonly own: TunDevice }): void {
    const to = destination(packet);
    const [sender, receiver] = [this.#machines[from], this.#machines[to]];
    if (sender === undefined) return receiver?.device.write(packet);
    if (to === ownHost - 1) return own.write(packet);
    if (receiver === undefined) return;
    const bytes = packet.length;
    const isBroken = this.#broken.some((pair) => pair.includes(from) && pair.includes(to));
    const isTaken = isBroken || sender.link.send(packet, { bytes, now: performance.now() });
    const { sent } = sender;
    sender.sent = { packets: sent.packets + 1, bytes: sent.bytes + bytes, dropped: sent.dropped + (isTaken ? 0 : 1) };
  }

  #namespace(machine: number): string {
    return `${this.#name}-${machine}`;
  }
}

/** The packets that can be read from a device now, up to a limit. */
function* packetsOf(device: TunDevice): Generator<Packet, void, void> {
  for (let count = 0; count < packetsPerTurn; count++) {
    const packet = device.read();
    if (packet === undefined) return;
    yield packet;
  }
}

/** The number of the machine to which a packet is addressed; -1 if it is not an IPv4 packet. */
function destination(packet: Packet): number {
  const isIPv4 = packet.length >= headerBytes && (packet[0] ?? 0) >> 4 === 4;
  return isIPv4 ? (packet[destinationEnd] ?? 0) - 1 : -1;
}

function randomByte(least: number, most: number): number {
  const [byte = 0] = crypto.getRandomValues(new Uint8Array(1));
  return least + byte % (most - least + 1);
}
