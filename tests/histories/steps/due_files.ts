/**
 * A step in which a rented server lacks private files: it is in its reserve, its disk is full, or its catch-up is
 * broken. People, programs and a mirror use it, with and without the complete server at home (`../due/`).
 *
 * Until the last event, the servers meet after each change at home, so the rented one knows the names of the files that it lacks.
 */
import type { deletions, localChanges, transfers, uploads } from "../due/doors.ts";
import { Family, type Place, type Topic } from "../due/family.ts";
import type { Cause } from "../due/shortage.ts";
import { Ring } from "../servers.ts";
import type { Dice, StepKind } from "./step.ts";
import { put } from "./visits.ts";

type Event =
  | readonly ["edit" | "add", Topic, Place]
  | readonly ["again", Topic, keyof typeof uploads]
  | readonly ["transfer", Topic, Place, keyof typeof transfers]
  | readonly ["delete", Topic, Place, keyof typeof deletions]
  | readonly ["undelete" | "read", Topic]
  | readonly ["unawares", Topic, keyof typeof localChanges]
  | readonly ["outdate", Topic, "edit" | "delete"]
  | readonly ["mirror" | "save", Place]
  /** `stop` and `kill` start the server at home if it is off. `shortage` ends the shortage, or begins it again. */
  | readonly ["undo" | "stop" | "kill" | "restart" | "forget" | "shortage"];

interface DueFiles {
  readonly cause: Cause;
  /** Whether the server at home only connects out. */
  readonly isHidden?: true;
  /** Whether the ring has `--private` instead of a site folder. Such a ring has no reserve. */
  readonly lacksSite?: true;
  readonly events: readonly Event[];
}

const eventCount = 16;

/** Plays the events in a new ring. The ring of the history stays as it is. */
export const dueFiles: StepKind<DueFiles> = {
  weight: 2,
  choose(dice) {
    const cause = dice.pick(["reserve", "disk", "catchUp"] as const);
    return {
      cause,
      ...(dice.chance(0.5) && { isHidden: true }),
      ...(cause !== "reserve" && dice.chance(0.25) && { lacksSite: true }),
      events: chooseEvents(dice),
    };
  },
  plan: ({ id, cause, isHidden, lacksSite, events }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, server 2 is at home, and server 1 is rented and lacks files: ${cause}`);
        const privacy = lacksSite ? { isPrivate: true } as const : { site: "www/" };
        await using ring = await Ring.start({ servers: 1, ...privacy }, `${Deno.cwd()}/ring${id}`);
        const rented = ring.at(0);
        await put(rented, { "www/index.html": "Welcome" });
        if (lacksSite) await actor.with({ server: rented, person: rented.owner }).ring("public", "www/");
        const home = await ring.startNewcomer({ isHidden: isHidden === true });
        await ring.settle();
        using family = new Family({ actor, ring, rented, home, cause, laptop: `laptop${id}/` });
        await family.begin();
        for (const event of events) {
          actor.say(`# ${event.join(" ")}`);
          await play(family, event);
          if (family.hasEnded) break;
          await family.check("rented");
          if (family.found.length > 0) break;
        }
        if (family.found.length === 0 && !family.hasEnded) {
          actor.say("# all faults end");
          await family.heal();
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", dueFindings: family.found };
      },
    },
};

function play(family: Family, event: Event): Promise<void> | void {
  switch (event[0]) {
    case "edit":
    case "add":
      return family.write(event[1], { at: event[2], isNew: event[0] === "add" });
    case "again":
      return family.uploadAgain(event[1], event[2]);
    case "transfer":
      return family.transfer(event[1], { at: event[2], door: event[3] });
    case "delete":
      return family.delete(event[1], { at: event[2], door: event[3] });
    case "undo":
      return family.undo();
    case "undelete":
      return family.undelete(event[1]);
    case "read":
      return family.allowReads(event[1]);
    case "mirror":
    case "save":
      return family.mirror(event[1], { saves: event[0] === "save" });
    case "unawares":
      return family.changeUnawares(event[1], event[2]);
    case "outdate":
      return family.outdateLaptop(event[1], event[2]);
    case "stop":
    case "kill":
      return family.stopOrStartHome({ isKilled: event[0] === "kill" });
    case "restart":
      return family.restartRented();
    case "forget":
      return family.forget();
    case "shortage":
      return family.beginOrEndShortage();
  }
}

/** Chooses events. The first ones make files due, most act on such a folder, and a deletion is often taken back. */
function chooseEvents(dice: Dice): readonly Event[] {
  const events: Event[] = [];
  const changed: Topic[] = [];
  let isAlone = false;
  while (events.length < eventCount) {
    const topic = dice.pick<Topic>(["notes", "tax", "trip", ...changed.slice(-2), ...changed.slice(-2)]);
    const deleted = events.findLast((event) => event[0] === "delete");
    const event: Event = events.length < 2
      ? [dice.pick(["edit", "edit", "add"] as const), topic, "home"]
      : deleted !== undefined && events.slice(-2).includes(deleted) && dice.chance(0.5)
      ? dice.pick<Event>([["undo"], ["undelete", deleted[1]]])
      : chooseEvent(dice, { topic, isAlone });
    if (event[0] === "stop" || event[0] === "kill") isAlone = !isAlone;
    if ((event[0] === "edit" || event[0] === "add") && event[2] === "home") changed.push(topic);
    events.push(event);
  }
  if (dice.chance(0.3)) return events;
  const topic = dice.pick(["notes", "tax"] as const);
  if (dice.chance(0.5)) {
    // The laptop gets a file that the rented server lacks.
    const ending: readonly Event[] = dice.chance(0.5)
      ? [["edit", topic, "home"], ["mirror", "home"], ["kill"], ["mirror", "rented"]]
      : [["outdate", topic, dice.pick(["edit", "delete"] as const)]];
    return [...events, ...isAlone ? [["stop"] as const] : [], ...ending];
  }
  const last: Event = ["unawares", topic, dice.pick(["edit", "rename", "delete"] as const)];
  return [...events, ...isAlone ? [] : [["edit", topic, "home"], ["kill"]] as const, last];
}

function chooseEvent(dice: Dice, { topic, isAlone }: { readonly topic: Topic; readonly isAlone: boolean }): Event {
  const [seldom, often]: [Place, Place] = isAlone
    ? ["rented", "rented"]
    : [dice.chance(0.3) ? "home" : "rented", dice.chance(0.8) ? "home" : "rented"];
  const choices: readonly (readonly [number, Event])[] = [
    [isAlone ? 1 : 4, ["edit", topic, often]],
    [isAlone ? 1 : 2, ["add", topic, often]],
    [3, ["again", topic, dice.pick(["dav", "s3", "cli", "page", "page", "link", "link"] as const)]],
    [3, ["transfer", topic, seldom, dice.pick(["move", "MOVE", "COPY"] as const)]],
    [2, ["delete", topic, seldom, dice.pick(["cli", "cli", "dav", "dav", "s3", "purge"] as const)]],
    [1, ["undelete", topic]],
    [isAlone ? 0 : 1, ["read", topic]],
    [3, ["mirror", seldom]],
    [1, ["save", seldom]],
    [isAlone ? 3 : 8, [dice.pick(["stop", "kill"] as const)]],
    [2, ["restart"]],
    [isAlone ? 1 : 0, ["forget"]],
    [1, ["shortage"]],
  ];
  return dice.weighted(choices.map(([weight, event]) => ({ weight, event })).filter(({ weight }) => weight > 0)).event;
}
