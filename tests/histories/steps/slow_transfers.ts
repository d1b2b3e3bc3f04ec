/**
 * A step in which the second of two servers is behind a thin line. A program uploads or copies an object in parts, or
 * the owner deploys a video while that server catches up with private photos.
 *
 * The sizes are a hundredth of the real ones, and the times are real: a part takes 13 s, as 8 MB do at 5 Mbit/s.
 */
import { partsFolder } from "../../../lib/ring/file_record.ts";
import { md5, partList } from "../../features/s3/multipart.ts";
import type { Actor } from "../actor.ts";
import { passTime, waitUntil } from "../clock.ts";
import { Ring, type S3Request, type Server } from "../servers.ts";
import { ThinLine } from "../thin_line.ts";
import type { StepKind } from "./step.ts";
import { put } from "./visits.ts";

const bytesPerSecond = 6250;
const fileBytes = 80_000;
const fileSeconds = fileBytes / bytesPerSecond;

/** How many parts an upload has, and how many of them the program sends at once. */
const [partCount, lanesDefault] = [9, 3];

/** The longest wait for the answer to a part, in seconds. */
const partSecondsMax = 25;

const events = {
  /** The upload is completed at the server that has got its parts. */
  parts: (scene) => scene.uploadParts("first"),
  /** The program sends all parts at once, so none has arrived when they are joined. */
  partsAtOnce: (scene) => scene.uploadParts("first", partCount),
  /** A load balancer sends the completion to the other server. */
  partsEndAtHome: (scene) => scene.uploadParts("second"),
  abort: (scene) => scene.uploadParts("abort"),
  /** A program moves an object, and copies it in parts for that. */
  move: (scene) => scene.copyParts(),
  /** A program begins one upload after the other, so a body waits behind the last one on its connection. */
  files: (scene) => scene.uploadFiles(),
  deploy: (scene) => scene.deployDuringCatchUp(),
} satisfies Record<string, (scene: Scene) => Promise<void>>;

type EventName = keyof typeof events;

