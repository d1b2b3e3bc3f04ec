/** Files that are damaged on a server's disk are repaired from the other servers. */
import { assert, assertEquals } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import type { RunningServer } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { pageBytes } from "../../../lib/storage/database/schema.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { damageFile } from "../../storage/damage_file.ts";
import { bytesOf, flipBit, sha256Of } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const permissions = needs("net", "read", "write");

/** An interval so long that no pass begins during a test, in milliseconds. */
const never = 1_000_000_000;

/** The interval between background passes, in milliseconds. */
const often = 20;

/** How many records with names of 100 characters fit into one page at most. */
const pageRowsMax = 40;

const small = bytesOf(1000, 1);
const large = bytesOf(200_000, 2);

/** Damages the disk of the first server. */
type Damage = (ring: Ring, scrubIntervalMs: number) => void | Promise<void>;

const damages: { what: string; item: string; damage: Damage }[] = [
  {
    what: "a large body that was removed",
    item: "large",
    damage: (ring) => Deno.removeSync(pathOf(directoryOf(ring), large)),
  },
  {
    what: "a large body in which a bit has flipped",
    item: "large",
    damage: (ring) => {
      const path = pathOf(directoryOf(ring), large);
      Deno.writeFileSync(path, flipped(large));
    },
  },
  {
    what: "a large body that was cut",
    item: "large",
    damage: (ring) => Deno.truncateSync(pathOf(directoryOf(ring), large), 1000),
  },
  {
    what: "a small body in which a bit has flipped",
    item: "small",
    damage: (ring, scrubIntervalMs) =>
      change(ring, {
        scrubIntervalMs,
        statement: "UPDATE records SET body = ? WHERE body IS NOT NULL",
        values: [flipped(small)],
      }),
  },
  {
    what: "a small body that was removed",
    item: "small",
    damage: (ring, scrubIntervalMs) =>
      change(ring, { scrubIntervalMs, statement: "UPDATE records SET body = NULL WHERE body IS NOT NULL" }),
  },
  {
    what: "a record in which the size has changed",
    item: "small",
    damage: (ring, scrubIntervalMs) =>
      change(ring, { scrubIntervalMs, statement: "UPDATE records SET size = 7 WHERE name = 'small'" }),
  },
  {
    what: "a record whose name has changed",
    item: "large",
    damage: (ring, scrubIntervalMs) =>
      change(ring, { scrubIntervalMs, statement: "UPDATE records SET name = 'x' WHERE name = 'large'" }),
  },
  {
    what: "a tombstone that has become a file",
    item: "gone",
    damage: (ring, scrubIntervalMs) =>
      change(ring, { scrubIntervalMs, statement: "UPDATE records SET deleted = 0 WHERE name = 'gone'" }),
  },
];

for (const { what, item, damage } of damages) {
  // A client cannot see whether a tombstone was restored.
  if (item !== "gone") {
    Deno.test(`a server repairs by itself ${what}`, permissions, async () => {
      await using ring = await ringWithFiles({ size: 2, scrubIntervalMs: often });
      await damage(ring, often);
      await untilWhole(ring);
    });
  }

  Deno.test(`VERIFY finds and repairs ${what}`, permissions, async () => {
    await using ring = await ringWithFiles({ size: 3, scrubIntervalMs: never });
    await damage(ring, never);
    using wire = await ring.connect();
    const { checked: _, ...answer } = await verify(wire);
    const damaged = [what.includes("whose name") ? "x" : item];
    // A server that returns gets the records of others with their small bodies: it may have this one again already.
    const isBack = what === "a small body that was removed" && answer.damagedCount === 0;
    assertEquals<unknown>(answer, isBack ? sound : { ...sound, damaged, damagedCount: 1 });
    await untilWhole(ring);
    assertEquals<unknown>(await verify(wire), { ...sound, checked: 3 });
  });
}

Deno.test("a GET of a file whose body is missing gets it from another server", permissions, async () => {
  await using ring = await ringWithFiles({ size: 2, scrubIntervalMs: never });
  for (const { item, damage } of damages.filter(({ what }) => what.includes("body that was rem"))) {
    await damage(ring, never);
    using wire = await ring.connect();
    const got = await wire.ask({ type: "GET", item });
    const body = item === "large" ? large : small;
    assertEquals([got.status, sha256Of(got.body)], [200, sha256Of(body)]);
  }
  await untilWhole(ring);
});

