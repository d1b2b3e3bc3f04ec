/**
 * The address at which a hidden server has last had a line to each member. The list has the address that the member
 * claims, which may be mistyped. The member cannot connect to a hidden server to correct it.
 *
 * The file `lines` in the server's folder has an ID and an address on each line.
 */
import { type Address, parseAddress } from "../../../ring/address.ts";
import type { MemberId } from "../../../ring/membership/member.ts";
import { logger } from "../../../runtime/log.ts";
import { ifFound, replaceFile } from "../../../storage/system/data_directory.ts";

const log = logger("server");

/** The addresses that have worked, by the IDs of their members. */
export class WorkedAddresses {
  readonly #path: string | undefined;
  readonly #addresses = new Map<MemberId, Address>();

  /** Without a `folder`, the addresses last until the server stops. */
  constructor(folder: string | undefined) {
    const path = this.#path = folder && `${folder}/lines`;
    try {
      const text = path && ifFound(() => Deno.readTextFileSync(path));
      for (const [id = "", address = ""] of (text ?? "").split("\n").map((line) => line.split(" "))) {
        if (parseAddress(address) !== undefined) this.#addresses.set(id, address);
      }
    } catch (error) {
      log.warn(
        `Cannot read ${path}, which has the last working addresses of the other servers: ${String(error)}. ` +
          "The server continues with the addresses that they announce",
      );
    }
  }

  /** The address of the last line to a member. */
  of(id: MemberId): Address | undefined {
    return this.#addresses.get(id);
  }

  /** Notes a line. The server goes on if that cannot be written, as on a full disk. */
  note(id: MemberId, address: Address): void {
    if (this.#addresses.get(id) === address) return;
    this.#addresses.set(id, address);
    try {
      if (this.#path) replaceFile(this.#path, [...this.#addresses].map((pair) => `${pair.join(" ")}\n`).join(""));
    } catch (error) {
      log.warn(
        `Cannot save the last working addresses of the other servers in ${this.#path}: ${String(error)}. ` +
          "The server continues. Check its disk",
      );
    }
  }
}
