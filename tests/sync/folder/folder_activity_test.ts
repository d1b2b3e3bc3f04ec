import { assertEquals } from "@std/assert";
import { FolderActivity } from "../../../lib/sync/folder/folder_activity.ts";
import { needsLinux } from "../../support/system.ts";

/**
 * The events that Linux sends while a program writes a video for two minutes, with pauses of 30 s, and sets its date.
 */
const slowFilm = [
  { at: 0, kind: "create" },
  { at: 1, kind: "modify" },
  { at: 30_000, kind: "modify" },
  { at: 60_000, kind: "modify" },
  { at: 90_000, kind: "modify" },
  { at: 120_000, kind: "access" },
  { at: 120_001, kind: "modify" },
] as const;

/** Sends events to a folder with one file. Returns when the folder has changed, in milliseconds. */
function changesOf(
  activity: FolderActivity,
  events: readonly { readonly at: number; readonly kind: Deno.FsEvent["kind"] }[],
): number[] {
  const paths = ["/site/film.mp4"];
  return events.filter(({ at, kind }) => {
    const isOver = activity.handleTime(at);
    return activity.handleEvent({ kind, paths }, at) || isOver;
  }).map(({ at }) => at);
}

const onLinux = needsLinux("inotify");

Deno.test({
  name: "a file that is written slowly changes its folder once, when it is complete",
  ...onLinux,
  fn() {
    const activity = new FolderActivity(() => true);
    assertEquals(changesOf(activity, slowFilm.slice(0, 5)), []);
    assertEquals(activity.isWriting("/site/film.mp4"), true);
    assertEquals(activity.isWriting("/site/other"), false);
    assertEquals(changesOf(activity, slowFilm.slice(5)), [120_000, 120_001]);
    assertEquals(activity.isWriting("/site/film.mp4"), false);
  },
});

Deno.test("a file whose program is silent for a minute is taken for complete", () => {
  const activity = new FolderActivity(() => true);
  changesOf(activity, [{ at: 0, kind: "create" }]);
  assertEquals(activity.handleTime(500), false);
  assertEquals(activity.handleTime(60_001), true);
  assertEquals(activity.isWriting("/site/film.mp4"), false);
});

Deno.test("links, new names, permissions and deletions change a folder at once", () => {
  const activity = new FolderActivity(() => false);
  const kinds = ["create", "modify", "rename", "remove"] as const;
  assertEquals(changesOf(activity, kinds.map((kind, at) => ({ at, kind }))), [0, 1, 2, 3]);
});

Deno.test("after lost events, no file is taken for incomplete", () => {
  const activity = new FolderActivity(() => true);
  changesOf(activity, [{ at: 0, kind: "create" }]);
  assertEquals(activity.handleEvent({ kind: "other", paths: [], flag: "rescan" }, 1), true);
  assertEquals(activity.isWriting("/site/film.mp4"), false);
});
