/**
 * The table of commands, for running them, for the help, and for suggestions after a typing error. The commands that are
 * short for a flag of `ring client`, such as `ring put`, are in `flags/client_actions.ts`.
 *
 * A command is imported when it runs: without the server's modules, a client starts faster (`lib/build/run_deno.ts`).
 */
import type { ExitCode } from "./errors.ts";
import type { FlagTable } from "./flags/parse_flags.ts";

/** A word that can follow `ring`. */
export interface Command {
  readonly name: string;
  /** The words of other programs for it. */
  readonly synonyms?: readonly string[];
  /** Its line in the help of `ring`. */
  readonly help: string;
  /** Runs the command with the arguments that follow its name. */
  readonly run: (args: readonly string[]) => Promise<ExitCode>;
  /** Its own help, or the flags from which that is made. */
  readonly manual: () => Promise<FlagTable | string>;
}

/** The commands. `overview.ts` groups them for the help. */
export const commands: readonly Command[] = [
  {
    name: "server",
    synonyms: ["serve", "start", "run", "up", "init"],
    help: "start the first server of a ring, or add one more",
    run: async (args) => (await import("./server/server_command.ts")).runServer(args),
    manual: async () => (await import("./flags/server_flags.ts")).serverFlags,
  },
  {
    name: "invite",
    synonyms: ["token"],
    help: "print an invitation for another machine",
    run: async (args) => (await import("./client/invite_command.ts")).runInvite(args),
    manual: async () => (await import("./client/invite_command.ts")).inviteFlags,
  },
  {
    name: "login",
    synonyms: ["signin", "web", "browser", "share"],
    help: "print a link that opens the ring's page in your browser, logged in",
    run: async (args) => (await import("./client/login_command.ts")).runLogin(args),
    manual: async () => (await import("./client/login_command.ts")).loginFlags,
  },
  {
    name: "key",
    synonyms: ["user", "account", "password", "grant"],
    help: "give people and programs access to some folders only",
    run: async (args) => (await import("./client/key_command.ts")).runKey(args),
    manual: async () => (await import("./client/key_command.ts")).keyFlags,
  },
  {
    name: "site",
    help: "let visitors read the site's folder, and nothing else",
    run: async (args) => (await import("./client/site_command.ts")).runSite(args),
    manual: async () => (await import("./client/site_command.ts")).siteFlags,
  },
  {
    name: "private",
    synonyms: ["close", "protect", "hide"],
    help: "let only people with the secret, or a key, read a folder",
    run: async (args) => (await import("./client/private_command.ts")).runPrivate(args),
    manual: async () => (await import("./client/private_command.ts")).privateFlags,
  },
  {
    name: "public",
    synonyms: ["open"],
    help: "let everybody read a private folder again",
    run: async (args) => (await import("./client/private_command.ts")).runPublic(args),
    manual: async () => (await import("./client/private_command.ts")).publicFlags,
  },
  {
    name: "mount",
    synonyms: ["bucket", "s3"],
    help: "keep the files of a folder in a bucket of another store",
    run: async (args) => (await import("./client/mount_command.ts")).runMount(args),
    manual: async () => (await import("./client/mount_command.ts")).mountFlags,
  },
  {
    name: "unmount",
    synonyms: ["umount"],
    help: "remove a mounted folder from the ring; its files stay in the bucket",
    run: async (args) => (await import("./client/mount_command.ts")).runUnmount(args),
    manual: async () => (await import("./client/mount_command.ts")).unmountFlags,
  },
  {
    name: "move",
    synonyms: ["mv", "rename"],
    help: "rename or move a file or a folder/",
    run: async (args) => (await import("./client/move_command.ts")).runMove(args),
    manual: async () => (await import("./client/move_command.ts")).moveFlags,
  },
  {
    name: "service",
    synonyms: ["systemd", "install"],
    help: "start a server, a backup or a mirror with the machine",
    run: async (args) => (await import("./server/service_command.ts")).runService(args),
    manual: async () => (await import("./server/service_command.ts")).serviceHelp,
  },
  {
    name: "upgrade",
    synonyms: ["update"],
    help: "install a new version on a server; if it fails, restore the old one",
    run: async (args) => (await import("./server/upgrade_command.ts")).runUpgrade(args),
    manual: async () => (await import("./flags/upgrade_flags.ts")).upgradeFlags,
  },
  {
    name: "secret",
    help: "print a new secret, or change that of a running ring",
    run: async (args) => (await import("./server/secret_command.ts")).runSecret(args),
    manual: async () => (await import("./server/secret_command.ts")).secretFlags,
  },
  {
    name: "completion",
    synonyms: ["completions", "autocomplete"],
    help: "let the Tab key complete commands, flags, and the ring's files",
    run: async (args) => (await import("./completion/completion_command.ts")).runCompletion(args),
    manual: async () => (await import("./completion/completion_command.ts")).completionFlags,
  },
  {
    name: "lab",
    help: "break and repair a simulated ring in your browser",
    run: async (args) => (await import("./server/lab_command.ts")).runLab(args),
    manual: async () => (await import("./flags/lab_flags.ts")).labFlags,
  },
  {
    name: "grade",
    synonyms: ["homework"],
    help: "test a ring that a student has written, in any language",
    run: async (args) => (await import("./grade/grade_command.ts")).runGrade(args),
    manual: async () => (await import("./flags/grade_flags.ts")).gradeFlags,
  },
  {
    name: "client",
    help: "commands as flags: ring client --put index.html",
    run: async (args) => (await import("./client/client_command.ts")).runClient(args),
    manual: async () => (await import("./flags/client_flags.ts")).clientFlags,
  },
];
