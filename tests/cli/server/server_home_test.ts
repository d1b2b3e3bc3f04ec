import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { resolve } from "node:path";
import { tryAtHome, withSavedFlags } from "../../../lib/cli/server/server_home.ts";
import { parseServerCommand, type ServeCommand } from "../../../lib/cli/server/server_flags.ts";
import { saveFlags, savePort } from "../../../lib/cli/connection/server_folder.ts";
import { isStopping, markStopping, stopMsMax } from "../../../lib/cli/server/stopping.ts";
import { downloadsTimeoutMs } from "../../../lib/server/server.ts";
import { type RunningServer, ServerError } from "../../../lib/server/options.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { testInDirectory } from "../../storage/in_directory.ts";

const running: RunningServer = {
  address: "127.0.0.1:4044",
  finished: Promise.resolve(),
  renew: () => {},
  stop: () => Promise.resolve(),
};

/** Starts a server like `ring server`, and returns the ports at which it tried to listen. */
async function portsTried(
  words: readonly string[],
  { takenTimes, waitMs }: { takenTimes: number; waitMs: number },
): Promise<readonly (number | undefined)[]> {
  const ports: (number | undefined)[] = [];
  await tryAtHome(parse(words), ({ options: { port } }) => {
    ports.push(port);
    if (ports.length > takenTimes) return Promise.resolve(running);
    const cause = new Deno.errors.AddrInUse("taken");
    return Promise.reject(new ServerError("address", "The port is taken", { cause }));
  }, waitMs);
  return ports;
}

testInDirectory("a server with data waits until its old port is free", async (directory) => {
  const data = `${directory}/data`;
  openDiskStore(data).close();
  savePort(data, 4044);
  const words = ["--data", data];
  assertEquals(await portsTried(words, { takenTimes: 2, waitMs: 60_000 }), [4044, 4044, 4044]);
  const options = { takenTimes: 1, waitMs: 0 };
  const { message } = await assertRejects(() => portsTried(words, options), ServerError);
  assertMatch(message, /^The port is taken: stop the program that has it, .*--data ".+data"$/);
  const store = openDiskStore(data);
  const { message: own } = await assertRejects(() => portsTried(words, options), ServerError);
  store.close();
  assertMatch(own, /it is in use by another ring server \(process \d+\); to start another .*, add --prev-port \d+$/);
});

testInDirectory("a taken port for HTTP gets no advice about the ring's port", async (data) => {
  openDiskStore(data).close();
  const cause = Object.assign(new Error("taken"), { code: "EADDRINUSE" });
  const start = () => Promise.reject(new ServerError("address", "Use --plain-port", { cause }));
  const { message } = await assertRejects(() => tryAtHome(parse(["--data", data]), start, 0), ServerError);
  assertEquals(message, "Use --plain-port");
});

testInDirectory("a server waits beyond its usual limit only for one that is stopping", async (directory) => {
  const data = `${directory}/data`;
  const store = openDiskStore(data);
  assertEquals(isStopping(data), false);
  using _mark = markStopping(data);
  const started = tryAtHome(parse(["--data", data]), () => Promise.resolve(openDiskStore(data)), 0);
  store.close();
  (await started).close();
});

Deno.test("other programs give a stop twice the time of its downloads", () => {
  assert(stopMsMax >= 2 * downloadsTimeoutMs);
});

testInDirectory("a new server does not wait for a port that is taken", async (directory) => {
  const words = ["--data", `${directory}/data`, "--port", "4043"];
  const options = { takenTimes: 1, waitMs: 60_000 };
  const { message } = await assertRejects(() => portsTried(words, options), ServerError);
  assertEquals(message, "The port is taken");
});

testInDirectory("a server keeps its name and its certificate, unless the command has others", (directory) => {
  const data = `${directory}/data`;
  openDiskStore(data).close();
  const tls = { certificate: resolve("a.pem"), key: resolve("a.key") };
  saveFlags(data, { ip: "10.0.0.1", name: "attic", tls: { certificate: "a.pem", key: "a.key" } });
  const start = (...words: string[]) => {
    const { options, tls } = withSavedFlags(parse([...words, "--data", data]));
    return [options.name, tls];
  };
  assertEquals([start(), start("--insecure")], [["attic", tls], ["attic", tls]]);
  assertEquals(start("--name", "cellar", "--tls-cert", "b.pem", "--tls-key", "b.key"), ["cellar", {
    certificate: "b.pem",
    key: "b.key",
  }]);
  assertEquals(start("--ip", "10.0.0.1"), ["attic", undefined]);
});

function parse(args: readonly string[]): ServeCommand {
  return parseServerCommand(args);
}
