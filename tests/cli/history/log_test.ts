/** The lines of `ring log`. */
import { assertEquals, assertMatch } from "@std/assert";
import { describeCommand, foldRepeats } from "../../../lib/cli/history/log.ts";
import type { LoggedCommand } from "../../../lib/protocol/requests.ts";
import { testAsOwner } from "../owner.ts";

function commandOf(id: string, name: string): LoggedCommand {
  return { id, from: 0, until: 0, by: "10.0.0.7", what: "curl", put: 1, deleted: 0, names: [name] };
}

Deno.test("a file that is written every minute does not hide the other commands", async () => {
  const all = [
    ...Array.from({ length: 100 }, (_, n) => commandOf(`${n}`, "kitchen.json")),
    ...["a", "b", "c"].map((name) => commandOf(name, name)),
  ];
  const client = {
    async *log({ limit = Infinity } = {}) {
      yield* await Promise.resolve(all.slice(0, limit));
    },
  };
  const { commands, folded } = await foldRepeats(client, 5);
  assertEquals(commands.map(({ id }) => id), ["0", "1", "2", "a", "b"]);
  assertEquals([...folded].map(([{ id }, text]) => [id, text]), [["2", ", and earlier: ring versions kitchen.json"]]);
});

Deno.test("a command with more files than the server counts has at least so many", () => {
  const command = { ...commandOf("a", "a"), what: "sync site/" };
  assertEquals(describeCommand({ ...command, put: 99_999 }), "sync site/: 99,999 put");
  assertEquals(describeCommand({ ...command, put: 100_000 }), "sync site/: at least 100,000 put");
});

testAsOwner("the log of a first deploy counts files that were put by hand as unchanged", async (owner) => {
  owner.save({ "site/a.html": "a", "site/b.html": "b" });
  await owner.run("put ~/site/ --to www/");
  owner.save({ "site/c.html": "c" });
  assertMatch((await owner.run("sync ~/site/")).output, /: 1 put, 0 deleted, 2 unchanged/);
  assertMatch((await owner.run("log")).output, /sync .*: 1 put, 2 unchanged$/m);
  // A changed file, and a copy of an unchanged one.
  owner.save({ "site/a.html": "new", "site/d.html": "b" });
  await owner.run("sync ~/site/");
  assertMatch((await owner.run("log")).output, /sync .*: 2 put$/m);
});
