/** Types every recipe of docs/clients.md in one ring, with the real programs, and then deploys a site. */
import { assert, assertEquals } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { ringCommand, withCodeCache } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, webOrigin } from "../web_front.ts";
import { makeFiles, runProgram } from "./program.ts";

const secret = Secret.generate();

/** The programs that the recipes run. */
const programs = "curl wget cadaver lftp rclone git duplicity restic aws s3cmd terraform".split(" ");

/** A mount needs FUSE, and never ends. `davfs_test.ts` has one, and `rclone sync` sends the same requests. */
const mounts = /^(?:rclone )?mount /;

/** The parts of recipes that wait for a person, and what the test types instead. */
const typed: readonly (readonly [string | RegExp, string])[] = [
  ["curl -u ring ", "curl -f -u ring:SECRET "],
  ["--ask-password", "--password SECRET -O got.txt"],
  ["git clone http://ring@", "git clone http://ring:SECRET@"],
  ["lftp -u ring ", "lftp -u ring,SECRET "],
  [/^cadaver .*/gm, "printf 'put a.txt cadaver.txt\\nquit\\n' | $&"],
  [/^lftp .*/gm, "echo 'put a.txt -o lftp.txt' | $&"],
];

/** The next steps after the recipes: a push, backups, and a run of Terraform. */
const uses = `
git -C project -c user.name=a -c user.email=a@ring.test commit --allow-empty -m one
git -C project push origin HEAD:main
restic -r rest:http://ring:SECRET@10.0.0.1:8043/backups/ backup docs
restic -r s3:$URL/archive backup docs
(cd infra && terraform init && terraform apply -auto-approve)
`;

/** The code blocks of the page in a language, without comments. */
function linesIn(language: string): readonly string[] {
  const page = Deno.readTextFileSync(new URL("../../../docs/clients.md", import.meta.url));
  return [...page.matchAll(/^```(\w+)\n(.*?)^```$/gms)].filter(([, one]) => one === language).flatMap((
    [, , block = ""],
  ) => block.split("\n")).map((line) => line.replace(/ +# .*/, ""));
}

testOnMachine("a deploy keeps the data of every recipe, and a stranger reads only the site", async (machine) => {
  const { directory: cwd } = machine;
  await Deno.writeTextFile(machine.path("secret"), secret, { mode: 0o600 });
  const [server] = await machine.startRing(1, ["--listing", "--secret-file", "secret"]);
  assert(server);
  const { host, hostname, origin } = new URL(webOrigin(server));
  const filledIn = (text: string) => text.replaceAll("10.0.0.1:8043", host).replaceAll(/\bSECRET\b/g, secret);
  const flags = [...server.clientFlags, "--secret-file", machine.path("secret")];
  const ring = async (...words: string[]) => {
    const { code, stdout, stderr } = await machine.run([...words, ...flags]);
    assertEquals(code, 0, stderr);
    return stdout;
  };
  const list = async (): Promise<readonly { name: string; sha256: string }[]> =>
    JSON.parse(await ring("list", "--json")).files;
  await makeFiles(cwd, {
    "site/index.html": "first",
    "site/old.html": "old",
    "a.txt": "a",
    "docs/b.txt": "b",
    "Documents/c.txt": "c",
    ".netrc": `machine ${hostname} login ring password ${secret}\n`,
    "infra/main.tf": `${filledIn(linesIn("hcl").join("\n"))}\nresource "terraform_data" "a" {}\n`,
  });
  await ring("sync", "site/");
  const recipes = typed.reduce(
    (script, [part, instead]) => script.replaceAll(part, instead),
    linesIn("sh").filter((line) => !mounts.test(line)).join("\n"),
  );
  const program = withCodeCache(ringCommand("client")).map((word) => `'${word}'`).join(" ");
  const { DENO_DIR, HOME = "" } = Deno.env.toObject();
  const functions = `ring() { HOME='${HOME}' ${program} "$@" ${flags.join(" ")}; }\n` +
    // aws may be installed only for this user, in the home folder.
    `aws() { HOME='${HOME}' command aws "$@"; }\n`;
  await runProgram(["bash", "-exc", functions + filledIn(recipes + uses)], {
    cwd,
    env: {
      ...DENO_DIR && { DENO_DIR },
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
  await machine.run(["mirror", "Documents", "--private", ...flags], { until: /equal with the ring/ });
  const theirs = (await list()).filter(({ name }) => !name.endsWith(".html"));
  assertEquals(
    [...new Set(theirs.map(({ name }) => name.replace(/\/.*/, "")))].join(" "),
    "Documents archive backup backups docs infra notes project.git",
  );

  // The site gets a page beside the state.
  await Deno.remove(machine.path("site/old.html"));
  await makeFiles(cwd, { "site/index.html": "second", "site/infra/index.html": "about it" });
  await ring("sync", "site/");
  const files = await list();
  assertEquals(files.filter(({ name }) => !name.endsWith(".html")), theirs);
  const open: string[] = [];
  for (const { name } of files) {
    const { ok, body } = await fetch(`${origin}/${name}`);
    await body?.cancel();
    if (ok) open.push(name);
  }
  assertEquals(open, ["index.html", "infra/index.html"]);
}, needsProgram(...programs));
