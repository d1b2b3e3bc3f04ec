/** A unit from `ring service mirror` may have `--from`, the former name of `--to`. Its mirror has to go on. */
import { isAbsolute, join } from "node:path";
import { ignoring } from "../runtime/errors.ts";

/** The folders of a user's units, in the home folder: for systemd and for launchd. */
const unitFolders = [".config/systemd/user", "Library/LaunchAgents"];

/** The arguments of `ring mirror` with `--to`, if they are those of such a unit. A unit has an absolute path. */
export function convertUnitArgs(args: readonly string[], home: string | undefined): readonly string[] {
  const converted = args.map((word) => word.replace(/^--from(?==|$)/, "--to"));
  if (home === undefined || converted.every((word, index) => word === args[index])) return args;
  return isAbsolute(args[0] ?? "") && unitFolders.some((folder) => hasSuchUnit(join(home, folder))) ? converted : args;
}

function hasSuchUnit(folder: string): boolean {
  const units = ignoring([Error], () => [...Deno.readDirSync(folder)]) ?? [];
  return units.some(({ name }) => {
    const text = ignoring([Error], () => Deno.readTextFileSync(join(folder, name))) ?? "";
    return text.includes("ring service mirror") && text.includes("--from");
  });
}
