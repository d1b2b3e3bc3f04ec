import { assertEquals, assertMatch } from "@std/assert";
import { History } from "../../lib/files/history/history.ts";
import { commandId } from "../../lib/protocol/records/command_id.ts";
import { encodeMore } from "../../lib/protocol/records/facts.ts";
import type { Origin } from "../../lib/protocol/records/origin.ts";
import type { LoggedCommand, PlanAnswer, PlannedStep } from "../../lib/protocol/requests.ts";
import { purgedFolder } from "../../lib/ring/file_record.ts";
import { stampLast, stampMillis } from "../../lib/ring/stamp.ts";
import { MemoryStore, type MemoryStoreOptions } from "../../lib/storage/memory/memory_store.ts";
import { inline, stampAt, tombstone } from "../storage/sample.ts";
import fc from "../support/property.ts";

/** When the store was opened, in milliseconds since 1970. */
const begin = 1_700_000_000_000;
const secondMs = 1000;
const [alice, bob] = ["10.0.0.4", "10.0.0.5"];

/** A command ID for this time, in seconds after `begin`. */
function idAt(second: number, suffix = "aa"): string {
  return Math.floor((begin + second * secondMs) / 10).toString(36).padStart(8, "0") + suffix;
}

/** Files, with the text of each. */
type Files = Readonly<Record<string, string>>;

/** A store, and the commands that change it. */
class Past {
  readonly store: MemoryStore;
  readonly history: History;
  #second = 0;

  constructor({ versions, ...options }: MemoryStoreOptions = {}) {
    const date = () => begin + this.#second * secondMs;
    this.store = new MemoryStore(undefined, { ...options, versions: { ...versions, date, now: date } });
    this.history = new History((read) => read(this.store));
  }

  /** Seconds after `begin`. */
  get second(): number {
    return this.#second;
  }

  /** Writes a file, or deletes it if the text is `undefined`, one second after the previous write. */
  write(name: string, text: string | undefined, origin: Origin = {}): void {
    const stamp = begin + ++this.#second * secondMs;
    const write = text === undefined
      ? tombstone(name, stamp)
      : inline(name, { stamp, body: new TextEncoder().encode(text) });
    const more = Object.keys(origin).length === 0 ? {} : { more: encodeMore(origin) };
    this.store.write([{ ...write, record: { ...write.record, ...more } }]);
  }

