import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { system } from "../../../lib/runtime/system/system.ts";
import type { WatchFs } from "../../../lib/sync/folder/watches.ts";
import { FolderWatcher } from "../../../lib/sync/folder/folder_watcher.ts";
import { singleWatchesMax } from "../../../lib/sync/folder/watched_tree.ts";
import { replaceMethod } from "../../server/double.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { needsLinux } from "../../support/system.ts";

const onDisk = needs("read", "write");

/** How long an event may take on a very busy machine, in milliseconds. */
const deadlineMs = 60_000;

/** A temporary folder with a watcher, whose clock stands still. Folders named `ignored` take no part. */
class Watched implements Disposable {
  readonly root = Deno.realPathSync(Deno.makeTempDirSync());
  readonly notes: string[] = [];
  /** The paths that were passed to the system, each with `/**` if its watch is recursive. */
  readonly watches = new Set<string>();
  readonly watcher: FolderWatcher;
  now = 0;
  takesAll = false;
  /** How often the root was watched. */
  startCount = 0;
  /** The most paths that the system watches. */
  watchesMax = Infinity;
  readonly #reported = new Set<string>();
  #event = Promise.withResolvers<void>();

  constructor(folders: readonly string[]) {
    for (const name of folders) Deno.mkdirSync(this.path(name), { recursive: true });
    const watchFs: WatchFs = (given, options) => {
      const names = [given].flat().map((path) => path.slice(this.root.length + 1)).map((name) =>
        options?.recursive ? `${name}/**` : name
      );
      if (given === this.root) {
        this.startCount++;
        this.watches.clear();
      }
      if (this.watches.union(new Set(names)).size > this.watchesMax) {
        throw new Error("OS file watch limit reached.");
      }
      for (const name of names) this.watches.add(name);
      return Deno.watchFs(given, options);
    };
    this.watcher = new FolderWatcher(this.root, {
      watchFs,
      clock: { now: () => this.now },
      takesPart: (path) => this.takesAll || !path.endsWith("/ignored"),
      warn: (text) => this.notes.push(text),
      onEvent: ({ paths }) => {
        for (const path of paths) this.#reported.add(path);
        this.#event.resolve();
      },
    });
  }

  [Symbol.dispose](): void {
    this.watcher[Symbol.dispose]();
    Deno.removeSync(this.root, { recursive: true });
  }

  path(name: string): string {
    return `${this.root}/${name}`;
  }

  /** Lets the next scan begin, take some time, and find these names. Returns the pause before it. */
  async scan(names: readonly string[] = [], { tookMs = 0 } = {}): Promise<number> {
    const pauseMs = Math.max(this.watcher.nextScanMs, 0);
    this.now += pauseMs;
    await this.watcher.scanIfDue(() => {
      this.now += tookMs;
      return names.map((name) => this.path(name));
    });
    return pauseMs;
  }

  /** Waits for an event about a name, and until its folders are watched. */
  async event(name: string): Promise<void> {
    while (!this.#reported.has(this.path(name))) {
      const { promise, reject } = this.#event = Promise.withResolvers();
      const timer = setTimeout(() => reject(new Error(`No event for ${name}`)), deadlineMs);
      await promise.finally(() => clearTimeout(timer));
    }
    await this.watcher.watch();
  }

  /** Saves a file, and waits for its event. */
  async save(name: string): Promise<void> {
    this.#reported.clear();
    Deno.writeTextFileSync(this.path(name), "new");
    await this.event(name);
    this.#reported.clear();
  }
}

const onLinux = onDisk.ignore ? onDisk : needsLinux("inotify");

Deno.test("a watch that may stop is replaced after events, and only then", onLinux, async () => {
  using _ = replaceMethod(system, "watcher", (rules) => ({ ...rules, mayStop: true }));
  using folder = new Watched([]);
  await folder.scan();
  assertEquals([await folder.scan(), folder.startCount], [15_000, 1]);
  folder.now += 5000;
  await folder.save("a.txt");
  assertEquals([await folder.scan(["a.txt"]), folder.startCount], [3000, 2]);
  await folder.save("b.txt");
});

Deno.test("a file that was opened without a name is complete when it is closed", onLinux, async () => {
  using folder = new Watched([]);
  await folder.scan();
  using _linked = Deno.createSync(folder.path("linked"));
  using _open = Deno.createSync(folder.path("open"));
  const areWritten = () => ["linked", "open"].map((name) => folder.watcher.activity.isWriting(folder.path(name)));
  await eventually(() => areWritten().every(Boolean));
  // Deno cannot use O_TMPFILE. This causes the same event.
  const unnamed = folder.path(`#${Deno.statSync(folder.path("linked")).ino}`);
  Deno.symlinkSync("linked", unnamed);
  Deno.removeSync(unnamed);
  await folder.save("last");
  assertEquals(areWritten(), [false, true]);
});

const manyFolders = Array.from({ length: singleWatchesMax }, (_, index) => `many/${index}`);

