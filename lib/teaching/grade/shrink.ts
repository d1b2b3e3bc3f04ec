/**
 * Shrinks a plan that breaks a rule: makes it shorter and simpler for as long as it still breaks that rule.
 *
 * A shrunk plan has to be as fair as the plans of its task. So a pause in which a server may join stays a pause, and
 * two servers remain if there were two.
 */
import { type Plan, serverNames, type Step } from "./plan.ts";
import { pauseMs } from "./tasks.ts";

/** Returns the simplest plan that it finds for which `fails` is true. */
export async function shrink(plan: Plan, fails: (plan: Plan) => Promise<boolean>): Promise<Plan> {
  const serversMin = Math.min(2, startedIn(plan.steps).length);
  let best = plan;
  const attempt = async (change: Partial<Plan>) => {
    const next = { ...best, ...change };
    const isFair = startedIn(next.steps).length >= serversMin;
    if (isFair && JSON.stringify(next) !== JSON.stringify(best) && await fails(next)) best = next;
  };
  for (let count = Infinity; best.steps.length < count;) {
    count = best.steps.length;
    for (let length = Math.floor(count / 2); length >= 1; length = Math.floor(length / 2)) {
      for (let from = best.steps.length - length; from >= 0; from -= length) {
        await attempt({ steps: repair(best.steps.toSpliced(from, length)) });
      }
    }
    await attempt({ seed: undefined });
  }
  for (const index of best.steps.keys()) {
    await attempt({ steps: withRead(best.steps, index) });
    await attempt({ steps: withShortGap(best.steps, index) });
  }
  await attempt({ steps: best.steps.map(withFirstClient) });
  await attempt({ steps: withFirstNames(best.steps) });
  return best;
}

/** Makes steps fit together again after some were removed. */
function repair(steps: readonly Step[]): readonly Step[] {
  const started = startedIn(steps);
  return steps.flatMap((step): Step[] => {
    switch (step.kind) {
      case "start": {
        const { previous = "", ...first } = step;
        const earlier = started.slice(0, started.indexOf(step.server));
        const known = earlier.includes(previous) ? previous : earlier.at(-1);
        return [known === undefined ? first : { ...first, previous: known }];
      }
      case "cut": {
        const servers = step.servers.filter((server) => started.includes(server));
        return servers.length > 0 && servers.length < started.length ? [{ ...step, servers }] : [];
      }
      case "kill":
      case "ask":
        return started.includes(step.server) ? [step] : [];
    }
  });
}

/** Replaces a PUT by a GET. */
function withRead(steps: readonly Step[], index: number): readonly Step[] {
  const step = steps[index];
  if (step?.kind !== "ask" || step.request.type !== "PUT") return steps;
  return steps.with(index, { ...step, request: { type: "GET", name: step.request.name } });
}

/** Shortens the time before a step: to one pause if it was at least that, and otherwise to nothing. */
function withShortGap(steps: readonly Step[], index: number): readonly Step[] {
  const gapMs = (steps[index]?.at ?? 0) - (steps[index - 1]?.at ?? 0);
  const savedMs = index > 0 && gapMs >= pauseMs ? gapMs - pauseMs : gapMs;
  return steps.map((step, other) => other < index ? step : { ...step, at: step.at - savedMs });
}

function withFirstClient(step: Step): Step {
  return step.kind === "ask" ? { ...step, client: "client1" } : step;
}

/** Names the servers A, B and so on, without gaps. */
function withFirstNames(steps: readonly Step[]): readonly Step[] {
  const started = startedIn(steps);
  const rename = (name: string) => serverNames[started.indexOf(name)] ?? name;
  return steps.map((step): Step => {
    if (step.kind === "cut") return { ...step, servers: step.servers.map(rename) };
    const server = rename(step.server);
    if (step.kind !== "start" || step.previous === undefined) return { ...step, server };
    return { ...step, server, previous: rename(step.previous) };
  });
}

function startedIn(steps: readonly Step[]): readonly string[] {
  return steps.filter((step) => step.kind === "start").map(({ server }) => server);
}
