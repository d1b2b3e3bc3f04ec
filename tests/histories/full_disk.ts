/**
 * Lets every other step that stores no new content meet disks that are more than 95 % full. A write would take the room
 * of deleted files there. These steps must succeed as usual, and drop nothing (`kept_contents.ts`).
 */
import { inlineBytesMax } from "../../lib/ring/file_record.ts";
import { SmallDisk } from "../storage/small_disk.ts";
import { passTime } from "./clock.ts";
import type { Step } from "./script.ts";
import type { Plan, Scene } from "./steps/step.ts";

const disk = { freeBytes: 1_000_000, bytesInAll: 24_000_000, isReported: true };

/** The steps that set the room of a disk themselves, or have a second writer. */
const otherSteps = ["squeeze", "overfill", "race"];

/** Returns the plan of a step, on full disks if it is chosen for that. */
export function onFullDisks(plan: Plan, { step, scene }: { readonly step: Step; readonly scene: Scene }): Plan {
  const { ring, view, actor } = scene;
  const { writes = [] } = plan;
  const isStored = (content: string) => view.stored.some((one) => one.content === content);
  const storesNothing = writes.length > 0 && writes.every(({ content }) => content === undefined || isStored(content));
  if (!storesNothing || step.id % 2 === 0 || otherSteps.includes(step.do)) return plan;
  // The large loser of a conflict is at first only at one server. If it comes back, it is a new content to the others.
  const largeVersions = ring.live.map(({ store }) =>
    store.versions({ limit: 1000 })
      .filter(({ name, size }) => size > inlineBytesMax && writes.some((write) => write.name === name))
      .map(({ sha256 }) => sha256).sort().join()
  );
  if (new Set(largeVersions).size > 1) return plan;
  return {
    ...plan,
    async run() {
      actor.say("# other programs fill 96 % of each disk during the next command");
      const disks = new DisposableStack();
      for (const { directory } of ring.live) disks.use(new SmallDisk(directory, disk));
      const result = await Promise.try(() => plan.run()).finally(() => disks.dispose());
      // A store uses its last measure of the disk for a second.
      await passTime(1000);
      return result;
    },
  };
}
