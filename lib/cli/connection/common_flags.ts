/** The flags that several commands have: those that reach a ring, those that choose the output, and some others. */
import { rateMin } from "../../client/rate_limit.ts";
import { optional } from "../../protocol/field.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import { portDefault } from "../../ring/address.ts";
import { clientSecret, clientSecretFlag, readEnvironment, type TlsFiles, tlsFiles } from "./credential_files.ts";
import { ipDefaults } from "./server_folder.ts";
import { remotePorts } from "../flags/flag_value.ts";
import type { Flag, FlagGroup, GivenFlags } from "../flags/parse_flags.ts";
import { type Variables, withVariables } from "../flags/variables.ts";

const timeoutMsDefault = 10_000;

/** How to reach the ring, and what to print. */
export interface CommonSettings {
  readonly ip?: string;
  readonly port?: number;
  readonly timeoutMs: number;
  /** The most bytes per second in each direction. */
  readonly rateMax?: number;
  /** The file with the ring's secret. */
  readonly secretFile?: string;
  /** The ring's secret, if it is in the environment. */
  readonly secret?: Secret;
  /** The files for TLS; absent without TLS. */
  readonly tls?: TlsFiles;
  readonly json: boolean;
  readonly verbose: boolean;
  /** Present with a second `--verbose`. */
  readonly logsAll?: true;
  /** Whether to print errors only. */
  readonly quiet: boolean;
}

/** The switch that every command has. */
export const helpFlag: Flag = { name: "help", short: "h", help: "show this help" };

/** The switch of every command that changes files. */
export const dryRunFlag: Flag = { name: "dry-run", synonyms: ["n"], help: "only print what would be done" };

/** The switch for scripts. Every command has it. */
export const jsonFlag: Flag = { name: "json", help: "print the result, or the error, as one JSON object on stdout" };

/** The switch for jobs that only report failures. Every command has it. */
export const quietFlag: Flag = { name: "quiet", short: "q", help: "print errors only" };

/** The start of the program also reads this flag, and sets the permissions by it (`lib/cli/start/reach.ts`). */
export const publicFlag: Flag = { name: "public", help: "allow public IP addresses, not only private networks" };

/** The switch of commands that ask before they destroy something. */
export const yesFlag: Flag = { name: "yes", synonyms: ["force"], help: "do not ask for confirmation" };

/** The same switch for the commands that take `-y`. */
export const shortYesFlag: Flag = { name: "yes", short: "y", help: yesFlag.help };

/** The flag of `ring get` and `ring restore` for older versions. */
export const atFlag: Flag = {
  name: "at",
  synonyms: ["time", "date", "when", "since"],
  value: "TIME",
  help: 'the time: "10 minutes ago", 14:30, "yesterday 14:30", monday, 2026-12-19, or the ' +
    "ID of a command, for the time before it; a day alone means its beginning",
};

/** The flags of `ring put` and `ring sync`. */
export const uploadFlags: readonly Flag[] = [
  { name: "all", help: "also upload files that are normally excluded, such as .env" },
  { name: "to", value: "FOLDER/", isInRing: true, help: "use this folder of the ring" },
];

/** The flags with which every command reaches a ring. */
export const connectionFlags: readonly Flag<CommonSettings>[] = withVariables([
  {
    name: "ip",
    synonyms: ["host", "hostname", "server", "address", "addr"],
    short: "i",
    value: "IP",
    portFlag: "port",
    help: `the server's IP address, or IP:PORT (${ipDefaults.join(", then ")})`,
    sets: (value) => ({ ip: value.host() }),
  },
  {
    name: "port",
    short: "p",
    value: "PORT",
    help: `the server's port (${portDefault})`,
    sets: (value) => ({ port: value.wholeNumber(remotePorts) }),
  },
  {
    name: "timeout",
    value: "TIME",
    help: "give up if the server does not respond for this long (10s)",
    sets: (value) => ({ timeoutMs: value.milliseconds({ min: 1, max: 3_600_000 }) }),
  },
  {
    name: "limit-rate",
    synonyms: ["bwlimit", "limit-upload", "limit-download"],
    value: "SIZE",
    help: "limit the bandwidth per second in each direction, such as 500kB",
    sets: (value) => ({ rateMax: value.bytesPerSecond(rateMin) }),
  },
  clientSecretFlag,
  publicFlag,
  { name: "tls", help: "encrypt, and trust the same CAs as browsers do" },
  { name: "tls-ca", value: "FILE", help: "encrypt, and trust only the CA certificate in this file" },
  {
    name: "tls-cert",
    value: "FILE",
    help: "present the certificate in this file, if the ring requires one",
    needs: ["tls-key"],
  },
  {
    name: "tls-key",
    value: "FILE",
    help: "the key of that certificate; both can be in the same file",
    needs: ["tls-cert"],
  },
]);

/** The flags that choose what a command prints. */
export const outputFlags: readonly Flag[] = [
  jsonFlag,
  quietFlag,
  { name: "verbose", short: "v", repeated: true, help: "print a line for each file; twice: also log every message" },
  helpFlag,
];

/** The sentences on the choice of the ring, for the help. */
export const ringNote = `\
Without --ip and --port, this uses the ring that you joined last with \`ring join\`, or else
a server on this machine. --port without --ip means a server on this machine.
`;

/** The rules of `ring put` and `ring sync`, for the help. */
export const uploadNote = `\
Uploads
  If a path does not exist, nothing is uploaded. A file that cannot be read is skipped,
  but it stops the deploy of a site.
  System files (.DS_Store, Thumbs.db, *~) are excluded, and those that .ringignore lists
  by the rules of .gitignore. Where visitors or guests can read them, so are secrets
  (.env, private keys), .git and other hidden files, unless a link hides them anyway.
  --all uploads them too, but never the data of ring servers or the secret file of this
  command. An upload is done when every server has the file. That may take longer than
  --timeout.
`;

/** The exit codes, for the help. */
export const exitCodeNote = `\
Exit codes
  0 done   1 failed, at least for one file or server   2 wrong usage   3 not found
  5 no server answered, or the ring cannot do it now
`;

/** The title of the one list of flags in a short help. */
export const flagsWithDefaults = "Flags, with defaults in brackets";

/** The flags of every command that uses a ring. */
export const ringGroups: readonly FlagGroup[] = [
  {
    title: "Connection, with defaults in brackets; or as environment variables: RING_IP=10.0.0.1",
    flags: connectionFlags,
  },
  { title: "Output", flags: outputFlags },
];

/**
 * Reads the flags for the output, and those for the connection if the command uses a ring.
 *
 * @throws {UsageError} if a value is not valid.
 */
export function readCommonSettings(
  given: GivenFlags,
  { variables, usesRing }: { readonly variables: Variables; readonly usesRing: boolean },
): CommonSettings {
  const output = { json: given.has("json"), quiet: given.has("quiet"), ...readVerbose(given) };
  if (!usesRing) return { timeoutMs: timeoutMsDefault, ...output };
  return {
    timeoutMs: timeoutMsDefault,
    ...output,
    ...given.options(connectionFlags),
    ...clientSecret(given, readEnvironment(variables)),
    ...optional("tls", tlsFiles(given) ?? (given.has("tls") ? {} : undefined)),
  };
}

/** Reads `--verbose`, which may be given twice. */
export function readVerbose(given: GivenFlags): Pick<CommonSettings, "verbose" | "logsAll"> {
  return { verbose: given.has("verbose"), ...(given.isRepeated("verbose") && { logsAll: true }) };
}
