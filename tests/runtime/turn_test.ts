import { assert } from "@std/assert";
import { searchVisible, visibleFiles } from "../../lib/files/access/visible_files.ts";
import { History } from "../../lib/files/history/history.ts";
import { nextTurn } from "../../lib/runtime/turn.ts";
import { countCalls, longestTurn } from "../support/longest_turn.ts";
import { needs } from "../support/permission.ts";
import { FakeBackend } from "../web/fake_backend.ts";
import { openSite } from "../web/open_site.ts";

Deno.test({
  name: "a connection is accepted in the middle of a long task",
  ...needs("net"),
  fn: async () => {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    let isAccepted = false;
    const accepting = listener.accept().then((connection) => {
      isAccepted = true;
      connection.close();
    });
    using _ = await Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port });
    let turns = 0;
    for (; !isAccepted && turns < 50; turns++) {
      for (const end = performance.now() + 5; performance.now() < end;);
      await nextTurn();
    }
    await accepting;
    assert(turns < 10, `it took ${turns} turns`);
  },
});

/** How many files the tasks below have, and how many of them may be handled before other work has its turn. */
const [files, stepsMax] = [250, 50];

const names = Array.from({ length: files }, (_, i) => `folder/${i}`);

/** Tasks that call `step` for each file. */
const tasks: Readonly<Record<string, (backend: FakeBackend, step: () => void) => Promise<unknown>>> = {
  "a list for a client that may not read every file": (backend, step) =>
    visibleFiles(backend, () => (step(), true)).list({ limit: 2 * files }),
  "a search among the files that everybody may read": (backend, step) => {
    backend.search = () => ({ files: names.flatMap((name) => backend.store.look(name) ?? []) });
    const options = { text: "folder", prefix: "folder/", after: "" };
    return searchVisible(backend, options, () => (step(), true));
  },
  "the plan of a restore": (backend, step) => {
    const history = new History((read) => read(backend.store), undefined, undefined, backend);
    countCalls(backend.store, "versions", step);
    const at = backend.store.versionsFrom;
    return history.planRestore({ prefix: "", at, after: "" });
  },
};

for (const [what, run] of Object.entries(tasks)) {
  Deno.test(`${what} lets other work have its turn`, async () => {
    const backend = new FakeBackend();
    for (const name of names) backend.put(name, "text");
    const longest = await longestTurn((step) => run(backend, step));
    assert(longest > 0 && longest < stepsMax, `${longest} files were handled in one turn`);
  });
}

Deno.test({
  name: "a PROPFIND of a large folder lets other work have its turn",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, Object.fromEntries(names.map((name) => [name, "text"])));
    const longest = await longestTurn((step) => {
      countCalls(site.backend, "look", step);
      return site.ask({ method: "PROPFIND", target: "/folder/", headers: { Depth: "1" } });
    });
    assert(longest > 0 && longest < 2 * stepsMax, `${longest} files were handled in one turn`);
  },
});

Deno.test({
  name: "a restore of many files from the page lets other work have its turn",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, Object.fromEntries(names.map((name) => [name, "text"])));
    const at = new Date(site.backend.store.versionsFrom).toISOString();
    const longest = await longestTurn(async (step) => {
      countCalls(site.backend, "look", step);
      const target = `/_ring/restore?at=${at}&dry-run`;
      const { status, text } = await site.ask({ method: "POST", target });
      // The first file was put at that time.
      assert(status === 200 && text.includes(`"deleted":${files - 1}`), text);
    });
    assert(longest > 0 && longest < 2 * stepsMax, `${longest} files were handled in one turn`);
  },
});
