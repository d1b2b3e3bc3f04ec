/** Types the recipes of the manual in one ring, with the real programs, and then looks at the ring as a stranger. */
import { assert, assertEquals, assertMatch, assertNotEquals, assertRejects } from "@std/assert";
import type { AccessRow } from "../../../lib/protocol/requests.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { freePort } from "../../support/free_port.ts";
import { readPage } from "../../support/manual_pages.ts";
import { type Machine, ringCommand, type ServerProcess, waitForRing, withCodeCache } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, pageOrigin, webOrigin } from "../web_front.ts";
import { makeFiles, runProgram } from "./program.ts";

const secret = Secret.generate();

/** The programs that the recipes run. */
const needsPrograms = needsProgram(
  ..."curl wget cadaver lftp rclone git duplicity restic aws s3cmd terraform node".split(" "),
);

/**
 * Lines that other tests type: those that start servers or services, and those that never end. `davfs_test.ts` has a
 * mount, and `rclone sync` sends the same requests.
 */
const skipped = /^(?:(?:rclone )?mount|sudo|systemctl|ring (?:server|join|key add apps)) |--watch/;

/** The parts of recipes that wait for a person or name another machine, and what the test types instead. */
const typed: readonly (readonly [string | RegExp, string])[] = [
  ["curl -u apps ", "curl -f -u apps:PASSWORD "],
  ["--ask-password", "--password PASSWORD -O got.txt"],
  ["git clone http://apps@", "git clone http://apps:PASSWORD@"],
  ["lftp -u apps ", "lftp -u apps,PASSWORD "],
  [/^cadaver .*/gm, "printf 'put a.txt cadaver.txt\\nquit\\n' | $&"],
  [/^lftp .*/gm, "echo 'put a.txt -o lftp.txt' | $&"],
  [/^ring mirror .*/gm, "until_equal $&"],
  // The servers have `--no-domain`, so they open no port, and call no authority. The command then exits with 1.
  [" --agree", " --agree --acme https://$$RING_IP:4043/"],
  [/^ring domain add .*/gm, "$& || [ $$? = 1 ]"],
];

/** Runs a mirror, and ends it when it has compared all files. */
const untilEqual = `until_equal() {
  : >said; in_background=1 "$@" >said 2>&1 &
  until grep -q 'equal with the ring' said; do kill -0 $! || { cat said; exit 1; }; sleep 0.1; done
  kill $!; wait
}`;

/** All recipes, each with the next steps of its user: a push, a backup, or a run of Terraform. */
function readRecipes() {
  const uses = (...lines: readonly string[]) => lines.join("\n");
  return {
    site: codeUnder("README.md", "## Put a site on two machines").replace(/^np[mx] .*/gm, ""),
    mirrors: codeUnder("README.md", "## Documents and photos in the same ring"),
    webDav: uses(
      codeUnder("docs/reference/programs.md", "# WebDAV, S3 and other programs"),
      "git -C project -c user.name=a -c user.email=a@ring.test commit --allow-empty -m one",
      "git -C project push origin HEAD:main",
      "restic -r rest:http://apps:PASSWORD@10.0.0.1:4043/backups/ backup docs",
    ),
    innerSite: codeUnder("docs/reference/sites.md", "## Upload and update a site"),
    terraform: "cd infra && terraform init && terraform apply -auto-approve",
    s3: uses(codeUnder("docs/reference/programs.md", "## S3"), "restic -r s3:$S3/archive backup docs"),
    album: codeUnder("docs/tutorials/home.md", "## 5. An album"),
    secondSite: codeUnder("docs/guides/domain.md", "# Use a domain").replace(/^ring domain remove .*/m, ""),
    ci: uses(addCiKey(), ciJob("GitHub", { commit: "a1" }), ciJob("GitLab", { commit: "b1", request: 1 })),
  };
}

const ciPage = "docs/guides/ci.md";

/** Makes the key of the CI, and saves its password in the file `ci.key`. */
function addCiKey(): string {
  return `${quoted(ciPage, /`(ring key add .*?)`/)} | sed -n 's/^password //p' >ci.key`;
}

/** The command of a job, with the variables of its CI: for a push, or for the pull request with the number `request`. */
function ciJob(ci: "GitHub" | "GitLab", { commit, request }: { commit: string; request?: number }): string {
  const [forPush, forRequest] = codeUnder(ciPage, `## ${ci}`, "yaml").match(/(?<=(?:run|script): ).*/g) ?? [];
  const command = request === undefined ? forPush : forRequest?.replace("${{ github.event.number }}", `${request}`);
  assert(command, `${ciPage} lacks a job for ${ci}`);
  const variables = ci === "GitHub"
    ? `GITHUB_SHA=${commit} GITHUB_OUTPUT=preview.env`
    : `CI_COMMIT_SHA=${commit} CI_MERGE_REQUEST_IID=${request ?? ""}`;
  return withCiKey(`export ${variables}; : >preview.env; ${command}`);
}

