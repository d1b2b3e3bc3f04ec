/** Turns the recorded builds (`record.ts`) into files. Two of them are equal if the generator's files were. */
import { assert } from "@std/assert";
import { isHeadersFile } from "../../../../lib/protocol/records/name.ts";
import type { BuildName } from "./sources.ts";

/** The output of a build, by the names of its files. */
export function readBuild(build: BuildName): Readonly<Record<string, string>> {
  const parts = Deno.readTextFileSync(new URL("builds.txt", import.meta.url)).trim().split("\n\n");
  const lines = parts.find((part) => part.startsWith(`# ${build}\n`))?.split("\n").slice(1);
  assert(lines !== undefined, `builds.txt lacks ${build}: run record.ts`);
  return Object.fromEntries(lines.map((line) => {
    const [, name = "", id = "", json = ""] = /^(\S+) (\w+) (.*)$/.exec(line) ?? [];
    const says: readonly string[] = JSON.parse(json);
    const text = isHeadersFile(name) ? says.join("") : `<!-- ${id} -->${says.map((one) => `<p>${one}</p>`).join("")}`;
    return [name, id === "empty" ? "" : text];
  }));
}
