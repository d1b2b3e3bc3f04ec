/** Steps between a local folder and the ring: deploys, previews, downloads and mirrors. */
import { dirname } from "node:path";
import { waitUntil } from "../clock.ts";
import type { Write } from "../model.ts";
import { type Content, folders, isWithin, mountedFolder, parentOf, site, usualLeaves } from "../names.ts";
import { findObstacle } from "../obstacles.ts";
import { planDeletions } from "../spared_files.ts";
import { choosePassword } from "./access.ts";
import { chooseRoute, copiesOf, deletionsAt, type Route } from "./files.ts";
import type { ByGuest, Dice, Scene, StepKind } from "./step.ts";

/** A local folder that is deployed. All names are those in the ring. */
interface Deploy extends ByGuest {
  readonly to: string;
  /** The files with new contents. */
  readonly changed: Readonly<Record<string, Content>>;
  /** The files that have the content of the ring. */
  readonly same: readonly string[];
  /** `--no-delete` */
  readonly keeps?: true;
  /** `--delete-private` */
  readonly deletesPrivate?: true;
}

function chooseDeploy(dice: Dice): Deploy {
  const to = dice.chance(0.5) ? dice.model.privacy.site ?? "" : dice.folder();
  // Most local folders are a site, and have no private life.
  const isSite = dice.chance(0.6);
  const isPersonal = (name: string) =>
    ["person", "link"].includes(dice.model.files.get(name)?.putBy ?? "") ||
    dice.model.rules.closedFolders.some((folder) => folder.length > to.length && isWithin(name, folder));
  const same = [...dice.model.files.keys()].filter((name) =>
    isInDeploy(name, to) && !(isSite && isPersonal(name)) && dice.chance(0.6)
  );
  const below = () => dice.pick(to === "" ? folders : ["", "sub/"]);
  const name = () => same.length > 0 && dice.chance(0.3) ? dice.pick(same) : to + below() + dice.leaf();
  const changed = Object.fromEntries([name(), name()].map((one) => [one, dice.content()]));
  if (!dice.lacks("password") && dice.chance(0.25)) {
    changed[`${to}_headers`] = choosePassword(dice, below());
  }
  if (dice.chance(0.2)) return { to, changed, same, keeps: true };
  return { to, changed, same, ...(dice.chance(0.2) && { deletesPrivate: true }) };
}

/** A deploy of the whole ring leaves the mounted folder alone. */
function isInDeploy(name: string, to: string): boolean {
  return isWithin(name, to) && (to !== "" || !name.startsWith(mountedFolder));
}

/** The writes of a deploy, and the function that saves its folder and returns the words of its command. */
function planDeploy({ id, to, changed, same, keeps, deletesPrivate }: Deploy & { readonly id: number }, scene: Scene) {
  const { actor, files, setup } = scene;
  const paths = new Map(
    [
      ...same.flatMap((name) => files.has(name) ? [[name, files.get(name)?.content] as const] : []),
      ...Object.entries(changed),
    ].map(([name, content = ""]) => [name.normalize(), { path: name, content }]),
  );
  const names = [...paths.keys()];
  // A disk cannot have a file and a folder of the same name.
  if (names.some((name) => names.some((other) => other.startsWith(`${name}/`)))) return undefined;
  if (actor.person.login === undefined) return undefined;
  // The folder of another site stays, unless the local folder has it, too.
  const isOtherSite = (name: string) =>
    setup.hasDomain && to === "" && isWithin(name, site.folder) && !names.some((own) => isWithin(own, site.folder));
  const lacking = deletionsAt(files, to).filter(({ name }) => isInDeploy(name, to) && !paths.has(name));
  const missing = lacking.filter(({ name }) => !keeps && !isOtherSite(name));
  const { deleted, spares } = deletesPrivate ? { deleted: missing, spares: [] } : planDeletions(missing, { scene, to });
  const stored = [...paths].map(([name, { content }]): Write => ({ name, content, putBy: `deploy ${to}` })).filter((
    { name, content },
  ) => files.get(name)?.content !== content);
  const prepare = () => {
    for (const { path, content } of paths.values()) {
      actor.save(`site${id}/${path.slice(to.length)}`, content);
    }
    const flags = keeps ? ["--no-delete"] : deletesPrivate ? ["--delete-private"] : [];
    return ["sync", `site${id}/`, "--yes", ...to === (scene.model.privacy.site ?? "") ? [] : ["--to", to], ...flags];
  };
  const unchanged = names.filter((name) => !stored.some((write) => write.name === name));
  const deployed = { to, same: unchanged, spares };
  return { writes: [...deleted, ...stored] satisfies Write[], deployed, prepare };
}

