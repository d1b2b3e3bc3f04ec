/** Steps that bring back the past, or end it: undo, restore, backups, purge and the removal of tombstones. */
import type { Actor, Result } from "../actor.ts";
import { isNightly } from "../backup_reports.ts";
import { keptMs } from "../kept_contents.ts";
import type { Files, Model, Version, Write } from "../model.ts";
import { encodePath, foldersOf, isFolder, isWithin, mountedFolder } from "../names.ts";
import { findLaterDeploy, findLostPast, findObstacle } from "../obstacles.ts";
import { isBeforeGrant } from "../people.ts";
import { RingPrivacy } from "../ring_privacy.ts";
import { Ring, type Server } from "../servers.ts";
import { look } from "../view.ts";
import { canUseS3, deletionsAt } from "./files.ts";
import type { ByGuest, Dice, StepKind } from "./step.ts";
import { isDeploy } from "../spared_files.ts";
import { hasProgramWritten } from "../typed_commands.ts";

interface Undo {
  readonly step: number;
  readonly via: "cli" | "page";
  /** Whether it is sent to a server that is full, and so lacks the files. It has to have the same result. */
  readonly isAtFull?: true;
}

/** The steps that may run `ring private` or `ring public`. That is the last command, even if it has changed nothing. */
const markingSteps = ["private", "public", "link", "relink", "privateMirror", "download", "purgeDeleted"];

/** The steps that may run another command that no undo takes back. An undo without an ID stops there. */
const lastingSteps = [
  "key",
  "revoke",
  "forget",
  "replace",
  "changeSecret",
  "remount",
  "wholeRing",
  "setSite",
  "endSite",
];

/** Takes back the command of an earlier step. */
export const undo: StepKind<Undo> = {
  weight: 22,
  choose: (dice) => ({
    step: dice.command(),
    via: dice.oneOf("cli", "page", "page"),
    ...(dice.chance(0.03) && { isAtFull: true }),
  }),
  plan({ step, via, isAtFull }, scene) {
    const { actor, model, files, setup, ring } = scene;
    if (isAtFull && !files.keys().some(isInRing)) return undefined;
    const past = model.steps.get(step);
    if (past?.command === undefined) return undefined;
    const { command, before, after, viewBefore, time } = past;
    // A command that has only stored the same contents again counts as none.
    const isLastChange = model.lastChange === step &&
      namesIn(before, after).filter(isInRing).some((name) => before.get(name)?.content !== after.get(name)?.content);
    // Without an ID, `ring undo` takes the last command of this machine that is no undo, and no mirror's.
    const isMarkedLater = [...model.steps].some(([id, later]) => id > step && markingSteps.includes(later.do));
    const isStopped = [...model.steps].some(([id, later]) => id >= step && lastingSteps.includes(later.do));
    const isLast = isLastChange && !isMarkedLater && !isStopped && past.by === "owner" &&
      !["undo", "mirror", "privateMirror"].includes(past.do);
    const changed = namesIn(before, after).filter((name) => before.get(name) !== after.get(name));
    const mayBeDeploy = past.intent.deployed !== undefined || past.do === "undo";
    const writes = changed.filter(isInRing).flatMap((name): Write | Write[] => {
      // A file that has another content by now stays, unless a deploy is undone. With the same content in a newer record,
      // both are right.
      const isEdited = files.get(name)?.content !== after.get(name)?.content;
      if (isEdited && !(mayBeDeploy && files.has(name) && after.has(name))) return [];
      const isUntouched = [...model.steps].every(([id, later]) =>
        id <= step || later.before.get(name) === later.after.get(name)
      );
      const write = comeback(name, before.get(name));
      if (isFromBucket(model, name)) return { ...write, optional: "outOfBucket" };
      return isUntouched ? write : { ...write, optional: "changedSince" };
    });

    // A server that was away knows nothing of versions that were dropped meanwhile (docs/reference/undo.md).
    const mayBeDropped = setup.hasLittleRoom || Date.now() - time > keptMs;
    const wasAway = [...model.steps].some(([id, other]) => id < step && other.do === "leave");
    if (mayBeDropped && wasAway) return undefined;
    // An undo ends no mark, and may not bring an exception back.
    const { closed, opened } = viewBefore.marks;
    const hasOtherMarks = closed.symmetricDifference(model.rules.closed).size > 0 ||
      !opened.isSubsetOf(model.rules.opened);
    // No undo takes the site back to before its folder.
    const isExact = isLastChange && !hasOtherMarks && past.do !== "setSite" &&
      changed.every((name) => isInRing(name) && !isFromBucket(model, name)) &&
      !setup.hasLittleRoom &&
      Date.now() - time < 86_400_000;
    const needsId = async () => !isLast || await hasProgramWritten(scene.actor.server, { since: command });
    const send = async (actor: Actor) =>
      via === "cli"
        ? actor.ring("undo", ...await needsId() ? [command] : [], "--yes")
        : askPage(actor, { path: `_ring/undo?id=${command}`, writes });
    const sendToFull = (server: Server) => {
      actor.say(`# ${server.name} has joined with --max-bytes 1`);
      return send(actor.with({ server }));
    };
    // A file that was stored again since stays, and the undo says so, even if its content is the same.
    const laterSteps = [...model.steps].flatMap(([id, later]) => id > step && later.do !== "undo" ? later : []);
    const isUnchanged = changed.every((name) =>
      files.get(name)?.content === after.get(name)?.content &&
      laterSteps.every((later) => later.before.get(name) === later.after.get(name))
    );
    return {
      writes,
      mustSucceed: isUnchanged && !findObstacle(writes, { scene, places: changed }) &&
        !findLostPast(changed, { scene, time }) && !findLaterDeploy(step, model),
      ...(isExact && { returnsTo: viewBefore }),
      run: () => isAtFull ? ring.withFullServer(sendToFull) : send(actor),
    };
  },
};

