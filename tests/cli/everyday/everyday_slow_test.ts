/**
 * Holds the whole output of everyday actions in the transcripts of this folder, so that a new line shows in a review.
 *
 * `deno test -A tests/cli/everyday/ -- --write` writes the real output into the transcripts.
 */
import { assertEquals } from "@std/assert";
import { examplesIn, withExamples } from "../../e2e/manual/transcript.ts";
import { readPage, root } from "../../support/manual_pages.ts";
import { needs } from "../../support/permission.ts";
import { testAsOwner } from "../owner.ts";
import { Laptop } from "./laptop.ts";

const folder = "tests/cli/everyday/";

/** The files of the laptop at the start. Each has its name as its content. */
const files = [
  ...["index.html", "about.html", "css/a.css", "members/index.html", ".git/HEAD"].map((name) => `site/${name}`),
  ...["plan.txt", "tax/2026.txt", "code/main.c", "code/.git/HEAD"].map((name) => `Documents/${name}`),
  ...["beach.jpg", "boat.jpg", "dog.jpg", ".DS_Store"].map((name) => `Pictures/summer/${name}`),
];

for (const name of ["site.md", "mirror.md", "album.md", "home.md"]) {
  testAsOwner(`the actions of ${name} print what it shows, and nothing else`, async (owner) => {
    await using laptop = new Laptop(owner);
    owner.save(Object.fromEntries(files.map((name) => [name, name])));
    const shown = readPage(folder + name);
    const typed = await Array.fromAsync(
      examplesIn(shown),
      async ({ command }) => ({ command, shown: await laptop.type(command) }),
    );
    const real = withExamples(shown, typed);
    if (Deno.args.includes("--write")) Deno.writeTextFileSync(new URL(folder + name, root), real);
    else assertEquals(real, shown);
  });
}

Deno.test("home.md has the commands that its tutorial types on the laptop after the join", needs("read"), () => {
  const typed = examplesIn(readPage(`${folder}home.md`)).map(({ command }) => command.replace("~/site/", "site/"));
  assertEquals(typed, readPage("docs/tutorials/home.md").match(/^ring (?!join).*/gm));
});

// `tests/e2e/manual/` types these pages, and fails at each line that they do not show.
Deno.test("the other tutorials leave out no output, except from the start of a server", needs("read"), () => {
  const examples = ["one-machine.md", "site.md"].flatMap((name) => examplesIn(readPage(`docs/tutorials/${name}`)));
  assertEquals(examples.filter(({ command, shown }) => shown.includes("…") && !command.startsWith("ring server")), []);
});
