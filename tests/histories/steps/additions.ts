/**
 * Steps that add a file without replacing one: in one request, or as a resumable upload that later steps may finish.
 */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import type { Actor, Answered, Result } from "../actor.ts";
import { waitUntil } from "../clock.ts";
import { fieldsIn } from "../http_connection.ts";
import type { Write } from "../model.ts";
import { type Content, foldersOf, isFolder, mountedFolder, textOf } from "../names.ts";
import { isReaderOf, isWriterOf, visitors } from "../people.ts";
import type { ByGuest, Dice, Scene, StepKind } from "./step.ts";

const tus = { "tus-resumable": "1.0.0" };

/** Where the ring keeps unfinished uploads, and for how long, in milliseconds. */
const partFolder = "_ring/parts/";
const keptMs = 86_400_000;

/** Adds a file with one request, as only links can that look and add, or only add. */
export const add: StepKind<ByGuest & { readonly leaf: string; readonly content: Content }> = {
  weight: 8,
  choose: (dice) => ({ by: chooseAdder(dice), leaf: dice.pick(["x.txt", "y.txt"]), content: dice.content() }),
  plan({ leaf, content }, scene) {
    const { actor } = scene;
    return {
      writes: writesOf({ name: (actor.person.grant?.place ?? "") + leaf, content }, scene),
      run() {
        (actor.person.sent ??= new Set()).add(content);
        return actor.http({ method: "PUT", path: `_ring/add/${leaf}`, body: textOf(content) });
      },
    };
  },
};

function chooseAdder(dice: Dice): number {
  const guests = [...dice.model.guests];
  const adds = (kind = "") => ["add", "album"].includes(kind);
  return dice.pick(guests.filter(([, { grant }]) => adds(grant?.kind) || dice.chance(0.2)))[0];
}

interface Upload extends ByGuest {
  readonly name: string;
  readonly content: Content;
  /** Whether the first request names the hash, as the page does. */
  readonly hasHash: boolean;
  /** Whether the last byte is left to a step `resume`. */
  readonly pauses: boolean;
  /** Whether a guest sends the path within the link, as the page does. The upload then follows the link. */
  readonly follows?: boolean;
}

/** Sends a file with tus, in two parts that go to different servers. */
export const upload: StepKind<Upload> = {
  weight: 16,
  choose(dice) {
    const { guests, files } = dice.model;
    const by = guests.has(dice.id - 1)
      ? dice.id - 1
      : guests.size > 0 && dice.chance(0.7)
      ? dice.pick(guests.keys())
      : undefined;
    const { place = "" } = guests.get(by ?? -1)?.grant ?? {};
    const folder = place !== "" && isFolder(place) && dice.chance(0.9) ? place : dice.anyFolder();
    const names = [`${folder}x.txt`, `${folder}y.txt`];
    const name = dice.pick([...names, ...names.flatMap((name) => files.has(name) ? [name, name] : [])]);
    const equal = dice.chance(0.5) ? files.get(name)?.content : undefined;
    const content = equal?.match(/^(text|large)/) ? equal : dice.content();
    return { by, name, content, hasHash: dice.chance(0.7), pauses: dice.chance(0.25), follows: dice.id % 2 === 0 };
  },
  plan(step, scene) {
    const { id, name, content, hasHash, pauses } = step;
    const { actor, model, ring, setup, files } = scene;
    const text = textOf(content);
    const { link, grant: { place = "/" } = {} } = actor.person;
    const follows = step.follows && link !== undefined && isFolder(place) && name.startsWith(place);
    const pathInLink = follows ? name.slice(place.length) : undefined;
    const [field, sent] = pathInLink === undefined ? ["filename", name] : ["pathInLink", pathInLink];
    const isInTheWay = foldersOf([name]).some((folder) => files.has(folder.slice(0, -1)));
    return {
      writes: pauses ? [] : writesOf(step, scene),
      mustSucceed: isWriterOf(actor.person, name) && actor.person.grant?.bytes === undefined &&
        !isInTheWay && !setup.hasLittleRoom && !name.startsWith(mountedFolder),
      async run() {
        (actor.person.sent ??= new Set()).add(content);
        const begun = await actor.http({
          method: "POST",
          path: "_ring/tus/",
          fields: {
            ...tus,
            "upload-length": `${text.length}`,
            "upload-metadata": `${field} ${Buffer.from(sent).toString("base64")}`,
            ...(hasHash && { "repr-digest": `sha-256=:${hash("sha256", text, "base64")}:` }),
          },
        });
        const [location] = fieldsIn(begun, "location");
        if (!begun.isOk || location === undefined) return begun;
        const path = `_ring/tus/${location}`;
        const isWhole = fieldsIn(begun, "ring-whole").length > 0;
        const first = await send(actor, { path, text, end: isWhole ? 0 : text.length - 1 });
        if (!first.isOk) return first;
        const shown = await findShownParts(actor);
        if (pauses) {
          model.uploads.set(id, { by: step.by, name, pathInLink, content, path, sentAt: Date.now() });
          return { ...first, shown };
        }
        const elsewhere = actor.with({ server: ring.at(id) });
        return { ...await send(elsewhere, { path, text, end: text.length }), shown };
      },
    };
  },
};

