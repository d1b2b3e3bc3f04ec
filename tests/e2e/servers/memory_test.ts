/** Tests a server on a machine with as little memory as `docs/reference/systems.md` names. */
import { assertEquals, assertRejects } from "@std/assert";
import { dirname } from "node:path";
import { fillScript } from "../../../lib/build/start_script.ts";
import { listedFilesMax } from "../../../lib/protocol/change_list.ts";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { privateDueMax } from "../../../lib/ring/repair/private_due.ts";
import { PrivateDueLog } from "../../../lib/storage/disk/private_due_log.ts";
import { http2Limits } from "../../../lib/web/http/http2/budget.ts";
import { ControlGroup, needsControlGroups } from "../../support/control_group.ts";
import { eventually } from "../../support/eventually.ts";
import { encodeRequest } from "../../web/exchange.ts";
import { type ClientStream, Http2Client } from "../../web/http/http2/client.ts";
import { getText, statusOf } from "../direct_client.ts";
import { residentMiB } from "../process_cost.ts";
import { type Machine, ringCommand, type ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { type Http2Site, startHttp2Site } from "../web/http2_site.ts";

/**
 * Less than the 256 MB in the manual, as the system needs some, too. The server's peak is about 200 MiB,
 * depending on when it collects garbage.
 */
const memoryMiB = 224;

/** A move of so many files is the largest change: it puts and deletes each of them. */
const filesCount = listedFilesMax / 2;
const uploadBytes = 1024 ** 3;

/** The move takes 20 s of the server's CPU time, and the server shares two slow cores with other tests. */
const withinMs = 360_000;

testOnMachine(
  `a server with ${memoryMiB} MB lives through a sync of ${filesCount} files, their move, and an upload of 1 GB`,
  async (machine) => {
    await Deno.mkdir(machine.path("site"));
    for (let number = 0; number < filesCount; number++) {
      Deno.writeTextFileSync(machine.path("site", `${number}.txt`), `${number}`);
    }
    await using group = await ControlGroup.open({ memoryMiB });
    // As at the first start after an installation.
    const first = [`DENO_DIR=${machine.path("deno_dir")}`, ...ringCommand()];
    const program = group.within(await startedLikeRing(first));
    const server = await machine.startServer([], { program });
    // A server that Deno has loaded as a module keeps over 100 MiB.
    await eventually(async () => await residentMiB(server.pid, "RssAnon") < 70, { what: "less memory at rest" });
    for (const command of [["sync", "site/", "--to", "a/", "--yes"], ["move", "a/", "b/"]]) {
      const { code, stderr } = await machine.run([...command, "--ip", machine.ip], { withinMs });
      assertEquals([code, stderr], [0, ""]);
    }
    const web = `http://${machine.ip}:8043`;
    const response = await fetch(`${web}/large.bin`, { method: "PUT", body: zeros(uploadBytes) });
    assertEquals([response.status, server.isRunning], [201, true], await response.text());
    assertEquals(await (await fetch(`${web}/b/${filesCount - 1}.txt`)).text(), `${filesCount - 1}`);
    assertEquals(await server.stop("SIGTERM"), 0);
  },
  await needsControlGroups(),
);

testOnMachine(
  `a server with ${memoryMiB} MB knows ${privateDueMax} missing files by name, notices more, and fetches all`,
  async (machine) => {
    const startHome = () => machine.startServer(["--data", "home", "--port", "4043"]);
    let home = await startHome();
    await using group = await ControlGroup.open({ memoryMiB });
    const program = group.within(await startedLikeRing(ringCommand()));
    const startSmall = (...flags: string[]) =>
      machine.startServer(["--data", "small", "--port", "4044", "--prev-port", "4043", ...flags], { program });
    const until = (what: string, holds: (status: StatusAnswer) => boolean) =>
      eventually(async () => holds(await statusOf(small)), { what, withinMs });

    await putPhotos(machine, { folder: "2025", count: privateDueMax });
    let small = await startSmall("--max-bytes", "50");
    const [log, { id }] = [new PrivateDueLog(machine.path("small")), await statusOf(home)];
    await eventually(() => log.load()?.named.includes(id) === true, { what: "all names", withinMs });
    await home.stop("SIGKILL");
    await until("a lone server", isAlone);
    await stopMeasured(small, "at the bound");
    small = await startSmall("--max-bytes", "50");
    await until("a lone server after its restart", isAlone);
    const { isPartial, completeness } = await statusOf(small);
    assertEquals([isPartial, completeness?.lacking], [undefined, privateDueMax]);
    assertEquals(await getText(small, "2025/none.jpg"), undefined);
    await assertRejects(() => getText(small, photoName("2025", 0)));

    home = await startHome();
    await putPhotos(machine, { folder: "2026", count: 10_000 });
    await home.stop("SIGKILL");
    await until("unknown names", ({ isPartial }) => isPartial === true);
    await stopMeasured(small, "past the bound");

    home = await startHome();
    small = await startSmall("--no-max-bytes");
    await until("all files", ({ files }) => files === privateDueMax + 10_000);
    await stopMeasured(small, "while it catches up");
  },
  await needsControlGroups(),
);

function isAlone({ members }: StatusAnswer): boolean {
  return members.map(({ status }) => status).sort().join() === "alive,dead";
}

function photoName(folder: string, number: number): string {
  return `${folder}/Holidays at the sea, day ${Math.floor(number / 500)}/IMG_20250714_${100_000 + number}.jpg`;
}

async function putPhotos(machine: Machine, { folder, count }: { folder: string; count: number }): Promise<void> {
  for (let number = 0; number < count; number++) {
    const path = machine.path(photoName(folder, number));
    Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.writeTextFileSync(path, path.padEnd(200));
  }
  const { code, stderr } = await machine.run(["put", `${folder}/`, "--to", `${folder}/`, "--ip", machine.ip], {
    withinMs,
  });
  assertEquals(code, 0, stderr);
}

/** Prints the peak of a server's memory, and checks that it has lived until now. */
async function stopMeasured(server: ServerProcess, when: string): Promise<void> {
  console.info(`${when}: at most ${Math.round(await residentMiB(server.pid, "VmHWM"))} MiB`);
  assertEquals(await server.stop("SIGTERM"), 0);
}

/** Clients of a site. Each load lasts until its stack ends. */
const loads: Record<string, (site: Http2Site, stack: AsyncDisposableStack) => Promise<void>> = {
  async "400 paused downloads over HTTP/1.1"({ host, port, authority }, stack) {
    for (let n = 0; n < 400; n++) {
      const socket = stack.use(await Deno.connectTls({ hostname: host, port, caCerts: [authority] }));
      await socket.write(encodeRequest({ target: "/film" }));
      await socket.read(new Uint8Array(1));
    }
  },
  async "400 paused downloads over HTTP/2"({ host, port }, stack) {
    const streams: ClientStream[] = [];
    while (streams.length < 400) {
      const client = stack.use(await Http2Client.open(port, { host, windowBytes: 200_000 }));
      for (let n = 0; n < 100; n++) streams.push(client.begin({ target: "/film" }));
    }
    await eventually(() => streams.filter(({ chunks }) => chunks.length > 12).length >= http2Limits.streamsMax);
  },
  async "400 fast downloads over HTTP/2"({ host, port }) {
    await Promise.all(Array.from({ length: 50 }, async () => {
      await using client = await Http2Client.open(port, { host });
      const request = { target: "/film", headers: { Range: "bytes=0-999999" } };
      const sizes = Array.from({ length: 8 }, async () => (await client.ask(request)).body.length);
      assertEquals(new Set(await Promise.all(sizes)), new Set([1_000_000]));
    }));
  },
  async "100 slow uploads over HTTP/2"({ host, port, headers }, stack) {
    const uploads = [];
    while (uploads.length < 100) {
      const client = stack.use(await Http2Client.open(port, { host }));
      const begin = () => client.begin({ method: "PUT", target: `/${uploads.length}`, headers }, { hasBody: true });
      for (let n = 0; n < 2; n++) uploads.push({ client, stream: begin() });
    }
    for (let round = 0; round < 50; round++) {
      for (const { client, stream } of uploads) await client.send(stream, new Uint8Array(40_000));
      await uploads[0]?.client.ask({ target: "/" });
    }
    for (const { client, stream } of uploads) client.finish(stream);
    for (const { stream } of uploads) assertEquals((await stream.answer()).status, 201);
  },
  async "10,000 streams that are cancelled at once"({ host, port }) {
    await using client = await Http2Client.open(port, { host });
    for (let round = 0; round < 100; round++) {
      const streams = Array.from({ length: 100 }, () => client.begin({ target: "/film" }));
      await client.ask({ method: "HEAD", target: "/" });
      for (const stream of streams) client.reset(stream);
    }
  },
};

for (const [name, load] of Object.entries(loads)) {
  testOnMachine(`a server with ${memoryMiB} MB answers a visitor beside ${name}`, async (machine) => {
    await using group = await ControlGroup.open({ memoryMiB });
    const site = await startHttp2Site(machine, { program: group.within(await startedLikeRing(ringCommand())) });
    await site.put("film", new Uint8Array(50_000_000));
    await site.put("index.html", "home");
    await using stack = new AsyncDisposableStack();
    await load(site, stack);
    await using visitor = await Http2Client.open(site.port, site);
    assertEquals((await visitor.ask({ target: "/" })).text, "home");
    assertEquals((await visitor.ask({ target: "/film" })).body.length, 50_000_000);
    console.info(`${name}: at most ${Math.round(await residentMiB(site.server.pid, "VmHWM"))} MiB`);
  }, await needsControlGroups());
}

/** Starts a program as `./ring` does, with the same variables for its memory. */
async function startedLikeRing(command: readonly string[]): Promise<readonly string[]> {
  const run = await fillScript("run.sh");
  return ["sh", "-c", `${run}\nset_environment; exec env "$@"`, "sh", ...command];
}

function zeros(bytes: number): ReadableStream<Uint8Array<ArrayBuffer>> {
  const chunk = new Uint8Array(1024 ** 2);
  let left = bytes;
  return new ReadableStream({
    pull(controller) {
      if (left <= 0) return controller.close();
      controller.enqueue(chunk.subarray(0, Math.min(left, chunk.length)));
      left -= chunk.length;
    },
  });
}
