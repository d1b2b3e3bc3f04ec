/** Deploys with `ring sync` while visitors read the site and one server is killed. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

const pages = Array.from({ length: 40 }, (_, page) => `${page}.html`);
const deploys = 4;

/** Writes a site like a site generator: its script has a new name in each version. */
async function build(folder: string, version: number): Promise<void> {
  await Deno.remove(folder, { recursive: true }).catch(() => {});
  await Deno.mkdir(`${folder}/assets`, { recursive: true });
  const script = `assets/app.${version}f9a2c${version}b.js`;
  await Deno.writeTextFile(`${folder}/${script}`, `version = ${version}`);
  for (const page of pages) {
    await Deno.writeTextFile(`${folder}/${page}`, `${version} <script src=/${script}></script>`);
  }
}

interface Visit {
  isOver: boolean;
  /** The number of pages that were read with their scripts. */
  pages: number;
}

/** Reads one page after the other at a server, and checks that each page and its script have the same version. */
async function walk(server: ServerProcess, visit: Visit): Promise<void> {
  for (let [seen, turn] = [0, 0]; !visit.isOver; turn++) {
    const page = pages[turn % pages.length] ?? "";
    const { status, text } = await get(server, page);
    // The server was killed, or is not back yet.
    if (status === undefined || status === 503) continue;
    assertEquals(status, 200, `${page}: ${text}`);
    const [, version = "", script = ""] = /^(\d+) <script src=\/(.+)><\/script>$/.exec(text) ?? [];
    assert(Number(version) >= seen, `${page} has version ${version} after ${seen}`);
    seen = Number(version);
    const asset = await get(server, script);
    if (asset.status === undefined || asset.status === 503) continue;
    assertEquals([asset.status, asset.text], [200, `version = ${version}`], script);
    visit.pages++;
  }
}

async function get(server: ServerProcess, name: string): Promise<{ status?: number; text: string }> {
  try {
    const response = await fetch(webUrl(server, name));
    return { status: response.status, text: await response.text() };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    await delay(10);
    return { text: "" };
  }
}

testOnMachine(
  "during a deploy visitors see the old site or the new one, and every page finds its script",
  async (machine) => {
    const [first, second, third] = await machine.startRing(3);
    assert(first && second && third);
    const site = machine.path("site");
    await build(site, 1);
    assertEquals((await first.runClient(["--sync", site])).code, 0);
    const visits = [first, second, third].map(() => ({ isOver: false, pages: 0 }));
    const walks = [first, second, third].map((server, index) =>
      walk(server, visits[index] ?? { isOver: true, pages: 0 })
    );
    for (let version = 2; version <= deploys; version++) {
      await build(site, version);
      const syncing = first.runClient(["--sync", site, "--yes"]);
      if (version === 3) await third.stop("SIGKILL");
      const { code, stderr } = await syncing;
      assertEquals(code, 0, stderr);
    }
    const again = await machine.startServer(["--port", `${third.port}`]);
    await waitForRing([first, second, again]);
    for (const visit of visits) visit.isOver = true;
    await Promise.all(walks);
    for (const visit of visits) assert(visit.pages > 0);
    for (const server of [first, second, again]) {
      assertMatch((await get(server, "7.html")).text, new RegExp(`^${deploys} `));
    }
    // A page that was opened before the last deploy still finds its script.
    for (const server of [first, second]) {
      assertEquals((await get(server, "assets/app.3f9a2c3b.js")).status, 200);
    }
    assertEquals((await first.runClient(["--undo"])).code, 0);
    assertMatch((await get(second, "7.html")).text, new RegExp(`^${deploys - 1} `));
  },
);
