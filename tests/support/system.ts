/** Skips the tests that need something of Linux, and prints the reason. */
import { ignoring } from "../../lib/runtime/errors.ts";
import { needs, skip } from "./permission.ts";
import { TempDirectory } from "./temp_directory.ts";

/** The options for tests of `subject`, such as `inotify`, that also need these permissions. */
export function needsLinux(subject: string, ...permissions: Deno.PermissionName[]): { ignore: boolean } {
  const options = needs(...permissions);
  return options.ignore || Deno.build.os === "linux" ? options : skip(`Tests of ${subject}`, "they need Linux");
}

/** Whether this machine has all of 127.0.0.0/8. macOS has only 127.0.0.1. */
export function hasManyLoopbacks(): boolean {
  using listener = ignoring([Deno.errors.AddrNotAvailable], () => Deno.listen({ hostname: "127.0.0.2", port: 0 }));
  return listener !== undefined;
}

/** The options for a test that needs a second loopback address. */
export function needsManyLoopbacks(): { ignore: boolean } {
  const options = needs("net");
  return options.ignore || hasManyLoopbacks()
    ? options
    : skip("Tests with several addresses", "this machine has only 127.0.0.1");
}

/** The options for a test with names that APFS merges or refuses: they differ in case or accents, or are not UTF-8. */
export function needsExactNames(): { ignore: boolean } {
  const options = needs("read", "write");
  if (options.ignore) return options;
  using folder = new TempDirectory();
  const names = ["a", "A", "\u00e9", "e\u0301"];
  for (const name of names) Deno.writeTextFileSync(`${folder.path}/${name}`, "");
  const areApart = [...Deno.readDirSync(folder.path)].length === names.length;
  return areApart ? options : skip("Tests of similar file names", "this file system takes them for the same");
}
