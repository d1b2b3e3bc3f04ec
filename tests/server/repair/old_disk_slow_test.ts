/** A server that returns with an old disk, as from a backup, does not restore deleted files. */
import { assert, assertEquals } from "@std/assert";
import { startServer } from "../../../lib/server/server.ts";
import { bytesOf } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const size = 3;
const large = bytesOf(100_000);

Deno.test({
  name: "a server with a backup from before tombstones were dropped does not restore deleted files",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ size, onDisk: true });
    const old = ring.directories[size - 1] ?? "";
    const backup = await Deno.makeTempDir({ prefix: "ring-test-" });
    {
      using wire = await ring.connect();
      for (const item of ["deleted", "replaced", "kept"]) await wire.put(item, large);
      await stopLast(ring);
      copy(old, `${backup}/data`);
      await startLast(ring, old);
      await wire.put("replaced", bytesOf(1));
      assertEquals((await wire.ask({ type: "DELETE", item: "deleted" })).status, 200);
      const collected = await wire.ask({ type: "GC" });
      assert(collected.type === "GC" && collected.dropped === 1, JSON.stringify(collected));
    }
    await stopLast(ring);
    await Deno.remove(old, { recursive: true });
    await Deno.rename(`${backup}/data`, old);
    await startLast(ring, old);

    // The other servers still have the information that the file was deleted.
    using wire = await ring.connect();
    assertEquals((await wire.ask({ type: "GET", item: "deleted" })).status, 404);
    await eventually(async () => {
      const lists = await Promise.all(ring.servers.map((_, index) => namesAt(ring, index)));
      return lists.every((names) => names === "kept,replaced");
    }, { what: "the file to be gone everywhere" });
    await Deno.remove(backup, { recursive: true });
  },
});

async function stopLast(ring: Ring): Promise<void> {
  await ring.server(size - 1).stop();
}

async function startLast(ring: Ring, directory: string): Promise<void> {
  ring.servers[size - 1] = await startServer({ ip, port: 0, dataDirectory: () => directory });
  for (const { address } of ring.servers) await untilAlive(address, size);
}

/** The names of all files, as one server lists them. */
async function namesAt(ring: Ring, index: number): Promise<string> {
  using wire = await ring.connect(index);
  const list = await wire.ask({ type: "LIST", prefix: "", after: "" });
  return list.type === "LIST" ? list.files.map(({ name }) => name).join() : "";
}

function copy(from: string, to: string): void {
  Deno.mkdirSync(to);
  for (const { name, isDirectory } of Deno.readDirSync(from)) {
    if (isDirectory) copy(`${from}/${name}`, `${to}/${name}`);
    else Deno.copyFileSync(`${from}/${name}`, `${to}/${name}`);
  }
}
