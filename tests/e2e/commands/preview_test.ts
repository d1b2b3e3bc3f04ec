/** `ring sync --preview` and `ring publish`. */
import { assertEquals, assertMatch } from "@std/assert";
import { dirname } from "node:path";
import { getText, listNames, putText } from "../direct_client.ts";
import type { Machine, ServerProcess } from "../ring_process.ts";
import { shareRing } from "../test_on_machine.ts";

const testOnRing = shareRing(2);

async function save(machine: Machine, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    const path = machine.path(`site/${name}`);
    await Deno.mkdir(dirname(path), { recursive: true });
    await Deno.writeTextFile(path, text);
  }
}

/** Makes a preview of `site` with `--json`, as a CI does. */
async function preview(
  server: ServerProcess,
  ...flags: readonly string[]
): Promise<{ preview: string; id: string; deleted: readonly string[] }> {
  const { code, stdout, stderr } = await server.runClient([...["--sync", "site", "--preview", "--json", ...flags]]);
  assertEquals(code, 0, stderr);
  return JSON.parse(stdout);
}

testOnRing(
  "a preview has its own address, and ring publish makes it live, which can be undone",
  async ({ machine, first, second }) => {
    await putText(first, "docs/old.html", "old");
    await putText(first, "other", "stays");
    await save(machine, { "index.html": "new" });
    const made = await first.runClient(["--sync", "site", "--preview", "--to", "docs/"]);
    assertMatch(
      made.stdout,
      /^site: 1 to put, 1 to delete, 0 unchanged\nto make this live, within a week: ring publish [0-9a-f]{12}\nhttp:\S+\/_ring\/preview\/[0-9a-f]{64}\/docs\/\n$/,
    );
    const { preview: url, id, deleted } = await preview(first, "--to", "docs/");
    assertEquals(deleted, ["docs/old.html"]);
    const opened = await fetch(url, { redirect: "manual" });
    await opened.body?.cancel();
    assertEquals(new URL(opened.headers.get("location") ?? "", url).pathname, "/docs/");
    const cookie = (opened.headers.get("set-cookie") ?? "").replace(/;.*/, "");
    const shown = await fetch(new URL("/docs/", url), { headers: { "Cookie": cookie } });
    assertEquals(await shown.text(), "new");
    assertEquals((await listNames(first)).join(" "), "docs/old.html other");
    // This deletes all old files of the folder. No question is asked, because it can be undone.
    const published = await second.runClient(["--publish", id]);
    assertEquals(published.code, 0, published.stderr);
    assertMatch(
      published.stdout,
      /^put docs\/index.html\ndeleted docs\/old.html\n\w{12}: 1 put, 1 deleted, 2 copies\nto undo this: ring undo \w{10}\nhttp\S+\/docs\/\n$/,
    );
    assertEquals((await listNames(first)).join(" "), "docs/index.html other");
    assertMatch(
      (await first.runClient(["--log"])).stdout,
      new RegExp(`^\\w{10}  .* publish ${id}: 1 put, 1 deleted\n`),
    );
    await second.runClient(["--undo"]);
    assertEquals((await listNames(first)).join(" "), "docs/old.html other");
  },
);

testOnRing(
  "ring publish changes nothing if somebody has changed a file since the preview",
  async ({ machine, first, second }) => {
    await putText(first, "a", "1");
    await save(machine, { a: "2", b: "2" });
    const { id } = await preview(first);
    await putText(second, "a", "3");
    const { code, stderr } = await first.runClient(["--publish", id]);
    assertEquals(code, 1);
    assertMatch(stderr, /^ring: Nothing was changed, .* since the preview was made: "a"\. Make the /);
    assertEquals([await getText(first, "a"), (await listNames(first)).length], ["3", 1]);
  },
);

testOnRing(
  "an empty folder can be previewed without a question, but published only with --yes",
  async ({ machine, first }) => {
    await putText(first, "a", "1");
    await Deno.mkdir(machine.path("site"));
    const { id } = await preview(first);
    const refused = await first.runClient(["--publish", id]);
    assertEquals(refused.code, 1);
    assertMatch(refused.stderr, /^ring: Nothing was published, as this would delete 1 of 1 file .*--yes/);
    assertEquals((await first.runClient(["--publish", id, "--yes"])).code, 0);
    assertEquals(await listNames(first), []);
    // A preview is also made if nothing differs.
    const same = await preview(first);
    assertEquals((await first.runClient(["--publish", same.id])).code, 0);
  },
);