/** A place, as it was before an earlier step. */
interface Earlier {
  readonly place: string;
  readonly step: number;
}

/** Brings back a place as it was before an earlier step. */
export const restore: StepKind<Earlier & { readonly via: "cli" | "page" }> = {
  weight: 12,
  choose(dice) {
    const step = dice.command();
    const place = choosePath(dice, dice.model.steps.get(step)?.before);
    return { place, step, via: isFolder(place) ? dice.oneOf("cli", "page", "page") : "cli" };
  },
  plan({ place, step, via }, scene) {
    const { actor, model, files } = scene;
    const past = model.steps.get(step);
    if (past === undefined) return undefined;
    const writes = namesIn(past.before, files).filter((name) => isWithin(name, place) && isInRing(name)).map(
      (name): Write => {
        const write = comeback(name, past.before.get(name));
        return isFromBucket(model, name) ? { ...write, optional: "outOfBucket" } : write;
      },
    );
    const time = new Date(past.time).toISOString();
    // A file that would be deleted may have been moved from a name that was purged.
    const purged = writes.some(({ content }) => content === undefined)
      ? model.ended.filter(({ isPurged, endedAt = 0 }) => isPurged && endedAt >= past.time)
      : [];
    const names = [...writes, ...purged].map(({ name }) => name);
    return {
      writes,
      // The command takes a place that did not exist for a typing error.
      mustSucceed: writes.some(({ content }) => content !== undefined) &&
        !findObstacle(writes, { scene, places: [place] }) && !findLostPast(names, { scene, time: past.time }),
      run: () =>
        via === "cli"
          ? actor.ring("restore", place || "/", "--at", time)
          : askPage(actor, { path: `_ring/restore?at=${time}&folder=${encodePath(place)}`, writes }),
    };
  },
};

interface Revert extends ByGuest {
  readonly name: string;
  /** The step that has replaced or deleted the version. */
  readonly step: number;
  /** The name for a copy over S3. Without it, the page brings the version back. */
  readonly to?: string;
}

/** Stores one older version again. */
export const revert: StepKind<Revert> = {
  weight: 10,
  choose(dice) {
    const ends = [...dice.model.steps].flatMap(([step, { before, after }]) =>
      [...before.keys()].filter((name) => before.get(name) !== after.get(name)).map((name) => ({ name, step }))
    );
    const { name, step } = dice.pick(ends);
    const to = dice.oneOf("page", "s3") === "s3" && dice.pick([name, `${dice.anyFolder()}x.txt`]);
    return { name, step, ...(to && { to }), ...dice.guest() };
  },
  plan({ name, step, to }, scene) {
    const { actor, model } = scene;
    const source = model.steps.get(step)?.before.get(name);
    if (source?.endedAt === undefined) return undefined;
    const writes = source.isPurged ? [] : [
      to === undefined
        ? comeback(name, source)
        : to === name
        ? { ...comeback(name, source), putBy: "either" as const, isOverS3: true }
        : { name: to, ...copyOf(source), isOverS3: true },
    ];
    const time = source.endedAt;
    const mustSucceed = !isBeforeGrant(actor.person, source) && !findObstacle(writes, { scene }) &&
      !findLostPast([name], { scene, time });
    const stamp = encodeURIComponent(source.stamp);
    if (to === undefined) {
      const path = `_ring/restore?name=${encodePath(name)}&stamp=${stamp}`;
      return { writes, mustSucceed, run: () => actor.http({ method: "POST", path }) };
    }
    if (!canUseS3(scene, to) || !name.includes("/")) return undefined;
    const fields = { "x-amz-copy-source": `${encodePath(name)}?versionId=${stamp}` };
    // S3 shows neither a version that was deleted by its ID, nor the record that this deletion has written.
    const isHidden = model.steps.values().some(({ do: kind, before, after }) =>
      kind === "uncover" && (before.get(name) === source) !== (after.get(name) === source)
    );
    const run = () => actor.s3("copy-object", { method: "PUT", name: to, fields });
    return { writes, mustSucceed: mustSucceed && !isHidden, run };
  },
};

