/** The number of a release. */
import { assertEquals, assertMatch } from "@std/assert";
import project from "../../deno.json" with { type: "json" };
import metadata from "../../package.json" with { type: "json" };
import { refusalOf } from "../../lib/runtime/system/deno_version.ts";
import { oldServers } from "../../lib/status/releases.ts";
import { needs } from "../support/permission.ts";

const root = new URL("../../", import.meta.url);

function* textsIn(folder: string): Generator<readonly [path: string, text: string]> {
  for (const { name, isDirectory } of Deno.readDirSync(new URL(folder, root))) {
    if (isDirectory) yield* textsIn(`${folder}${name}/`);
    else yield [folder + name, Deno.readTextFileSync(new URL(folder + name, root))];
  }
}

Deno.test(
  "only deno.json sets the number: no source has it, and the package and the manual agree",
  needs("read"),
  () => {
    assertEquals(metadata.version, project.version);
    // The protocols tus and OCI have version numbers of their own.
    const exempt = /\/(tus|resumable_upload|image)\.ts$/;
    const sources = textsIn("lib/").filter(([path]) => !exempt.test(path));
    // A part of an IP address is no release number.
    const number = new RegExp(`(?<![\\d.])${RegExp.escape(project.version)}(?!\\.?\\d)`);
    assertEquals(sources.filter(([, text]) => number.test(text)).map(([path]) => path).toArray(), []);
    const readme = ["README.md", Deno.readTextFileSync(new URL("README.md", root))];
    for (const [path, text = ""] of [readme, ...textsIn("docs/")]) {
      for (const [, number] of text.matchAll(/ring-server\S*?[-_:](\d+\.\d+\.\d+)/g)) {
        assertEquals(number, project.version, path);
      }
    }
  },
);

Deno.test("a server is old if another has a higher number", () => {
  const servers = [{ version: "0.9.0" }, { version: "0.10.0" }, {}, { version: "0.1.0" }];
  assertEquals(oldServers(servers), [{ version: "0.9.0" }, { version: "0.1.0" }]);
});

Deno.test("an older Deno is told which version it has to be", () => {
  const needed = metadata.optionalDependencies["@deno/linux-x64-glibc"];
  assertEquals([needed, "2.10.0", "3.0.0"].map(refusalOf), [undefined, undefined, undefined]);
  assertMatch(refusalOf("2.5.6") ?? "", new RegExp(`needs Deno ${needed} or later, and this is 2.5.6`));
});
