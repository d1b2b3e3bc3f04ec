/** Checks that the README and the pages in docs/ match the product. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { commands } from "../lib/cli/commands.ts";
import { helpOn } from "../lib/cli/overview.ts";
import { oppositeOf } from "../lib/cli/flags/parse_flags.ts";
import { lastingRows } from "../lib/cli/server/server_flags.ts";
import { RingClient } from "../lib/client/client.ts";
import { Credentials } from "../lib/protocol/wire/credentials.ts";
import { parseAddress } from "../lib/ring/address.ts";
import { startServer } from "../lib/server/server.ts";
import { needsProgram } from "./e2e/web_front.ts";
import { needsOpenssl } from "./support/certificate_authority.ts";
import { eventually } from "./support/eventually.ts";
import { manualPages, readPage, root } from "./support/manual_pages.ts";
import { needs } from "./support/permission.ts";

const pages = manualPages();

Deno.test("the manual has at most 35,000 words, without the generated command reference", needs("read"), () => {
  const text = pages.filter((page) => page !== "docs/reference/commands.md").map(readPage).join("\n");
  const words = text.match(/\S+/g)?.length ?? 0;
  assert(words <= 35_000, `${words} words, as \`wc -w\` counts them: remove as much as you add`);
});

Deno.test({
  name: "every flag that the manual names exists",
  ...needs("read"),
  async fn() {
    const topics = ["ring", ...commands.map(({ name }) => name)];
    const known = flagsIn((await Promise.all(topics.map(helpOn))).join("\n"))
      .union(new Set(lastingRows.map(({ name }) => `--${oppositeOf(name)}`)));
    for (const page of pages) {
      const whole = await Deno.readTextFile(new URL(page, root));
      // The first column of the changelog names the flags that are gone.
      const text = page.endsWith("changelog.md") ? whole.replaceAll(/^\|[^|]*/gm, "") : whole;
      const shown = [...text.matchAll(/^.*\bring [a-z]+ .*$/gm), ...text.matchAll(/`--[^`]+`/g)];
      for (const [line] of shown) {
        for (const flag of flagsIn(line)) assert(known.has(flag), `${page} names ${flag}`);
      }
    }
  },
});

Deno.test({
  name: "every message that the manual explains exists in the program",
  ...needs("read"),
  async fn() {
    const text = await Deno.readTextFile(new URL("docs/troubleshooting.md", root));
    const messages = [...text.matchAll(/^- `([^`]+)`:/gm)].map(([, message = ""]) => message);
    assert(messages.length > 5);
    const sources = await Promise.all(sourcesIn("lib").map((path) => Deno.readTextFile(path)));
    const source = sources.join("\n").replaceAll(/["`] \+\s+["`]/g, "");
    for (const message of messages) assertStringIncludes(source, message);
  },
});

Deno.test({
  name: "the manual's Python client can upload a file to one server, and download it from another",
  ignore: needs("read", "net", "run").ignore || needsProgram("python3").ignore,
  async fn() {
    const [program = ""] = codeBlocks(readPage("docs/reference/protocol.md"), "python");
    const ip = "127.0.0.1";
    await using first = stopping(await startServer({ ip, port: 0 }));
    await using second = stopping(await startServer({ ip, port: 0, previous: first.address }));
    const { stdout, stderr } = await new Deno.Command("python3", {
      args: ["-c", withAddresses(program, [first.address, second.address])],
    }).output();
    const text = new TextDecoder();
    assertEquals(text.decode(stderr), "");
    assertEquals(text.decode(stdout), "2\nb'Hello, ring'\n");
  },
});

Deno.test({
  name: "curl prints the output that the manual shows",
  ignore: needs("read", "net", "run").ignore || needsProgram("curl").ignore,
  async fn() {
    const ip = "127.0.0.1";
    await using first = stopping(await startServer({ ip, port: 0, web: {} }));
    const others = { ip, port: 0, previous: first.address, web: {} };
    await using second = stopping(await startServer(others));
    await using third = stopping(await startServer(others));
    const webs = [first, second, third].map(({ web = "" }) => web);
    const session = codeBlocks(readPage("docs/reference/http.md"), "console").find((block) =>
      block.startsWith("$ curl")
    ) ?? "";
    const examples = session.split(/^\$ /m).slice(1);
    assertEquals(examples.length, 3);
    for (const example of examples) {
      const [command = "", ...shown] = example.trimEnd().split("\n");
      assertMatch(await runShell(withWebs(command, webs)), patternOf(shown), command);
    }
  },
});

Deno.test({
  name: "a ring accepts certificates that are made with the commands in the manual",
  ...needsOpenssl,
  async fn() {
    const block = codeBlocks(readPage("docs/reference/security.md"), "sh").find((block) => block.includes("openssl")) ??
      "";
    const [commands = ""] = block.split("./ring");
    const directory = await Deno.makeTempDir({ prefix: "ring-readme-" });
    try {
      const ip = "127.0.0.1";
      await runShell(commands.replaceAll("10.0.0.1", ip), directory);
      const read = (name: string) => Deno.readTextFile(`${directory}/${name}`);
      const credentials = new Credentials({
        certificate: await read("ring.pem"),
        key: await read("ring.key"),
        authority: await read("ca.pem"),
      });
      await using first = stopping(await startServer({ ip, port: 0, credentials }));
      const previous = first.address;
      await using second = stopping(await startServer({ ip, port: 0, credentials, previous }));
      await eventually(async () => {
        const client = await RingClient.connect(second.address, { timeoutMs: 10_000, credentials });
        const { members } = await client.status();
        client.close();
        return members.filter(({ status }) => status === "alive").length === 2;
      });
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
});

/** The pages for contributors, which stand beside the code. */
const notes = [
  "lib/INDEX.md",
  "lib/README.md",
  "lib/features/README.md",
  "lib/features/mirror/DESIGN.md",
  "lib/files/access/COMPUTERS.md",
  "lib/files/access/DESIGN.md",
  "lib/protocol/REQUESTS.md",
  "lib/ring/DESIGN.md",
  "lib/server/BOUNDS.md",
  "lib/server/conversions/README.md",
  "lib/storage/DESIGN.md",
  "lib/web/ROUTES.md",
  "tests/README.md",
  "tests/histories/README.md",
];

for (const page of [...pages, ...notes]) {
  Deno.test({
    name: `every file and heading to which ${page} links exists`,
    ...needs("read"),
    async fn() {
      const text = await Deno.readTextFile(new URL(page, root));
      const linked = [...text.matchAll(/\]\((?!https?:|#)([^)#]+)\)/g)].map(([, path]) =>
        new URL(path ?? "", new URL(page, root))
      );
      const named = [...text.matchAll(/`((?:lib|tests)\/[\w./]+)`/g)].map(([, path]) => new URL(path ?? "", root));
      for (const file of [...linked, ...named]) await Deno.stat(file);
      for (const [link, path, anchor = ""] of text.matchAll(/\]\((?!https?:)([^)#]*)#([^)]+)\)/g)) {
        const target = await Deno.readTextFile(new URL(path ?? "", new URL(page, root)));
        assert(anchorsIn(target).includes(anchor), link);
      }
    },
  });
}

/** The source files in a folder of the project and its subfolders. */
function sourcesIn(folder: string): URL[] {
  return [...Deno.readDirSync(new URL(`${folder}/`, root))].flatMap(({ name, isDirectory }) => {
    if (isDirectory) return sourcesIn(`${folder}/${name}`);
    return name.endsWith(".ts") ? [new URL(`${folder}/${name}`, root)] : [];
  });
}

function flagsIn(text: string): ReadonlySet<string> {
  return new Set(text.match(/(?<![\w-])--[a-z][a-z\d-]*/g) ?? []);
}

/** The anchors of the headings of a page, as GitHub makes them. */
function anchorsIn(markdown: string): string[] {
  return [...markdown.matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) =>
    heading.toLowerCase().replaceAll(/[^\w -]/g, "").replaceAll(" ", "-")
  );
}

/** The code blocks in one language. */
function codeBlocks(markdown: string, language: string): string[] {
  const fenced = new RegExp("^```" + language + "\\n(.*?)^```$", "gms");
  return [...markdown.matchAll(fenced)].map((match) => match[1] ?? "");
}

/** Replaces the addresses in an example program with those of the test's servers. */
function withAddresses(program: string, addresses: readonly string[]): string {
  return addresses.reduce((text, address, index) => {
    const { host, port } = parseAddress(address) ?? { host: "", port: 0 };
    return text.replaceAll(`("127.0.1.1", ${4043 + index})`, `("${host}", ${port})`);
  }, program);
}

/** Replaces the web addresses in an example command in the same way. */
function withWebs(command: string, webs: readonly string[]): string {
  return webs.reduce((text, web, index) => text.replaceAll(`http://127.0.1.1:${8043 + index}/`, web), command);
}

async function runShell(command: string, cwd = fileURLToPath(root)): Promise<string> {
  const { stdout } = await new Deno.Command("sh", { args: ["-c", command], cwd }).output();
  return new TextDecoder().decode(stdout).replaceAll("\r", "");
}

/** Matches these lines; an ellipsis stands for any number of lines. */
function patternOf(lines: readonly string[]): RegExp {
  const parts = lines.map((line) => line === "…" ? "(?:.*\\n)*?" : `${escape(line)}\\n`);
  return new RegExp(`^${parts.join("")}$`);
}

function escape(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&");
}

function stopping<T extends { stop(): Promise<void> }>(server: T): T & AsyncDisposable {
  return Object.assign(server, { [Symbol.asyncDispose]: () => server.stop() });
}
