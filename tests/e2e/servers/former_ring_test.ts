/** A folder of data belongs to its ring, and a server takes its secret from the environment. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { eventually } from "../../support/eventually.ts";
import { type Machine, ringCommand, type ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, webUrl } from "../web_front.ts";

const secret = Secret.generate();
const env = { RING_SECRET: secret };
const trialFlags = ["--data", "trial", "--port", "4050"];
const wholeSite = ["--site", "/"];

async function send(server: ServerProcess, line: string, password = secret): Promise<number> {
  const [method = "", name = "", body] = line.split(" ");
  const headers = { Authorization: `Bearer ${password}` };
  const response = await fetch(webUrl(server, name), { method, headers, body: body ?? null });
  await response.body?.cancel();
  return response.status;
}

/** The answers that a visitor gets under the names of the live site and of the trial, once the server has caught up. */
async function shownAt(server: ServerProcess): Promise<readonly (string | number)[]> {
  await eventually(async () => await send(server, "GET _ring/ready") === 200);
  return await Promise.all(["index.html", "about.html", "diary.txt"].map(async (name) => {
    const response = await fetch(webUrl(server, name));
    const text = await response.text();
    return response.ok ? text : response.status;
  }));
}

const [untouched, merged] = [["live", "live", 404], ["trial", 404, "trial"]];

/** Starts a ring with a site, and leaves the newer files of a trial in a folder. Returns the flag to join the site. */
async function prepare(machine: Machine, trialEnv: Readonly<Record<string, string>> = {}) {
  const live = await machine.startServer(["--data", "live", ...wholeSite], { env });
  for (const name of ["index.html", "about.html"]) await send(live, `PUT ${name} live`);
  const trial = await machine.startServer([...trialFlags, ...wholeSite], { env: trialEnv });
  const lines = ["PUT index.html trial", "PUT diary.txt trial", "PUT about.html trial"];
  for (const line of [...lines, "DELETE about.html"]) await send(trial, line, trialEnv.RING_SECRET);
  await trial.stop("SIGTERM");
  const { stdout } = await machine.run(["invite", ...live.clientFlags], { env });
  return { live, join: ["--join", stdout.trim()] };
}

const trials = { "no secret": {}, "another secret": { RING_SECRET: Secret.generate() }, "the same secret": env };

for (const [kind, trialEnv] of Object.entries(trials)) {
  testOnMachine(`a script joins without the files of a trial with ${kind}`, async (machine) => {
    const { live, join } = await prepare(machine, trialEnv);
    const joined = await machine.startServer([...trialFlags, ...join]);
    assertEquals([await shownAt(joined), await shownAt(live)], [untouched, untouched]);
    assertMatch(joined.stderr, /They are kept in "?trial\/former-ring/);

    // A service starts with the same flags again.
    await joined.stop("SIGTERM");
    const again = await machine.startServer([...trialFlags, ...join]);
    assertEquals(await shownAt(again), untouched);
    assert(!again.stderr.includes("former"), again.stderr);
    const kept = await machine.startServer(["--data", "trial/former-ring", "--port", "0"]);
    assertEquals(await shownAt(kept), merged);
  });
}

testOnMachine("--prev-port keeps a trial out of another ring, too", async (machine) => {
  const { live } = await prepare(machine);
  const joined = await machine.startServer([...trialFlags, "--prev-port", "4043"], { env });
  assertEquals([await shownAt(joined), await shownAt(live)], [untouched, untouched]);
});

testOnMachine("--merge takes the files of a trial along", async (machine) => {
  const { live, join } = await prepare(machine);
  await machine.startServer([...trialFlags, ...join, "--merge"]);
  await eventually(async () => (await shownAt(live)).join() === merged.join());
});

for (const [answer, expected] of [["y", merged], ["", untouched]] as const) {
  testOnMachine(`a terminal asks whether to merge, and the answer is "${answer}"`, async (machine) => {
    const { live, join } = await prepare(machine);
    const line = `exec script -qefc "$*" /dev/null < <(while echo '${answer}'; do sleep 1; done)`;
    const joined = machine.spawnServer([...trialFlags, ...join], {
      program: ["bash", "-c", line, "sh", ...ringCommand()],
      env: { NO_COLOR: "1" },
    });
    await joined.waitForLine(/Merge them into the ring/);
    await joined.waitForLine(/^ring \S+ -> \S+ -> /);
    await eventually(async () => (await shownAt(live)).join() === expected.join());
  }, needsProgram("script"));
}

testOnMachine("a server returns to its ring with a new invitation after the secret has changed", async (machine) => {
  const old = { RING_SECRET: Secret.generate() };
  const first = await machine.startServer(["--data", "live", ...wholeSite], { env: old });
  const second = await machine.startServer([...trialFlags, "--prev-port", "4043"], { env: old });
  await first.stop("SIGTERM");
  await eventually(async () => await send(second, "PUT diary.txt away", old.RING_SECRET) === 201);
  await second.stop("SIGTERM");
  await Deno.writeTextFile(machine.path("live/secret"), secret);
  const live = await machine.startServer(["--data", "live"]);
  const { stdout } = await machine.run(["invite", ...live.clientFlags], { env });
  await machine.startServer([...trialFlags, "--join", stdout.trim()]);
  await eventually(async () => (await shownAt(live)).includes("away"));
});

testOnMachine("a server uses RING_SECRET, unless it has another secret", async (machine) => {
  const first = await machine.startServer(wholeSite, { env: { ...env, RING_PRIVAT: "true" } });
  assertEquals([await send(first, "PUT a a", "wrong"), await send(first, "PUT a a")], [401, 201]);
  assertMatch(first.stderr, /RING_PRIVAT is unknown.*did you mean RING_PRIVATE\?/);
  await first.stop("SIGTERM");

  const other = Secret.generate();
  const second = await machine.startServer([], { env: { RING_SECRET: other } });
  assertEquals([await send(second, "PUT a b", other), await send(second, "PUT a b")], [401, 204]);
  assertMatch(second.stderr, /does not use RING_SECRET, as it has another secret, in \S+\/secret/);
  assert(!second.stderr.includes(other));
});

testOnMachine("a trial that gets a secret is not called a new ring", async (machine) => {
  const servers = await machine.startRing(2);
  for (const server of servers) await server.stop("SIGTERM");
  const again = await machine.startServer(["--advertise", "10.77.0.1"]);
  await eventually(() => again.stderr.includes("It keeps its files"));
  assertMatch(again.stderr, /:4044 lacks the new secret/);
  assert(!again.stderr.includes("This is a new ring"), again.stderr);
});

testOnMachine("a server that makes a secret says what visitors read", async (machine) => {
  const server = await machine.startServer(["--advertise", "10.77.0.1"]);
  await eventually(() => server.stderr.includes("Visitors read www/, and nothing else"));
});