/**
 * Deletes over S3 the version that the last upload has made, by its ID. The version before is the current one again.
 */
export const uncover: StepKind<{ readonly name: string } & ByGuest> = {
  weight: 8,
  choose: (dice) => ({ name: dice.pickRecent([...dice.model.files.keys()]), ...dice.guest() }),
  plan({ name }, scene) {
    const { actor, model, files, setup } = scene;
    const [file, last] = [files.get(name), model.steps.get(model.lastChange ?? -1)];
    const before = last?.before.get(name);
    if (last?.do !== "put" || file === undefined || before === undefined) return undefined;
    const isKept = before.endedAt !== undefined && !before.isPurged && !setup.hasLittleRoom &&
      Date.now() - last.time < keptMs / 2;
    if (!isKept || !isInRing(name) || !canUseS3(scene, name)) return undefined;
    const request = { method: "DELETE", name, query: { versionId: file.stamp } };
    return { writes: [comeback(name, before)], run: () => actor.s3("delete-object", request) };
  },
};

/** Deletes a file with all its versions, or all files that a folder has had. */
export const purge: StepKind<{ readonly name: string }> = {
  weight: 4,
  choose(dice) {
    const { ended, files } = dice.model;
    const name = dice.pickRecent([...ended, ...files.values()].map(({ name }) => name));
    const takesFolder = dice.setup.mirrors === undefined && dice.chance(0.3);
    return { name: takesFolder ? dice.pick(foldersOf([name])) : name };
  },
  plan({ name }, { actor, model, files }) {
    if (!isFolder(name)) {
      return { writes: [{ name }], purges: name, run: () => actor.ring("purge", name) };
    }
    // The names that only a preview has are not in the folder yet.
    const previewed = [...model.previews.values().flatMap(({ lines }) => lines.keys())];
    if (previewed.some((line) => isWithin(line, name) && !files.has(line))) return undefined;
    const writes = deletionsAt(files, name);
    return { writes, purges: name, run: () => actor.ring("purge", name, "--yes") };
  },
};

/** Removes the tombstones. */
export const gc: StepKind = {
  weight: 5,
  choose: () => ({}),
  plan: (_, { actor }) => ({ affectsAll: true, run: () => actor.ring("gc") }),
};

/** Makes a backup. */
export const backup: StepKind = {
  weight: 4,
  choose: () => ({}),
  plan: ({ id }, { actor, model }) => ({
    mustSucceed: model.files.keys().some(isInRing),
    async run() {
      const result = await actor.ring("backup", `backup${id}/`, ...isNightly(id) ? ["--nightly"] : []);
      const lines = [...model.files.values()].filter(({ name }) => isInRing(name)).map(({ name, content, ...file }) => {
        const putBy = isDeploy(file.putBy) ? file.putBy : undefined;
        return [name, {
          name,
          content,
          stamp: "",
          author: file.author,
          putBy,
          isObject: file.isObject === true,
        }] as const;
      });
      if (result.isOk) model.backups.set(id, new Map(lines));
      model.backupPrivacies.set(id, model.privacy);
      return result;
    },
  }),
};

