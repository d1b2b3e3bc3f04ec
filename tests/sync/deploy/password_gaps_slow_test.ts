/** Uploads warn of passwords that protect less than they seem to, and refuse a `_headers` that is too large. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { moveFiles } from "../../../lib/cli/files/move.ts";
import { ruleBytesMax } from "../../../lib/files/site/path_table.ts";
import { testWithoutSite } from "../../cli/owner.ts";

function rulesFor(...paths: readonly string[]): string {
  return paths.map((path) => `${path}\n  Basic-Auth: ada:wonder\n`).join("");
}

/** The files of a site, the paths that have a password, and a part of the warning. */
const sites: readonly [files: string, paths: string, warning: string | undefined][] = [
  ["members/a.txt", "/members/*", undefined],
  ["members/a.txt", "/Members/*", "protects no file: /Members/* matches none; did you mean /members/?"],
  ["members/a.txt", "/members", "protects no file: /members matches none"],
  ["members/index.html", "/members /members/*", undefined],
  ["café/a.txt", "/caf%C3%A9/*", undefined],
  ["members.html members.txt", "/members/*", 'a similar name, which may have the same text: "members.txt"'],
  ["members.html members.txt", "/members/* /members.txt", undefined],
  ["members/index.html members/_payload.json", "/members", '"members/_payload.json"'],
  ["members/a.pdf", "/members/", undefined],
  ["a/b.html _next/data/x1/a/b.json", "/a/*", '"_next/data/x1/a/b.json"'],
  ["a/index.html page-data/a/page-data.json", "/a/*", '"page-data/a/page-data.json"'],
  ["members.html members.png other.txt", "/members", undefined],
];

for (const command of ["sync", "put"]) {
  testWithoutSite(
    `ring ${command} warns of a password that protects no file, or not the twin of a page`,
    async (owner) => {
      for (const [files, paths, warning] of sites) {
        owner.save(Object.fromEntries(files.split(" ").map((name) => [`site/${name}`, name])));
        owner.save({ "site/_headers": rulesFor(...paths.split(" ")) });
        const { output } = await owner.run(`${command} ~/site/ --dry-run`);
        const warnings = output.split("\n").filter((line) => line.startsWith("A password in "));
        assertEquals(warnings.map((line) => line.includes(warning ?? "")), warning ? [true] : [], output);
        owner.save({ site: undefined });
      }
    },
  );

  testWithoutSite(`ring ${command} explains a path that repeats the folder of its _headers`, async (owner) => {
    owner.save({ "site/a/b.txt": "", "site/a/_headers": rulesFor("/a/*") });
    assertStringIncludes((await owner.run(`${command} ~/site/`)).output, "did you mean /*?");
  });

  testWithoutSite(`ring ${command} does not publish the passwords in _headers.txt`, async (owner) => {
    owner.save({ "site/_headers.txt": rulesFor("/a/*"), "site/a/b.txt": "" });
    await assertRejects(() => owner.run(`${command} ~/site/`), Error, "Rename it to _headers");
    assertEquals(await owner.names(), []);
    await owner.set("private source/");
    const { json } = await owner.run(`${command} ~/site/ --to source/`);
    assertStringIncludes(`${json.warnings}`, "protects no file: only a file with the name _headers");
    owner.save({ "site/_headers": rulesFor("/a/*") });
    await owner.run(`${command} ~/site/`);
    assertEquals((await owner.names()).includes("_headers.txt"), true);
  });
}

testWithoutSite("a password may be for files that only the ring has, unless the deploy deletes them", async (owner) => {
  await owner.send({ method: "PUT", target: "/a/b.txt", body: "b" });
  owner.save({ "site/_headers": rulesFor("/a/*") });
  assertEquals((await owner.run("put ~/site/_headers")).json.warnings, undefined);
  assertStringIncludes(`${(await owner.run("sync ~/site/ --yes")).json.warnings}`, "protects no file");
});

testWithoutSite("a _headers that is too large is refused, by commands and by the server", async (owner) => {
  const body = "#".repeat(ruleBytesMax + 1);
  owner.save({ "site/_headers": body });
  for (const line of ["sync ~/site/", "put ~/site/"]) await assertRejects(() => owner.run(line), Error, "1 MiB");
  assertEquals(await owner.send({ method: "PUT", target: "/_headers", body }), 409);
  await owner.send({ method: "PUT", target: "/large", body });
  for (const method of ["COPY", "MOVE"]) {
    assertEquals(await owner.send({ method, target: "/large", headers: { Destination: "/_headers" } }), 409);
  }
  await assertRejects(() => moveFiles(owner.context(), { from: "large", to: "_headers" }), Error, "1 MiB");
  assertEquals(await owner.names(), ["large"]);
});