Deno.test("a GET of a file whose body no server has is answered 503", permissions, async () => {
  await using ring = await ringWithFiles({ size: 1, scrubIntervalMs: never });
  using wire = await ring.connect();
  Deno.removeSync(pathOf(directoryOf(ring), large));
  const got = await wire.ask({ type: "GET", item: "large" });
  assert(got.type === "GET");
  assertEquals([got.status, got.body.length], [503, 0]);
  const put = await wire.put("large", large);
  assertEquals(put.status, 200);
  assertEquals((await wire.ask({ type: "GET", item: "large" })).status, 200);
});

Deno.test("VERIFY reports a missing record, and restores it", permissions, async () => {
  await using ring = await ringWithFiles({ size: 3, scrubIntervalMs: never });
  const statement = "DELETE FROM records WHERE name = 'small'";
  await change(ring, { scrubIntervalMs: never, statement });
  using wire = await ring.connect();
  assertEquals((await verify(wire)).missing, true);
  await untilWhole(ring);
});

Deno.test("VERIFY reports files that no server has", permissions, async () => {
  await using ring = await ringWithFiles({ size: 2, scrubIntervalMs: never });
  for (const directory of ring.directories) Deno.removeSync(pathOf(directory, large));
  using wire = await ring.connect();
  const { damaged, damagedCount, lost, lostCount } = await verify(wire);
  assertEquals([damaged, damagedCount, lost, lostCount], [["large"], 1, ["large"], 1]);
});

Deno.test("a server that stops does not wait for a VERIFY", permissions, async () => {
  // Longer than the test waits for an answer.
  const ring = await Ring.start({ server: { stopTimeoutMs: 120_000 } });
  // A pass that never ends.
  const step = { damaged: [], totalsRepaired: false, next: "a" };
  using _ = replaceMethod(MemoryStore.prototype, "scrub", () => () => Promise.resolve(step));
  using wire = await ring.connect();
  await wire.send({ type: "VERIFY" });
  using other = await ring.connect();
  assertEquals((await other.ask({ type: "STATUS" })).status, 200);
  const [answer] = await Promise.all([wire.answer(), ring.server().stop()]);
  assertEquals([answer.status, "error" in answer && answer.error], [503, "This server is stopping"]);
});

for (const size of [1, 3]) {
  Deno.test(`one of ${size} servers restarts after damage to a page of ring.db`, permissions, async () => {
    await using ring = await Ring.start({ size, onDisk: true, server: { scrubIntervalMs: never } });
    const names = Array.from({ length: 200 }, (_, i) => `a/${i}`.padEnd(100, "-"));
    {
      using wire = await ring.connect();
      for (const item of names) await wire.put(item, bytesOf(1));
      await wire.put("large", large);
    }
    await ring.server().stop();
    damageRecords(directoryOf(ring));
    // The damage is found when the server runs.
    ring.servers[0] = await startServer({
      ip,
      port: 0,
      scrubIntervalMs: often,
      dataDirectory: () => directoryOf(ring),
    });
    const isKept = () => [...Deno.readDirSync(directoryOf(ring))].some(({ name }) => name.startsWith("ring.db.dam"));
    await eventually(isKept, { what: "the damaged database to be set aside" });
    // A single server loses the records on that page.
    const countMin = names.length + 1 - (size === 1 ? pageRowsMax : 0);
    await eventually(() => hasFiles(ring, countMin), { what: "the files" });
  });
}

/** How many databases with random damage are tried. */
const damagedCount = 8;

Deno.test("a server gets all files back after any damage to ring.db", permissions, async () => {
  const names = Array.from({ length: 100 }, (_, i) => `a/${i}`);
  await using ring = await Ring.start({ size: 2, onDisk: true });
  {
    using wire = await ring.connect();
    for (const item of names) await wire.put(item, bytesOf(100));
    await wire.put("large", large);
  }
  const { address } = ring.server();
  for (let seed = 0; seed < damagedCount; seed++) {
    await ring.server().stop();
    damageFile(`${directoryOf(ring)}/ring.db`, new Random(`${seed}`));
    ring.servers[0] = await eventually(() => startAt(address, directoryOf(ring)), { what: "the port to be free" });
    await eventually(() => hasFiles(ring, names.length + 1), { what: `the files after seed ${seed}` });
  }
});

/** Starts a server at an address that it had before; `undefined` while a connection of another test has that port. */
async function startAt(address: string, directory: string): Promise<RunningServer | undefined> {
  const port = Number(address.split(":")[1]);
  try {
    return await startServer({ ip, port, scrubIntervalMs: often, dataDirectory: () => directory });
  } catch (error) {
    if (error instanceof Error && error.cause instanceof Deno.errors.AddrInUse) return undefined;
    throw error;
  }
}

