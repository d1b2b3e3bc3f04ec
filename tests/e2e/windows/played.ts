/**
 * `.ci/windows`: uses ring on a laptop with Windows, under Wine, beside two servers and a mirror on Linux.
 *
 * The name of this file keeps it out of the other tests: it needs root, and installs 2.5 GB at its first run
 * (`wine.sh`). Wine cannot show NTFS after a power failure, access lists, virus scanners, OneDrive, PowerShell or the
 * Task Scheduler.
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { makeRelease } from "../../../lib/build/release.ts";
import { windowsRuntime } from "../../../lib/build/windows_package.ts";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import metadata from "../../../package.json" with { type: "json" };
import { type Machine, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { eventually } from "../../support/eventually.ts";
import { png } from "../../features/photos/samples.ts";
import { home, Laptop } from "./laptop.ts";

/** How long anything may take, in milliseconds: Wine is slow. */
const withinMs = 600_000;

/** The two machines, and the ring on the one with Linux. */
interface Scene {
  readonly laptop: Laptop;
  readonly machine: Machine;
  /** Runs a command of `ring` on Linux with the ring's secret, and returns its stdout. */
  linux(...words: readonly string[]): Promise<string>;
  /** The flags with which a command on Linux reaches the ring. */
  readonly flags: readonly string[];
}

testOnMachine("ring on Windows, beside servers on Linux", async (machine, t) => {
  await using laptop = await Laptop.start();
  await Deno.writeTextFile(machine.path("secret"), (await machine.run(["secret"])).stdout);
  const secret = ["--secret-file", machine.path("secret")];
  const servers = await machine.startRing(2, [...secret, "--site", "/", "--check-interval", "5s"]);
  await waitForRing(servers);
  const flags = [...secret, ...servers[0]?.clientFlags ?? []];
  const linux = async (...words: readonly string[]) => {
    const { code, stdout, stderr } = await machine.run([...words, ...flags]);
    assertEquals(code, 0, stderr);
    return stdout;
  };
  const steps = { install, join, deploy, backUp, mirror, serve, grade, lab };
  // Arguments choose some of the later steps.
  for (const [index, [name, step]] of Object.entries(steps).entries()) {
    if (index >= 2 && Deno.args.length > 0 && !Deno.args.includes(name)) continue;
    await t.step(name, () => step({ laptop, machine, linux, flags }));
  }
});

/** Installs the npm package, and unpacks the archive that needs no npm. */
async function install({ laptop, machine }: Scene): Promise<void> {
  await makeRelease(laptop.path("dist"), { chosen: ["windows-x64"], print() {} });
  // npm under Wine has none of this machine's settings for the network, so it gets a filled cache.
  const npm = (...args: string[]) => machine.run(args, { program: ["npm"] });
  await npm("cache", "add", windowsRuntime, `--cache=${laptop.path("C:\\ring\\cache")}`);
  const registry = (await npm("config", "get", "registry")).stdout.trim();
  await laptop.run([...["npm", "install", "--global", `dist\\ring-server-windows-${metadata.version}.tgz`], ...[
    "--offline",
    "--cache",
    "C:\\ring\\cache",
    "--registry",
    registry,
  ], ...["--prefix", "C:\\ring\\npm", "--ignore-scripts", "--no-audit", "--no-update-notifier"]]);
  const archive = laptop.path("dist/ring-windows-x64.tar.gz");
  await machine.run(["-xf", archive, "-C", laptop.path(".")], { program: ["tar"] });
  assertEquals((await laptop.run(["ring\\ring", "--version"])).split(/[+\n]/)[0], `ring ${metadata.version}`);
  await Deno.remove(laptop.path("ring"), { recursive: true });
  assertEquals((await laptop.run(["ring", "--version"])).split(/[+\n]/)[0], `ring ${metadata.version}`);
}

async function join({ laptop, linux }: Scene): Promise<void> {
  const joined = await laptop.run(["ring", "join", (await linux("invite")).trim()]);
  assertStringIncludes(joined, "AppData/Roaming/ring/");
  assertMatch(await laptop.run(["ring", "status"]), /:4043[^]*:4044|:4044[^]*:4043/);
  assertMatch(await laptop.run(["ring", "get", "missing"], { code: 3 }), /^ring: .*\n$/);
}

