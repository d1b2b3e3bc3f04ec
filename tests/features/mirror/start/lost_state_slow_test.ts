/** A mirror goes on when its state is restored or deleted while it runs. */
import { assert, assertEquals } from "@std/assert";
import { cpSync } from "node:fs";
import { testWithoutSite } from "../../../cli/owner.ts";

testWithoutSite("a backup that is restored while the mirror runs takes nothing back", async (owner) => {
  const copy = (from: string, to: string) =>
    cpSync(owner.path(from), owner.path(to), { recursive: true, preserveTimestamps: true });
  owner.save({ "a/plan.txt": "old", "a/deleted.txt": "old", "a/same.txt": "same" });
  owner.save({ "a/purged.txt": "password" });
  await using mirror = await owner.mirror("~/a --to /");
  copy("a", "backup");
  await owner.send({ method: "DELETE", target: "/deleted.txt" });
  await owner.run("purge purged.txt");
  owner.save({ "a/plan.txt": "newer", "a/added.txt": "new" });
  for (const text of [/deleted deleted/, /deleted purged/, /put plan.txt 5 B/, /put added/]) {
    await mirror.says(text);
  }
  owner.save({ "a/added.txt": undefined });
  copy("backup", "a");
  await mirror.says(/was restored or deleted[^]*purged\.txt is not uploaded, as it was purged/);
  owner.save({ "a/purged.txt": undefined });
  await mirror.says(/is not uploaded[^]*equal with the ring/);
  assertEquals(await owner.names(), ["added.txt", "plan.txt", "same.txt"]);
  const files = [...Deno.readDirSync(owner.path("a"))].map(({ name }) => name).sort();
  assertEquals(files, [".ring", "added.txt", "deleted.txt", "plan.txt", "same.txt"]);
  assertEquals(Deno.readTextFileSync(owner.path("a/plan.txt")), "newer");
  assert(!/Conflict/.test(mirror.output), mirror.output);
});

testWithoutSite("a private mirror stays private if its state is deleted while it runs", async (owner) => {
  owner.save({ "docs/a.txt": "a" });
  {
    await using mirror = await owner.mirror("~/docs --private");
    assertEquals(Deno.readTextFileSync(owner.path("docs/.ring/.gitignore")), "*\n");
    owner.save({ "docs/.ring": undefined, "docs/b.txt": "b" });
    await mirror.says(/put b.txt/);
  }
  owner.save({ "docs/c.txt": "c" });
  await owner.mirrorOnce("~/docs");
  await owner.assertFiles({ private: ["docs/a.txt", "docs/b.txt", "docs/c.txt"] });
});