/** Deploys a folder. */
export const sync: StepKind<Deploy> = {
  weight: 12,
  choose: (dice) => ({ ...chooseDeploy(dice), ...dice.guest() }),
  plan(step, scene) {
    const deploy = planDeploy(step, scene);
    if (deploy === undefined) return undefined;
    const { writes, deployed, prepare } = deploy;
    const mustSucceed = !findObstacle(writes, { scene, places: [`${step.to}x`] });
    return { writes, deployed, mustSucceed, run: () => scene.actor.ring(...prepare()) };
  },
};

/** Makes a preview of a deploy. */
export const preview: StepKind<Deploy> = {
  weight: 5,
  choose: chooseDeploy,
  plan(step, scene) {
    const { actor, model } = scene;
    const deploy = planDeploy(step, scene);
    return deploy && {
      touches: deploy.writes.map(({ name }) => name),
      async run() {
        const result = await actor.ring(...deploy.prepare(), "--preview");
        const [, hash] = /_ring\/preview\/([0-9a-f]+)/.exec(result.text) ?? [];
        if (hash === undefined) return result;
        const writes: readonly Write[] = deploy.writes;
        const deleted = writes.filter(({ content }) => !content);
        const same = deploy.deployed.same.flatMap((name) => model.files.get(name) ?? []);
        const base = new Map(
          model.files.entries().filter(([name]) =>
            isWithin(name, step.to) && !writes.some((write) => write.name === name)
          ),
        );
        model.previews.set(step.id, { hash, to: step.to, lines: model.linesOf(writes), deleted, same, base });
        return result;
      },
    };
  },
};

/** Publishes the preview of an earlier step. */
export const publish: StepKind<{ readonly step: number; readonly via: "cli" | "page" }> = {
  weight: 12,
  choose: (dice) => ({
    // The longer a preview waits, the more probably somebody has changed its files.
    step: dice.pick([...dice.model.previews.keys()].filter((id) => dice.id - id < 8)),
    via: dice.oneOf("cli", "page"),
  }),
  plan({ step, via }, { actor, model }) {
    const preview = model.previews.get(step);
    return preview &&
      {
        writes: [
          ...preview.deleted,
          ...[...preview.lines.values()].filter(({ isPurged }) => !isPurged).map((source): Write => ({
            name: source.name,
            content: source.content,
            source,
            putBy: `deploy ${preview.to}`,
          })),
        ],
        deployed: {
          to: preview.to,
          same: preview.same.filter((file) => model.files.get(file.name) === file).map(({ name }) => name),
        },
        run: () =>
          via === "cli"
            ? actor.ring("publish", preview.hash.slice(0, 12), "--yes")
            : actor.http({ method: "POST", path: `_ring/publish?id=${preview.hash}` }),
      };
  },
};

/** Downloads a folder, and uploads it at another place. `.ringprivate` has to keep it private. */
export const download: StepKind<Route> = {
  weight: 2,
  choose: (dice) => chooseRoute(dice, dice.folder()),
  plan({ id, place, to }, { actor, files }) {
    const writes = copiesOf(files, { place, to }).map((copy): Write => ({
      ...copy,
      isUploaded: true,
      putBy: `deploy ${to}`,
    }));
    // The disk would need another name for a file with the name of a folder.
    if (writes.length === 0 || writes.some(({ name }) => name.endsWith("sub"))) return undefined;
    const run = async () => {
      const got = await actor.ring("get", place, "-o", `copy${id}/`);
      return got.isOk ? await actor.ring("sync", `copy${id}/`, "--to", to, "--no-delete") : got;
    };
    const deployed = { to, same: writes.map(({ name }) => name) };
    return { writes, route: { place, to }, deployed, run, mayClose: "privateList" };
  },
};

/** A change in a mirror: with `to` a rename, with `content` a save, and otherwise a deletion. */
interface Mirrored {
  readonly place: string;
  readonly to?: string;
  readonly content?: Content;
}