for (const [size, more] of [["small", []], ["large", manyFolders]] as const) {
  Deno.test(`a ${size} tree reports saves beside links and ignored folders`, onLinux, async () => {
    using folder = new Watched(["2025/may", "2026/may", "code/ignored/deep", ...more]);
    // The harm of a link depends on the order in which the disk lists names.
    for (const [link, year] of [["current", "2026"], ["0", "2025"], ["code/up", ".."]] as const) {
      Deno.symlinkSync(year, folder.path(link));
    }
    await folder.scan();
    const years = size === "large" ? ["2025/**", "2026/**", "many/**"] : ["2025", "2025/may", "2026", "2026/may"];
    assertEquals(folder.watches, new Set(["", "code", ...years]));
    for (const name of ["2025/a", "2026/a", "2026/may/a", "code/a", "a"]) await folder.save(name);
  });

  Deno.test(`a ${size} tree follows new, renamed and replaced folders`, onLinux, async () => {
    using folder = new Watched(more);
    Deno.symlinkSync(".", folder.path("link"));
    await folder.scan();
    Deno.mkdirSync(folder.path("a/b/c"), { recursive: true });
    await folder.event("a");
    await folder.save("a/b/c/first");
    Deno.renameSync(folder.path("a"), folder.path("z"));
    await folder.event("z");
    await folder.save("z/b/c/renamed");
    Deno.removeSync(folder.path("z"), { recursive: true });
    Deno.mkdirSync(folder.path("z/b/c"), { recursive: true });
    // Events keep their order.
    await folder.save("done");
    await folder.save("z/b/c/replaced");
    assertEquals(folder.startCount, 1);
  });
}

Deno.test("a link that is moved into a plain part of a large tree does no harm", onLinux, async () => {
  using folder = new Watched(["ignored/moved", "year/may", ...manyFolders]);
  Deno.symlinkSync(folder.path("year"), folder.path("ignored/moved/link"));
  await folder.scan();
  Deno.renameSync(folder.path("ignored/moved"), folder.path("many/moved"));
  await folder.event("many/moved");
  assertEquals([await folder.scan(), folder.startCount], [0, 2]);
  await folder.save("year/may/a");
});

Deno.test("a large tree with few top folders has no watch that enters an ignored one", onLinux, async () => {
  using folder = new Watched(["ignored/a", ...manyFolders]);
  await folder.scan();
  Deno.mkdirSync(folder.path("new"));
  await folder.event("new");
  await folder.save("new/a");
  assertEquals(folder.watches, new Set(["", "many/**", "new/**"]));
});

Deno.test("a large tree with many top folders has one watch if its ignored folders are small", onLinux, async () => {
  const tops = Array.from({ length: 70 }, (_, index) => `top ${index}`);
  using folder = new Watched(["ignored/a", ...tops, ...manyFolders]);
  await folder.scan();
  assertEquals(folder.watches, new Set(["/**"]));
  for (const name of manyFolders) {
    Deno.mkdirSync(folder.path(`ignored/${name}`), { recursive: true });
  }
  folder.watcher.noteNewRules();
  await folder.scan();
  assertEquals(folder.watches, new Set(["", "many/**", ...tops.map((name) => `${name}/**`)]));
});

Deno.test("a folder is watched whose event was lost in an overflow", onDisk, async () => {
  using folder = new Watched([]);
  await folder.scan();
  // Deno's queue has 1,024 events, and this loop keeps its reader waiting.
  for (let index = 0; index < 5000; index++) {
    Deno.writeTextFileSync(folder.path(`${index % 2}`), "a", { append: true });
  }
  Deno.mkdirSync(folder.path("new"));
  await eventually(() => folder.watcher.nextScanMs <= 0);
  await folder.scan();
  await folder.save("new/a");
});

Deno.test("a scan takes a 700th of the time, within limits", onDisk, async () => {
  using folder = new Watched([]);
  const pauses = [];
  for (const tookMs of [1, 2000, 100_000, 0]) pauses.push(await folder.scan([], { tookMs }));
  assertEquals(pauses, [0, 15_000, 1_400_000, 3_600_000]);
});

Deno.test("a change without an event renews the watches, and makes scans frequent", onDisk, async () => {
  using folder = new Watched(["a"]);
  await folder.scan(["left out for its content"]);
  await folder.save("a/reported");
  await folder.scan(["left out for its content", "a/reported"]);
  assertEquals([await folder.scan(["a/missed"]), folder.startCount], [15_000, 1]);
  assertEquals([await folder.scan(), folder.startCount], [0, 2]);
  assertEquals(await folder.scan(), 3000);
  await folder.save("a/watched again");
  folder.now += 600_000;
  await folder.scan();
  assertEquals(await folder.scan(), 15_000);
});

Deno.test("a burst of events, which may overflow a queue, brings the next scan forward", onDisk, async () => {
  using folder = new Watched([]);
  await folder.scan();
  for (let index = 0; index < 35; index++) {
    for (let file = 0; file < 30; file++) Deno.writeTextFileSync(folder.path(`${file}`), "");
    await folder.save(`round ${index}`);
  }
  assert(await folder.scan() <= 3000);
});

Deno.test("at the limit of watches, scans are frequent, and the user is told once", onLinux, async () => {
  using folder = new Watched(["a", "b", "c", "d"]);
  folder.watchesMax = 3;
  assertEquals([await folder.scan(), await folder.scan()], [0, 3000]);
  assertEquals(folder.notes.length, 1);
  assertStringIncludes(folder.notes.join(), "3 seconds; to change this, raise fs.inotify.max_user_w");
  assertEquals(folder.watches.size, 3);
  for (const name of folder.watches) await folder.save(name === "" ? "file" : `${name}/file`);
});

Deno.test("a folder that begins to take part is watched", onLinux, async () => {
  using folder = new Watched(["ignored"]);
  await folder.scan();
  folder.takesAll = true;
  folder.watcher.include(folder.path("ignored"));
  await folder.event("ignored");
  await folder.save("ignored/a");
});