async function deploy({ laptop, machine, linux }: Scene): Promise<void> {
  const names = async () => JSON.parse(await linux("list", "--json")).files.map(nameOf);
  const nameOf = ({ name }: { name: string }) => name;
  laptop.save({ "site/index.html": "home", "site/css/ä.css": "css", "a.bin": "1", "B.BIN": "2" });
  await laptop.run(["ring", "put", ".\\site\\", "*.bin"]);
  assertEquals(await names(), ["B.BIN", "a.bin", "css/ä.css", "index.html"]);
  assertStringIncludes(await laptop.run(["ring", "put", "*.jpg"], { code: 2 }), "matches");

  await Deno.writeTextFile(machine.path("12:30.txt"), "noon");
  await linux("put", "12:30.txt");
  laptop.save({ "site/about.html": "about" });
  assertStringIncludes(await laptop.run(["ring", "sync", "site\\"]), '"12:30.txt"');
  assertEquals(await names(), ["12:30.txt", "about.html", "css/ä.css", "index.html"]);
  await laptop.run(["ring", "undo"]);
  assertEquals((await names()).length, 5);

  await laptop.run(["ring", "get", "css\\ä.css", "-o", "new\\"]);
  assertEquals(laptop.read("new/ä.css"), "css");
  const [, saved = ""] = /in (.*)/.exec(await laptop.run(["ring", "get", "12:30.txt", "-o", "."])) ?? [];
  assertEquals([saved.startsWith("12_30~"), laptop.read(saved)], [true, "noon"]);

  const watch = laptop.spawn(["ring", "sync", "site", "--watch", "--no-delete"]);
  await eventually(() => watch.output.includes("unchanged"), { withinMs });
  laptop.save({ "site/css/new.css": "new" });
  await eventually(async () => (await names()).includes("css/new.css"), { withinMs });
  await laptop.switchOff();
}

async function backUp({ laptop, machine, linux }: Scene): Promise<void> {
  const large = "0123456789".repeat(600_000);
  await Deno.writeTextFile(machine.path("large"), large);
  for (const name of ["old/large", "old/CON"]) await linux("put", "large", "--as", name);
  for (const _ of [1, 2]) await laptop.run(["ring", "backup", "nights\\", "--no-delete", "2"]);
  const nights = Array.from(Deno.readDirSync(laptop.path("nights")), ({ name }) => name);
  assertEquals(nights.length, 2);
  await laptop.run(["ring", "delete", "old\\", "--yes"]);
  await laptop.run(["ring", "restore", "old/", "--from", `nights\\${nights[0]}`]);
  assert(await linux("get", "old/CON") === large);
}

async function mirror(scene: Scene): Promise<void> {
  const { laptop, machine, linux, flags } = scene;
  const there = (name: string) => ifFound(() => Deno.readTextFileSync(machine.path("docs", name)));
  const saveThere = (name: string, text: string) => Deno.writeTextFileSync(machine.path("docs", name), text);
  await Deno.mkdir(machine.path("docs/deep"), { recursive: true });
  const unusable = ["why?.txt", "end.", "deep/aux.c"];
  for (const name of ["deep/plan.txt", "open.txt", ...unusable]) saveThere(name, "first");
  /** Runs the mirror on Linux until a condition holds. */
  const mirrorThere = async (what: string, holds: () => boolean | Promise<boolean>) => {
    for (const giveUpAt = Date.now() + withinMs; !await holds();) {
      assert(Date.now() < giveUpAt, `${what}\n${running.output.slice(-3000)}`);
      const until = eventually(holds, { withinMs: 60_000 }).then(() => {}, () => {});
      await machine.run(["mirror", "docs", "--private", ...flags], { until });
    }
  };
  const start = () => laptop.spawn(["ring", "mirror", "docs\\", "--private"]);
  let running = start();
  const says = (text: RegExp) => eventually(() => text.test(running.output), { withinMs, what: `${text}` });
  await mirrorThere("first files", () => laptop.read("docs/deep/plan.txt") === "first");
  await says(/equal with the ring, except for 3 that are stuck/);
  await eventually(async () => /Windows does not allow/.test(await linux("status")), { withinMs });

  laptop.save({ "docs/deep/plan.txt": "second" });
  await mirrorThere("a save", () => there("deep/plan.txt") === "second");

  const python = (code: string) => {
    laptop.save({ "script.py": code });
    return laptop.spawn(["python", "script.py"]);
  };
  await python("for i in range(2000): open(f'docs/deep/{i}.txt', 'w').write(str(i))").code;
  const numbers = Array.from({ length: 2000 }, (_, index) => `${index}`);
  await mirrorThere("2,000 files", () => numbers.every((text) => there(`deep/${text}.txt`) === text));
  await python("import os; os.rename('docs/deep/1.txt', 'docs/One.txt'); os.remove('docs/deep/2.txt')").code;
  await mirrorThere("changes after a burst", () => there("One.txt") === "1" && !there("deep/2.txt"));

  const holder = python(`
import os, time
with open('docs/open.txt'):
    print('open', flush=True)
    while not os.path.exists('close'): time.sleep(0.2)`);
  await eventually(() => holder.output.includes("open"), { withinMs });
  saveThere("open.txt", "second");
  await mirrorThere("an open file", () => /Cannot mirror open.txt/.test(running.output));
  assertEquals(laptop.read("docs/open.txt"), "first");
  laptop.save({ close: "" });
  await eventually(() => laptop.read("docs/open.txt") === "second", { withinMs });

  await laptop.switchOff();
  laptop.save({ "docs/deep/plan.txt": "from Windows" });
  Deno.utimeSync(laptop.path("docs/deep/plan.txt"), new Date(), new Date(Date.now() - 5000));
  saveThere("deep/plan.txt", "from Linux");
  await mirrorThere("a save", async () => await linux("get", "docs/deep/plan.txt") === "from Linux");
  running = await startTask(laptop);
  await says(/Conflict in deep\/plan.txt/);
  const [, copy = ""] = /Yours is kept: (.*)/.exec(running.output) ?? [];
  await mirrorThere("a conflict", () => there(copy) === "from Windows");
  await says(/equal with the ring, except for 3 that are stuck/);
  assertEquals(laptop.read("docs/deep/plan.txt"), "from Linux");
  for (const name of unusable) assertEquals(await linux("get", `docs/${name}`), "first");
  await laptop.switchOff();
}

