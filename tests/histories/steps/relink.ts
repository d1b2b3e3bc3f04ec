/** The step that gives another folder to a link. */
import { encodePath, isFolder, isWithin } from "../names.ts";
import { followLink } from "./access.ts";
import type { StepKind } from "./step.ts";

/**
 * Gives a folder to a link that does not work. One that the owner has ended gets no grant, whatever the ring answers.
 */
export const relink: StepKind<{ readonly guest: number; readonly place: string }> = {
  // High, as few histories have such a link.
  weight: 20,
  choose: (dice) => ({
    guest: dice.pick([...dice.model.guests].filter(([, { link, grant }]) => link !== undefined && !grant))[0],
    place: dice.folder(),
  }),
  plan({ id, guest: number, place }, { actor, model, setup }) {
    const guest = model.guests.get(number);
    if (guest?.link === undefined || guest.grant !== undefined) return undefined;
    const { name, shared, moves, missed = [], endedBy = -1 } = guest;
    const isRecent = Date.now() - (model.steps.get(endedBy)?.time ?? 0) < 86_400_000;
    return {
      guest: number,
      mustSucceed: shared !== undefined && isFolder(shared.place) && isRecent && !setup.hasLittleRoom,
      async run() {
        const result = await actor.http({
          method: "POST",
          path: `_ring/relink?name=${name}&folder=${encodePath(place)}`,
        });
        if (!result.isOk || shared === undefined) return result;
        guest.grant = guest.shared = { ...shared, place };
        guest.moves = { places: [...moves?.places ?? [], shared.place], by: id };
        guest.missed = new Set([...missed].filter((file) => !isWithin(file.name, place)));
        guest.pastFrom = Date.now();
        await followLink(actor.server, guest);
        return result;
      },
    };
  },
};
