/** The model of the reports of backups: the page warns exactly when a nightly backup is days old. */
import type { Model } from "./model.ts";
import { visitors } from "./people.ts";
import type { Server } from "./servers.ts";

const dayMs = 86_400_000;

/** A backup is late after two and a half days. */
const lateMs = 2.5 * dayMs;

const path = "_ring/mirrors.json";

/** Whether the step `backup` with this ID has `--nightly`. Each has a folder of its own, so no other one is expected. */
export function isNightly(id: number): boolean {
  return id % 2 === 0;
}

/** Whether a backup is late. `undefined` if one has failed, which is a warning of its own. */
export function isBackupLate({ steps, backups }: Model): boolean | undefined {
  const tries = [...steps].filter(([, step]) => step.do === "backup");
  if (tries.some(([id]) => !backups.has(id))) return undefined;
  return tries.some(([id, { time }]) => isNightly(id) && Date.now() - time > lateMs);
}

function triesIn({ steps }: Model) {
  return [...steps].filter(([, step]) => ["backup", "rebuild", "lackingBackup"].includes(step.do));
}

/** Returns what a server says wrongly about the backups, and who else than the owner learns their folders. */
export async function findWrongReports(server: Server, model: Model): Promise<string[]> {
  const [[id, { time = 0 } = {}] = [], isLate] = [triesIn(model).at(-1), isBackupLate(model)];
  if (id === undefined || isLate === undefined) return [];
  const folder = `/backup${id}"`;
  const { text } = await server.get(server.owner, path);
  const { alerts = [] }: { alerts?: readonly unknown[] } = JSON.parse(text);
  const wrong = text.includes(folder) ? [] : [`the page does not list backup${id}/`];
  if ((alerts.length > 0) !== isLate) {
    const days = Math.floor((Date.now() - time) / dayMs);
    wrong.push(`the page has ${alerts.length} warnings, and the last backup is ${days} days old`);
  }
  for (const person of [visitors.stranger, ...[...model.guests.values()].slice(-1)]) {
    const seesAll = person.grant?.place === "" && person.grant.kind === "write";
    if (seesAll || !(await server.get(person, path)).text.includes(folder)) continue;
    wrong.push(`${person.name} sees the folder of a backup`);
  }
  return wrong;
}
