/** The flags of `ring lab`. */
import { type FlagTable, helpFlag } from "./parse_flags.ts";

/** The port of the lab, unless it is taken. */
export const portDefault = 8040;

/** The flags of `ring lab`, and its help. */
export const labFlags: FlagTable = {
  command: "ring lab",
  introduction: `\
ring lab: break and repair a simulated ring in your browser

Usage
  ring lab                        prints an address to open in a browser; Ctrl-C stops it
  ring lab --lessons week3.txt    the same, with lessons of your own
  ring lab --out www/lab/         writes the lab into a folder, for any web host

Ten short lessons show how the ring recovers when you crash servers and cut connections.
The lab runs the same code as real servers, in simulated time. Every server also has it,
at /_ring/lab/.
`,
  groups: [{
    title: "Flags, with defaults in brackets",
    flags: [
      { name: "port", short: "p", value: "PORT", help: `use this port (${portDefault}, or any free one)` },
      { name: "lessons", value: "FILE", existing: true, help: "add the lessons in this file (docs/teaching.md)" },
      { name: "out", value: "FOLDER", excludes: ["port"], help: "write the lab into this folder, and exit" },
      helpFlag,
    ],
  }],
};
