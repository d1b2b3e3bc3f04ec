/**
 * Shrinks a history that fails to the fewest steps with which the same rule fails (delta debugging: Zeller and
 * Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002).
 *
 * The `commands` of fast-check do not fit here. They are generated before the run, without the state, so most would
 * name files that do not exist; and they are replayed by a seed and a path, which change with every new kind of step.
 * Here a step is chosen from the state, and is plain data that stays valid as a test.
 */
import { mountedFolder } from "./names.ts";
import type { Played, Script, Setup } from "./script.ts";

type Replay = (script: Script) => Promise<Played>;

/** Returns the shortest history that it finds; `undefined` if the finding does not repeat. */
export async function shrink(failed: Played, replay: Replay): Promise<Played | undefined> {
  const rule = failed.findings[0]?.rule;
  let best: Played | undefined;
  const attempt = async (script: Script) => {
    const played = await replay(script);
    const fails = played.findings.some((finding) => finding.rule === rule);
    if (fails) best = played;
    return fails;
  };
  const current = () => (best ?? failed).script;
  if (!await attempt(failed.script)) return undefined;
  const simplifySetup = async () => {
    for (const feature of Object.keys(current().setup)) {
      const setup = without(current(), feature);
      if (setup !== undefined) await attempt({ ...current(), setup });
    }
  };
  await simplifySetup();
  for (let size = Math.ceil(current().steps.length / 3); size > 0;) {
    const { length } = current().steps;
    // From the end, because later steps refer to earlier ones. The last step stays.
    for (let end = length - 1; end > 0; end = Math.min(end - size, current().steps.length - 1)) {
      const start = Math.max(0, end - size);
      await attempt({ ...current(), steps: current().steps.toSpliced(start, end - start) });
    }
    if (size > 1 || current().steps.length === length) size = Math.floor(size / 2);
  }
  await simplifySetup();
  // A step that is a whole scenario has events of its own.
  for (let index = eventsOf(current()).length - 1; index >= 0; index--) {
    const { setup, steps } = current();
    const events = eventsOf(current()).toSpliced(index, 1);
    await attempt({ setup, steps: steps.map((step) => step === steps.at(-1) ? { ...step, events } : step) });
  }
  return best;
}

/** The events of the last step, if it has any. */
function eventsOf({ steps }: Script): readonly unknown[] {
  const last = steps.at(-1) ?? {};
  return "events" in last && Array.isArray(last.events) ? last.events : [];
}

/** The setup of a script without one feature; `undefined` if it lacks that already, or its steps need it. */
function without({ setup, steps }: Script, feature: string): Setup | undefined {
  if (feature === "hasTroubles") return undefined;
  if (feature === "hasDomain" && setup.lacksCertificate) return undefined;
  if (feature === "hasWebhook" && steps.some((step) => step.do === "switchFlags")) return undefined;
  if (feature === "servers") return setup.servers > 1 ? { ...setup, servers: 1 } : undefined;
  if (feature === "hasMount" && JSON.stringify(steps).includes(mountedFolder)) return undefined;
  const rest = Object.entries(setup).filter(([name]) => name !== feature);
  return { servers: setup.servers, ...Object.fromEntries(rest) };
}
