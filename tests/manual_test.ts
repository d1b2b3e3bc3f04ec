/** Types the commands of the manual: all of them into the parser, and those of four pages into a ring. */
import { assert, assertEquals } from "@std/assert";
import { moveFiles } from "../lib/cli/files/move.ts";
import { encodeReference } from "../lib/protocol/records/name.ts";
import { formatInvitation } from "../lib/protocol/wire/invitation.ts";
import { Secret } from "../lib/protocol/wire/secret.ts";
import { listBackups } from "../lib/features/backup/kept_backups.ts";
import { Owner, testAsOwner } from "./cli/owner.ts";
import { parseWords } from "./cli/parse.ts";
import { ip, Ring } from "./server/ring.ts";
import { manualPages, readPage } from "./support/manual_pages.ts";
import { needs } from "./support/permission.ts";
import { ask } from "./web/exchange.ts";

const site = "www/";
const invitation = formatInvitation(new Secret(Secret.generate()), { address: "10.0.0.1:4043", end: 1_800_000_000 });

/** The words after `ring` in a line for the shell, up to a comment, a pipe or a redirection. */
const commandLine =
  /(?:^ *(?:[$-] )?|(?:sudo|root|run:|script:) )(?:[./a-z]*\/)?(?:ring|npx -y \S+\.tgz) ([a-z].*?)'?(?: +[#|>].*)?$/gm;

Deno.test("the parser accepts every command in the manual's examples", needs("read"), async () => {
  const commands = manualPages().filter((page) => page !== "docs/reference/commands.md").flatMap(commandsIn);
  assert(commands.length > 80, `${commands.length} commands`);
  for (const words of commands) {
    await parse(words).catch((cause) => {
      throw new Error(`ring ${words.join(" ")}`, { cause });
    });
  }
});

testAsOwner("the commands of the page about files do what it says", async (owner) => {
  owner.save({ "site/index.html": "", "site/css/a.css": "a", "photos/a.jpg": "", "notes.txt": "" });
  await owner.run("sync ~/site/");
  const lists: string[] = [];
  for (const words of [...commandsIn("docs/guides/files.md"), ["undo"]]) {
    await type(owner, words);
    if (["list", "delete", "undo"].includes(words[0] ?? "")) lists.push((await owner.names()).join(" "));
  }
  assertEquals(lists, [
    "notes.txt photos/a.jpg www/css/a.css www/index.html",
    "notes.txt www/css/a.css www/index.html",
    "notes.txt photos/a.jpg www/css/a.css www/index.html",
  ]);
  assertEquals(Deno.readTextFileSync(owner.path("copy/a.css")), "a");
}, { web: { site } });

testAsOwner("the commands of the page about undo work after a sync", async (owner) => {
  owner.save({ "site/index.html": "", "site/css/a.css": "first", ".env": "" });
  await owner.run("sync ~/site/");
  await owner.run("put ~/.env --all --to www/");
  owner.save({ "site/css/a.css": "second" });
  const { output } = await owner.run("sync ~/site/");
  const [, id = ""] = /ring undo (\w+)/.exec(output) ?? [];
  await owner.run("delete www/index.html");
  for (const words of commandsIn("docs/reference/undo.md")) {
    await type(owner, words.map((word) => word === "2al7ix8z2s" ? id : word));
  }
  assertEquals(await owner.names(), ["www/css/a.css", "www/index.html"]);
  assertEquals(Deno.readTextFileSync(owner.path("old/css/a.css")), "first");
}, { web: { site } });