/** Plays one event in a new ring. The ring of the history stays as it is. */
export const slowTransfers: StepKind<{ readonly event: EventName }> = {
  // Nothing in it is random. The tour and `shortest.txt` play its events.
  weight: 0,
  choose: (dice) => ({ event: dice.pick(Object.keys(events) as EventName[]) }),
  plan: ({ id, event }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, server 2 is behind a thin line: ${event}`);
        await using ring = await Ring.start({ servers: 2, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        await put(ring.at(0), { "www/index.html": "Welcome", "docs/note.txt": "A note" });
        const scene = new Scene({ actor, first: ring.at(0), second: ring.at(1) });
        await events[event](scene);
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", failedTransfers: scene.findings };
      },
    },
};

/** The two servers, and what has gone wrong at them. */
class Scene {
  readonly findings: string[] = [];
  readonly #actor: Actor;
  readonly #first: Server;
  readonly #second: Server;

  constructor({ actor, first, second }: { readonly actor: Actor; readonly first: Server; readonly second: Server }) {
    [this.#actor, this.#first, this.#second] = [actor, first, second];
  }

  async uploadParts(end: "first" | "second" | "abort", lanes = lanesDefault): Promise<void> {
    using line = new ThinLine(bytesPerSecond);
    const name = "docs/dump.bin";
    const send = (server: Server, request: Omit<S3Request, "name">, lane = 0) =>
      server.sendS3(server.owner, { name, ...request }, lane);
    const begun = await whenDone(send(this.#first, { method: "POST", query: { uploads: "" } }));
    const query = { uploadId: /<UploadId>(\w+)/.exec(begun.text)?.[1] ?? "" };
    const parts = Array.from({ length: partCount }, (_, index) => `part ${index}`.padEnd(fileBytes));
    const queue = parts.entries();
    const sendParts = async (lane: number) => {
      for (const [index, body] of queue) {
        const [sentAt, partNumber] = [Date.now(), `${index + 1}`];
        const { status } = await send(this.#first, { method: "PUT", query: { ...query, partNumber }, body }, lane);
        const seconds = (Date.now() - sentAt) / 1000;
        this.#expect(status === 200 && seconds < partSecondsMax, `a part gets ${status} after ${seconds} s`);
      }
    };
    await whenDone(Promise.all(Array.from({ length: lanes }, (_, lane) => sendParts(lane))));
    // The parts that were sent ahead, and two that are fetched.
    this.#expect(line.bodiesMax <= lanes + 2, `${line.bodiesMax} parts share the line`);
    const body = partList(parts.map((part) => md5(part)));
    const bytesBefore = line.bytes;
    const last = end === "abort" ? { method: "DELETE", query } : { method: "POST", query, body };
    const { status, text } = await whenDone(send(end === "second" ? this.#second : this.#first, last));
    this.#expect(status < 300 && !text.includes("<Error>"), `the upload ends with ${status} ${text}`);
    const copies = [this.#first, this.#second].filter(({ store }) => store.look(name)?.size === partCount * fileBytes);
    this.#expect(copies.length === (end === "abort" ? 0 : 2), `the object has ${copies.length} copies`);
    await this.#staysAlive();
    const left = this.#second.store.scan({ prefix: partsFolder, limit: 99, tombstones: false }).filter(({ size }) =>
      size === fileBytes
    );
    this.#expect(left.length === 0, `${left.length} parts are left`);
    const times = line.bytes / (partCount * fileBytes);
    // A queued part may begin between the join and its deletion.
    this.#expect(times <= 1.05, `the line has carried the object ${times} times`);
    const lateSeconds = (line.bytes - bytesBefore) / bytesPerSecond;
    this.#expect(end !== "abort" || lateSeconds < 3, `deleted parts travel on for ${lateSeconds} s`);
  }

  async copyParts(): Promise<void> {
    const parts = Array.from({ length: 3 }, (_, index) => `part ${index}`.padEnd(fileBytes));
    await put(this.#first, { "docs/old.bin": parts.join("") });
    using line = new ThinLine(bytesPerSecond);
    const name = "docs/new.bin";
    const send = (request: Omit<S3Request, "name">) =>
      whenDone(this.#first.sendS3(this.#first.owner, { name, ...request }));
    const begun = await send({ method: "POST", query: { uploads: "" } });
    const query = { uploadId: /<UploadId>(\w+)/.exec(begun.text)?.[1] ?? "" };
    for (const index of parts.keys()) {
      const range = `bytes=${index * fileBytes}-${(index + 1) * fileBytes - 1}`;
      const fields = { "x-amz-copy-source": "/docs/old.bin", "x-amz-copy-source-range": range };
      await send({ method: "PUT", query: { ...query, partNumber: `${index + 1}` }, fields });
    }
    const { text } = await send({ method: "POST", query, body: partList(parts.map((part) => md5(part))) });
    this.#expect(this.#second.store.look(name)?.size === parts.length * fileBytes, `the copy ends with ${text}`);
    this.#expect(line.bytes === 0, `the line has carried ${line.bytes} bytes that the other server has`);
  }

  async uploadFiles(): Promise<void> {
    using line = new ThinLine(bytesPerSecond);
    const send = (lane: number) => {
      const request = { method: "PUT", name: `docs/${lane}.bin`, body: `file ${lane}`.padEnd(fileBytes) };
      return this.#first.sendS3(this.#first.owner, request, lane);
    };
    const first = send(0);
    await passTime(1000);
    const statuses = (await whenDone(Promise.all([first, send(1)]))).map(({ status }) => status);
    this.#expect(statuses.join() === "200,200", `the uploads get ${statuses}`);
    await this.#staysAlive();
    const times = line.bytes / (2 * fileBytes);
    this.#expect(times <= 1, `the line has carried the files ${times} times`);
  }

  async deployDuringCatchUp(): Promise<void> {
    await this.#second.stop();
    const photos = Array.from({ length: 20 }, (_, index) => `photos/${index}.jpg`);
    await put(this.#first, Object.fromEntries(photos.map((name) => [name, name.padEnd(fileBytes)])));
    using line = new ThinLine(bytesPerSecond);
    await this.#second.start();
    await waitUntil("the photos travel", () => line.bytes > 0);
    Deno.mkdirSync("thin", { recursive: true });
    Deno.writeTextFileSync("thin/index.html", "A video");
    Deno.writeTextFileSync("thin/video.mp4", "video".padEnd(4 * fileBytes));
    const begunAt = Date.now();
    const owner = this.#actor.with({ server: this.#first, person: this.#first.owner });
    const { isOk, text } = await whenDone(owner.ring("sync", "thin/"));
    Deno.removeSync("thin", { recursive: true });
    this.#expect(isOk && this.#second.store.look("www/video.mp4") !== undefined, `the deploy says: ${text}`);
    // The video, the two photos that were on their way, and time to spare.
    const seconds = (Date.now() - begunAt) / 1000;
    this.#expect(seconds < (4 + 2 + 1.5) * fileSeconds, `the deploy takes ${seconds} s`);
    line[Symbol.dispose]();
    await waitUntil("the photos arrive", () => photos.every((name) => this.#second.store.look(name) !== undefined));
  }

  /** Waits until the line is empty. A part that is no longer needed is no reason to catch up. */
  async #staysAlive(): Promise<void> {
    const statuses = new Set<string>();
    for (let seconds = 0; seconds < (lanesDefault + 2) * fileSeconds; seconds += 2) {
      const { members = [] } = await this.#second.ask(this.#second.owner, (client) => client.status()) ?? {};
      for (const { status } of members) statuses.add(status);
      await passTime(2000);
    }
    this.#expect([...statuses].join() === "alive", `the servers were ${[...statuses]}`);
  }

  #expect(isRight: boolean, finding: string): void {
    if (!isRight) this.findings.push(finding);
  }
}

/** Lets time pass until some work has ended, for at most ten minutes. */
async function whenDone<Result>(work: Promise<Result>): Promise<Result> {
  let isSettled = false;
  work.finally(() => isSettled = true).catch(() => {});
  for (let seconds = 0; !isSettled; seconds++) {
    if (seconds === 600) throw new Error("A transfer does not end");
    await passTime(1000);
  }
  return await work;
}
