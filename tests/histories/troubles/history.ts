/**
 * Plays a history with troubles: servers die, lack files and lose them, and stay so while further steps happen. The
 * other rules expect a ring at rest, so only the status and the messages are checked (`status_model.ts`).
 */
import { Random } from "../../../lib/simulator/random.ts";
import { Actor } from "../actor.ts";
import { resetClock, withDeadline } from "../clock.ts";
import { describe, enterNewFolder } from "../history.ts";
import type { Finding, Played, Script, Seeded, Setup, Step } from "../script.ts";
import { Ring } from "../servers.ts";
import { StatusModel } from "../status_model.ts";
import { Household } from "./household.ts";
import { type Outcome, troubleKinds } from "./steps.ts";

/** The kinds of steps that no history lacks. Each lacks some of the others, so that the rest meet more often. */
const neededKinds = ["put", "idle", "start", "release", "restart"];

/** Plays the history of a seed. */
export function playTroubles({ seed, steps }: Seeded): Promise<Played> {
  const random = new Random(`troubles ${seed}`);
  const setup: Setup = {
    servers: random.pick([1, 2, 2, 2, 3]) ?? 2,
    hasTroubles: true,
    hasWebhook: true,
    ...(random.chance(0.08) && { hasDomain: true, lacksCertificate: true }),
  };
  const names = [...troubleKinds].filter(([name]) => neededKinds.includes(name) || random.chance(0.6))
    .flatMap(([name, { weight }]) => Array<string>(weight).fill(name));
  function* choose(): Generator<Step> {
    for (let id = 1;; id++) {
      const name = id <= 2 ? "put" : random.pick(names) ?? "put";
      yield { id, do: name, at: random.pick([0, 1, 2]) ?? 0, ...troubleKinds.get(name)?.choose?.(random) };
    }
  }
  return play(setup, { steps: choose(), stepsMax: steps });
}

/** Plays a script again. Leaves out the steps that make no sense in their state. */
export function replayTroubles({ setup, steps }: Script): Promise<Played> {
  return play(setup, { steps, stepsMax: steps.length });
}

async function play(setup: Setup, { steps, stepsMax }: { steps: Iterable<Step>; stepsMax: number }): Promise<Played> {
  await using resources = new AsyncDisposableStack();
  const folder = enterNewFolder(resources);
  resetClock();
  const ring = resources.use(await Ring.start(setup, folder));
  const home = resources.use(new Household(ring, setup));
  const [transcript, played, findings]: [string[], Step[], Finding[]] = [[describe(setup)], [], []];
  const status = new StatusModel(ring, transcript);
  const follow = async (run: () => Promise<Outcome | void>) => {
    const { wrong, lastedMs = 0 } = await run() ?? {};
    return wrong === undefined ? await status.follow(() => home.truth, { asked: ring.live, lastedMs }) : [wrong];
  };
  home.noteRest();
  for (const step of steps) {
    const server = ring.at(step.at ?? 0);
    const actor = new Actor({ id: step.id, server, person: server.owner, transcript });
    const kind = troubleKinds.get(step.do);
    if (kind === undefined) throw new Error(`There is no kind of step "${step.do}"`);
    const run = kind.plan(step, { home, actor, status });
    if (run === undefined) continue;
    played.push(step);
    try {
      findings.push(...(await withDeadline("the step ends", follow(run))).map((text) => ({ rule: "status", text })));
      home.noteRest();
    } catch (error) {
      findings.push({ rule: "crash", text: error instanceof Error ? error.stack ?? error.message : String(error) });
    }
    findings.unshift(...ring.servers.flatMap(({ crashes }) => crashes).map((text) => ({ rule: "crash", text })));
    if (findings.length > 0 || played.length === stepsMax) break;
  }
  return { script: { setup, steps: played }, transcript, findings, refused: [] };
}