/** Brings back a place from the backup of an earlier step. */
export const recover: StepKind<Earlier> = {
  weight: 8,
  choose(dice) {
    const [step, lines] = dice.pick([...dice.model.backups].slice(-1));
    return { place: choosePath(dice, lines), step };
  },
  plan({ place, step }, scene) {
    const { actor, model, files, setup } = scene;
    const lines = model.backups.get(step);
    if (lines === undefined) return undefined;
    const before = model.backupPrivacies.get(step) ?? RingPrivacy.public;
    // A whole backup makes a public ring as private as it was. A private ring stays as it is, unless it has no other
    // files, and the backup has a site folder.
    const getsSite = before.site !== undefined && !setup.hasMount &&
      files.keys().every((name) => model.privacy.site === undefined && lines.has(name));
    const privacy = place !== "" ? model.privacy : getsSite
      ? RingPrivacy.withSite(before.site, [
        ...new Set([...model.privacy.site ? model.privacy.published : [], ...before.published]),
      ])
      : model.privacy.isPrivate
      ? model.privacy
      : before.withoutSite();
    // A `_headers` above the place comes back with it, if the ring has none.
    const above = ["", ...foldersOf([place])].map((folder) => `${folder}_headers`);
    const writes = [...lines.values()].flatMap(({ name, ...line }): Write[] => {
      const isPrivate = before.hides(name) && !privacy.hides(name);
      // A backup remembers which deploy has put a file.
      const write: Write = {
        name,
        ...copyOf({ name, ...line, isPrivate }),
        ...(isDeploy(line.putBy) && { putBy: "either" }),
      };
      if (isWithin(name, place)) return [write];
      return above.includes(name) && !files.has(name) ? [{ ...write, optional: "headersAbove" }] : [];
    });
    // With another site folder than the backup has, a private file may belong into a public folder.
    const isSameSite = before.site === model.privacy.site &&
      (before.site === undefined || writes.every(({ name }) => before.hides(name) === privacy.hides(name)));
    return {
      writes,
      mustSucceed: writes.some(({ optional }) => !optional) && isSameSite && !findObstacle(writes, { scene }),
      ...(privacy !== model.privacy && { privacy }),
      mayClose: "privateBackup",
      run: () => actor.ring("restore", place || "/", "--from", `backup${step}/`),
    };
  },
};

/** Makes a backup, and restores it in a new ring with the same flags, but without `--private` and `--site`. */
export const rebuild: StepKind = {
  weight: 2,
  choose: () => ({}),
  plan({ id }, { actor, files, setup }) {
    if (!files.keys().some(isInRing) || setup.hasLittleRoom) return undefined;
    const run = async () => {
      const saved = await actor.ring("backup", `backup${id}/`);
      if (!saved.isOk) return saved;
      const { isPrivate: _, site, hasWebhook: __, ...rest } = setup;
      const flags = { ...rest, ...(site !== undefined && setup.isSiteDefault && { site }) };
      await using ring = await Ring.start({ ...flags, servers: 1 }, `${Deno.cwd()}/ring${id}`);
      const server = ring.at(0);
      actor.say("# in a new ring:");
      const result = await actor.with({ server, person: server.owner }).ring("restore", "/", "--from", `backup${id}/`);
      await ring.settle();
      const restored = await look(server);
      actor.server.crashes.push(...server.crashes);
      return { ...result, restored };
    };
    return { run, mustSucceed: true };
  },
};

/** The write that gives a name an earlier state. After a purge, the ring no longer knows that there was a file. */
function comeback(name: string, version: Version | undefined): Write {
  if (version?.isPurged) return { name, isRestored: true, optional: "onlyCopy" };
  return { name, ...version && copyOf(version), isRestored: true };
}

function copyOf(source: Version): Pick<Write, "content" | "source"> {
  return { content: source.content, source };
}

/** Sends an undo or a restore as the page does. The answer counts the files that have changed, and names the others. */
export async function askPage(
  actor: Actor,
  { path, writes }: { path: string; writes: readonly Write[] },
): Promise<Result> {
  const answer = await actor.http({ method: "POST", path });
  if (!answer.isOk || /"kept": ?0/.test(answer.text)) return answer;
  const { names }: { names: string[] } = JSON.parse(answer.text);
  const changed = writes.map(({ name }) => name).filter((name) => !names.includes(name));
  return { isOk: false, text: changed.join(" ") };
}

/** Everything, or a file or a folder among these files. */
function choosePath(dice: Dice, files: Files = new Map()): string {
  return dice.pick(dice.pick([[""], [...files.keys()], foldersOf(files.keys())]));
}

/** A file that was moved out of a bucket may be the only copy. So an undo or a restore may leave it. */
function isFromBucket(model: Model, name: string): boolean {
  return model.versionsOf(name).some((version) => version.isFromBucket);
}

/** Files in a bucket have no versions, and are in no backup. */
function isInRing(name: string): boolean {
  return !name.startsWith(mountedFolder);
}

function namesIn(one: Files, other: Files): string[] {
  return [...new Set([...one.keys(), ...other.keys()])];
}
