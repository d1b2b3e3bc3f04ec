/** Steps that happen to the disk of one server: it is too small for an upload, or a body on it is damaged. */
import { assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { existsSync } from "node:fs";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import type { RingClient } from "../../../lib/client/client.ts";
import { PatchError } from "../../../lib/protocol/chunks.ts";
import { chunkBytesMax } from "../../../lib/storage/body.ts";
import { namesIn } from "../../../lib/storage/system/data_directory.ts";
import { flipBit, sha256Of } from "../../storage/sample.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import type { Result } from "../actor.ts";
import { hurry, waitUntil } from "../clock.ts";
import { type Content, encodePath, hashOf, isLarge, mountedFolder, textOf } from "../names.ts";
import type { Server } from "../servers.ts";
import type { Stored } from "../view.ts";
import { put } from "./files.ts";
import type { Scene, StepKind } from "./step.ts";

const done: Result = { isOk: true, text: "" };

/** The room that is left on a small disk, in bytes. */
const freeBytes = 100_000;

/** How long a server may take for a repair, in milliseconds. Its scrub would take longer. */
const repairMs = 5000;

/** Uploads more than the disk holds, even without all versions: as one file, or as the first file of a deploy. */
export const overfill: StepKind<{ readonly isDeploy: boolean; readonly isReported: boolean }> = {
  weight: 2,
  choose: (dice) => ({ isDeploy: dice.chance(0.4), isReported: dice.chance(0.5) }),
  plan: ({ isDeploy, isReported }, { actor, actor: { server } }) => ({
    async run() {
      await server.finishCompaction();
      const tooMany = freeBytes + server.store.versionBytes + 4 * chunkBytesMax;
      // Without the files that follow, that of the deploy would fit in the place of a large version.
      const size = isDeploy ? freeBytes + 1000 : tooMany;
      actor.say(
        `# ${server.name} has ${freeBytes} bytes free, and gets ${isDeploy ? "a deploy" : "a film"} of ${tooMany}`,
      );
      using _ = new SmallDisk(server.directory, { freeBytes, isReported });
      const staged = isDeploy && { beside: true, following: tooMany - size };
      const sent = { size, body: new Uint8Array(size), ...staged };
      // The parts of earlier uploads may make room for the first file of a deploy.
      await server.ask(server.owner, (client) => client.put("film.mp4", sent));
      await server.disconnect();
      return done;
    },
  }),
};

/**
 * Puts a large file on a full disk. Usually an upload was cancelled just before, and its part has the room. In a ring
 * with little room, where other steps expect gaps in the past, versions have to go.
 */
export const squeeze: StepKind<{ readonly name: string; readonly content: Content }> = {
  weight: 2,
  choose: (dice) => ({ name: dice.anyName(), content: dice.largeContent() }),
  plan(step, scene) {
    const { actor, actor: { server }, setup: { hasLittleRoom, hasBreaks } } = scene;
    const plan = put.plan({ ...step, via: "http" }, scene);
    if (plan === undefined || hasBreaks || step.name.startsWith(mountedFolder)) return undefined;
    const run = async (): Promise<Result> => {
      await server.finishCompaction();
      if (!hasLittleRoom) await cancelUpload(scene);
      actor.say(`# the disk of ${server.name} is full`);
      using _ = new SmallDisk(server.directory, { freeBytes: 0, isReported: false });
      return { ...await plan.run(), ...(hasLittleRoom && { filledDisk: server.name }) };
    };
    return { ...plan, run };
  },
};

/**
 * Sends the first part of a video, and closes the connection. The server keeps the part, so that the client can go on.
 */
async function cancelUpload({ actor, actor: { server } }: Scene): Promise<void> {
  actor.say("# an upload is cancelled");
  const [folder, transfer] = [`${server.directory}/bodies/tmp`, sha256Of(`${Date.now()}`)];
  const before = new Set(namesIn(folder));
  const hasPart = () =>
    namesIn(folder).some((name) => !before.has(name) && Deno.statSync(`${folder}/${name}`).size > 0);
  const size = 4 * chunkBytesMax;
  const cancel = async (client: RingClient) => {
    async function* body() {
      yield new Uint8Array(2 * chunkBytesMax);
      await waitUntil("the part is on the disk", hasPart);
      throw new DOMException("The user has cancelled the upload", "AbortError");
    }
    await assertRejects(() => client.put("film.mp4", { size, transfer, body: body() }));
  };
  await server.ask(server.owner, cancel);
  await server.disconnect();
  // The answer comes when the server has noticed the end of the upload.
  await server.ask(server.owner, (client) => client.offer("film.mp4", { length: size, transfer }));
}

/** Reads a file in ranges, over HTTP, S3 and the ring's port. */
export const readRanges: StepKind<{ readonly name: string }> = {
  weight: 2,
  choose: (dice) => ({ name: dice.file() }),
  plan({ name }, { actor: { server }, view, setup }) {
    const { content, stamp } = view.files.get(name) ?? {};
    const file = view.stored.find((one) => one.name === name && one.stamp === stamp);
    if (file === undefined || content === undefined || !isLarge(content)) return undefined;
    const run = () => readInRanges(server, { file, isCurrent: true });
    return { mustSucceed: !setup.hasBreaks, run };
  },
};

/** Reads a large content in three ranges. Fails if a read fails, and names the doors that have sent wrong bytes. */
async function readInRanges(
  server: Server,
  { file: { name, content }, isCurrent }: { file: Stored; isCurrent: boolean },
): Promise<Result> {
  const text = textOf(content);
  const named = { item: name, sha256: hashOf(content), size: text.length };
  const fieldsOf = (start: number, end: number) => ({ range: `bytes=${start}-${end - 1}` });
  const textIn = ({ status, text }: { status: number; text: string }) => status === 206 ? text : undefined;
  const doors: Record<string, (start: number, end: number) => Promise<string | undefined>> = {
    READ: (start, end) =>
      server.ask(server.owner, async (client) => {
        const chunks = await Array.fromAsync(client.read(named, [{ start, end }]), (chunk) => Buffer.from(chunk));
        return Buffer.concat(chunks).toString();
      }),
    ...(isCurrent &&
      { HTTP: async (start, end) => textIn(await server.get(server.owner, encodePath(name), fieldsOf(start, end))) }),
    ...(isCurrent && name.includes("/") &&
      {
        S3: async (start, end) =>
          textIn(await server.sendS3(server.owner, { method: "GET", name, fields: fieldsOf(start, end) })),
      }),
  };
  const [wrongBytes, failed] = [[] as string[], [] as string[]];
  for (const [door, read] of Object.entries(doors)) {
    for (const [start, end] of [[0, 1000], [1000, 50_001], [50_001, text.length]] as const) {
      const got = await hurry("a range is read", read(start, end).catch(unlessUnreadable));
      if (got === undefined) {
        failed.push(`${door} fails at byte ${start}`);
        await server.disconnect();
      } else if (got !== text.slice(start, end)) {
        wrongBytes.push(`${door} sends wrong bytes of ${name}`);
      }
    }
  }
  return { isOk: failed.length === 0, text: failed.join(", "), wrongBytes };
}

function unlessUnreadable(error: unknown): undefined {
  if (error instanceof PatchError || (error instanceof Error && error.name === "BodyDamagedError")) return;
  throw error;
}

interface Damage {
  /** A file or a version has it. It is small, whole, a difference, or the base of one. */
  readonly content: Content;
  readonly harm: "flip" | "cut" | "empty" | "remove";
  readonly finder: "read" | "ranges" | "verify";
}

/**
 * Damages a body at one server, and lets a read or `ring verify` find that. If the ring has only one server, another
 * one joins for this step. In a ring with little room it does not, if only versions have the body: they are lost then.
 */
export const damage: StepKind<Damage> = {
  weight: 4,
  choose(dice) {
    const { ended, files } = dice.model;
    return {
      content: dice.pick([...ended, ...ended.slice(-3), ...files.values()]).content,
      harm: dice.pick(["flip", "flip", "flip", "cut", "empty", "remove"] as const),
      finder: dice.pick(["read", "ranges", "verify"] as const),
    };
  },
  plan(step, scene) {
    const { actor: { server }, ring, view, setup } = scene;
    const file = view.stored.find(({ content }) => content === step.content);
    if (file === undefined || ring.live.length < ring.servers.length) return undefined;
    const isCurrent = view.files.get(file.name)?.stamp === file.stamp;
    const run = async (): Promise<Result> => {
      if (!server.store.hasBody(hashOf(step.content))) return done;
      if (ring.live.length === 1 && setup.hasLittleRoom && !isCurrent) {
        return await loseVersions(step, scene);
      }
      const added = ring.live.length === 1 ? await ring.startNewcomer() : undefined;
      await ring.settle();
      const result = await damageAndRepair({ ...step, file, isCurrent }, scene);
      if (added !== undefined) await ring.remove(added);
      return result;
    };
    return { mustSucceed: true, touches: [file.name], run };
  },
};

async function loseVersions(step: Damage, scene: Scene): Promise<Result> {
  await harm(step, scene);
  const { isOk, text } = await hurry("verify ends", scene.actor.ring("verify"));
  return { isOk: !isOk && text.includes("has lost"), text, lostEverywhere: step.content };
}

async function damageAndRepair(
  { file, isCurrent, ...step }: Damage & { file: Stored; isCurrent: boolean },
  scene: Scene,
): Promise<Result> {
  const { actor, actor: { server }, ring, view } = scene;
  const hashes = view.stored.map(({ content }) => hashOf(content)).filter((one) => server.store.hasBody(one));
  // With little room, the other server may have dropped it, or a version that needs it.
  if (!ring.live.every(({ store }) => hashes.every((one) => store.hasBody(one)))) return done;
  const countBefore = await countDamaged(server);
  const isRestarted = await harm(step, scene);
  if (step.finder === "verify") {
    const { isOk, text } = await hurry("verify ends", actor.ring("verify"));
    // The server may have been quicker: it looks for missing small bodies at its start, and then scrubs.
    // A server that fetches the versions of a new member also gets a body back that was removed.
    const isOfVersion = view.stored.some((one) =>
      one.content === step.content && view.files.get(one.name)?.stamp !== one.stamp
    );
    const isBack = step.harm === "remove" && isOfVersion && server.store.hasBody(hashOf(step.content));
    const isFound = text.includes("repaired") || isRestarted || isBack || await countDamaged(server) > countBefore;
    return { isOk: isOk && isFound, text };
  }
  actor.say(`# ${file.name} is read${step.finder === "ranges" ? " in ranges" : ""}`);
  let wrongBytes: readonly string[] = [];
  if (step.finder === "ranges" && isLarge(step.content)) {
    wrongBytes = (await readInRanges(server, { file, isCurrent })).wrongBytes ?? [];
  } else {
    const text = await hurry("a file is read", server.download(server.owner, file.name, file.stamp));
    if (text !== "" && text !== textOf(step.content)) {
      wrongBytes = [`GET sends wrong bytes of ${file.name}`];
    }
  }
  await server.disconnect();
  const end = Date.now() + repairMs;
  await waitUntil("the repair ends", () => Date.now() > end || hashes.every((one) => server.store.hasBody(one)));
  return { ...done, wrongBytes };
}

/** How many damaged files a server has found since its start. */
async function countDamaged(server: Server): Promise<number> {
  const { text } = await server.get(server.owner, "_ring/metrics");
  return Number(/^ring_damaged_records_total (\d+)/m.exec(text)?.[1]);
}

/** Damages a body on the disk. Returns whether the server had to be restarted for that, as it locks its database. */
async function harm({ content, harm }: Damage, { actor, actor: { server }, ring }: Scene): Promise<boolean> {
  const sha256 = hashOf(content);
  await server.finishCompaction();
  actor.say(`# on the disk of ${server.name}: ${harm} the body of ${content}`);
  const damaged = (bytes: Uint8Array) => {
    if (harm === "flip") flipBit(bytes);
    return harm === "remove" ? null : bytes.subarray(0, { flip: bytes.length, cut: 3, empty: 0 }[harm]);
  };
  const path = [sha256.slice(0, 2), "differences"].map((folder) => `${server.directory}/bodies/${folder}/${sha256}`)
    .find((path) => existsSync(path));
  if (path !== undefined) {
    const bytes = damaged(Deno.readFileSync(path));
    if (bytes === null) Deno.removeSync(path);
    else Deno.writeFileSync(path, bytes);
    return false;
  }
  await server.stop();
  {
    using database = openSqlite(`${server.directory}/ring.db`);
    database.prepare("UPDATE records SET body = ? WHERE sha256 = unhex(?) AND body IS NOT NULL").run(
      damaged(Buffer.from(textOf(content))),
      sha256,
    );
  }
  await server.start();
  await ring.settle();
  return true;
}
