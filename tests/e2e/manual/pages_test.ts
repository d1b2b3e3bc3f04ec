/**
 * Types the `console` blocks of the manual into real rings, one ring for each page, and compares their output.
 *
 * `deno test -A tests/e2e/manual/ -- --write` writes the real output into the pages instead. Where a page leaves out
 * lines with `…` and one of the others has changed, it gets the whole output: shorten that again.
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually } from "../../support/eventually.ts";
import { manualPages, readPage, root } from "../../support/manual_pages.ts";
import { needsOwnNetwork } from "../../support/own_network.ts";
import { needs } from "../../support/permission.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";
import { Reader } from "./reader.ts";
import { type Example, examplesIn, findPrinted, Tokens, withExamples } from "./transcript.ts";

type Step = (reader: Reader) => unknown;

/** The files and steps that a page assumes or describes outside its blocks. */
interface Scene {
  readonly start?: Step;
  /** Steps before commands of the page, in its order. Each runs before the next command that matches its pattern. */
  readonly before?: readonly (readonly [command: RegExp, step: Step])[];
}

const site = { "site/index.html": "<h1>Hello</h1>", "site/css/a.css": "h1 { color: teal }" };
const photos = { "photos/beach.jpg": "a photo", "photos/boat.jpg": "another photo" };
const documents = { "Documents/plan.txt": "Leave on Monday", "Documents/tax.txt": "Pay in May" };

/** Starts a ring, saves files on the laptop, and types commands. */
function ringWith(files: Readonly<Record<string, string>>, ...commands: readonly string[]): Step {
  return async (reader) => {
    await reader.startRing();
    reader.save(files);
    await reader.run(...commands);
  };
}

const scenes: Readonly<Record<string, Scene>> = {
  "../README.md": {
    start: (reader) => reader.run(`cp -r '${fileURLToPath(root)}'{test_files,LICENSE} .; ln -s ../bin/ring .`),
    before: [
      [/put/, (reader) => reader.until("ring status", /on all 3 servers/)],
      [/--get/, async (reader) => {
        await reader.stop(/ring server$/, "SIGKILL");
        const { child, lines } = await reader.type("./ring client --get index.html");
        assertMatch(lines().join(), /; the server of ring-data\/4044 is running: to use it, add --port 4044$/);
        assertEquals((await child.status).code, 5);
        // The web UI that the reader has opened outlives the first server, and shows the circle without it.
        const [, webUi] = /<(http:\S+\/_ring\/)#\/servers>/.exec(readPage("README.md")) ?? [];
        await reader.until(`curl -s ${webUi}status.json`, /"dead"/);
      }],
    ],
  },
  "tutorials/one-machine.md": {
    before: [
      [/^echo Hello/, (reader) => reader.until("ring status", /on all 3 servers/)],
      [/^echo Again/, (reader) => reader.stop(/^ring server$/, "SIGKILL")],
    ],
  },
  "tutorials/site.md": {
    start: (reader) => reader.save(site),
    before: [[/^echo/, (reader) => reader.stop(/^ring server --ip/)]],
  },
  "guides/files.md": { start: ringWith({ ...site, ...photos, "notes.txt": "Buy milk" }, "ring sync site/") },
  "guides/deploy.md": {
    start: ringWith(
      { ...site, "site/old.html": "old" },
      "ring sync site/",
      "rm site/old.html; echo '<h1>News</h1>' > site/index.html",
    ),
    before: [[/--preview/, (reader) => reader.save({ "site/index.html": "<h1>More news</h1>" })]],
  },
  "guides/move-site.md": {
    start: ringWith({
      "public/index.html": "<h1>Hello</h1>",
      "public/_redirects": "/api/* https://example.org/:splat 200",
    }),
  },
  "guides/password.md": {
    start: ringWith(
      { ...site, "site/members/index.html": "<h1>For members</h1>" },
      "ring sync site/",
    ),
  },
  "guides/keys.md": {
    start: ringWith({ ...photos, ...documents, "docs/recipes.txt": "Soup" }, "ring put photos docs Documents"),
    before: [[/^ring join/, (reader) => reader.person = "ben"], [
      /^ring key/,
      (reader) => reader.person = "ada",
    ]],
  },
  "guides/mirror.md": {
    start: ringWith(documents),
    before: [[/status/, (reader) => reader.until("ring status", /up to date/)]],
  },
  "guides/album.md": { start: ringWith({ "Holiday/beach.jpg": "a photo", "Holiday/boat.jpg": "another photo" }) },
  "guides/undo.md": {
    start: ringWith(
      { ...photos, "notes.txt": "Buy milk", "plan.txt": "Leave on Monday", "passwords.txt": "1234" },
      "ring put photos notes.txt passwords.txt",
      "ring put plan.txt",
      "echo 'Leave on Friday' > plan.txt; ring put plan.txt",
      "ring delete notes.txt",
    ),
  },
  "guides/backups.md": {
    start: ringWith({ ...site, ...photos }, "ring sync site/", "ring put photos"),
    before: [
      [/backup/, (reader) => reader.save({ "notes.txt": "Buy milk" })],
      [/backup/, (reader) => reader.run("ring put notes.txt")],
      [/restore/, (reader) => reader.run("ring delete photos/")],
    ],
  },
  "guides/alerts.md": {
    start: ringWith(site, "ring sync site/"),
    before: [[/--check/, async (reader) => {
      await reader.stop(/--join/, "SIGKILL");
      await reader.until("ring status", /1 problem/);
    }]],
  },
  "guides/replace-server.md": {
    start: ringWith(site, "ring sync site/"),
    before: [[/status/, async (reader) => {
      // `tests/e2e/systemd/` types the command for the service.
      await reader.run(`ring server --join ${await reader.run("ring invite --quiet")}`);
      await reader.until("ring status", /on all 3 servers/);
    }], [
      /forget/,
      (reader) => reader.until("ring status", /was stopped/),
    ]],
  },
  "concepts/readers.md": {
    start: ringWith({ ...site, "site/cv.pdf": "my life", "media/a.jpg": "a" }, "ring sync site/", "ring put media"),
  },
  "troubleshooting.md": {
    // In a user namespace of its own, the mirror is not root, so it cannot read every file.
    start: ringWith(documents, "unshare --user ring mirror ~/Documents --private", "rm Documents/plan.txt"),
    before: [
      [/log/, (reader) => reader.until("ring log", /deleted/)],
      [/status/, async (reader) => {
        await reader.until("cat Documents/plan.txt", /Monday/);
        await reader.run("umask 777; echo a scan > Documents/scan.pdf");
        await reader.until("ring status", /1 stuck/);
      }],
      [/status/, async (reader) => {
        await reader.stop(/--join/, "SIGKILL");
        await reader.run(`ring server --join ${await reader.run("ring invite --quiet")}`);
        await reader.until("ring status", /gone for good/);
      }],
      [/restore/, async (reader) => {
        await reader.run("rm Documents/scan.pdf", "ring backup /mnt/nas/ring --keep 30 --keep-monthly 12");
        await reader.stop(/ring (server|mirror)/, "SIGKILL");
        reader.save({ "Documents/new.txt": "Saved after the backup" });
        await reader.startRing();
      }],
      [/forget laptop/, async (reader) => {
        const invitation = await reader.run("ring invite --quiet");
        reader.person = "ben";
        await reader.run(`ring join ${invitation} --name desk`);
      }],
    ],
  },
  "reference/site-folder.md": {
    async start(reader) {
      await reader.startRing("--site /");
      reader.save({ ...site, ...photos, "cv.pdf": "my life" });
      await reader.run("ring sync site/", "ring private photos/", "ring put photos cv.pdf");
    },
  },
};

