/** The site harness: server A in a ring with the site folder `www/`. */
import { assertEquals } from "@std/assert";
import { changeName, type FileRecord } from "../../../lib/ring/file_record.ts";
import { last, returning, type Server } from "../harness.ts";
import { forward, write } from "../replication/replication_harness.ts";
import { circleOf, memberOf, type Name, recordOf, stampAt } from "../sample.ts";
import { page } from "./repair_harness.ts";

/** The places of the site. */
export const first = { type: "first", places: ["www/"] } as const;

/** Server A in its first round. It asks the last of the others first. */
export function inFirstRound(...others: Name[]): Server {
  const server = returning(...others.map((name) => memberOf(name)));
  server.step(first);
  return server;
}

/** Server A when it has the site, and pulls all other files from C. */
export function withSite(): Server {
  const server = inFirstRound("C");
  page(server, "C");
  assertEquals([hasSite(server), pulled(server)], [true, "all"]);
  return server;
}

/** Whether the server knows the newest records of the site. */
export function hasSite({ node, now }: Server): boolean {
  return node.knowsNewestAt("www/a", now);
}

/** The places of the last COMPARE. */
export function pulled(server: Server): string {
  return last(server.sent("COMPARE")).within?.places.join() ?? "all";
}

/** The names whose bodies are being fetched. */
export function fetching(server: Server): readonly string[] {
  return server.jobs("fetch").map(({ record }) => record.name);
}

let circles = 0;

/** C sends a write. */
export function receive(server: Server, record: FileRecord): void {
  server.disk.bodies.add(record.sha256);
  forward(server, write(server, record), { circle: circleOf("C", { sequence: ++circles }) });
}

/** C sends a write for which A has no room. */
export function miss(server: Server, record: FileRecord): void {
  server.held.add("write");
  receive(server, record);
  server.held.delete("write");
  server.finish(last(server.jobs("write")), { outcome: "full" });
  assertEquals(last(server.sent("REPORT")).deed, "failed");
}

/** C claims a change of these files. Returns the record of its write. */
export function claim(server: Server, ...names: string[]): FileRecord {
  const record = recordOf(changeName, names.join(), { stamp: stampAt(server.now.wall, "C") });
  const { sha256, size, stamp } = record;
  server.listCheck = { changed: [], names: new Set(names) };
  const command = { type: "FIND", item: changeName, claim: stamp, list: { sha256, size } } as const;
  forward(server, command, { circle: circleOf("C", { sequence: ++circles }) });
  return record;
}
