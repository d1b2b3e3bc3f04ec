/** Steps in which the owner logs a browser in and out. */
import type { Actor, Answered } from "../actor.ts";
import { userAgent } from "../browsers.ts";
import { cookiesIn, type HttpRequest } from "../http_connection.ts";
import { visitors } from "../people.ts";
import type { StepKind } from "./step.ts";

const dayMs = 86_400_000;

/** Sends a request of a browser to the ring's page. */
function browse(actor: Actor, request: HttpRequest, cookie?: string): Promise<Answered> {
  const fields = { ...userAgent, ...cookie !== undefined && { cookie } };
  return actor.with({ person: visitors.stranger }).http({ ...request, fields, origin: "page" });
}

/**
 * Logs a new browser in: with the secret, or with a code, which a second browser then tries at another server. Every
 * second one stays logged in.
 */
export const login: StepKind<{ readonly via: "form" | "cli" | "page" }> = {
  weight: 3,
  choose: (dice) => ({ via: dice.oneOf("form", "cli", "page") }),
  plan({ id, via }, { actor, ring, model, setup }) {
    // A full ring cannot store a login.
    if (setup.hasLittleRoom) return undefined;
    const stay = id % 2 === 0 ? "&stay" : "";
    const logIn = async () => {
      if (via === "form") {
        const body = `secret=${actor.person.login?.password}${stay}`;
        return await browse(actor, { method: "POST", path: "_ring/login", body });
      }
      const { text } = via === "cli"
        ? await actor.ring("login", ...stay ? ["--stay"] : [])
        : await actor.http({ method: "POST", path: "_ring/pass" });
      const [link = ""] = /_ring\/login\?ticket=[\w.&]+/.exec(text) ?? [];
      const request = { method: "GET", path: via === "cli" ? link : link + stay };
      const first = await browse(actor, request);
      const second = await browse(actor.with({ server: ring.at(1) }), request);
      return second.isOk ? { ...first, isOk: false, text: "the code works twice" } : first;
    };
    const run = async () => {
      const result = await logIn();
      if (!result.isOk) return result;
      const cookie = cookiesIn(result);
      const { text } = await browse(actor, { method: "GET", path: "_ring/logins.json" }, cookie);
      const { own = "none" }: { own?: string } = JSON.parse(text);
      model.browsers.set(id, { name: `browser${id}`, cookie, id: own, until: Date.now() + (stay ? 30 : 7) * dayMs });
      return result;
    };
    return { run, mustSucceed: true };
  },
};

/** Ends a login: in its own browser, or from elsewhere, as for a lost phone. */
export const logout: StepKind<{ readonly browser: number; readonly via: "itself" | "cli" | "page" }> = {
  // High, as few histories have a browser to log out.
  weight: 12,
  choose: (dice) => ({ browser: dice.pick(dice.model.browsers.keys()), via: dice.oneOf("itself", "cli", "page") }),
  plan(step, { actor, model }) {
    const browser = model.browsers.get(step.browser);
    if (browser === undefined || browser.isSuspended || browser.until < Date.now()) return undefined;
    const ways = {
      itself: () => browse(actor, { method: "POST", path: "_ring/logout" }, browser.cookie),
      cli: () => actor.ring("login", "end", browser.id),
      page: () => actor.http({ method: "POST", path: `_ring/end-login?id=${browser.id}` }),
    };
    const run = async () => {
      const result = await ways[step.via]();
      if (result.isOk) browser.until = 0;
      return result;
    };
    return { run, mustSucceed: true };
  },
};
