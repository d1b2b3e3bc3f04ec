/** Steps that give a ring a site folder, and take it away. */
import type { Exception } from "../exceptions.ts";
import type { Model, Write } from "../model.ts";
import { foldersOf, isWithin, leafOf, mountedFolder, site } from "../names.ts";
import { RingPrivacy } from "../ring_privacy.ts";
import { mayBePersonal } from "../spared_files.ts";
import { followLink } from "./access.ts";
import type { Scene, StepKind } from "./step.ts";

/** `ring site FOLDER/`. Each file that a visitor reads moves there, unless its folder is published by name. */
export const setSite: StepKind<{ readonly place: string }> = {
  weight: 2,
  choose: (dice) => ({ place: dice.pick(["www/", "www/", "aaa/"]) }),
  plan({ place }, scene) {
    const { actor, model, files, view, ring, setup } = scene;
    if (model.privacy.site !== undefined) return undefined;
    // If a domain shows the folder already, or it may have been the site before, all other folders can stay.
    const isShown = (setup.hasDomain && place === site.folder) || (model.hasHadSite && !model.privacy.hides(place));
    const mayStay = (name: string) => isShown || isUsed(foldersOf([name])[0], scene);
    const movable = [...files.values()].filter(({ name }) =>
      !name.startsWith(mountedFolder) && (view.files.get(name)?.readers.size || leafOf(name) === "_headers")
    );
    // A `_headers` with passwords goes where its files go.
    const exceptionFor = (name: string): Exception | undefined =>
      mayStay(name) || leafOf(name) === "_headers" ? "usedFolder" : undefined;
    const writes = [
      ...movable.map(({ name }): Write => ({ name, optional: exceptionFor(name) })),
      ...movable.map((source): Write => ({
        name: place + source.name,
        content: source.content,
        source,
        putBy: "either",
        optional: exceptionFor(source.name),
      })),
    ];
    const hadSeparatePage = actor.server.hasSeparatePage;
    const run = async () => {
      const result = await actor.ring("site", place, "--yes");
      if (!result.isOk) return result;
      // A login of the shared origin does not count at the page's own. Guests open their links again.
      if (!hadSeparatePage) { for (const browser of model.browsers.values()) browser.isSuspended = true; }
      await ring.settle();
      for (const guest of hadSeparatePage ? [] : model.guests.values()) await followLink(actor.server, guest);
      const [, named = ""] = /Visitors read (.*), and nothing else/.exec((await actor.ring("site")).text) ?? [];
      // If the ring has published any other folder, the rule `site` finds its readers.
      return { ...result, privacy: RingPrivacy.withSite(place, named.split(" and ").filter(mayStay)) };
    };
    return { writes, route: { place: "", to: place }, affectsAll: true, setsSite: true, run };
  },
};

/** Whether others may use the name of a top folder: a mount, a domain, S3, a mirror, a link or a program. */
function isUsed(top: string | undefined, { model, setup }: Scene): boolean {
  if (top === undefined) return false;
  const { files, guests, folders, steps } = model;
  const linked = guests.values().flatMap(({ shared }) => shared ? [shared.place] : []);
  const mirrored = steps.values().flatMap((step) => step.do === "privateMirror" ? step.intent.writes ?? [] : []);
  return top === mountedFolder || (setup.hasDomain === true && top === site.folder) || folders.made.has(top) ||
    [...linked, ...mirrored.map(({ name }) => name)].some((place) => isWithin(place, top)) ||
    files.values().some((file) => isWithin(file.name, top) && (file.isObject || mayBePersonal(file)));
}

/** `ring site --off`: the ring stays private, with the same public folders. */
export const endSite: StepKind = {
  weight: 1,
  choose: () => ({}),
  plan: (_, { actor, model, setup }) =>
    // A server with `--site` would stop at its next start.
    model.privacy.site === undefined || setup.site !== undefined ? undefined : {
      privacy: model.privacy.withoutSite(),
      affectsAll: true,
      endsSite: true,
      mustSucceed: !setup.hasLittleRoom && !findSitePassword(model),
      run: () => actor.ring("site", "--off", "--yes"),
    },
};

/** The exception for a file that has its password only as long as the ring has its site folder. */
function findSitePassword({ files, privacy, rules }: Model): Exception | undefined {
  const isOnlyBySite = (name: string) =>
    !privacy.hides(name) && rules.readersAt(name).has("stranger") &&
    !rules.byPassword(name, privacy.site ?? "").has("stranger");
  return files.keys().some(isOnlyBySite) ? "sitePassword" : undefined;
}
