/** The records of a data folder are converted once, and a note in the folder says so. */
import { assert, assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { RingClient } from "../../../lib/client/client.ts";
import { RecordConversions } from "../../../lib/server/conversions/ring_records.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { legacyNameOf } from "../../../lib/protocol/records/object_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { startServer } from "../../../lib/server/server.ts";
import { ip, Ring } from "../ring.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { FakeBackend } from "../../web/fake_backend.ts";
import { clientOf, secretKey, textsIn } from "../../features/s3/s3_ring.ts";

const cases = [
  { after: "a whole run", isNoted: true },
  { after: "a run while a server is down", other: "dead" },
  { after: "a run that the ring has refused in part", isRefused: true },
  { after: "a run that was aborted", isAborted: true },
] as const;

for (const { after, ...facts } of cases) {
  const isNoted = "isNoted" in facts;
  testInDirectory(`the next start ${isNoted ? "skips" : "repeats"} the conversion after ${after}`, async (folder) => {
    const backend = new FakeBackend();
    backend.put(`${internalNames.markers}data/dir`, "");
    const status = backend.status();
    const self = { id: status.id, address: status.address, incarnation: 1, position: "", status: "alive" } as const;
    const other = { ...self, id: "other", status: "other" in facts ? facts.other : self.status };
    backend.status = () => ({ ...status, members: [self, other] });
    const start = () =>
      new RecordConversions({
        backend,
        objects: { note: () => Promise.resolve(!("isRefused" in facts)) },
        driver: { read: (read) => read(backend.store) },
        folder,
      });
    const job = start();
    assert(job.isDue());
    await job.run("isAborted" in facts ? AbortSignal.abort() : new AbortController().signal);
    assertEquals([job.isDue(), start().isDue()], [false, !isNoted]);
  });
}

Deno.test({
  name: "a data folder without the note is converted, and an object whose key is too long for a file stays readable",
  ...needs("net", "read", "write"),
  async fn() {
    const secret = new Secret(secretKey);
    const options = { secret, web: { ip, port: 0, secret } };
    await using ring = await Ring.start({ onDisk: true, server: options });
    const [folder = ""] = ring.directories;
    const note = `${folder}/converted`;
    await eventually(() => existsSync(note));
    await clientOf(ring)({ method: "PUT", target: "/data" });
    // Too long for the name of a file, and too long for the index.
    const long = [`a${"\\".repeat(400)}`, `a//${"b".repeat(500)}`];
    const keys = ["a//b", ...long].sort();
    const old = await RingClient.connect(ring.server().address, { timeoutMs: 20_000, secret });
    for (const key of keys) {
      const body = new TextEncoder().encode(key);
      await old.put(legacyNameOf({ bucket: "data", key }), { size: body.length, body });
    }
    old.close();
    await ring.servers.pop()?.stop();
    Deno.removeSync(note);

    ring.servers.push(await startServer({ ip, port: 0, dataDirectory: () => folder, ...options }));
    await eventually(() => existsSync(note));
    const s3 = clientOf(ring);
    assertEquals(textsIn(await s3("/data"), "Key"), keys);
    for (const key of keys) assertEquals((await s3(`/data/${encodeURI(key)}`)).text, key);
    const client = await RingClient.connect(ring.server().address, { timeoutMs: 20_000, secret });
    using _ = { [Symbol.dispose]: () => client.close() };
    assertEquals((await Array.fromAsync(client.list("data/"))).map(({ name }) => name), ["data/a/／/b"]);
  },
});
