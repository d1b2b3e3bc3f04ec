/** Steps that give a ring a site folder, and take it away. */
import type { Write } from "../model.ts";
import { leafOf, mountedFolder } from "../names.ts";
import { RingPrivacy } from "../ring_privacy.ts";
import { followLink } from "./access.ts";
import type { StepKind } from "./step.ts";

/** `ring site FOLDER/`. Each file that a visitor reads moves there, unless its folder is published by name. */
export const setSite: StepKind<{ readonly place: string }> = {
  weight: 2,
  choose: (dice) => ({ place: dice.pick(["www/", "www/", "aaa/"]) }),
  plan({ place }, { actor, model, files, view, ring }) {
    if (model.privacy.site !== undefined) return undefined;
    const movable = [...files.values()].filter(({ name }) =>
      !name.startsWith(mountedFolder) && (view.files.get(name)?.readers.size || leafOf(name) === "_headers")
    );
    const writes = [
      ...movable.map(({ name }): Write => ({ name, isOptional: true })),
      ...movable.map((source): Write => ({
        name: place + source.name,
        content: source.content,
        source,
        putBy: "either",
        isOptional: true,
      })),
    ];
    const hadSeparatePage = actor.server.hasSeparatePage;
    const run = async () => {
      const result = await actor.ring("site", place, "--yes");
      if (!result.isOk) return result;
      // A login of the shared origin does not count at the page's own. Guests open their links again.
      if (!hadSeparatePage) { for (const browser of model.browsers.values()) browser.until = 0; }
      await ring.settle();
      for (const guest of hadSeparatePage ? [] : model.guests.values()) await followLink(actor.server, guest);
      const [, named = ""] = /Visitors read (.*), and nothing else/.exec((await actor.ring("site")).text) ?? [];
      return { ...result, privacy: RingPrivacy.withSite(place, named.split(" and ")) };
    };
    return { writes, affectsAll: true, setsSite: true, run };
  },
};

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
      mustSucceed: !setup.hasLittleRoom,
      run: () => actor.ring("site", "--off", "--yes"),
    },
};
