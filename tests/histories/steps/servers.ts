/** Steps that happen to servers: restarts, absence, new members, mounts, and the passing of time. */
import type { Result } from "../actor.ts";
import { hurry, passLongTime, passTime, skip, waitUntil } from "../clock.ts";
import { withHeldPages } from "../../server/held_pages.ts";
import { mountedFolder } from "../names.ts";
import type { Server } from "../servers.ts";
import { storeBucket } from "../view.ts";
import { followLink } from "./access.ts";
import type { Scene, StepKind } from "./step.ts";

const done: Result = { isOk: true, text: "" };

const dayMs = 86_400_000;

/** Stops a server, and starts it again at once. */
export const restart: StepKind = {
  weight: 2,
  choose: () => ({}),
  plan: (_, { actor, ring }) => ({
    affectsAll: true,
    async run() {
      actor.say(`# restart ${actor.server.name}`);
      await actor.server.stop();
      await actor.server.start();
      await ring.settle();
      return done;
    },
  }),
};

/** Stops a server in order, or all of them, and starts them again after at most three minutes. That is no news. */
export const reboot: StepKind<{ readonly seconds: number; readonly isAll?: true }> = {
  weight: 1,
  choose: (dice) => ({ seconds: dice.pick([5, 45]), ...(dice.chance(0.3) && { isAll: true }) }),
  plan: ({ seconds, isAll }, { actor, ring, setup }) =>
    setup.hasWebhook && {
      async run() {
        const servers = isAll ? ring.live : [actor.server];
        actor.say(`# reboot ${servers.map(({ name }) => name).join(", ")}, in ${seconds} s`);
        for (const server of servers) await server.stop();
        await passTime(seconds * 1000);
        for (const server of servers) await server.start();
        await ring.settle();
        return done;
      },
    },
};

/** Lets so much time pass that each trouble has to be sent to the webhook. */
export const idle: StepKind<{ readonly minutes: number }> = {
  weight: 6,
  choose: (dice) => ({ minutes: dice.pick([15, 90]) }),
  plan: ({ minutes }, { actor, ring, model, setup, store }) =>
    setup.hasWebhook && {
      lastsMs: minutes * 60_000,
      async run() {
        actor.say(`# ${minutes} minutes pass`);
        await passMinutes({ actor, ring, model, store }, minutes);
        return done;
      },
    },
};

/** Lets a server leave the ring for some steps, if another one stays. */
export const leave: StepKind<{ readonly via: "cli" | "page" | "signal" | "kill" }> = {
  weight: 6,
  choose: (dice) => ({
    via: dice.pick(["cli", "page", "signal", ...dice.setup.hasWebhook ? ["kill" as const] : []] as const),
  }),
  plan({ via }, { actor, ring }) {
    const { server } = actor;
    if (ring.live.length < 2) return undefined;
    const ask = () => {
      if (via === "cli") return actor.ring("leave");
      const path = `_ring/leave?member=${server.address}`;
      if (via === "page") return actor.http({ method: "POST", path });
      actor.say(`# ${via === "kill" ? "kill" : "stop"} ${server.name}`);
      return Promise.resolve(done);
    };
    const run = async () => {
      const result = await hurry("the server leaves", ask());
      if (result.isOk) await server.stop({ isKilled: via === "kill" });
      await ring.settle();
      return result;
    };
    return { run };
  },
};

/** Starts the server that was away. With `isSlow`, everybody tries its doors before it has caught up. */
export const comeBack: StepKind<{ readonly isSlow?: boolean }> = {
  weight: 24,
  choose: (dice) => ({ isSlow: dice.chance(0.5) }),
  plan({ isSlow }, { actor, ring, tryDoorsEarly }) {
    const server = ring.servers.find(({ isRunning }) => !isRunning);
    return server && {
      affectsAll: true,
      async run() {
        actor.say(`# start ${server.name} again${isSlow ? "; it catches up slowly" : ""}`);
        if (!isSlow) await server.start();
        else {
          await withHeldPages(async () => {
            await server.start();
            await server.whenCatchingUp(ring.live.length);
            await tryDoorsEarly(server);
          });
        }
        await ring.settle();
        return done;
      },
    };
  },
};

/**
 * Adds a new, empty server, and removes it again. Everybody tries its doors before it has caught up, and all rules are
 * checked afterwards. With `isFirst` it runs alone at first, as the replacement of a lost rented machine does, and a
 * member is started again to join it: then no server has every file, as far as they know.
 */
