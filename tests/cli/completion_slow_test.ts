/** `ring completion` finds the candidates for a word. `tests/e2e/commands/completion_test.ts` tries real shells. */
import { assertEquals } from "@std/assert";
import { commands } from "../../lib/cli/commands.ts";
import { complete, listLevel } from "../../lib/cli/completion/completion.ts";
import { testWithoutSite } from "./owner.ts";

for (
  const [line, expected] of [
    ["pu", ["put", "publish", "public", "purge"]],
    ["help mi", ["mirror"]],
    ["sync site --no", ["--no-delete"]],
    ["server --prev-p", ["--prev-port"]],
    ["key ", ["add", "list", "remove"]],
    ["completion f", ["fish"]],
    ["put ", []],
    ["get a -o ", []],
    ["frobnicate ", []],
  ] as const
) {
  Deno.test(`"ring ${line}" is completed with ${expected.join(", ") || "local files"}`, async () => {
    assertEquals(await complete(line.split(" "), commands), { type: "words", words: expected });
  });
}

for (
  const [line, connection] of [
    ["get cs", []],
    ["put a --to cs", []],
    ["key add ada --write cs", []],
    ["delete --yes -p 4044 --ip=10.0.0.1 --tls cs", ["-p", "4044", "--ip=10.0.0.1", "--tls"]],
  ] as const
) {
  Deno.test(`"ring ${line}" is completed with names of the ring`, async () => {
    assertEquals(await complete(line.split(" "), commands), { type: "names", start: "cs", connection });
  });
}

testWithoutSite("completion offers one level of folders at a time", async (owner) => {
  const many = Array.from({ length: 1100 }, (_, index) => [`site/css/${index}`, ""]);
  owner.save({ ...Object.fromEntries(many), "site/cv.pdf": "", "site/d/e/f": "" });
  await owner.run("sync ~/site/");
  const level = (start: string) => owner.context().ask((client) => listLevel(client, start));
  assertEquals(await level(""), ["css/", "cv.pdf", "d/"]);
  assertEquals(await level("cv"), ["cv.pdf"]);
  assertEquals(await level("d/"), ["d/e/"]);
});
