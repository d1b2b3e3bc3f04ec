/**
 * Shortcuts: patches with which players skip work that takes much time, and that no rule looks at. Other tests cover
 * that work. `plant.ts` applies them.
 */
import type { Mutant } from "../simulator/mutants/mutant.ts";

/** All shortcuts. */
export const shortcuts: readonly Mutant[] = [
  {
    name:
      "connections to the ring's port prove the secret without TLS, as those of older releases do",
    file: "lib/protocol/wire/opening.ts",
    find: "credentials === undefined && party === undefined",
    replace: "credentials === undefined && party?.invitation === undefined",
  },
  {
    name: "the reserve for a full disk is small",
    file: "lib/storage/disk_space.ts",
    find: "reserveBytes = 8 * 1024 * 1024",
    replace: "reserveBytes = 4096",
    also: [{ find: "randomBytesMax = 512 * 1024", replace: "randomBytesMax = 4096" }],
  },
];