/** Destroys the root page of the records. */
function damageRecords(directory: string): void {
  const path = `${directory}/ring.db`;
  const database = openSqlite(path);
  const root = database.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 'records'").get();
  database.close();
  const bytes = Deno.readFileSync(path);
  const end = Number(root?.rootpage) * pageBytes;
  Deno.writeFileSync(path, bytes.fill(0, end - pageBytes, end));
}

/**
 * Whether the first server has at least `countMin` files, and returns each of them. The server may be unreachable for a
 * moment.
 */
async function hasFiles(ring: Ring, countMin: number): Promise<boolean> {
  try {
    using wire = await ring.connect();
    const list = await wire.ask({ type: "LIST", prefix: "", after: "" });
    if (list.type !== "LIST" || list.files.length < countMin) return false;
    for (const { name: item } of list.files) {
      if ((await wire.ask({ type: "GET", item })).status !== 200) return false;
    }
    return true;
  } catch (error) {
    if (error instanceof Error) return false;
    throw error;
  }
}

const sound = { type: "VERIFY", status: 200, damaged: [], damagedCount: 0, lost: [], lostCount: 0 };

/** A ring whose servers have a small file, a large one, and a tombstone. */
async function ringWithFiles({ size, scrubIntervalMs }: { size: number; scrubIntervalMs: number }): Promise<Ring> {
  const ring = await Ring.start({ size, onDisk: true, server: { scrubIntervalMs } });
  using wire = await ring.connect();
  await wire.put("small", small);
  await wire.put("large", large);
  await wire.put("gone", small);
  assertEquals((await wire.ask({ type: "DELETE", item: "gone" })).status, 200);
  return ring;
}

async function verify(wire: Awaited<ReturnType<Ring["connect"]>>) {
  const { body: _, ...answer } = await wire.ask({ type: "VERIFY" });
  assert(answer.type === "VERIFY", `answered ${answer.type}`);
  return answer;
}

/** The data directory of the first server: the one whose disk is damaged. */
function directoryOf(ring: Ring): string {
  const [directory] = ring.directories;
  if (directory === undefined) throw new Error("the ring is not on disk");
  return directory;
}

function pathOf(directory: string, body: Uint8Array): string {
  const sha256 = sha256Of(body);
  return `${directory}/bodies/${sha256.slice(0, 2)}/${sha256}`;
}

/** Changes a row of the first server, which is stopped meanwhile: so no other process uses the database. */
async function change(
  ring: Ring,
  { statement, values = [], scrubIntervalMs }: { statement: string; values?: Uint8Array[]; scrubIntervalMs: number },
): Promise<void> {
  const directory = directoryOf(ring);
  await ring.server().stop();
  {
    using database = openSqlite(`${directory}/ring.db`);
    assertEquals(Number(database.prepare(statement).run(...values).changes), 1);
  }
  ring.servers[0] = await startServer({ ip, port: 0, dataDirectory: () => directory, scrubIntervalMs });
  await untilAlive(ring.server().address, ring.servers.length);
}

function flipped(body: Uint8Array): Uint8Array {
  const bytes = body.slice();
  flipBit(bytes);
  return bytes;
}

/** Waits until the first server has all files on its disk, and all servers have the same. */
async function untilWhole(ring: Ring): Promise<void> {
  const options = { what: "the first server to be whole" };
  await eventually(async () => await isWhole(ring) && await areEqual(ring), options);
}

async function isWhole(ring: Ring): Promise<boolean> {
  using wire = await ring.connect();
  const list = await wire.ask({ type: "LIST", prefix: "", after: "" });
  if (list.type !== "LIST") return false;
  for (const body of [small, large]) {
    // A server answers a FETCH from its own disk only.
    await wire.send({ type: "FETCH", sha256: sha256Of(body) });
    // The server interrupts a damaged body before its end.
    const reply = await wire.receive().catch(() => undefined);
    if (reply?.value.status !== 200 || sha256Of(reply.body) !== sha256Of(body)) return false;
  }
  return list.files.map(({ name }) => name).join() === "large,small";
}

async function areEqual(ring: Ring): Promise<boolean> {
  const digests = await Promise.all(ring.servers.map(async (_, index) => {
    using wire = await ring.connect(index);
    const status = await wire.ask({ type: "STATUS" });
    return status.type === "STATUS" && status.digest;
  }));
  return new Set(digests).size === 1;
}
