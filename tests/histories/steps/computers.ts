/** Steps in which a computer joins, and is forgotten, and in which the owner asks who has access. */
import { JoinedRings } from "../../../lib/library/joined_rings.ts";
import type { Result } from "../actor.ts";
import { wrongAccess } from "../computers.ts";
import { personWithKey } from "../people.ts";
import { login } from "./logins.ts";
import type { StepKind } from "./step.ts";

/** Lets a new computer join. It makes an invitation, and logs a browser in. */
export const join: StepKind = {
  weight: 3,
  choose: () => ({}),
  plan(step, scene) {
    const [{ id }, { actor, model }] = [step, scene];
    const name = `laptop${id}`;
    const run = async () => {
      const config = `${Deno.cwd()}/.${name}`;
      const words = ["join", invitationIn(await actor.ring("invite")), "--name", name];
      const result = await actor.finish(words, actor.start(words, { XDG_CONFIG_HOME: config, RING_SECRET: "" }));
      Deno.env.delete("XDG_CONFIG_HOME");
      const [joined] = new JoinedRings(config).read();
      if (joined === undefined) return result;
      const person = personWithKey(name, { password: joined.secret.reveal(), grant: { place: "", kind: "write" } });
      const laptop = actor.with({ person });
      const invited = await laptop.ring("invite", "--for", "30d");
      if (!invited.isOk) return invited;
      model.computers.set(id, { person, invitation: invitationIn(invited), hasEnded: false });
      return await login.plan({ ...step, via: "cli" }, { ...scene, actor: laptop })?.run() ?? result;
    };
    return { run, mustSucceed: true };
  },
};

/** Ends a computer, as after a theft. */
export const forget: StepKind<{ readonly computer: number; readonly via: "cli" | "page" }> = {
  // High, as few histories have a computer to forget.
  weight: 14,
  choose: (dice) => ({ computer: dice.pick(dice.model.computers.keys()), via: dice.oneOf("cli", "page") }),
  plan(step, { actor, model }) {
    const [computer, browser] = [model.computers.get(step.computer), model.browsers.get(step.computer)];
    if (computer === undefined || computer.hasEnded) return undefined;
    const { name } = computer.person;
    const run = async () => {
      const result = step.via === "cli"
        ? await actor.ring("forget", name)
        : await actor.http({ method: "POST", path: `_ring/forget-computer?computer=${name}` });
      computer.hasEnded = result.isOk;
      if (result.isOk && browser !== undefined) browser.until = 0;
      return result;
    };
    return { run, mustSucceed: true };
  },
};

/** Lists what can get in. */
export const listAccess: StepKind<{ readonly via: "cli" | "page" }> = {
  weight: 3,
  choose: (dice) => ({ via: dice.oneOf("cli", "page") }),
  plan({ via }, { actor, model }) {
    const run = async () => {
      const result = via === "cli"
        ? await actor.ring("access", "--json")
        : await actor.http({ method: "GET", path: "_ring/access.json" });
      return result.isOk ? { ...result, wrongAccess: [...wrongAccess(result.text, model)] } : result;
    };
    return { run, mustSucceed: true };
  },
};

function invitationIn({ text }: Result): string {
  return /\S+\/\w{36}/.exec(text)?.[0] ?? "none";
}
