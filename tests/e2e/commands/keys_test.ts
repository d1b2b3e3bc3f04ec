/** `ring key`: keys that may write only certain folders. */
import { assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

testOnMachine("a key works at every server until it is removed", async (machine) => {
  const path = machine.path("ring.secret");
  await Deno.writeTextFile(path, (await machine.run(["secret"])).stdout, { mode: 0o600 });
  const flags = ["--secret-file", path];
  const [first, second] = await machine.startRing(2, [...flags, "--site", "/"]);
  if (first === undefined || second === undefined) throw new Error("There is no ring");
  const key = (...words: readonly string[]) => machine.run(["key", ...words, ...first.clientFlags, ...flags]);

  const made = await key("add", "ada", "--write", "photos", "--read", "docs/", "--read", "x y/");
  assertEquals(made.code, 0, made.stderr);
  assertMatch(made.stderr, /\/docs\/ is public: .* To change that: ring private docs\//);
  await machine.run(["private", "docs/", ...first.clientFlags, ...flags]);
  assertEquals((await key("add", "eve", "--read", "docs/old/")).stderr, "");
  await key("remove", "eve");
  const [, password = ""] = /^name ada\npassword (key\.ada\.[\w-]{43})\n$/.exec(made.stdout) ?? [];
  const put = async (name: string) => {
    const headers = { "Authorization": `Basic ${btoa(`ada:${password}`)}` };
    const answer = await fetch(webUrl(second, name), { method: "PUT", body: "a", headers });
    await answer.body?.cancel();
    return answer.status;
  };
  await eventually(async () => await put("photos/a.txt") < 300);
  assertEquals(await put("docs/a.txt"), 403);
  const log = await first.runClient(["--log", ...flags]);
  assertMatch(log.stdout, / ada .*photos\/a\.txt/);

  assertMatch((await key("list")).stdout, /^\S+ \S+ {2}ada {2}write \/photos\/ {2}read \/docs\/ {2}read \/x y\/\n$/);
  const deploy = (...words: readonly string[]) =>
    machine.run([...words, ...second.clientFlags], { env: { RING_SECRET: password } });
  await Deno.mkdir(machine.path("site"));
  await Deno.writeTextFile(machine.path("site/index.html"), "<p>new");
  const lost = await deploy("sync", "site/", "--yes");
  assertMatch(lost.stderr, /the key ada may not write "\/index\.html", only \/photos\//);
  const synced = await deploy("sync", "site/", "--to", "photos/", "--yes");
  assertEquals(synced.code, 0, synced.stderr);
  assertMatch(synced.stdout, /site\/: 1 put, 1 deleted, 0 unchanged in photos\//);
  await Deno.writeTextFile(machine.path("site/index.html"), "<p>newer");
  const preview = await deploy("sync", "site/", "--to", "photos/", "--preview", "--json");
  const published = await deploy("publish", JSON.parse(preview.stdout).id);
  assertEquals(published.code, 0, published.stderr);
  assertMatch((await deploy("deploys")).stdout, /^\w{10} .* ada +photos\/ +live +publish /);
  await deploy("sync", "site/", "--to", "photos/", "--preview", "--name", "fix/menu");
  assertMatch((await deploy("deploys", "end", "fix/menu")).stdout, /^ended the preview \w{12} of photos\/\n$/);
  assertMatch((await first.runClient(["--log", ...flags])).stdout, / ada .* sync site\//);
  // Without the variable, the key of `ring join` is used.
  const env = { XDG_CONFIG_HOME: machine.path("config") };
  const joined = await machine.run(["join", `${second.address}/${password}`], { env });
  assertMatch(joined.stdout, /the key ada is saved in /);
  assertMatch((await machine.run(["list"], { env })).stdout, /photos\/index\.html\n$/);
  const link = (await deploy("login")).stdout.trim();
  assertMatch(await (await fetch(link)).text(), /You are logged in/);
  assertEquals((await key("remove", "ada")).stdout, "removed ada\n");
  await eventually(async () => await put("photos/b.txt") === 401);
  const secret = (await Deno.readTextFile(path)).trim();
  const share = await fetch(webUrl(second, "_ring/share?folder=inbox/&kind=add&name=bob&days=2"), {
    method: "POST",
    headers: { "Authorization": `Bearer ${secret}` },
  });
  assertEquals(share.status, 200, await share.text());
  const listed = /^\S+ \S+ {2}bob {2}add \/inbox\/ {2}until \d{4}-\d\d-\d\d \d\d:\d\d\n$/;
  assertMatch((await key("add", "bob", "--read", "docs/")).stderr, /a share link with the name bob/);
  assertMatch((await key("list")).stdout, listed);
  const access = await machine.run(["access", ...first.clientFlags, ...flags]);
  assertMatch(access.stdout, /^link +bob: add \/inbox\/.*\n.*ring key remove bob\nsecret +Deno at /m);
  const again = await key("remove", "ada");
  assertEquals(again.code, 3);
  assertMatch(again.stderr, /There is no key ada/);
}, needs("net"));

testOnMachine(
  "a key without folders, or for a ring without a secret, is refused with an explanation",
  async (machine) => {
    const server = await machine.startServer([]);
    const key = (...words: readonly string[]) => machine.run(["key", ...words]);
    for (
      const [words, code, message] of [
        [["add", "ada"], 2, /--write photos\//],
        [["add", "a b", "--write", "/"], 2, /must begin with a letter/],
        [["add", "ring", "--write", "/"], 2, /No key can have the name ring/],
        [["add", "ada", "--write", "a/", "b/"], 2, /Unexpected argument "b\/"/],
        [["make"], 2, /did you mean ring key add/],
        [[], 2, /ring key add ada --write photos\//],
        [["add", "ada", "--write", "/", ...server.clientFlags], 1, /this ring has no secret/],
      ] as const
    ) {
      const result = await key(...words);
      assertEquals(result.code, code, result.stderr);
      assertMatch(result.stderr, message);
    }
  },
  needs("net"),
);
