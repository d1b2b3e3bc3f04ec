/** A mirror tells the ring how it is doing. */
import { assertEquals, assertMatch } from "@std/assert";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { eventually } from "../../../support/eventually.ts";

function untilStatus(owner: Owner, text: RegExp): Promise<string> {
  return eventually(async () => {
    const { output } = await owner.run("status");
    return text.test(output) && output;
  }, { what: `${text}` });
}

function filesIn(folder: string): Record<string, string> {
  return Object.fromEntries(Array.from({ length: 10 }, (_, index) => [`${folder}/${index}`, `${folder}${index}`]));
}

testWithoutSite("ring status shows a mirror, its conflicts and its large deletions", async (owner) => {
  owner.save({ "docs/plan.txt": "old", ...filesIn("docs/deleted"), ...filesIn("docs/moved") });
  // A mirror waits longer if most files are gone.
  owner.save({ ...filesIn("docs/a"), ...filesIn("docs/b") });
  {
    await using _ = await owner.mirror("~/docs --private");
    await untilStatus(owner, /\/docs of docs\/: up to date$/m);
  }
  await untilStatus(owner, /\/docs of docs\/: last seen/);
  await owner.send({ method: "PUT", target: "/docs/plan.txt", body: "theirs" });
  owner.save({ "docs/plan.txt": "mine", "docs/deleted": undefined });
  Deno.renameSync(owner.path("docs/moved"), owner.path("docs/renamed"));
  await using mirror = await owner.mirror("~/docs");
  await untilStatus(owner, /deleted 10 files/);
  const output = await untilStatus(owner, /up to date/);
  assertMatch(output, /found 1 conflict .*: docs\/plan.txt/);
  assertEquals(output.match(/^mirror /gm)?.length, 1);
  const [undo = "none"] = /ring undo \w+/.exec(output) ?? [];
  assertMatch(mirror.output, new RegExp(`deleted in the ring; to undo this: ${undo}`));
  await mirror.interrupt();
  await owner.run(undo.slice("ring ".length));
  await untilStatus(owner, /^(?![^]*deleted 10 files)[^]*found 1 conflict/);
});