testAsOwner("the steps for the loss of all servers keep the newer saves of a laptop", async (owner) => {
  owner.save({ "site/index.html": "site", "Documents/plan.txt": "old", "Documents/same.txt": "same" });
  await owner.run("sync ~/site/");
  await owner.mirrorOnce("~/Documents --private");
  await owner.run("backup ~/nas --keep 30 --keep-monthly 12");
  owner.save({ "Documents/plan.txt": "newer", "Documents/added.txt": "added" });
  await owner.mirrorOnce("~/Documents");
  await owner.ring.server().stop();
  owner.save({ "Documents/offline.txt": "offline" });

  const secret = new Secret(Secret.generate());
  await using ring = await Ring.start({ server: { secret, web: { ip, port: 0, site } } });
  const heir = new Owner(ring, owner.home, secret);
  const steps = commandsUnder("docs/troubleshooting.md", "## All servers are lost");
  assertEquals(steps.map(([name]) => name), ["restore", "mirror", "backup"]);
  for (const [name, ...args] of steps) {
    const words = args.join(" ").replace("/mnt/nas/ring", "~/nas");
    if (name === "mirror") await heir.mirrorOnce(words);
    else assertEquals((await heir.run(`${name} ${words}`)).exitCode, 0);
  }
  const conflict = (await heir.names()).find((name) => name.includes("(conflict")) ?? "no conflict copy";
  const texts = {
    "Documents/added.txt": "added",
    "Documents/offline.txt": "offline",
    [conflict]: "old",
    "Documents/plan.txt": "newer",
    "Documents/same.txt": "same",
  };
  assertEquals(await heir.names(), [...Object.keys(texts), "www/index.html"]);
  const paths = ["index.html", ...Object.keys(texts)];
  assertEquals(await statusesAt(heir, paths), [200, 404, 404, 404, 404, 404]);
  const backup = listBackups(owner.path("nas")).at(-1);
  for (const folder of [owner.home, backup]) {
    assertEquals(Object.keys(texts).map((name) => Deno.readTextFileSync(`${folder}/${name}`)), Object.values(texts));
  }
}, { web: { site } });

testAsOwner(
  "a published folder has its own address until it is closed, beside the files of the site",
  async (owner) => {
    owner.save({ "site/index.html": "", "site/media/ours.txt": "", "media/a.jpg": "" });
    await owner.run("sync ~/site/");
    await owner.run("put ~/media");
    const statuses: number[][] = [];
    for (
      const words of commandsUnder("docs/concepts/readers.md", "## Publish another folder").filter((words) =>
        words.length > 1
      )
    ) {
      await owner.set(words.join(" "));
      statuses.push(await statusesAt(owner, ["media/a.jpg", "media/ours.txt"]));
    }
    assertEquals(statuses, [[200, 200], [404, 200]]);
  },
  { web: { site } },
);

/** The statuses that a visitor gets at the site's address. */
function statusesAt({ ring }: Owner, paths: readonly string[]): Promise<number[]> {
  const port = Number(new URL(ring.server().web ?? "").port);
  return Promise.all(paths.map(async (path) => (await ask(port, `/${encodeReference(path)}`)).status));
}

/** The commands in the code blocks of a page, each as its words after `ring`. */
function commandsIn(page: string): string[][] {
  return commandsOf(readPage(page));
}

/** As {@linkcode commandsIn}, for one section. */
function commandsUnder(page: string, heading: string): string[][] {
  const sections = readPage(page).split(/^(?=## )/m);
  return commandsOf(sections.find((section) => section.startsWith(heading)) ?? "");
}

function commandsOf(markdown: string): string[][] {
  const text = markdown.replaceAll("\\\n", "");
  return [...text.matchAll(/^ *```(\w*)\n(.*?)^ *```$/gms)].filter(([, language = ""]) =>
    ["", "sh", "console", "yaml"].includes(language)
  ).flatMap(([, , block = ""]) => [...block.matchAll(commandLine)]).map(([, line = ""]) =>
    [...line.replace(/INVITATION|10\.0\.0\.1\/\w{36}/, invitation).matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) =>
      quoted ?? word
    )
  );
}

/** Throws if the command or one of its arguments is not valid. */
async function parse([name = "", ...args]: readonly string[]): Promise<void> {
  if (name === "service") {
    const words = args.filter((word) => word !== "--install");
    return await parse(["mirror", "backup"].includes(words[0] ?? "") ? words : ["server", ...words]);
  }
  assert(await parseWords([name, ...args]), "There is no such command");
}

/** Runs a command in the owner's folder. A new ring has no yesterday, so each time becomes the present. */
async function type(owner: Owner, [name = "", ...args]: readonly string[]): Promise<void> {
  const [from = "", to = ""] = args;
  if (name === "move") {
    assertEquals((await moveFiles(owner.context(), { from, to })).exitCode, 0);
    return;
  }
  const words = args.map((word, index) => {
    const before = args[index - 1] ?? name;
    if (before === "--at") return "now";
    return ["put", "-o"].includes(before) ? `~/${word}` : word;
  });
  // The content of a file would go to the output of the tests.
  if (name === "get" && !words.includes("-o")) words.push("-o", "~/printed");
  const { exitCode, output } = await owner.run([name, ...words].join(" "));
  assertEquals(exitCode, 0, `ring ${name}: ${output}`);
}
