/** A private place stays private when the only record of its permission is damaged. */
import { assertEquals } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { RingClient } from "../../../lib/client/client.ts";
import { markerLine, markerNameOf } from "../../../lib/protocol/internal_files/marker.ts";
import { privacyLines, privateRingName } from "../../../lib/protocol/internal_files/privacy.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { RunningServer } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const secret = new Secret(Secret.generate());

async function ask({ address }: RunningServer, act: (client: RingClient) => Promise<unknown>): Promise<void> {
  const client = await RingClient.connect(address, { secret, timeoutMs: 60_000 });
  await act(client).finally(() => client.close());
}

const places = [
  ["a folder", markerNameOf("tax/"), [markerLine("tax/", "private")]],
  ["the ring", privateRingName, privacyLines({}, "", "private")],
] as const;

for (const [what, name, lines] of places) {
  Deno.test(
    `the files of ${what} stay private if its permission is damaged`,
    needs("net", "read", "write"),
    async () => {
      const options = { secret, web: { ip, port: 0 } };
      await using ring = await Ring.start({ onDisk: true, server: options });
      const [directory = ""] = ring.directories;
      await ask(ring.server(), async (client) => {
        await client.change(lines);
        await client.put("tax/a", { size: 1, body: new Uint8Array(1) });
      });
      const restart = async (meanwhile = () => {}) => {
        await ring.server().stop();
        meanwhile();
        ring.servers[0] = await startServer({ ...options, ip, port: 0, dataDirectory: () => directory });
      };
      const statuses: number[] = [];
      const visit = async () => statuses.push((await fetch(`${ring.server().web}tax/a`, { method: "HEAD" })).status);
      await restart(() => {
        using database = openSqlite(`${directory}/ring.db`);
        assertEquals(database.prepare("UPDATE records SET size = 7 WHERE name = ?").run(name).changes, 1);
      });
      await visit();
      await ask(ring.server(), (client) => client.verify());
      await visit();
      await restart();
      await visit();
      assertEquals(statuses, [401, 401, 401]);
    },
  );
}

Deno.test(
  "a password holds if its record is damaged, and another server has it",
  needs("net", "read", "write"),
  async () => {
    const options = { secret, web: { ip, port: 0 } };
    await using ring = await Ring.start({ size: 2, onDisk: true, server: options });
    const [directory = ""] = ring.directories;
    const body = new TextEncoder().encode("/*\n  Basic-Auth: ada:password\n");
    await ask(ring.server(), async (client) => {
      for (const name of ["club/_headers", "club/a"]) await client.put(name, { size: body.length, body });
    });
    await ring.server().stop();
    {
      using database = openSqlite(`${directory}/ring.db`);
      assertEquals(database.prepare("UPDATE records SET size = 7 WHERE name = 'club/_headers'").run().changes, 1);
    }
    const server = ring.servers[0] = await startServer({ ...options, ip, port: 0, dataDirectory: () => directory });
    await untilAlive(server.address, 2, secret);
    assertEquals((await fetch(`${server.web}club/a`, { method: "HEAD" })).status, 401);
  },
);