const isWriting = Deno.args.includes("--write");
const ignore = (await needsOwnNetwork()).ignore || needsProgram("curl").ignore;

for (const [name, scene] of Object.entries(scenes)) {
  const page = posix.join("docs", name);
  testOnMachine(`the commands of ${page} print what it shows`, async (machine) => {
    await using reader = await Reader.open(machine);
    const markdown = readPage(page);
    const examples = await typeExamples(examplesIn(markdown), { reader, scene });
    if (isWriting) Deno.writeTextFileSync(new URL(page, root), withExamples(markdown, examples));
  }, { ignore });
}

Deno.test("every tutorial, guide and concept that shows output is typed here", needs("read"), () => {
  const pages = manualPages().filter((page) => /tutorials|guides|concepts|troubleshooting/.test(page));
  const untyped = pages.filter((page) => examplesIn(readPage(page)).length > 0 && !(page.slice(5) in scenes));
  assertEquals(untyped, []);
});

Deno.test("a shown output matches with other IDs and times, but not with other words or lines", () => {
  const printed = ["2amiwrq4lt  2 s ago  delete a.txt", "1 file"];
  const matches = (...shown: string[]) => findPrinted(shown, printed) !== undefined;
  assert(matches("2al7ix8z2s  10 s ago  delete a.txt", "1 file") && matches("…", "1 file"));
  assert(!matches("1 file") && !matches("…", "2 files") && !matches("…", "1 file", "1 file"));
});

/** Returns the examples as they really were. Unless pages are being written, throws if one shows another output. */
async function typeExamples(examples: readonly Example[], { reader, scene }: { reader: Reader; scene: Scene }) {
  assert(examples.length > 0);
  await scene.start?.(reader);
  const steps = [...scene.before ?? []];
  const tokens = new Tokens();
  const real: Example[] = [];
  for (const { command, shown } of examples) {
    if (steps[0]?.[0].test(command)) await steps.shift()?.[1](reader);
    const typed = await reader.type(tokens.fillIn(command));
    // A server may print more lines after it is ready.
    const withinMs = /^(\.\/)?ring server/.test(command) ? 10_000 : 0;
    const printed = await eventually(() => findPrinted(shown, typed.lines()), { withinMs }).catch(() => {
      if (!isWriting) assertEquals(typed.lines(), shown, `$ ${command}`);
    });
    if (printed) tokens.learn(shown, printed);
    real.push({ command: typed.command, shown: printed ?? typed.lines() });
  }
  assertEquals(steps.map(([pattern]) => pattern), [], "The page no longer has these commands");
  return real;
}