/** Sends the rest of an unfinished upload. Its link may have ended since, or it may be too old. */
export const resume: StepKind<ByGuest & { readonly step: number }> = {
  weight: 14,
  choose(dice) {
    const [step, { by }] = dice.pick(dice.model.uploads);
    return { step, by };
  },
  plan({ step }, scene) {
    const { actor, model, ring } = scene;
    const begun = model.uploads.get(step);
    if (begun === undefined) return undefined;
    const { path, content, pathInLink } = begun;
    const name = pathInLink === undefined ? begun.name : (actor.person.grant?.place ?? "") + pathInLink;
    // Another step may have finished the same upload: the hash of its content decides its ID.
    const writes = writesOf({ name, content }, scene).map((write): Write => ({ ...write, optional: "equalUpload" }));
    const haveOthersWritten = [...model.steps].some(([id, { by, before, after }]) =>
      id > step && by !== actor.person.name && [...after].some(([name, file]) => before.get(name) !== file)
    );
    return {
      writes,
      ...(haveOthersWritten && { hasReservedRoom: true }),
      async run() {
        model.uploads.delete(step);
        const sharing = [...model.uploads.values()].some((other) => other.path === path);
        if (Date.now() - begun.sentAt > 2 * keptMs && !sharing && !isResent(scene, begun.sentAt)) {
          const id = path.slice(path.lastIndexOf("/"));
          await waitUntil(
            "the old upload is deleted",
            () =>
              ring.live.every(({ store }) =>
                store.scan({ prefix: partFolder, limit: 1000, tombstones: false }).every(({ name }) =>
                  !name.includes(id)
                )
              ),
          );
        }
        const text = textOf(content);
        return await send(actor, { path, text, end: text.length });
      },
    };
  },
};

/** Whether a step `upload` has come after the last long wait, and may have begun the same upload again. */
function isResent({ model }: Scene, sentAt: number): boolean {
  return model.steps.values().some((past) => past.do === "upload" && past.time > sentAt + keptMs);
}

/** Asks how far an upload is, and sends the bytes from there up to `end`. */
async function send(
  actor: Actor,
  { path, text, end }: { readonly path: string; readonly text: string; readonly end: number },
): Promise<Answered> {
  const found = await actor.http({ method: "HEAD", path, fields: tus });
  const [offset = "0"] = fieldsIn(found, "upload-offset");
  if (!found.isOk || Number(offset) >= end) return found;
  return await actor.http({
    method: "PATCH",
    path,
    body: text.slice(Number(offset), end),
    fields: { ...tus, "upload-offset": offset, "content-type": "application/offset+octet-stream" },
  });
}

/** The files of unfinished uploads that a stranger or the sender can list. The owner may know that they exist. */
async function findShownParts({ server, person }: Actor): Promise<NonNullable<Result["shown"]>> {
  const people = [visitors.stranger, ...person === server.owner ? [] : [person]];
  const lists = await Promise.all(people.map((one) => server.get(one, `_ring/files.json?prefix=${partFolder}`)));
  return lists.flatMap(({ text }) => text.match(/_ring\/parts\/(?:open|bytes|done)[^"]*/g) ?? []);
}

/**
 * The write of an addition: under the first free name. There is none if the person can see a file with this name, or
 * with a number, that has the same content.
 */
function writesOf(
  { name: given, content }: Pick<Upload, "name" | "content">,
  { actor: { person }, files }: Scene,
): Write[] {
  const { place = "", kind } = person.grant ?? {};
  const isRelative = (kind === "add" || kind === "album") && !given.includes("/");
  const wanted = isRelative ? place + given : given;
  let name = wanted;
  for (let count = 2; files.has(name); count++) name = wanted.replace(".txt", ` (${count}).txt`);
  const hasEqual = files.values().some((file) =>
    file.name.replace(/ \(\d+\)\./, ".") === wanted && file.content === content
  );
  // A bucket has no hashes.
  if (hasEqual && isReaderOf(person, wanted) && !wanted.startsWith(mountedFolder)) return [];
  // The ring may recognize a file that the same browser has sent, and no other.
  const optional = hasEqual && person.sent?.has(content) ? "equalUpload" : undefined;
  return [{ name, content, namesake: files.get(wanted), optional }];
}
