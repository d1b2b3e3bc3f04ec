/** A firewall for servers in this process. It only stops probes: `tests/e2e/servers/routers_test.ts` has a real one. */
import type { Address } from "../../../../lib/ring/address.ts";
import { Dialler } from "../../../../lib/server/peers/dialler.ts";
import { replaceMethod } from "../../double.ts";

/** Lets the servers at these addresses report that they cannot connect, until the result is disposed of. */
export function closeFirewall(addresses: readonly Address[]): Disposable {
  return replaceMethod(Dialler.prototype, "dial", (dial) =>
    async function (this: Dialler, address, options) {
      const connection = await dial.call(this, address, options);
      if (!addresses.includes(address)) return connection;
      const receive = connection.receive.bind(connection);
      connection.receive = async (...args) => {
        const received = await receive(...args);
        return received?.value.type === "REACH"
          ? { ...received, value: { type: "REACH", isAccepted: false } }
          : received;
      };
      return connection;
    });
}