function withCiKey(commands: string): string {
  return `(export RING_SECRET=$(cat ci.key); ${commands})`;
}

/** The text in a page that the first group of `pattern` matches. */
function quoted(page: string, pattern: RegExp): string {
  const [, text] = pattern.exec(readPage(page)) ?? [];
  assert(text, `${page} lacks ${pattern}`);
  return text;
}

/** The code blocks of a section, without comments and skipped lines. */
function codeUnder(page: string, heading: string, language = "sh"): string {
  const section = readPage(page).split(/^(?=## )/m).find((text) => text.startsWith(heading)) ?? "";
  const blocks = [...section.matchAll(new RegExp("^ *```" + language + "\\n(.*?)^ *```$", "gms"))];
  assert(blocks.length > 0, `${page} has no code under ${heading}`);
  return blocks.flatMap(([, block = ""]) => block.split("\n")).map((line) => line.replace(/ +# .*/, "").trim())
    .filter((line) => !skipped.test(line)).join("\n");
}

/** The owner's computer, with the files that the recipes name. */
class Computer {
  private constructor(readonly machine: Machine, readonly server: ServerProcess) {}

  /** The password of the key that the manual gives to programs. */
  #password = "";

  static async open(machine: Machine, server: ServerProcess): Promise<Computer> {
    const computer = new Computer(machine, server);
    const addKey = quoted("docs/reference/programs.md", /^(ring key add .*)/m);
    computer.#password = JSON.parse(await computer.type(`${addKey} --json`)).password;
    const backend = codeUnder("docs/reference/programs.md", "## Terraform", "hcl");
    await makeFiles(machine.directory, {
      "site/index.html": "first",
      "site/old.html": "old",
      "shop-build/index.html": "shop",
      "manual/index.html": "manual",
      "deploy.sh": computer.#fillIn(codeUnder(ciPage, "## The script", "bash")),
      "a.txt": "a",
      "docs/b.txt": "b",
      "Documents/c.txt": "c",
      "Pictures/summer/d.jpg": "d",
      ".netrc": `machine ${machine.ip} login apps password ${computer.#password}\n`,
      "infra/main.tf": `${computer.#fillIn(backend)}\nresource "terraform_data" "a" {}\n`,
    });
    return computer;
  }

  /** Runs a recipe in a shell, and returns its output. */
  type(recipe: string): Promise<string> {
    const { machine } = this;
    const program = withCodeCache(ringCommand("client")).map((word) => `'${word}'`).join(" ");
    const { DENO_DIR, HOME = "" } = Deno.env.toObject();
    const script = [
      // In the background, `exec` lets the signal reach the program.
      `ring() { HOME='${HOME}' \${in_background:+exec} ${program} "$@"; }`,
      `npx() { HOME='${HOME}' ${program} "\${@:3}"; }; export -f npx`,
      // aws may be installed only for this user, in the home folder.
      `aws() { HOME='${HOME}' command aws "$@"; }`,
      untilEqual,
      this.#fillIn(typed.reduce((text, [part, instead]) => text.replaceAll(part, instead), recipe)),
    ];
    return runProgram(["bash", "-o", "pipefail", "-ec", script.join("\n")], {
      cwd: machine.directory,
      env: {
        ...DENO_DIR && { DENO_DIR },
        RING_IP: machine.ip,
        RING_SECRET: secret,
        XDG_CONFIG_HOME: machine.path("config"),
        XDG_CACHE_HOME: machine.path("cache"),
        RESTIC_PASSWORD: "restic",
        PASSPHRASE: "duplicity",
        CHECKPOINT_DISABLE: "1",
        AWS_EC2_METADATA_DISABLED: "true",
        AWS_CONFIG_FILE: "none",
        AWS_SHARED_CREDENTIALS_FILE: "none",
      },
    });
  }

  /** All files of the ring. */
  async list(): Promise<readonly { name: string; sha256: string }[]> {
    return JSON.parse(await this.type("ring list --json")).files;
  }

  /** Deploys the site without its old page, and with a folder that has the name of Terraform's. */
  async deployAgain(): Promise<void> {
    await Deno.remove(this.machine.path("site/old.html"));
    await makeFiles(this.machine.directory, { "site/index.html": "second", "site/infra/index.html": "about it" });
    const theirs = async () => (await this.list()).filter(({ name }) => !name.endsWith(".html"));
    const before = await theirs();
    await this.type("ring sync site/");
    assertEquals(await theirs(), before);
  }

  #fillIn(text: string): string {
    return text.replaceAll("--ip example.org", `--ip ${this.machine.ip}`).replaceAll(
      "10.0.0.1:8043",
      new URL(webOrigin(this.server)).host,
    )
      .replaceAll("10.0.0.1:4043", new URL(pageOrigin(this.server)).host).replaceAll(/\bPASSWORD\b/g, this.#password);
  }
}

/** The paths that an address answers without a login. */
async function openAmong(origin: string, paths: readonly string[]): Promise<readonly string[]> {
  const open: string[] = [];
  for (const path of new Set(paths)) {
    const { ok, body } = await fetch(`${origin}/${path}`);
    await body?.cancel();
    if (ok) open.push(path);
  }
  return open.sort();
}

function topFoldersOf(names: readonly string[]): string {
  return [...new Set(names.map((name) => name.replace(/\/.*/, "")))].join(" ");
}

const orders: readonly (readonly (keyof ReturnType<typeof readRecipes>)[])[] = [
  ["site", "mirrors", "webDav", "innerSite", "terraform", "s3", "album", "secondSite", "ci"],
  ["ci", "secondSite", "album", "s3", "terraform", "innerSite", "webDav", "mirrors", "site"],
  ["s3", "terraform", "webDav", "mirrors", "album", "innerSite", "ci", "site", "secondSite"],
];

for (const order of orders) {
  testOnMachine(`a stranger reads exactly the sites after the recipes ${order.join(", ")}`, async (machine) => {
    assertEquals(quoted("README.md", /(ring server --ip .*)/), "ring server --ip 10.0.0.1");
    const env = { RING_SECRET: secret };
    const first = await machine.startServer(["--listing", "--no-domain"], { env });
    const second = await machine.startServer(["--listing", "--no-domain", "--prev-port", `${first.port}`], { env });
    await waitForRing([first, second]);
    const computer = await Computer.open(machine, first);
    const recipes = readRecipes();
    assertEquals(order.toSorted(), Object.keys(recipes).sort());
    for (const name of order) await computer.type(recipes[name]);
    await computer.deployAgain();

    const names = (await computer.list()).map(({ name }) => name);
    assertEquals(
      topFoldersOf(names),
      "Documents Pictures album archive backup backups docs infra notes project.git shop www",
    );
    const { access } = JSON.parse(await computer.type("ring access --json"));
    assertEquals(access.filter(({ kind }: AccessRow) => kind === "secret"), []);
    // The shop is only at its own name.
    assertEquals(JSON.parse(await computer.type("ring status --json")).published, ["www/", "shop/"]);
    const published = ["www/docs/index.html", "www/index.html", "www/infra/index.html"];
    const addressOf = (name: string) => name.replace(/^www\//, "");
    const paths = [...names, ...names.map(addressOf), "old.html"];
    for (const server of [first, second]) {
      assertEquals(await openAmong(webOrigin(server), paths), published.map(addressOf));
      assertEquals(await openAmong(pageOrigin(server), paths), []);
    }
  }, needsPrograms);
}

testOnMachine(
  "without a site folder, a deploy keeps the data of all programs, and closed folders hide it",
  async (machine) => {
    const server = await machine.startServer(["--listing", "--site", "/"], { env: { RING_SECRET: secret } });
    const computer = await Computer.open(machine, server);
    const { site, webDav, terraform, s3, mirrors } = readRecipes();
    const closed = "ring private notes/ backup/ backups/ infra/ project.git/";
    for (const recipe of [site, closed, webDav, terraform, s3, mirrors]) {
      await computer.type(recipe);
    }
    await computer.deployAgain();
    const names = (await computer.list()).map(({ name }) => name);
    assertEquals(
      topFoldersOf(names),
      "Documents Pictures archive backup backups docs index.html infra notes project.git",
    );
    assertEquals(await openAmong(webOrigin(server), names), ["index.html"]);
  },
  needsPrograms,
);

testOnMachine(
  "the CI previews two pull requests, deploys one, undoes a broken deploy, and rolls back",
  async (machine) => {
    const server = await machine.startServer([], { env: { RING_SECRET: secret } });
    const computer = await Computer.open(machine, server);
    await computer.type(addCiKey());
    const home = '<a href="/about.html">about</a>';
    const main = { "index.html": home, "about.html": "about" };
    const news = { ...main, "index.html": `${home} <a href="/news.html">news</a>`, "news.html": "news" };
    const broken = { ...main, "about.html": '<a href="/news.html">news</a>' };
    /** Runs a job in a checkout with these files. */
    const run = async (site: Record<string, string>, job: string) => {
      await Deno.remove(machine.path("site"), { recursive: true });
      await makeFiles(machine.path("site"), site);
      await computer.type(job);
    };
    const previewUrl = () => Deno.readTextFileSync(machine.path("preview.env")).replace(/^PREVIEW=/, "").trim();
    const read = async (url: string) => await (await fetch(url)).text();
    const live = `${webOrigin(server)}/`;

    await run(main, ciJob("GitHub", { commit: "main1" }));
    // The check finds a page that only the preview has.
    await run(news, ciJob("GitHub", { commit: "news1", request: 1 }));
    const first = previewUrl();
    await run({ ...main, "about.html": "about us" }, ciJob("GitLab", { commit: "about1", request: 2 }));
    const second = previewUrl();
    assertNotEquals(first, second);
    assertEquals([await read(`${first}news.html`), await read(`${live}about.html`)], ["news", "about"]);

    // The merge of the first request leaves the preview of the second one as it is.
    await run(news, ciJob("GitLab", { commit: "main2" }));
    assertEquals([await read(live), await read(second)], [news["index.html"], home]);
    // The check misses a page that only the live site has. The URL stays, and shows the new preview.
    const job = ciJob("GitLab", { commit: "about2", request: 2 });
    await assertRejects(() => run(broken, job), Error, "Found 1 broken link");
    assertEquals([previewUrl(), await read(`${second}about.html`)], [second, broken["about.html"]]);

    await assertRejects(() => run(broken, ciJob("GitHub", { commit: "main3" })), Error, "Found 1 broken link");
    assertEquals([await read(`${live}about.html`), await read(`${live}news.html`)], ["about", "news"]);

    const [list = "", publish = ""] = codeUnder(ciPage, "## Roll back with the key").split("\n");
    const listed = await computer.type(withCiKey(list));
    assertMatch(listed, / ci +www\/ +live +main2 /);
    const [, id = ""] = /^(\w+) .* main1$/m.exec(listed) ?? [];
    await computer.type(withCiKey(publish.replace(/\b\w{10}\b/, id)));
    assertEquals([await read(live), await openAmong(webOrigin(server), ["news.html"])], [home, []]);
  },
  needsProgram("wget", "node"),
);

testOnMachine("the CI undoes a deploy only for a broken link, and never takes a password off", async (machine) => {
  const server = await machine.startServer([], { env: { RING_SECRET: secret } });
  const computer = await Computer.open(machine, server);
  await computer.type(addCiKey());
  /** Changes the checkout, and runs a job. Returns whether it has passed, and whether it has run an undo. */
  const run = async (
    files: Record<string, string>,
    { request, before = ":" }: { request?: number; before?: string } = {},
  ) => {
    await makeFiles(machine.path("site"), files);
    // The script starts ring with `npx`, whose arguments the test notes.
    const noting =
      'eval "real_$(declare -f npx)"; npx() { echo "$3" >>commands; real_npx "$@"; }; export -f npx real_npx';
    const job = ciJob("GitHub", { commit: "a1", ...request && { request } });
    const result = await computer.type(
      `${noting}; ${before}; : >commands; ${job} >job.log 2>&1 && echo passed || echo failed`,
    );
    const hasUndone = Deno.readTextFileSync(machine.path("commands")).includes("undo");
    return `${result.trim()}${hasUndone ? " and undone" : ""}`;
  };
  const open = () => openAmong(webOrigin(server), ["members/", "staff/", "news.html"]);
  const password = "/*\n  Basic-Auth: ada:secret\n";
  const links = '<a href="/members/">members</a> <a href="/staff/">staff</a>';
  const broken = `${links} <a href="/missing.html">missing</a>`;

  assertEquals(
    await run({ "index.html": links, "members/index.html": "members", "staff/index.html": "staff" }),
    "passed",
  );
  assertEquals([await run({ "members/_headers": password }), await open()], ["passed", ["staff/"]]);
  assertEquals(await run({ "news.html": "news" }, { request: 1 }), "passed");
  // wget's exit code for the password hides that for the broken link.
  assertEquals(await run({ "index.html": broken }, { request: 1 }), "failed");
  assertEquals([await run({}), await open()], ["failed and undone", ["staff/"]]);
  assertEquals([await run({ "staff/_headers": password }), await open()], ["failed", ["news.html"]]);
  // Nothing has changed, so there is nothing to undo.
  assertEquals(await run({}), "failed");
  // The runner cannot reach the site's address.
  const unreachable = `wget() { command wget "\${@:1:$#-1}" http://${machine.ip}:${
    freePort(machine.ip)
  }/; }; export -f wget`;
  assertEquals(await run({ "index.html": links }, { before: unreachable }), "failed");
  assertEquals([await run({ "_headers": password }), await open()], ["passed", []]);
}, needsProgram("wget", "node"));