/** Starts the mirror with the command line of its task for the Task Scheduler. */
async function startTask(laptop: Laptop) {
  const xml = await laptop.run(["ring", "service", "mirror", "docs", "--private"]);
  const [, escaped = ""] = /<Arguments>(.*)<\/Arguments>/.exec(xml) ?? [];
  const line = escaped.replace(/&#(\d+);/g, (_, code) => String.fromCodePoint(Number(code)));
  assertStringIncludes(line, `mirror "${home}\\docs" --private`);
  // Python passes a text on as the whole command line, as the scheduler does.
  laptop.save({ "task.py": `import subprocess; subprocess.run(${JSON.stringify(`cmd.exe ${line}`)})` });
  return laptop.spawn(["python", "task.py"]);
}

/** A server refuses a disk. In memory, it is a member like any other. */
async function serve({ laptop, machine, linux }: Scene): Promise<void> {
  const words = ["ring", "server", "--join", (await linux("invite")).trim(), "--ip", machine.ip];
  assertMatch(await laptop.run(words, { code: 1 }), /^ring: .* could lose confirmed files .*\n$/);
  assertEquals(ifFound(() => Deno.statSync(laptop.path("ring-data"))), undefined);
  const server = laptop.spawn([...words, "--memory", "--check-interval", "5s"]);
  await eventually(() => /^ring .*4043/m.test(server.output), { withinMs });
  await Deno.writeTextFile(machine.path("served.txt"), "served");
  await linux("put", "served.txt");
  const [, web] = /^web (\S+)/m.exec(server.output) ?? [];
  assertEquals(await (await fetch(`${web}served.txt`)).text(), "served");
  // For this, the server reads a file of its program after it has given up all others.
  await Deno.writeFile(machine.path("a.png"), png([900, 600], (x, y) => [x % 256, y % 256, 0, 255]));
  await linux("put", "a.png");
  const tile = await fetch(`${web}_ring/picture?size=tile&name=a.png`);
  assertEquals(tile.status, 200, await tile.text());
  await laptop.switchOff();
}

async function grade({ laptop }: Scene): Promise<void> {
  for (const [language, file] of [["python", "node.py"], ["javascript", "node.js"]] as const) {
    await laptop.run(["ring", "grade", "--template", language]);
    const story = await laptop.run(["ring", "grade", file], { code: 1 });
    assertMatch(story, /GET dog.txt → null[^]*file:\/\/\/C:\/.*ring-lab.html/);
  }
  const solution = (file: string) =>
    Deno.readTextFileSync(fileURLToPath(new URL(`../../teaching/grade/solutions/${file}`, import.meta.url)));
  laptop.save({
    "class/ada/main.py": solution("node.py"),
    "class/bob.js": solution("node.js"),
    "class/json.py": solution("node.py"),
    "class/no.exe": "no program",
    "class/zoë.py": "import time\ntime.sleep(3600)",
  });
  const words = ["ring", "grade", "class\\*", "--task", "1,2", "--runs", "2", "--jobs", "1"];
  const table = await laptop.run(words, { code: 1 });
  assertEquals(table.match(/\d\/2/g), ["2/2", "2/2", "2/2", "0/2", "0/2"], table);
  assert(!(await laptop.run(["tasklist"])).includes("python"), "A program is still running");
}

async function lab({ laptop }: Scene): Promise<void> {
  const lab = laptop.spawn(["ring", "lab", "--port", "0"]);
  const [address] = await eventually(() => /http:\S+/.exec(lab.output) ?? false, { withinMs });
  assertStringIncludes(await (await fetch(address)).text(), "lab.js");
  await laptop.run(["ring", "lab", "--out", "lab\\"]);
  assertStringIncludes(laptop.read("lab/index.html") ?? "", "lab.js");
}