/** Starts a mirror of the ring in a new folder, changes something there, and ends it when the ring has the change. */
export const mirror: StepKind<Mirrored> = {
  weight: 2,
  choose(dice) {
    if (dice.chance(0.5)) return chooseRoute(dice);
    const { name: place, content } = dice.upload(dice.anyName());
    return dice.chance(0.6) ? { place, content } : { place: dice.file() };
  },
  plan({ id, place, to, content }, { actor, files, model, setup, ring }) {
    // A disk cannot have a file and a folder of the same name, and a mirror leaves out the mounted folder.
    const isSimple = ![...files.keys(), place].some((name) => name.endsWith("sub")) &&
      ![place, to].some((name) => name?.startsWith(mountedFolder));
    if (!isSimple || setup.hasLittleRoom) return undefined;
    const copies = to === undefined ? [] : copiesOf(files, { place, to });
    const isTaken = (to: string) =>
      deletionsAt(files, to).length > 0 ||
      model.folders.made.values().some((folder) => folder !== to && folder.startsWith(to));
    if (to !== undefined && (copies.length === 0 || isTaken(to))) return undefined;
    const writes: Write[] = content === undefined
      ? [...deletionsAt(files, place), ...copies]
      : [{ name: place.normalize(), content }];
    if (writes.every(({ name, content }) => files.get(name)?.content === content)) return undefined;
    const path = (name: string) => `mirror${id}/${name}`.replace(/\/$/, "");
    const change = () => {
      // A file that is there keeps the encoding of its accents: a second file in another encoding would be stuck.
      const saved = files.has(place.normalize()) ? place.normalize() : place;
      if (content !== undefined) return actor.save(path(saved), content);
      if (to === undefined) {
        Deno.removeSync(path(place));
        return actor.say(`rm ${path(place)}`);
      }
      Deno.mkdirSync(dirname(path(to)), { recursive: true });
      Deno.renameSync(path(place), path(to));
      actor.say(`mkdir -p ${dirname(path(to))}; mv ${path(place)} ${path(to)}`);
    };
    const run = async () => {
      const stampsOf = () => ring.live.flatMap(({ store }) => writes.map(({ name }) => store.look(name)?.stamp));
      const stamps = stampsOf();
      actor.say(`ring mirror ${path("")} --to / & sleep 2`);
      const running = actor.start(["mirror", path(""), "--to", "/"]);
      try {
        await waitUntil("the mirror is equal", () => running.output.includes("equal with the ring"));
        const said = running.output;
        change();
        await waitUntil(
          "the ring has the change of the mirror",
          () => stampsOf().every((stamp, index) => stamp !== stamps[index]),
        );
        // Links follow a folder after its files, and before the server answers.
        await waitUntil("the mirror has the answer", () => running.output !== said);
      } finally {
        actor.say("sleep 12; kill $!");
        running.interrupt();
        await running.exitCode;
      }
      return { isOk: true, text: running.output };
    };
    const route = to === undefined ? undefined : { place, to };
    return { writes: writes.map((write) => ({ ...write, putBy: "person" })), route, removes: route?.place, run };
  },
};

/** Starts a private mirror of a folder with one file, and ends it when both sides are equal. */
export const privateMirror: StepKind<{ readonly place: string; readonly leaf: string; readonly content: Content }> = {
  weight: 3,
  choose: (dice) => ({
    place: dice.pick([...folders, ...dice.model.rules.closedFolders]),
    leaf: dice.pick(usualLeaves),
    content: dice.content(),
  }),
  plan({ id, place, leaf, content }, { actor, files, setup, model, view }) {
    const name = place + leaf;
    const isSimple = ![...files.keys()].some((name) => name.endsWith("sub")) &&
      !place.startsWith(mountedFolder) && !files.has(name);
    // To a mirror without a state, this is an old copy of a deleted file. The histories with mirrors test that.
    const isOldCopy = model.versionsOf(name).some((version) => version.content === content && !version.isPurged);
    if (!isSimple || isOldCopy || setup.hasLittleRoom) return undefined;
    // The mirror has to refuse a folder with public files: they may be a site.
    const isSite = [...view.files].some(([name, { readers }]) =>
      isWithin(name, place) && readers.has("stranger") && !model.rules.opened.has(name)
    );
    const run = async () => {
      const folder = `mirror${id}/${place}`;
      actor.save(folder + leaf, content);
      // The system dates the file by the real clock, which is behind: it would look older than an earlier purge.
      const date = new Date(Date.now() + 1000);
      Deno.utimeSync(folder + leaf, date, date);
      const words = ["mirror", folder, ...parentOf(place) ? ["--private", "--to", place] : []];
      const running = actor.start(words);
      let hasEnded = false;
      const result = actor.finish(words, running).finally(() => hasEnded = true);
      await waitUntil("the mirror is equal", () => hasEnded || running.output.includes("equal with the ring")).finally(
        () => running.interrupt(),
      );
      return await result;
    };
    return {
      writes: [{ name, content, putBy: "person" }],
      ...(!isSite && !model.isInPrivateFolder(place) && { closes: place }),
      run,
    };
  },
};
