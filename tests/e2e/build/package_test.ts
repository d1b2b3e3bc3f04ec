/** The npm package, installed by npm from its file: nothing is downloaded. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { delimiter } from "node:path";
import project from "../../../deno.json" with { type: "json" };
import metadata from "../../../package.json" with { type: "json" };
import { makePackage } from "../../../lib/build/package.ts";
import { commonFlags } from "../../../lib/build/permissions.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { type Machine, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, webUrl } from "../web_front.ts";

/** The other calls of the library. The server is killed between two of them. */
const furtherCalls = `
import { readFileSync } from "node:fs";
import { connect } from "ring-server";
const [address, pid] = process.argv.slice(2);
const ring = await connect({ address, secret: readFileSync("secret", "utf8") });
const wrong = await connect({ address, secret: "a wrong secret".replaceAll(" ", "---") }).catch(({ kind }) => kind);
await ring.put("a/big", new Uint8Array(3e6).fill(7));
await ring.put("a/text", "Grüße");
await ring.put("a/gone", "");
await ring.delete("a/gone");
process.kill(Number(pid), "SIGKILL");
const [{ length }, text] = [await ring.getBytes("a/big"), await ring.get("a/text")];
const names = (await ring.list("a/")).map(({ name }) => name).join();
console.log([length, text === "Grüße", names, await ring.get("a/gone").catch(({ kind }) => kind), wrong].join(" "));
ring.close();
`;

Deno.test("the npm package has the version of the project, and names the same version of Deno everywhere", () => {
  assertEquals(metadata.version, project.version);
  const versions = new Set(Object.values(metadata.optionalDependencies));
  assertEquals(versions.size, 1);
  assertStringIncludes(metadata.scripts.prepare, ` deno@${[...versions][0]} `);
});

