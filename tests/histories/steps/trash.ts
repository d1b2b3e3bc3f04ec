/** Steps that list, restore and purge deleted files, and that follow a moved file to an earlier name. */
import type { Actor, Result } from "../actor.ts";
import { TrashModel } from "../trash.ts";
import type { Write } from "../model.ts";
import {
  contentOf,
  encodePath,
  foldersOf,
  isFolder,
  isWithin,
  leafOf,
  mountedFolder,
  parentOf,
  ruleLeaves,
} from "../names.ts";
import { findLostPast, findObstacle } from "../obstacles.ts";
import { isBeforeGrant, isWriterOf } from "../people.ts";
import { askPage } from "./past.ts";
import type { Dice, StepKind } from "./step.ts";

interface InTrash {
  readonly place: string;
  readonly via: "cli" | "page";
}

/** Everything, or a name or a folder that has lost a file. */
function chooseInTrash(dice: Dice): InTrash {
  const { ended, files } = dice.model;
  const name = dice.pickRecent(ended.map(({ name }) => name).filter((name) => !files.has(name)));
  return { place: dice.pick(["", name, ...foldersOf([name])]), via: dice.oneOf("cli", "page") };
}

/** Lists the deleted files of a folder. A key gets those that were deleted since it was made. */
export const listDeleted: StepKind<InTrash> = {
  weight: 10,
  choose: (dice) => ({ ...chooseInTrash(dice), ...dice.guest() }),
  plan({ place: given, via }, scene) {
    const { actor, setup } = scene;
    const [bin, place] = [new TrashModel(scene), isFolder(given) ? given : parentOf(given)];
    const { person } = actor;
    if (person.link !== undefined || !isWriterOf(person, place)) return undefined;
    const describe = (files: readonly { name: string; content: string }[]) =>
      new Set(files.filter(({ name }) => !bin.unknown.has(name)).map(({ name, content }) => `${content} of ${name}`));
    return {
      mustSucceed: !setup.hasLittleRoom,
      async run() {
        const result = via === "cli"
          ? await actor.ring("list", "--deleted", place || "/", "--json")
          : await actor.http({ method: "GET", path: `_ring/deleted.json?name=${encodePath(place)}` });
        // A full server lets another one answer, which may have kept other versions.
        if (!result.isOk || (setup.hasLittleRoom && scene.ring.live.length > 1)) return result;
        const { files }: { files: { name: string; sha256: string }[] } = JSON.parse(result.text);
        const listed = describe(files.map(({ name, sha256 }) => ({ name, content: contentOf(sha256) })));
        const due = describe(bin.filesAt(place).filter((version) => !isBeforeGrant(person, version)));
        const wrongTrash = [...listed.symmetricDifference(due)].map((file) =>
          `the bin ${due.has(file) ? "lacks" : "has"} ${file}`
        );
        return { ...result, wrongTrash };
      },
    };
  },
};

/** Brings back a deleted file, or those of a folder. */
export const undelete: StepKind<InTrash> = {
  weight: 8,
  choose: chooseInTrash,
  plan({ place, via }, scene) {
    const { actor, files, setup, ring } = scene;
    const bin = new TrashModel(scene);
    const affectsOthers = (name: string) =>
      ruleLeaves.includes(leafOf(name)) &&
      files.keys().some((other) => isWithin(other, parentOf(name)) && !other.startsWith(mountedFolder));
    const writes = bin.filesAt(place).filter(({ name }) => name === place || !affectsOthers(name))
      .map((source): Write => ({ name: source.name, content: source.content, source, isRestored: true }));
    if (writes.length === 0 || bin.unknown.values().some((name) => isWithin(name, place))) return undefined;
    if (setup.hasLittleRoom && ring.live.length > 1) return undefined;
    return {
      writes,
      isFromTrash: true,
      mustSucceed: !findObstacle(writes, { scene, places: [place] }),
      run: () =>
        via === "cli"
          ? actor.ring("restore", place || "/", "--deleted")
          : askPage(actor, { path: `_ring/undelete?name=${encodePath(place)}`, writes }),
    };
  },
};

/** Purges deleted files. The rules `kept` and `purge` check that exactly these are gone. */
export const purgeDeleted: StepKind<InTrash> = {
  weight: 6,
  choose: chooseInTrash,
  plan({ place, via }, scene) {
    const { actor, ring, setup } = scene;
    const bin = new TrashModel(scene);
    if (!bin.knowsAll || setup.hasLittleRoom || (!isFolder(place) && bin.filesAt(place).length === 0)) return undefined;
    const isAnyAway = ring.live.length < ring.servers.length;
    const purgedNames = isAnyAway ? [] : bin.purgedAt(place);
    return {
      purgedNames,
      touches: purgedNames,
      mustSucceed: !isAnyAway,
      run: () => via === "cli" ? actor.ring("purge", place || "/", "--deleted", "--yes") : emptyOnPage(actor, place),
    };
  },
};

async function emptyOnPage(actor: Actor, place: string): Promise<Result> {
  const path = `_ring/empty?name=${encodePath(place)}&up-to=${"f".repeat(12)}-0000-${"0".repeat(32)}`;
  for (let after = "";;) {
    const result = await actor.http({ method: "POST", path: `${path}&after=${encodePath(after)}` });
    after = result.isOk && JSON.parse(result.text).next;
    if (!after) return result;
  }
}

/** Gives a file the content that it had before an earlier step, under another name. */
export const restoreMoved: StepKind<{ readonly name: string; readonly step: number }> = {
  weight: 8,
  choose(dice) {
    const { steps, files } = dice.model;
    const [id, { before, after }] = dice.pick([...steps].filter(([, step]) => step.do === "move"));
    const name = dice.pick(after.keys().filter((name) => !before.has(name) && files.has(name)));
    return { name, step: dice.pick(steps.keys().filter((step) => step <= id)) };
  },
  plan({ name, step }, scene) {
    const { actor, model, files } = scene;
    const [bin, past] = [new TrashModel(scene), model.steps.get(step)];
    if (past === undefined || past.before.has(name) || !files.has(name) || !bin.knowsAll) return undefined;
    const [source, other] = bin.earlierOf(name).filter((version) => past.before.get(version.name) === version);
    if (source === undefined || other !== undefined) return undefined;
    const writes: Write[] = [{ name, content: source.content, source, putBy: "either" }];
    const { site } = model.privacy;
    // No restore publishes a version from before `ring public`.
    const mayBeTooOld = site !== undefined && !model.privacy.hides(name) &&
      !isWithin(model.privacy.hides(source.name) ? name : source.name, site);
    return {
      writes,
      mustSucceed: !mayBeTooOld && !findObstacle(writes, { scene }) &&
        !findLostPast([name], { scene, time: past.time }),
      run: () => actor.ring("restore", name, "--at", new Date(past.time).toISOString()),
    };
  },
};
