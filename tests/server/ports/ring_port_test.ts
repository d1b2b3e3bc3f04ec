import { fileURLToPath } from "node:url";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { portDefault } from "../../../lib/ring/address.ts";
import { stampZero } from "../../../lib/ring/stamp.ts";
import { ServerError } from "../../../lib/server/options.ts";
import { listen } from "../../../lib/server/ports/ring_port.ts";
import { startServer } from "../../../lib/server/server.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { freePort } from "../../support/free_port.ts";
import { needsOneAddress, withOneAddress } from "../../support/one_address.ts";
import { needs } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { ip, Ring } from "../ring.ts";

/** An address that a machine with only 127.0.0.1 lacks. */
const ownIp = "127.0.0.77";

Deno.test({
  name: "servers that are started at once without a port get the default one and the next ones",
  ...needs("net"),
  fn: async () => {
    // The user's own ring may have the default ports, so three others stand for them.
    const ports = [0, 1, 2].map(() => freePort(ip));
    const system: { listen(options: Deno.TcpListenOptions): Deno.TcpListener } = Deno;
    using _ = replaceMethod(
      system,
      "listen",
      (listen) => (options) => listen({ ...options, port: ports[(options.port ?? 0) - portDefault] ?? 0 }),
    );
    const servers = await Promise.all(ports.map(() => startServer({ ip })));
    const addresses = servers.map((server) => server.address).sort();
    await Promise.all(servers.map((server) => server.stop()));
    assertEquals(addresses, ports.map((port) => `${ip}:${port}`).sort());
  },
});

Deno.test({
  name: "a port that is taken is an error if the options name it",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    const { address } = ring.server();
    const error = await errorOf(() => startServer({ ip, port: Number(address.split(":")[1]) }));
    assertEquals(error.kind, "address");
    assertEquals(error.message, `Cannot listen on ${address}: the port is taken`);
  },
});

Deno.test({
  name: "an address that this machine does not have is an error",
  ...needsOneAddress(),
  fn: async () => {
    const listener = import.meta.resolve("../../../lib/server/ports/ring_port.ts");
    const code = `import { listen } from ${JSON.stringify(listener)};
      try { listen({ ip: "${ownIp}", port: 0 }); } catch (error) {
        console.log(JSON.stringify({ kind: error.kind, message: error.message }));
      }`;
    const config = fileURLToPath(import.meta.resolve("../../../deno.json"));
    const [command = "", ...words] = withOneAddress("127.0.0.1");
    const { stdout } = await new Deno.Command(command, {
      args: [...words, Deno.execPath(), "eval", "--quiet", "--config", config, code],
    }).output();
    assertEquals(JSON.parse(new TextDecoder().decode(stdout)), {
      kind: "address",
      message:
        `Cannot listen on ${ownIp}:0: this machine has no such address. If a provider forwards it, give --ip the machine's own, and add --advertise`,
    });
  },
});

Deno.test({
  name: "a data directory that another server uses is an error, and the port is released",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ onDisk: true });
    const directory = ring.directories[0] ?? "";
    let port = 0;
    const error = await errorOf(() =>
      startServer({
        ip,
        port: 0,
        dataDirectory: (given) => {
          port = given;
          return directory;
        },
      })
    );
    assertEquals(error.kind, "store");
    assertStringIncludes(error.message, "it is in use by another ring server");
    listen({ ip, port }).close();
  },
});

Deno.test({
  name: "a data directory that cannot be made is an error",
  ...needs("net", "read", "write"),
  fn: async () => {
    const file = await Deno.makeTempFile({ prefix: "ring-test-" });
    const error = await errorOf(() => startServer({ ip, port: 0, dataDirectory: () => `${file}/a` }));
    await Deno.remove(file);
    assertEquals(error.kind, "store");
    assertStringIncludes(error.message, file);
  },
});

Deno.test({
  name: "the list of members has the advertised address, with the server's port if it has none",
  ...needs("net"),
  fn: async () => {
    const cases = [
      { advertise: "ring.example:80", port: 80 },
      { advertise: "ring.example", port: undefined },
      { advertise: "10.0.0.1", port: undefined },
    ];
    for (const { advertise, port } of cases) {
      let bound = "";
      const onListening = (address: string) => bound = address;
      const server = await startServer({ ip, port: 0, advertise, onListening });
      const own = bound.split(":")[1];
      assertEquals(server.address, port === undefined ? `${advertise}:${own}` : advertise);
      await server.stop();
    }
    const server = await startServer({ ip, port: 0, advertise: "[::1]" });
    assert(/^\[::1\]:\d+$/.test(server.address), server.address);
    await server.stop();
  },
});

/** The error if a server cannot be started. Throws if it can. */
async function errorOf(start: () => Promise<unknown>): Promise<ServerError> {
  try {
    await start();
  } catch (error) {
    if (error instanceof ServerError) return error;
    throw error;
  }
  throw new Error("A ServerError was due");
}

testInDirectory("a server does not return on loopback to a ring on several machines", async (directory) => {
  const store = openDiskStore(directory);
  const members = [store.id, "b".repeat(32)].map((id, index) => ({
    id,
    incarnation: 1,
    status: "left" as const,
    address: `10.0.0.${index + 1}:4043`,
    position: `0${index}`,
  }));
  store.save({ incarnation: 1, members, stampCeiling: stampZero });
  store.close();
  const error = await errorOf(() => startServer({ ip, port: 0, dataDirectory: () => directory }));
  assertEquals(error.kind, "address");
  assertStringIncludes(error.message, "Start this server with --ip, as when its address was 10.0.0.1:4043");
});
