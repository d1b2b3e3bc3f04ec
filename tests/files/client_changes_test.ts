import { assertEquals } from "@std/assert";
import {
  ChangeCounter,
  type ClientChanges,
  describeChanges,
  handleFor,
  ImpliedCommands,
} from "../../lib/files/client_changes.ts";
import { commandTime } from "../../lib/protocol/records/command_id.ts";

Deno.test("the changes of each client are counted together", () => {
  const reported: ClientChanges[] = [];
  const counter = new ChangeCounter((changes) => reported.push(changes));
  const note = (type: "PUT" | "DELETE", item: string, status = 200) => counter.note({ type, item, status });
  handleFor({ by: "10.0.0.1" }, () => {
    note("PUT", "a");
    note("PUT", "new", 201);
    note("DELETE", "b");
    note("DELETE", "missing", 404);
    note("DELETE", "_ring/locks/b");
  });
  handleFor({ by: "10.0.0.2" }, () => note("DELETE", "c"));
  // The server itself.
  note("PUT", "d");
  counter.flush();
  counter.flush();
  assertEquals(reported.map(describeChanges), [
    "10.0.0.1 has replaced 1 file and deleted 1 file",
    '10.0.0.2 has deleted "c"',
  ]);
});

Deno.test("the writes of one program are one command until it pauses for 10 s", () => {
  const commands = new ImpliedCommands();
  const curl = { by: "10.0.0.1", what: "curl" };
  const idAt = (seconds: number, client = curl) => commands.idFor(client, 1e12 + seconds * 1000);
  const first = idAt(0);
  assertEquals(commandTime(first), 1e12);
  assertEquals([idAt(9), idAt(18)], [first, first]);
  const others = [{ ...curl, by: "10.0.0.2" }, { ...curl, what: "restic" }];
  const ids = [first, idAt(28), ...others.map((client) => idAt(18, client))];
  assertEquals(new Set(ids).size, 4);
});

Deno.test("programs that begin at the same moment have different commands, so an undo takes back only one", () => {
  const commands = new ImpliedCommands();
  const ids = Array.from({ length: 250 }, (_, index) => commands.idFor({ by: `10.0.0.${index}`, what: "curl" }, 1e12));
  assertEquals(new Set(ids).size, 250);
});
