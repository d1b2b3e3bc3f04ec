/** Steps that make the whole ring private or public: commands, and the starts of servers with `--private`. */
import { RingPrivacy } from "../ring_privacy.ts";
import type { StepKind } from "./step.ts";

/** `ring private /` and `ring public /`, or the same on the page. */
export const wholeRing: StepKind<{ readonly access: "private" | "public"; readonly via: "cli" | "page" }> = {
  weight: 3,
  choose: (dice) => ({
    access: dice.model.privacy.isPrivate && dice.chance(0.8) ? "public" : "private",
    via: dice.oneOf("cli", "page"),
  }),
  plan: ({ access, via }, { actor, setup, model }) => ({
    affectsAll: true,
    // A ring with a site folder refuses both.
    ...model.privacy.site !== undefined ? access === "private" ? { closes: model.privacy.site } : { opens: "" } : {
      mustSucceed: !setup.hasLittleRoom,
      privacy: access === "private" ? RingPrivacy.closed : RingPrivacy.public,
    },
    run: () =>
      via === "cli"
        ? actor.ring(access, "/")
        : actor.http({ method: "POST", path: `_ring/access?folder=/&acl=${access}` }),
  }),
};

/** Starts a server with `--private`, or without: the server of the step again, or a new one that joins. */
export const startWith: StepKind<{ readonly hasFlag: boolean; readonly isNew: boolean }> = {
  weight: 3,
  choose: (dice) => ({ hasFlag: dice.chance(0.4), isNew: dice.chance(0.5) }),
  plan({ hasFlag, isNew }, { actor, ring, setup }) {
    if (isNew && (setup.servers === 1 || ring.servers.length > setup.servers)) return undefined;
    const { server } = actor;
    const run = async () => {
      const start = isNew ? "start a new server" : `restart ${server.name}`;
      actor.say(`# ${start} ${hasFlag ? "with" : "without"} --private`);
      if (isNew) await ring.addServer({ hasFlag });
      else {
        await server.stop();
        await server.start({ hasFlag });
        await ring.settle();
      }
      return { isOk: true, text: "" };
    };
    return { run, affectsAll: true };
  },
};
