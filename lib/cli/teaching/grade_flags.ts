/** The flags of `ring grade`. */
import { helpFlag } from "../connection/common_flags.ts";
import type { FlagGroup } from "../flags/parse_flags.ts";

/** The values of flags that are not given. */
export const gradeDefaults = {
  seed: "ring",
  runs: 10,
  memoryBytes: 1024 ** 3,
  /** The time of a program grows with the number of runs. */
  msPerRun: 30_000,
} as const;

/** The file in the current folder that shows a run. */
export const labFile = "ring-lab.html";

/** The flags of `ring grade`. */
export const gradeGroups: readonly FlagGroup[] = [
  {
    title: "For students, with defaults in brackets",
    flags: [
      {
        name: "template",
        synonyms: ["init", "new"],
        value: "LANGUAGE",
        help: "write a first program: python, javascript, java or go",
        excludes: ["tasks"],
      },
      { name: "tasks", synonyms: ["list"], help: "describe the ten tasks" },
      { name: "task", synonyms: ["only"], value: "LIST", help: "run only these tasks: 3 or 1-6,9" },
      { name: "all", help: "continue after a broken task" },
      { name: "runs", value: "N", help: `run each task this often (${gradeDefaults.runs})` },
      helpFlag,
    ],
  },
  {
    title: "For teachers",
    flags: [
      { name: "seed", value: "WORD", help: "use other random runs than those that students know" },
      { name: "line", help: "print the table even for one program", excludes: ["json"] },
      { name: "json", help: "print a line of JSON for each program, with its story and link" },
      {
        name: "time",
        value: "TIME",
        help: `stop a program after this time (${gradeDefaults.msPerRun / 1000}s times --runs)`,
      },
      { name: "memory", value: "SIZE", help: "stop a program if one server uses more (1GiB)" },
      { name: "jobs", value: "N", help: "grade this many programs at once (2 × cores + 1, at most 8)" },
      { name: "lab", value: "URL", help: `link to the lab at this address, instead of writing ${labFile}` },
    ],
  },
];
