import { assertEquals, assertThrows } from "@std/assert";
import { systemClock } from "../../../lib/runtime/clock.ts";
import type { WatchFs } from "../../../lib/sync/folder/watches.ts";
import { WatchedFolder } from "../../../lib/sync/folder/watched_folder.ts";
import { needs } from "../../support/permission.ts";

const onDisk = needs("read", "write");

/** The watches of a network share: they report nothing. */
const silentWatchFs: WatchFs = () => {
  const { promise, resolve: close } = Promise.withResolvers<void>();
  const next = () => promise.then(() => ({ done: true, value: undefined } as const));
  return { close, [Symbol.dispose]: close, [Symbol.asyncIterator]: () => ({ next }) };
};

Deno.test("a synced folder finds changes without events, unless they are ignored", onDisk, async () => {
  using stack = new DisposableStack();
  const root = stack.adopt(Deno.makeTempDirSync(), (path) => {
    Deno.removeSync(path, { recursive: true });
  });
  for (const name of ["css", "drafts"]) Deno.mkdirSync(`${root}/${name}`);
  Deno.writeTextFileSync(`${root}/.ringignore`, "drafts/\n");
  let now = 0;
  let slept = Promise.withResolvers<void>();
  let wake = () => {};
  const clock = {
    ...systemClock,
    now: () => now,
    date: () => now,
    sleep: () => new Promise<void>((resolve) => (wake = resolve, slept.resolve())),
  };
  const options = { scope: "site", warn: () => {}, clock, watchFs: silentWatchFs } as const;
  using folder = await WatchedFolder.watch(root, options);
  const isNoticed = async (change: () => void) => {
    change();
    now += 15_000;
    slept = Promise.withResolvers();
    wake();
    await slept.promise;
    return folder.changedAt === now;
  };
  assertEquals(await isNoticed(() => Deno.writeTextFileSync(`${root}/css/a.css`, "a")), true);
  assertEquals(await isNoticed(() => {}), false);
  assertEquals(await isNoticed(() => Deno.writeTextFileSync(`${root}/drafts/a`, "a")), false);
  assertEquals(await isNoticed(() => Deno.writeTextFileSync(`${root}/css/a.css`, "ab")), true);
  assertEquals(await isNoticed(() => Deno.removeSync(`${root}/css/a.css`)), true);
});

Deno.test("a watched folder is not synced while its .ringignore is gone", onDisk, async () => {
  using stack = new DisposableStack();
  const root = stack.adopt(Deno.makeTempDirSync(), (path) => {
    Deno.removeSync(path, { recursive: true });
  });
  using folder = await WatchedFolder.watch(root, { scope: "site", warn: () => {}, watchFs: silentWatchFs });
  folder.assertKeepsRules();
  Deno.writeTextFileSync(`${root}/.ringignore`, "drafts/\n");
  folder.assertKeepsRules();
  Deno.removeSync(`${root}/.ringignore`);
  assertThrows(() => folder.assertKeepsRules(), Error, "is gone");
  Deno.writeTextFileSync(`${root}/.ringignore`, "");
  folder.assertKeepsRules();
});
