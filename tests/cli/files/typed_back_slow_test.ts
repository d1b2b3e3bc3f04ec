/** The addresses, URLs and commands that ring prints can be typed back. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { UsageError } from "../../../lib/cli/errors.ts";
import { parseServerCommand } from "../../../lib/cli/server/server_flags.ts";
import { mergeSettings, parseSettings } from "../../../lib/cli/service/install_service.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../owner.ts";
import { parseRun } from "../parse.ts";

async function got(owner: Owner, name: string): Promise<string> {
  await owner.run(`get ${name} -o ~/got`);
  return Deno.readTextFileSync(owner.path("got"));
}

function urlIn({ output }: { readonly output: string }): string {
  return /^http\S+$/m.exec(output)?.[0] ?? `no URL in ${output}`;
}

testWithoutSite("the URL that ring put prints is a name for get, list and delete", async (owner) => {
  owner.save({ "ä#1.txt": "a" });
  const url = urlIn(await owner.run("put ~/ä#1.txt"));
  assertEquals(await got(owner, `${url}?v=2`), "a");
  assertStringIncludes((await owner.run(`list ${new URL("/", url)}`)).output, "ä#1.txt");
  await owner.run(`delete ${url}`);
  assertEquals(await owner.names(), []);
}, { hasSecret: false });

testAsOwner("a URL names the file that visitors get there, and never a private one", async (owner) => {
  owner.save({ "site/a.txt": "site", "site/media/b.txt": "site", "a.txt": "private", "m/b.txt": "m", "m/c.txt": "m" });
  const root = urlIn(await owner.run("sync ~/site/ --yes"));
  for (const line of ["put ~/a.txt --as a.txt", "public media/", "put ~/m/ --to media/"]) await owner.run(line);
  const texts = [];
  for (const path of ["a.txt", "media/b.txt", "media/c.txt"]) texts.push(await got(owner, root + path));
  assertEquals(texts, ["site", "site", "m"]);
});

testAsOwner("the URL of another site, or of the web UI, is no name", async (owner) => {
  owner.save({ "site/a.txt": "a" });
  const root = urlIn(await owner.run("sync ~/site/ --yes"));
  for (const url of ["https://example.org/a.txt", `${root}_ring/`]) {
    await assertRejects(() => owner.run(`delete ${url} --yes`), RingError, "not the URL of a file of this ring");
  }
  assertEquals(await owner.names(), ["www/a.txt"]);
});

testAsOwner("the advice for a name with a dash works", async (owner) => {
  owner.save({ "--yes": "a" });
  for (const line of ["put ~/--yes --as ./--yes", "delete /--yes"]) await owner.run(line);
  const { message } = await assertRejects(() => got(owner, "/--yes"), RingError);
  await owner.run(/`ring (.*)`/.exec(message)?.[1] ?? message);
  assertEquals(await owner.names(), ["--yes"]);
});

for (const test of [testAsOwner, testWithoutSite]) {
  test(`a get that finds nothing leads on, ${test === testAsOwner ? "with" : "without"} a site`, async (owner) => {
    await assertRejects(() => got(owner, "index.html"), RingError, "The ring is empty: upload a file with `ring put");
    owner.save({ "test_files/index.html": "a", "test_files/css/a.css": "a" });
    await owner.run("sync ~/test_files/ --yes");
    const [css = "", page = ""] = await owner.names();
    await assertRejects(() => got(owner, "test_files/index.html"), RingError, `did you mean "${page}"?`);
    await assertRejects(() => got(owner, "test_files/css/a.css"), RingError, `did you mean "${css}"?`);
    assertEquals((await assertRejects(() => got(owner, "other"), RingError)).message.includes("empty"), false);
  });
}

Deno.test("an address with a port works in a variable, but the command line wins", async () => {
  const variables = (name: string) => name === "RING_IP" ? "10.0.0.1:4044" : undefined;
  for (const [flags, port] of [[[], 4044], [["--port", "5"], 5]] as const) {
    const { settings } = await parseRun(["list", ...flags], variables);
    assertEquals([settings.ip, settings.port], ["10.0.0.1", port]);
  }
  await assertRejects(() => parseRun(["list", "--ip", "a:1", "--port", "2"]), UsageError, "only one port, not 1 and 2");
});

Deno.test("a service keeps a second -v", () => {
  const settings = parseSettings(mergeSettings("", { args: ["-vv"], folder: "/", variables: () => undefined }));
  assertEquals(parseServerCommand([], (name) => settings.get(name)).logsAll, true);
});

Deno.test("an unknown flag with one dash is not read as several short flags", async () => {
  await assertRejects(() => parseRun(["server", "-prev", "4044"]), UsageError, "-prev; did you mean --prev-port?");
});
