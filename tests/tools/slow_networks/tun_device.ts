/**
 * Network interfaces whose packets this process reads and writes: TUN devices of Linux, through libc.
 *
 * @see https://docs.kernel.org/networking/tuntap.html
 */

/** How many bytes one read returns at most. */
const readBytesMax = 65536;

const readWrite = 0x2;
const nonBlocking = 0x800;
const closeOnExec = 0x80000;

/** `TUNSETIFF`: makes an interface for an open `/dev/net/tun`. */
const setInterface = 0x400454can;

/** `struct ifreq`: the name in 16 bytes, then the flags. */
const requestBytes = 40;
const nameBytes = 16;

/** `IFF_TUN | IFF_NO_PI`: IP packets, with nothing before them. */
const flags = 0x1001;

/** `struct pollfd`: 4 bytes for the descriptor, 2 for the requested events, 2 for the returned ones. */
const pollBytes = 8;
const readable = 1;

const libc = Deno.dlopen("libc.so.6", {
  open: { parameters: ["buffer", "i32"], result: "i32" },
  ioctl: { parameters: ["i32", "u64", "buffer"], result: "i32" },
  read: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  write: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  close: { parameters: ["i32"], result: "i32" },
  poll: { parameters: ["buffer", "usize", "i32"], result: "i32", nonblocking: true },
}).symbols;

/** A network interface. This process can use it even after it was moved to another network namespace. */
export class TunDevice implements Disposable {
  readonly #buffer = new Uint8Array(readBytesMax);

  private constructor(readonly descriptor: number) {}

  /**
   * Makes an interface called `name`, in the network namespace of this process.
   *
   * @throws {Error} if the machine has no TUN devices, or this process does not run as root.
   */
  static open(name: string): TunDevice {
    const descriptor = libc.open(encode("/dev/net/tun"), readWrite | nonBlocking | closeOnExec);
    if (descriptor < 0) throw new Error("Cannot open /dev/net/tun");
    const request = new Uint8Array(requestBytes);
    request.set(encode(name));
    new DataView(request.buffer).setUint16(nameBytes, flags, true);
    const device = new TunDevice(descriptor);
    if (libc.ioctl(descriptor, setInterface, request) === 0) return device;
    device[Symbol.dispose]();
    throw new Error(`Cannot make the network interface ${name}: are you root?`);
  }

  /** Returns the next packet that the machine has sent to this interface, if there is one. */
  read(): Uint8Array<ArrayBuffer> | undefined {
    const length = Number(libc.read(this.descriptor, this.#buffer, BigInt(readBytesMax)));
    return length > 0 ? this.#buffer.slice(0, length) : undefined;
  }

  /** Delivers a packet; it is lost if the interface is down. */
  write(packet: Uint8Array<ArrayBuffer>): void {
    libc.write(this.descriptor, packet, BigInt(packet.length));
  }

  /** Removes the interface. */
  [Symbol.dispose](): void {
    libc.close(this.descriptor);
  }
}

/** Waits until one of the devices has a packet, but at most for the given whole number of milliseconds. */
export async function waitForPacket(devices: readonly TunDevice[], withinMs: number): Promise<void> {
  const polled = new DataView(new ArrayBuffer(devices.length * pollBytes));
  devices.forEach(({ descriptor }, index) => {
    polled.setInt32(index * pollBytes, descriptor, true);
    polled.setInt16(index * pollBytes + 4, readable, true);
  });
  await libc.poll(new Uint8Array(polled.buffer), BigInt(devices.length), withinMs);
}

/** Encodes a text as a C string, with a zero byte at the end. */
function encode(text: string): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${text}\0`);
}
