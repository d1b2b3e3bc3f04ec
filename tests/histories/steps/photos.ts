/** Steps of people who look at photos. Any file can stand for a photo. */
import { encodePath, heldKinds, isLarge, parentOf, textOf } from "../names.ts";
import { link } from "./access.ts";
import { put } from "./files.ts";
import type { ByGuest, StepKind } from "./step.ts";

/** Looks at a file and at the dates in its folder, and downloads that. Before, tries to send a picture for the file. */
export const lookAt: StepKind<{ readonly name: string } & ByGuest> = {
  weight: 5,
  choose(dice) {
    // Only the pictures of large files are stored on the disk.
    const large = [...dice.model.files.values()].filter(({ content }) => isLarge(content));
    return { name: dice.pick([dice.file(), ...large.map(({ name }) => name)]), ...dice.guest() };
  },
  plan: ({ name }, { actor }) => ({
    touches: [name],
    async run() {
      const path = `_ring/picture?size=tile&name=${encodePath(name)}`;
      const folder = encodePath(parentOf(name));
      await actor.http({ method: "PUT", path, body: textOf("forged") });
      await actor.http({ method: "GET", path: `_ring/taken.json?folder=${folder}` });
      await actor.http({ method: "GET", path: `_ring/taken.json?cover&folder=${folder}` });
      await actor.http({ method: "GET", path: `_ring/held-back.json?place=${folder}` });
      await actor.http({ method: "GET", path: `_ring/zip?name=${folder}` });
      return await actor.http({ method: "GET", path });
    },
  }),
};

/** Uploads a video that has a place. */
export const putFilm: typeof put = {
  weight: 3,
  choose: (dice) => ({ name: `${dice.folder()}y.txt`, content: `film${dice.id}`, via: "http" }),
  plan: put.plan,
};

/** Uploads a raw photo, a sidecar or a picture with an unknown layout, under the name of a text. */
export const putHeld: typeof put = {
  weight: 3,
  choose: (dice) => ({
    name: dice.folder() + dice.pick(["x.txt", "y.txt"]),
    content: `held${dice.id}:${dice.pick(Object.keys(heldKinds))}`,
    via: "http",
  }),
  plan: put.plan,
};

/** Makes a link for the folder of a file with a place. Most such links leave out places. */
export const placelessLink: typeof link = {
  weight: 12,
  choose(dice) {
    const films = [...dice.model.files.values()].filter(({ content }) => /^(?:film|held)/.test(content));
    const place = dice.pick(films.map(({ name }) => parentOf(name) || name));
    const places = dice.pick([{}, {}, { hidesPlaces: true }, { hidesPlaces: true }, { keepsPlaces: true }] as const);
    return { place, kind: "read", closes: true, ...places };
  },
  plan: link.plan,
};