testOnMachine("the npm package installs a ring that runs in any folder", async (machine, t) => {
  const name = await makePackage(machine.directory);
  assertEquals(name, `ring-server-${project.version}.tgz`);
  await runNpm(machine, ["install", "--omit=optional", "--ignore-scripts", `./${name}`]);
  const program = [machine.path("npm/bin/ring")];

  await t.step("with the Deno on the PATH, if it is of the right version", async () => {
    await Deno.mkdir(machine.path("path"));
    const env = { PATH: [machine.path("path"), Deno.env.get("PATH")].join(delimiter) };
    await Deno.symlink(Deno.execPath(), machine.path("path/deno"));
    const right = await machine.run(["--version"], { program, env });
    assertMatch(right.stdout + right.stderr, new RegExp(`^ring ${project.version}(\\+[0-9a-f]{8})?\n$`));

    await Deno.remove(machine.path("path/deno"));
    await Deno.writeTextFile(machine.path("path/deno"), "#!/bin/sh\n", { mode: 0o755 });
    const wrong = await machine.run(["--version"], { program, env });
    assertEquals([wrong.code, wrong.stdout], [1, ""]);
    assertMatch(wrong.stderr, /^ring: Cannot find Deno [\d.]+: install [^\n]+\.\n$/);
  });

  // The folder in which npm installs Deno for this system.
  const place = machine.path("npm/lib/node_modules/ring-server/node_modules/@deno/this-system");
  await Deno.mkdir(place, { recursive: true });

  await t.step("with the permissions of ./ring, and with unchanged arguments", async () => {
    const proxy = `#!/bin/sh
case "$*" in *--permissions*) echo --allow-net=a.example ;; *) printf '%s\\n' "$@" ;; esac
`;
    await Deno.writeTextFile(`${place}/deno`, proxy, { mode: 0o755 });
    const args = ["a b", "", "--allow-all", "$(id)", "*"];
    const { stdout } = await machine.run(args, { program });
    const words = stdout.split("\n").slice(0, -1);
    const flags = ["--allow-net=a.example", ...commonFlags];
    assertEquals(words.slice(0, 1 + flags.length), ["run", ...flags]);
    assertEquals(words.slice(-args.length), args);
    await Deno.remove(`${place}/deno`);
  });

  await t.step("as a server, its page and a client, until a signal ends it", async () => {
    await Deno.symlink(Deno.execPath(), `${place}/deno`);
    const first = await machine.startServer([], { program });
    const second = await machine.startServer(["--prev-port", `${first.port}`], { program });
    await waitForRing([first, second]);
    await Deno.writeTextFile(machine.path("a.txt"), "some text");
    const put = await first.runClient(["--put", "a.txt"], { program });
    assertEquals([put.code, put.stderr], [0, ""]);
    assertEquals(await (await fetch(webUrl(second, "a.txt"))).text(), "some text");
    assertStringIncludes(await (await fetch(webUrl(second, "_ring/"))).text(), "<title>ring");
    const lab = await fetch(webUrl(second, "_ring/lab/lab.js"));
    assertEquals([lab.status, (await lab.text()).length > 100_000], [200, true]);
    assertEquals(await Promise.all([first.stop("SIGTERM"), second.stop("SIGINT")]), [0, 0]);
  });

  await t.step("with its man page, and the licences of its parts", async () => {
    await Deno.stat(machine.path("npm/share/man/man1/ring.1"));
    const { stdout } = await machine.run(["--licenses"], { program });
    const parts = ["Deno", "@logtape/logtape", "uqr", "@noble/hashes", "@imagemagick/magick-wasm"];
    parts.push("@exodus/bytes", "hash-wasm", "lru-cache", "negotiator", "p-limit", "p-map", "smol-toml");
    for (const part of parts) assertMatch(stdout, new RegExp(`^${part} \\d`, "m"));
  });

  await t.step("and a library, with which the manual's program runs in Node and in Deno", async () => {
    const page = await Deno.readTextFile(new URL("../../../docs/reference/library.md", import.meta.url));
    const [hello, more] = ["hello.mjs", "more.mjs"].map((name) => machine.path("npm/lib", name)) as [string, string];
    await Deno.writeTextFile(machine.path("npm/lib/package.json"), "{}");
    const example = /^```js\n([^`]+)/m.exec(page)?.[1] ?? "";
    await Deno.writeTextFile(hello, example.replace("connect()", "connect({ invitation: process.env.INVITATION })"));
    await Deno.writeTextFile(more, furtherCalls);
    await Deno.writeTextFile(machine.path("secret"), Secret.generate(), { mode: 0o600 });
    const servers = await machine.startRing(3, ["--secret-file", "secret", "--memory"]);
    const where = ["--ip", machine.ip, "--secret-file", "secret"];
    const invitation = /\S+\/\w{36}/.exec((await machine.run(["invite", ...where])).stdout)?.[0] ?? "";
    const runtimes = [["node"], [Deno.execPath(), "run", "-A"]];
    const config = { XDG_CONFIG_HOME: machine.path("joined") };
    await machine.run(["join", invitation], { env: config });
    for (const [index, program] of runtimes.entries()) {
      for (const env of [{ INVITATION: invitation }, config]) {
        const { stdout, stderr } = await machine.run([hello], { program, env });
        assertEquals(stdout + stderr, "put notes/hello.txt Hello, ring\n");
      }
      const server = servers[index + 1];
      const { stdout, stderr } = await machine.run([more, `${server?.address}`, `${server?.pid}`], { program });
      assertEquals(stdout + stderr, "3000000 true a/big,a/text notFound forbidden\n");
    }
  });

  await t.step("as a grader, with its templates and its lab", async () => {
    await machine.run(["grade", "--template", "javascript"], { program });
    const { code, stdout } = await machine.run(["grade", "node.js"], { program });
    assertEquals([code, /BROKEN in run 1[^]*ring-lab.html/.test(stdout)], [1, true]);
    assertStringIncludes(await Deno.readTextFile(machine.path("ring-lab.html")), 'data-film="run=');
  });

  await t.step("and is removed completely by npm", async () => {
    await runNpm(machine, ["uninstall", "ring-server"]);
    assertEquals([...Deno.readDirSync(machine.path("npm/bin"))], []);
    assertEquals([...Deno.readDirSync(machine.path("npm/lib/node_modules"))], []);
  });
}, needsProgram("npm"));

/** Runs npm offline, with an empty cache and its own folder for packages. */
async function runNpm(machine: Machine, [command = "", ...args]: readonly string[]): Promise<void> {
  const flags = ["--global", "--offline", "--no-update-notifier", "--no-audit", "--no-fund"];
  const folders = [`--prefix=${machine.path("npm")}`, `--cache=${machine.path("cache")}`];
  const program = ["npm", command, ...flags, ...folders];
  const { code, stderr } = await machine.run(args, { program });
  assertEquals(code, 0, stderr);
}
