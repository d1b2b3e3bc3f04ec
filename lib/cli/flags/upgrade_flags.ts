/** The flags of `ring upgrade`. */
import { type FlagTable, helpFlag, jsonFlag, quietFlag } from "./parse_flags.ts";

/** The flags of `ring upgrade`, and its help. */
export const upgradeFlags: FlagTable = {
  command: "ring upgrade",
  stem: { name: "upgrade", value: "FILE", optional: true, help: "replace the program of a server" },
  introduction: `\
ring upgrade: install a new version of ring on a server

Usage
  sudo ring upgrade ./ring-new     if the server is a service (see ring service)
  ./ring-new upgrade --check       only test whether ./ring-new can read the server's data

First, the new program has to open a copy of the data. Then it replaces the old program,
and the service is restarted. If the new server does not respond, the old program and its
data are restored.
`,
  groups: [{
    title: "Flags, with defaults in brackets",
    flags: [
      { name: "service", value: "NAME", help: "the name of the systemd service (ring)" },
      { name: "data", value: "DIR", help: "the folder with the server's data (that of the service)" },
      {
        name: "check",
        help: "change nothing: only test whether this program can read the data",
        excludes: ["service"],
      },
      {
        name: "expand",
        help: "store older versions whole, for an older program; stop the server first",
        excludes: ["check"],
      },
      jsonFlag,
      quietFlag,
      helpFlag,
    ],
  }],
};
