/** The guarantees of a ring, in short, and the simulator's checks for each. */

export interface Promised {
  readonly text: string;
  /** The names of the checks that fail if it is broken. */
  readonly checks: readonly string[];
}

/** All promises; `docs/guarantees.md` says when each of them holds. */
export const promises: readonly Promised[] = [
  { text: "A confirmed write is on every live disk", checks: ["durable", "regress"] },
  { text: "Every server returns the confirmed version, or a newer one", checks: ["reads", "heard", "replaced"] },
  {
    text: "Every request gets one answer in time",
    checks: ["answers", "service", "serving", "waits", "needless", "unreached"],
  },
  { text: "No write is refused without a reason", checks: ["refusals"] },
  { text: "Deleted files stay deleted", checks: ["deleted"] },
  { text: "Replaced and deleted files stay as older versions until they are purged", checks: ["versions", "purged"] },
  { text: "All servers know within seconds who is alive", checks: ["deadlines", "lists", "leaving", "suspicion"] },
  { text: "A server that returns gets its place back", checks: ["members", "incarnations", "places", "returns"] },
  { text: "After all faults all servers have the same files", checks: ["files", "pulls", "digests"] },
  { text: "No message circulates forever", checks: ["circles", "quiet", "bounded", "bytes"] },
  { text: "Of two clients that replace the same version, one succeeds", checks: ["conditions", "locks"] },
  { text: "Files that change together change at one moment", checks: ["whole", "partial"] },
  { text: "All servers apply writes in the same order", checks: ["order", "stamps"] },
  { text: "The servers follow their own rules", checks: ["sealed", "throws"] },
];

/** The promise that a check belongs to. */
export function promiseOf(check: string): Promised | undefined {
  return promises.find(({ checks }) => checks.includes(check));
}
