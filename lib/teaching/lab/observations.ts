/** Observations of a run, by which lessons judge it. Times are in milliseconds after the start. */
import type { FileAnswer } from "../../protocol/requests.ts";
import { isLive } from "../../ring/membership/member.ts";
import type { Server } from "../../simulator/server.ts";
import type { Action } from "./action.ts";
import type { TimedAction } from "./experiment.ts";
import type { Run } from "./run.ts";
import { ringsOf } from "./view.ts";

/** An answer to a client, with its time and the name of the server that gave it. */
export interface TimedAnswer extends FileAnswer {
  readonly at: number;
  readonly server: string;
}

/** The answers to requests of one type, from a moment on. */
export function answersTo(run: Run, type: FileAnswer["type"], since = 0): readonly TimedAnswer[] {
  return run.watcher.answers.map(({ at, server, answer }) => ({ ...answer, server, at: run.sinceBegin(at) })).filter((
    answer,
  ) => answer.type === type && answer.at >= since);
}

/** Whether a write is confirmed, or a read has found its file. */
export function isSuccess({ status }: FileAnswer): boolean {
  return status < 300;
}

/** The actions of one type until now. */
export function actionsOf(run: Run, type: Action["type"]): readonly TimedAction[] {
  return run.moment.experiment.actions.filter(({ action }) => action.type === type);
}

/** All running servers. */
export function up({ world }: Run): readonly Server[] {
  return world.servers.filter(({ running }) => running !== undefined);
}

/** Whether all servers run in one ring, and all can reach each other. */
export function isWhole(run: Run): boolean {
  const { network, servers } = run.world;
  return !network.isCut && up(run).length === servers.length && ringsOf(run).length === 1;
}

/** Whether all running servers have the same files and tombstones. */
export function haveSameFiles(run: Run): boolean {
  return new Set(up(run).map(({ disk }) => disk.digest)).size === 1;
}

/** Whether all other running servers list `server` as dead, or as having left. */
export function isHeldGone(run: Run, server: Server): boolean {
  const others = up(run).filter((other) => other !== server);
  return others.length > 0 && others.every((other) => {
    const member = run.listOf(other).find(({ id }) => id === server.disk.id);
    return member !== undefined && !isLive(member);
  });
}

/** How long after an action on a server another server first listed it as dead; `undefined` if none has. */
export function noticeMsOf(run: Run, { at, action }: TimedAction): number | undefined {
  const death = run.watcher.deaths.find((each) => each.server === action.server && run.sinceBegin(each.at) >= at);
  return death && run.sinceBegin(death.at) - at;
}
