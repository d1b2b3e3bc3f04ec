import { assertEquals, assertMatch } from "@std/assert";
import { encodeFrame } from "../../../lib/protocol/wire/frame.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { parseAddress } from "../../../lib/ring/address.ts";
import { RefusedHostLog } from "../../../lib/server/ports/ring_port.ts";
import { bytesOf } from "../../storage/sample.ts";
import { needs } from "../../support/permission.ts";
import { recordLog } from "../recorded_log.ts";
import { Ring } from "../ring.ts";
import { Wire } from "../wire.ts";

/** The log lines that `act` causes, without the time. */
function logged(act: (log: RefusedHostLog) => void): string[] {
  using recorded = recordLog();
  act(new RefusedHostLog());
  return recorded.lines;
}

Deno.test("a refused host is logged again after an hour, or after a minute for another reason", () => {
  const minuteMs = 60_000;
  const lines = logged((log) => {
    log.reportRefused("10.0.0.1:1000", "no secret", 0);
    for (let port = 1001; port < 1011; port++) log.reportRefused(`10.0.0.1:${port}`, "no secret", minuteMs);
    log.reportRefused("10.0.0.2:1000", "no secret", minuteMs);
    log.reportRefused("10.0.0.1:2000", "no TLS", 2 * minuteMs);
    log.reportRefused("10.0.0.1:2001", "no secret", 2 * minuteMs);
    log.reportRefused("10.0.0.1:2002", "no TLS", 62 * minuteMs);
  });
  assertEquals(lines, [
    "Refused 10.0.0.1:1000: no secret",
    "Refused 10.0.0.2:1000: no secret (and 10 times before, not logged)",
    "Refused 10.0.0.1:2000: no TLS",
    "Refused 10.0.0.1:2002: no TLS (and 1 times before, not logged)",
  ]);
});

Deno.test("a refused host is logged once more when it is accepted", () => {
  const lines = logged((log) => {
    log.reportAccepted("10.0.0.1:999");
    log.reportRefused("10.0.0.1:1000", "no secret", 0);
    for (let port = 1001; port < 1011; port++) log.reportAccepted(`10.0.0.1:${port}`);
  });
  assertEquals(lines, ["Refused 10.0.0.1:1000: no secret", "Accepted 10.0.0.1:1001, which was refused before"]);
});

Deno.test("refused connections from very many hosts fill neither the log nor the memory", () => {
  const lines = logged((log) => {
    for (let host = 0; host < 5000; host++) {
      log.reportRefused(`10.0.${host >> 8}.${host & 255}:1`, "no secret", 0);
    }
    log.reportRefused("10.1.0.1:1", "no secret", 60_000);
  });
  assertEquals(lines.length, 21);
  assertEquals(lines.at(-1), "Refused 10.1.0.1:1: no secret (and 4980 times before, not logged)");
});

Deno.test({
  name: "a host that is refused again and again does not fill the log",
  ...needs("net"),
  fn: async () => {
    for (const options of [{}, { secret: new Secret(Secret.generate()) }]) {
      await using ring = await Ring.start({ server: options });
      using recorded = recordLog();
      for (let count = 0; count < 5; count++) {
        for (const bytes of [bytesOf(100), encodeFrame({ type: "NONE" })]) {
          using wire = await Wire.connect(ring.server().address);
          await wire.sendBytes(bytes);
          await wire.untilClosed();
        }
      }
      const { lines } = recorded;
      assertEquals(lines.length, 1, lines.join("\n"));
      assertMatch(lines[0] ?? "", /^Refused 127\.0\.0\.1:/);
    }
  },
});

Deno.test({
  name: "a client that does not wait for the handshake, or is cut off, is not logged as refused",
  ...needs("net"),
  fn: async () => {
    const begunTls = new Uint8Array([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]);
    const begunFrame = encodeFrame({ type: "STATUS" }).subarray(0, 6);
    for (const [options, bytes] of [[{ secret: new Secret(Secret.generate()) }, begunTls], [{}, begunFrame]] as const) {
      await using ring = await Ring.start({ server: options });
      const { host: hostname, port } = parseAddress(ring.server().address) ?? { host: "", port: 0 };
      using recorded = recordLog();
      using connection = await Deno.connect({ hostname, port });
      await connection.write(bytes);
      await connection.closeWrite();
      const rest = new Uint8Array(1000);
      while (await connection.read(rest) !== null);
      assertEquals(recorded.lines, []);
    }
  },
});
