/** Steps that make the whole ring private or public. The starts of servers with `--private` are in `servers.ts`. */
import { RingPrivacy } from "../ring_privacy.ts";
import type { StepKind } from "./step.ts";

/** `ring private /` and `ring public /`, or the same on the page. */
export const wholeRing: StepKind<
  { readonly access: "private" | "public"; readonly via: "cli" | "page" }
> = {
  weight: 3,
  choose: (dice) => ({
    access: dice.model.privacy.isPrivate && dice.chance(0.8) ? "public" : "private",
    via: dice.oneOf("cli", "page"),
  }),
  plan: ({ access, via }, { actor, setup }) => ({
    ...{ affectsAll: true, mustSucceed: !setup.hasLittleRoom },
    ...access === "private"
      ? { privacy: RingPrivacy.closed, mayClose: true }
      : { privacy: RingPrivacy.public },
    run: () =>
      via === "cli"
        ? actor.ring(access, "/")
        : actor.http({ method: "POST", path: `_ring/access?folder=/&acl=${access}` }),
  }),
};
