/**
 * `deno task screenshot`: makes `tests/e2e/browser/page.png`, the picture in the README. It shows a real ring of four
 * servers: one has been killed, and a file is on its way round the others.
 */
import { Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { webOrigin } from "../web_front.ts";
import { launchBrowser, needsBrowser } from "./browser.ts";
import { waitForEquality } from "./scene.ts";
import { WatchedPage } from "./watched_page.ts";

const output = new URL("page.png", import.meta.url);
const exampleFiles = new URL("../../../test_files", import.meta.url);

/** Where the servers listen. */
const ip = "127.0.1.1";

/** Files that are put in addition to the examples. */
const names = [...["about.html", "blog/the-ice-is-in.html", "blog/a-new-crane.html", "feed.xml"], ...[
  "photos/1.jpg",
  "photos/2.jpg",
  "photos/3.jpg",
]];

/** The pixels of the picture for each CSS pixel: pictures stay sharp on high-resolution screens. */
const scale = 2;
const viewport = { width: 1280, height: 800 };

/**
 * Waits, in the page, until a file is between two servers. Then stops all animations, because taking a picture takes
 * time.
 */
const holdBetweenServers = `new Promise((done) => {
  const look = () => {
    const file = document.querySelector("#picture .traveller.forward");
    if (file === null) return requestAnimationFrame(look);
    setTimeout(() => {
      window.requestAnimationFrame = () => 0;
      done();
    }, 250);
  };
  look();
})`;

async function put(url: string): Promise<void> {
  await (await fetch(url, { method: "PUT", body: "A note.\n" })).arrayBuffer();
}

/** Starts four servers at the addresses that the README uses. */
async function startRing(machine: Machine): Promise<readonly ServerProcess[]> {
  const servers = [await machine.startServer([], { ip })];
  while (servers.length < 4) {
    const previous = ["--prev-ip", ip, "--prev-port", `${servers.at(-1)?.port}`];
    servers.push(await machine.startServer(previous, { ip }));
  }
  await waitForRing(servers);
  return servers;
}

async function takePicture(): Promise<void> {
  await using machine = await Machine.create();
  const servers = await startRing(machine);
  const origins = servers.map(webOrigin);
  const [first, second, third] = servers;
  if (first === undefined || second === undefined || third === undefined) return;
  const browser = await launchBrowser();
  try {
    await using watched = await WatchedPage.open(browser, `${origins[0]}/_ring/`, {
      viewport,
      deviceScaleFactor: scale,
    });
    await waitForEquality(watched, 4, false);
    await first.runClient(["--put", `${exampleFiles.pathname}/`]);
    for (const name of names) await put(`${origins[1]}/${name}`);
    await first.runClient(["--delete", "photos/"]);
    await watched.waitForText("#files-summary", "9 files");
    await third.stop("SIGKILL");
    await watched.waitForText("#state h1", "does not answer");
    await watched.waitForText("#lately", "stopped answering");
    await watched.waitForCount(".traveller.forward", 0);
    await put(`${origins[3]}/news.html`);
    await watched.page.evaluate(holdBetweenServers);
    await watched.page.screenshot({ path: output.pathname });
  } finally {
    await browser.close();
  }
}

if (import.meta.main) {
  if (needsBrowser().ignore) Deno.exit(1);
  await takePicture();
}
