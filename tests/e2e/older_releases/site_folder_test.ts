/** A ring that a release has made gets a site folder while visitors read, and a mirror saves. */
import { assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import { type Machine, waitForRing } from "../ring_process.ts";
import { Household } from "./household.ts";
import { programAt, testReleasedData, unpack } from "./release.ts";
import { type SiteNotes, visit, writeSite } from "./site_folder.ts";

const secret = ["--secret-file", "household/secret"];

function mirrorOf(machine: Machine, name: string, ...flags: string[]): MirroredFolder {
  Deno.renameSync(machine.path("household", name), machine.path(name));
  return new MirroredFolder(machine, name, { flags: [...flags, ...secret] });
}

testReleasedData(
  "a ring gets a site folder under load, and all addresses answer as before",
  async (machine, release) => {
    await unpack("without_site", { directory: machine.directory, release });
    await Deno.rename(machine.path("without_site"), machine.path("household"));
    const recorded: SiteNotes = JSON.parse(await Deno.readTextFile(machine.path("household/notes.json")));
    const { madeAt, link, answers: expected } = recorded;
    await using notes = mirrorOf(machine, "notes", "--private");
    await using shared = mirrorOf(machine, "shared", "--to", "shared/");
    const program = await programAt(machine, madeAt + 60_000);
    const home = await Household.start(machine, { data: "household/data", program });
    const second = await machine.startServer(["--prev-port", `${home.server.port}`, ...secret], { program });
    await waitForRing([home.server, second]);
    for (const mirror of [notes, shared]) await mirror.start(home.server);
    const run = (...words: string[]) => machine.run([...words, ...home.flags], { program });
    const earlier = new Date(madeAt).toISOString();

    let [isOver, saves] = [false, 0];
    const load = Promise.all([home.server, second, home.server].map(async (server) => {
      while (!isOver) {
        assertEquals(await visit(server), expected);
        for (const mirror of [notes, shared]) mirror.save({ [`new/${saves % 20}.txt`]: `${saves}` });
        saves++;
      }
    }));
    const converting = run("site", "www/", "--yes").finally(() => isOver = true);
    const [{ code, stdout, stderr }] = await Promise.all([converting, load]);
    assertEquals(code, 0, stderr);
    assertMatch(stdout, /publish +media\/ where it is, for a bucket/);
    const assertAsBefore = async () => {
      for (const server of [home.server, second]) assertEquals(await visit(server), expected);
    };
    await assertAsBefore();

    for (const mirror of [notes, shared]) {
      mirror.save({ "last.txt": "last" });
      await mirror.says(/put last.txt/);
      for (let save = Math.max(0, saves - 20); save < saves; save++) {
        assertEquals(mirror.read(`new/${save % 20}.txt`), `${save}`);
      }
      const count = Math.min(saves, 20) + 2;
      await eventually(async () => (await run("list", `${mirror.name}/`)).stdout.trim().split("\n").length === count);
      await mirror.stop();
    }
    const page = new URL(JSON.parse((await run("status", "--json")).stdout).page);
    const entered = await fetch(new URL(`/${link}`, page), { redirect: "manual" });
    await entered.body?.cancel();
    const Cookie = entered.headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ");
    for (const name of ["photos/a.jpg", "photos/poster.jpg"]) {
      assertEquals(await (await fetch(new URL(`/${name}`, page), { headers: { Cookie } })).text(), name);
    }

    // No command takes the site back to the top, or deletes what is outside it.
    const names = (await run("list")).stdout;
    const id = /^(\w+) .*site www\//m.exec((await run("log")).stdout)?.[1] ?? "";
    for (const words of [["undo", id, "--yes"], ["restore", "/", "--at", earlier]]) {
      const { code, stderr } = await run(...words);
      assertEquals(code, 1, `${words.join(" ")}: ${stderr}`);
      assertMatch(stderr, /site/);
    }
    assertEquals((await run("list")).stdout, names);
    await assertAsBefore();
    await writeSite(machine);
    assertMatch((await run("sync", "site/", "--yes")).stdout, /deleted www\/docs\/manual.txt/);
  },
  { only: ["31be1fd9"] },
);
