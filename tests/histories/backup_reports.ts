/** The model of the reports of backups: the page warns exactly when the newest backup is days old. */
import type { Model } from "./model.ts";
import { visitors } from "./people.ts";
import type { Server } from "./servers.ts";

const dayMs = 86_400_000;

/** A backup is late after two and a half days. */
const lateMs = 2.5 * dayMs;

const path = "_ring/mirrors.json";

/** Whether the newest backup is late. `undefined` if one has failed, which is a warning of its own. */
export function isBackupLate(model: Model): boolean | undefined {
  const tries = triesIn(model);
  const [, { time = Date.now() } = {}] = tries.at(-1) ?? [];
  const hasFailed = tries.some(([id, step]) => step.do === "backup" && !model.backups.has(id));
  return hasFailed ? undefined : Date.now() - time > lateMs;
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