export const newServer: StepKind<{ readonly isFirst: boolean }> = {
  weight: 3,
  choose: (dice) => ({ isFirst: dice.chance(0.5) }),
  plan(step, { actor, actor: { server: member }, ring, setup, tryDoorsEarly }) {
    // While no server has every file, a new one cannot list the mounts, and answers 404 for their files.
    const isFirst = step.isFirst && !setup.hasMount;
    let added: Server | undefined;
    const add = async () => {
      actor.say(`# start a new server${isFirst ? `, and ${member.name} with --prev-ip of it` : ""}`);
      const server = added = await ring.startNewcomer({ isAlone: isFirst });
      if (isFirst) {
        await member.stop();
        await member.start({ hasFlag: false, previous: server.address });
      }
      await server.whenCatchingUp(ring.live.length);
      await tryDoorsEarly(server);
      if (isFirst) await tryDoorsEarly(member);
    };
    return {
      affectsAll: true,
      continues: () => added !== undefined,
      async run() {
        if (added === undefined) {
          await withHeldPages(add);
          await ring.settle();
        } else {
          actor.say(`# stop and forget ${added.name}`);
          await ring.remove(added);
          added = undefined;
        }
        return done;
      },
    };
  },
};

/** Forgets the server that is away, and adds a new one. */
export const replace: StepKind<{ readonly via: "cli" | "page" }> = {
  weight: 4,
  choose: (dice) => ({ via: dice.pick(["cli", "page"] as const) }),
  plan({ via }, { actor, ring }) {
    const server = ring.servers.find(({ isRunning }) => !isRunning);
    return server && {
      affectsAll: true,
      mustSucceed: true,
      async run() {
        const result = via === "cli"
          ? await actor.ring("forget", server.address)
          : await actor.http({ method: "POST", path: `_ring/forget?member=${server.address}` });
        actor.say("# start a new server that joins the ring");
        ring.servers.splice(ring.servers.indexOf(server), 1);
        await ring.addServer();
        return result;
      },
    };
  },
};

/** Lets days pass. After 31, the versions have ended; after 8, previews and some links. */
export const wait: StepKind<{ readonly days: number }> = {
  weight: 4,
  choose: (dice) => ({ days: dice.pick([31, 31, 31, 8]) }),
  plan: ({ days }, { actor, ring, model, setup, store }) => ({
    affectsAll: true,
    lastsMs: days * dayMs,
    async run() {
      actor.say(`# ${days} days pass`);
      for (const server of [...ring.live, ...store ? [store] : []]) await server.disconnect();
      // A suspended server notices no trouble, so it has to run first if a message is due.
      if (setup.hasWebhook) await passLongTime(days * dayMs);
      else skip(days * dayMs);
      await ring.settle();
      // The regular check of each server drops the versions that have ended.
      await waitUntil("old versions are dropped", () =>
        ring.live.every(({ store }) => {
          const [oldest] = store.endedAfter({ after: "0", limit: 1 }).versions;
          return oldest === undefined || oldest.ended > store.retention.oldest;
        }));
      await endGrants({ actor, model });
      return done;
    },
  }),
};

/** Lets time pass for the ring of the history. People close their connections first, as these would time out. */
export async function passMinutes(
  { actor, ring, model, store }: Pick<Scene, "actor" | "ring" | "model" | "store">,
  minutes: number,
): Promise<void> {
  for (const server of [...ring.live, ...store ? [store] : []]) await server.disconnect();
  await passLongTime(minutes * 60_000);
  await ring.settle();
  await endGrants({ actor, model });
}

/** Takes the rights of the guests whose time is over. */
async function endGrants({ actor, model }: Pick<Scene, "actor" | "model">): Promise<void> {
  for (const guest of model.guests.values()) {
    if ((guest.until ?? Infinity) < Date.now()) guest.grant = guest.shared = undefined;
    await followLink(actor.server, guest);
  }
}

/** Removes the mounted folder from the ring, and mounts it again. */
export const remount: StepKind = {
  weight: 2,
  choose: () => ({}),
  plan: (_, scene) =>
    scene.store && {
      affectsAll: true,
      mustSucceed: !scene.setup.hasLittleRoom,
      async run() {
        const result = await scene.actor.ring("unmount", mountedFolder);
        return result.isOk ? await mount(scene) : result;
      },
    },
};

/** Mounts the bucket of the store. */
export function mount({ actor, store }: Pick<Scene, "actor" | "store">): Promise<Result> {
  const words = ["mount", mountedFolder, `${store?.url}${storeBucket}`];
  const { user = "", password = "" } = store?.owner.login ?? {};
  return actor.finish(words, actor.start(words, { AWS_ACCESS_KEY_ID: user, AWS_SECRET_ACCESS_KEY: password }));
}