  /** Runs a command that begins now, and returns its ID. */
  run(by: string, changes: Readonly<Record<string, string | undefined>>): string {
    const command = idAt(this.#second);
    const names = Object.keys(changes);
    for (const name of names) this.write(name, changes[name], { by, command, what: "sync site/" });
    return command;
  }

  get files(): Files {
    const records = this.store.scan({ limit: 10_000, tombstones: false });
    return Object.fromEntries(records.map(({ name, sha256 }) => [name, this.#text(sha256)]));
  }

  /** Carries out the steps of a plan. */
  apply(steps: readonly PlannedStep[], origin?: Origin): void {
    for (const { item, replaces, to, changed } of steps) {
      const current = this.store.look(item);
      assertEquals(replaces, current?.deleted ? "" : current?.stamp ?? "");
      if (!changed) this.write(item, to && this.#text(to.sha256), origin);
    }
  }

  #text(sha256: string): string {
    return new TextDecoder().decode(this.store.openBody(sha256)?.bytes);
  }
}

/** All steps of a plan, page by page. */
async function all(plan: (after: string) => Promise<PlanAnswer>): Promise<PlannedStep[]> {
  const steps: PlannedStep[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const answer: PlanAnswer = await plan(after);
    assertEquals(answer.status, 200, answer.error);
    steps.push(...answer.steps);
    after = answer.next;
  }
  return steps;
}

/** Some writes of two clients to a few files. */
const writes = fc.array(
  fc.record({
    by: fc.constantFrom(alice, bob),
    isNewCommand: fc.boolean(),
    name: fc.constantFrom("a", "b/1", "b/2", "b2", "_ring/locks/a"),
    text: fc.option(fc.constantFrom("1", "2", "3"), { nil: undefined }),
  }),
  { maxLength: 30 },
);

const undone: [string, (past: Past) => string, Files, string[]][] = [
  ["a new file is deleted", (past) => past.run(alice, { a: "1" }), {}, []],
  [
    "a replaced file comes back",
    (past) => {
      past.run(bob, { a: "1" });
      return past.run(alice, { a: "2" });
    },
    { a: "1" },
    [],
  ],
  [
    "deleted files come back",
    (past) => {
      past.run(bob, { a: "1", "b/c": "2" });
      return past.run(alice, { a: undefined, "b/c": undefined });
    },
    { a: "1", "b/c": "2" },
    [],
  ],
  [
    "a file that the command has written twice becomes what it was before",
    (past) => {
      past.run(bob, { a: "1" });
      const command = idAt(past.second);
      past.write("a", "2", { by: alice, command });
      past.write("a", "3", { by: alice, command });
      return command;
    },
    { a: "1" },
    [],
  ],
  [
    "what others have changed since then stays, and is named",
    (past) => {
      const command = past.run(alice, { a: "1", b: "1", c: "1" });
      past.run(bob, { b: "2", c: undefined });
      return command;
    },
    { b: "2" },
    ["b", "c"],
  ],
  [
    "what others have written in between comes back",
    (past) => {
      const command = idAt(past.second);
      past.write("a", "1", { by: alice, command });
      past.write("a", "2", { by: bob });
      past.write("a", "3", { by: alice, command });
      return command;
    },
    { a: "2" },
    [],
  ],
  [
    "a file with the same content stays",
    (past) => {
      past.run(bob, { a: "1" });
      return past.run(alice, { a: "1" });
    },
    { a: "1" },
    [],
  ],
  [
    "an undo can be undone",
    (past) => {
      past.run(bob, { a: "1" });
      past.run(alice, { a: undefined });
      return past.run(alice, { a: "1" });
    },
    {},
    [],
  ],
];
for (const [what, run, files, kept] of undone) {
  Deno.test(`undo: ${what}`, async () => {
    const past = new Past();
    past.write("other", "stays");
    const undo = run(past);
    const steps = await all((after) => past.history.planUndo({ undo, after }, alice));
    past.apply(steps);
    assertEquals(past.files, { ...files, other: "stays" });
    assertEquals(steps.filter(({ changed }) => changed).map(({ item }) => item).sort(), kept);
  });
}

Deno.test("undo without an ID undoes the last command of the same client", async () => {
  const past = new Past();
  const first = past.run(alice, { a: "1" });
  past.run(bob, { b: "1" });
  past.write("c", "a write without a command", { by: alice });
  const { command } = await past.history.planUndo({ undo: "", after: "" }, alice);
  assertEquals(command, first);
  const none = await past.history.planUndo({ undo: "", after: "" }, "10.0.0.6");
  assertEquals([none.status, none.steps], [404, []]);
});

Deno.test("each undo without an ID goes further back, and an undo can itself be undone by its ID", async () => {
  const past = new Past();
  const undo = async (id = "") => {
    const { command, steps } = await past.history.planUndo({ undo: id, after: "" }, alice);
    const own = idAt(past.second);
    for (const { item, to } of steps) {
      past.write(item, to && "text", { by: alice, command: own, what: `undo ${command}` });
    }
    return [command, own];
  };
  const commands = ["a", "b", "c"].map((name) => past.run(alice, { [name]: "text" }));
  const [first, firstUndo] = await undo();
  assertEquals([first, (await undo())[0]], [commands[2], commands[1]]);
  assertEquals((await undo(firstUndo))[0], firstUndo);
  assertEquals(Object.keys(past.files), ["a", "c"]);
  // This command is not undone any more.
  assertEquals([(await undo())[0], (await undo())[0]], [commands[2], commands[0]]);
  assertEquals(await undo(), [undefined, idAt(past.second)]);
});

Deno.test("repeated undos undo everything that a client has done", async () => {
  await fc.assert(fc.asyncProperty(writes, async (writes) => {
    const past = new Past();
    past.write("a", "first");
    past.write("c", "first");
    const { files } = past;
    let command = "";
    for (const { isNewCommand, name, text } of writes) {
      if (name.startsWith("_ring/") || (text === undefined && past.files[name] === undefined)) {
        continue;
      }
      if (isNewCommand || command === "") command = idAt(past.second);
      past.write(name, text, { by: alice, command });
    }
    for (;;) {
      const { status, command, steps } = await past.history.planUndo({ undo: "", after: "" }, alice);
      if (status === 404) break;
      assertEquals(steps.some(({ changed, lost }) => changed || lost), false);
      const undo = { by: alice, command: idAt(past.second), what: `undo ${command}` };
      past.apply(steps, undo);
    }
    assertEquals(past.files, files);
  }));
});

Deno.test("undo accepts the beginning of an ID if only one command matches", async () => {
  const past = new Past();
  const [first, second] = [idAt(0, "aa"), idAt(0, "ab")];
  past.write("a", "1", { command: first });
  past.write("b", "1", { command: second });
  const planOf = (undo: string) => past.history.planUndo({ undo, after: "" }, alice);
  assertEquals((await planOf(second)).command, second);
  assertEquals((await planOf(first.slice(0, 9))).status, 409);
  assertEquals((await planOf(idAt(5000))).status, 404);
  assertEquals((await planOf("zz")).status, 404);
});

Deno.test("a plan for many files has several pages", async () => {
  const past = new Past();
  const names = Array.from({ length: 700 }, (_, n) => `folder/${n}`);
  past.run(bob, Object.fromEntries(names.map((name) => [name, name])));
  const { files, second } = past;
  const undo = past.run(alice, Object.fromEntries(names.map((name) => [name, undefined])));
  const undone: (LoggedCommand | undefined)[] = [];
  const steps = await all(async (after) => {
    const answer = await past.history.planUndo({ undo, after }, alice);
    undone.push(answer.undone);
    return answer;
  });
  // Together, the pages say what the command has done, without another look at the log.
  assertEquals(undone.map((part) => part?.deleted), [256, 256, 188]);
  const at = begin + second * secondMs;
  const same = await all((after) => past.history.planRestore({ prefix: "folder/", at, after }));
  const byName = (a: PlannedStep, b: PlannedStep) => a.item < b.item ? -1 : 1;
  const versionsIn = (plan: readonly PlannedStep[]) =>
    plan.toSorted(byName).map(({ item, replaces, to }) => [item, replaces, to?.stamp]);
  assertEquals(versionsIn(steps), versionsIn(same));
  past.apply(steps);
  assertEquals(past.files, files);
});

Deno.test("the deletion of a file that was purged cannot be undone", async () => {
  const past = new Past();
  past.run(alice, { a: "1" });
  const undo = past.run(alice, { a: undefined });
  past.write(`${purgedFolder}a`, "");
  const { steps } = await past.history.planUndo({ undo, after: "" }, alice);
  assertEquals(steps, [{ item: "a", replaces: "", lost: true }]);
});

Deno.test("a restore to a time before the oldest kept version is refused, and deletes nothing", async () => {
  const past = new Past();
  const command = past.run(alice, { a: "1" });
  past.run(alice, { b: "1" });
  past.store.keepVersions([], { until: begin + 1500 });
  const at = begin + 1000;
  for (
    const answer of [
      await past.history.planRestore({ prefix: "", at, after: "" }),
      await past.history.planRestore({ prefix: "b", at, after: "" }),
    ]
  ) {
    assertEquals([answer.status, answer.steps], [410, []]);
    assertMatch(answer.error ?? "", /older versions only since 2023-11-14 22:13:21 UTC/);
  }
  const undo = await past.history.planUndo({ undo: command, after: "" }, alice);
  const replaces = past.store.look("a")?.stamp;
  assertEquals<unknown>(undo.steps, [{ item: "a", replaces, lost: true }]);
  // This file has not changed since then.
  assertEquals(past.history.fileAt("a", at), past.store.look("a"));
});

Deno.test("an interrupted undo is continued before an older command is undone", async () => {
  const past = new Past();
  past.run(alice, { a: "1", b: "1", c: "1" });
  const undo = past.run(alice, { a: undefined, b: undefined });
  const interrupted = { by: alice, command: idAt(past.second), what: `undo ${undo}` };
  past.write("a", "1", interrupted);
  const { command, steps } = await past.history.planUndo({ undo: "", after: "" }, alice);
  assertEquals([command, steps.map(({ item }) => item)], [undo, ["b"]]);
});

Deno.test("undo after a purge does not change the command before the purge", async () => {
  const past = new Past();
  past.run(alice, { site: "1" });
  past.write("p", undefined, { by: alice, command: idAt(past.second), what: "purge p" });
  const { status, error } = await past.history.planUndo({ undo: "", after: "" }, alice);
  assertEquals(status, 409);
  assertMatch(error ?? "", / is "purge p", which cannot be undone/);
});

Deno.test("an undo without an ID never takes back what a mirror has saved", async () => {
  const past = new Past();
  const run = (what: string, text: string | undefined) => {
    const command = idAt(past.second);
    past.write(what, text, { by: alice, command, what });
    return command;
  };
  const plan = (undo = "") => past.history.planUndo({ undo, after: "" }, alice);
  const assertNames = async (...ids: string[]) => {
    const { status, error = "" } = await plan();
    assertEquals([status, error.match(/(?<=ring (undo|public) )\w+/g)], [409, ids]);
  };
  await assertNames(run("mirror docs", "1"));
  run("private docs/", undefined);
  await assertNames(run("mirror docs", "2"));
  const put = run("put wrong/", "1");
  run("mirror docs", "3");
  run("mirror docs", undefined);
  assertEquals((await plan()).command, put);
  for (let second = 0; second < 600; second++) past.run(bob, { b: `${second}` });
  const late = run("mirror docs", "4");
  await assertNames(late, put);
  assertEquals((await plan(late)).steps.length, 1);
});

Deno.test("neither undo nor restore deletes files that an older version has moved out of a bucket", async () => {
  const past = new Past();
  past.run(alice, { a: "1" });
  const bucket = {
    knowsNewest: () => true,
    look: () => undefined,
    folderOf: (name: string) => ({ hasRecords: !name.startsWith("films/") }),
    request: () => Promise.reject(new Error("no request was expected")),
  };
  const history = new History((read) => read(past.store), undefined, undefined, bucket);
  const at = begin + past.second * secondMs;
  for (const what of ["move films/ back/", "move films/ to back/", "rename films/b to back/b"]) {
    const command = idAt(past.second);
    past.write("back/b", "2", { by: alice, command, what });
    const replaces = past.store.look("back/b")?.stamp ?? "";
    const kept = [{ item: "back/b", replaces, changed: true, moved: true }] as const;
    for (const undo of ["", command]) {
      assertEquals((await history.planUndo({ undo, after: "" }, alice)).steps, kept);
    }
    for (const prefix of ["", "back/b"]) {
      assertEquals((await history.planRestore({ prefix, at, after: "" })).steps, kept);
    }
    past.write("back/b", undefined);
  }
});

Deno.test("undo reports that a server keeps no older versions", async () => {
  const past = new Past({ versions: { keepMs: 0 } });
  const { status, error } = await past.history.planUndo({ undo: "", after: "" }, alice);
  assertEquals([status, error], [404, "This server keeps no older versions (--keep-versions 0)"]);
});

for (const earlier of [[], ["small"], ["small", undefined]]) {
  Deno.test(`undo keeps a file whose older version had no room, after ${earlier.length} others`, async () => {
    const past = new Past({ bytesMax: 40_000 });
    for (const text of earlier) past.run(alice, { a: text });
    const deletion = past.run(alice, { b: "1" }) && past.run(alice, { b: undefined });
    past.run(alice, { a: "1".repeat(19_900) });
    const undo = past.run(alice, { a: "2".repeat(19_900) });
    const { steps } = await past.history.planUndo({ undo, after: "" }, alice);
    const replaces = past.store.look("a")?.stamp;
    assertEquals<unknown>(steps, [{ item: "a", replaces, lost: true }]);
    const other = await past.history.planUndo({ undo: deletion, after: "" }, alice);
    assertEquals(other.steps.map(({ item, to }) => [item, to?.size]), [["b", 1]]);
  });
}

Deno.test("undo deletes a new file, even if a file of the same change has lost its older version", async () => {
  const past = new Past({ bytesMax: 10_000 });
  past.run(alice, { a: "1".repeat(4900) });
  const undo = idAt(past.second);
  const more = encodeMore({ by: alice, command: undo, what: "sync site/" });
  const stamp = begin + past.second * secondMs + 500;
  const writes = Object.entries({ a: 4900, new: 10 }).map(([name, size]) =>
    inline(name, { stamp, body: new Uint8Array(size) })
  );
  past.store.write(writes.map((write) => ({ ...write, record: { ...write.record, more } })));
  const { steps } = await past.history.planUndo({ undo, after: "" }, alice);
  assertEquals(steps.map(({ item, to, lost }) => [item, to, lost]).sort(), [
    ["a", undefined, true],
    ["new", undefined, undefined],
  ]);
});

Deno.test("a restore returns to the files of any time, also for only one folder or file", async () => {
  await fc.assert(fc.asyncProperty(writes, fc.nat(30), async (writes, second) => {
    const past = new Past();
    let then: Files = {};
    for (const { name, text } of writes) {
      past.write(name, text);
      if (past.second <= second) then = past.files;
    }
    const at = begin + second * secondMs;
    const own = (files: Files) =>
      Object.fromEntries(Object.entries(files).filter(([name]) => !name.startsWith("_ring/")));
    for (const prefix of ["b/", "a", ""]) {
      const isMeant = (name: string) => prefix === "a" ? name === "a" : name.startsWith(prefix);
      const before = past.files;
      past.apply(await all((after) => past.history.planRestore({ prefix, at, after })));
      assertEquals(
        own(past.files),
        own({
          ...Object.fromEntries(Object.entries(before).filter(([name]) => !isMeant(name))),
          ...Object.fromEntries(Object.entries(then).filter(([name]) => isMeant(name))),
        }),
      );
    }
  }));
});

Deno.test("the log counts each deletion and each saved file once, page by page", async () => {
  await fc.assert(fc.asyncProperty(writes, fc.integer({ min: 1, max: 5 }), async (writes, limit) => {
    const past = new Past();
    const ids = new Map<string, string>();
    const [expected, saved] = [new Map<string, number>(), new Set<string>()];
    for (const { by, isNewCommand, name, text } of writes) {
      if (isNewCommand || !ids.has(by)) {
        ids.set(by, idAt(past.second, by === alice ? "aa" : "bb"));
      }
      const command = ids.get(by) ?? "";
      past.write(name, text, { by, command });
      const isSavedAgain = text !== undefined && saved.has(`${command} ${name}`);
      if (text !== undefined) saved.add(`${command} ${name}`);
      if (!name.startsWith("_ring/") && !isSavedAgain) expected.set(command, (expected.get(command) ?? 0) + 1);
    }
    const seen = new Map<string, LoggedCommand>();
    let before: string | undefined;
    do {
      const page = await past.history.log({ limit, ...(before === undefined ? {} : { before }) });
      for (const command of page.commands) {
        if (!seen.has(command.id)) seen.set(command.id, command);
      }
      assertEquals(page.next === undefined || page.next !== before, true);
      before = page.next;
    } while (before !== undefined);
    const counts = [...seen].map(([id, { put, deleted }]) => [id, put + deleted] as const);
    assertEquals(new Map(counts), expected);
  }));
});

Deno.test("the log has the client and description of each command, and groups writes without a command ID", async () => {
  const past = new Past();
  const command = past.run(alice, { "site/a": "1", "site/b": "2", "site/c": "3", "site/d": "4" });
  past.write("x", "1");
  past.write("y", undefined);
  const { commands, keptFrom } = await past.history.log({});
  const at = (second: number) => stampMillis(stampAt(begin + second * secondMs));
  assertEquals(keptFrom, begin);
  assertEquals(commands, [
    { id: "", from: at(5), until: at(6), put: 1, deleted: 1, names: ["x", "y"] },
    {
      id: command,
      by: alice,
      what: "sync site/",
      from: at(1),
      until: at(4),
      put: 4,
      deleted: 0,
      names: ["site/a", "site/b", "site/c"],
      folder: "site/",
    },
  ]);
});

Deno.test("a server that still gets older versions from others plans nothing, and says why", async () => {
  const past = new Past();
  const id = past.run(alice, { a: "1" });
  const error = "ask 10.0.0.1";
  const history = new History((read) => read(past.store), undefined, () => Promise.resolve({ error }));
  const refused: PlanAnswer = { type: "PLAN", status: 409, steps: [], error };
  assertEquals(await history.planUndo({ undo: id, after: "" }, alice), refused);
  assertEquals(await history.planRestore({ prefix: "", at: begin, after: "" }), refused);
});

Deno.test("a command that loses versions for room does not end the history of other files", async () => {
  const past = new Past({ quota: { bytesMax: 100_000 } });
  const files = (text: string) =>
    Object.fromEntries(Array.from({ length: 12 }, (_, n) => [`b/${n}`, `${n}`.padEnd(5000, `${text} `)]));
  past.run(bob, { notes: "1" });
  past.run(alice, files("1"));
  const { second } = past;
  const changed = past.run(bob, { notes: "2" });
  const large = past.run(alice, files("2"));
  const added = past.run(bob, { c: "1" });
  const { store, history } = past;
  assertEquals(store.versionsFrom > begin + second * secondMs, true);

  const [step] = await all((after) => history.planUndo({ undo: changed, after }, bob));
  assertEquals([step?.item, step?.to?.size], ["notes", 1]);
  assertEquals((await history.planUndo({ undo: added, after: "" }, bob)).steps[0]?.lost, undefined);
  const lost = (await all((after) => history.planUndo({ undo: large, after }, alice))).filter(({ lost }) => lost);
  assertEquals(lost.length > 0 && lost.length < 12, true);

  const at = begin + second * secondMs;
  const refused = await history.planRestore({ prefix: "", at, after: "" });
  assertEquals(refused.status, 410);
  const steps = await all((after) => history.planRestore({ prefix: "", at, after, partial: true }));
  assertEquals(steps.find(({ item }) => item === "notes")?.to?.size, 1);
  assertEquals(steps.filter(({ lost }) => lost).map(({ item }) => item), lost.map(({ item }) => item).sort());
});

Deno.test("a page of the log ends early among entries of dropped versions, and the next one goes on", async () => {
  const past = new Past();
  past.write("old.txt", "old");
  const { store } = past;
  const read = store.history.bind(store);
  let left = 150;
  store.history = (options) => left-- > 0 ? { records: [], next: `${stampLast} a` } : read(options);
  const first = await past.history.log({});
  assertEquals([first.commands, first.next], [[], stampLast]);
  const second = await past.history.log({ before: stampLast });
  assertEquals([second.commands.length, second.next], [1, undefined]);
});

for (const [span, aheadMs] of [["years", 1e11], ["two hours", 7_200_000]] as const) {
  Deno.test(`after a clock was ${span} ahead, a restore goes by the times of the commands`, async () => {
    const { store, history } = new Past();
    const now = Date.now();
    for (const [index, text] of ["old", "new"].entries()) {
      const write = inline("a", { stamp: now + aheadMs + index, body: new TextEncoder().encode(text) });
      const more = encodeMore({ command: commandId(now - (2 - index) * 60_000) });
      store.write([{ ...write, record: { ...write.record, more } }]);
    }
    const restore = (at: number) => all((after) => history.planRestore({ prefix: "a", at, after }));
    assertEquals(await restore(now), []);
    assertEquals((await restore(now - 90_000)).map(({ to }) => to && stampMillis(to.stamp)), [now + aheadMs]);
  });
}
