/** The file with which Windows runs a server or a mirror. */
import { quoteText } from "../../protocol/records/name.ts";
import { readVariable } from "../../runtime/permissions.ts";
import { findUnusable, type ScheduledTask, taskXml } from "../../runtime/system/task_scheduler.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { Variables } from "../flags/variables.ts";

/**
 * The task for the Task Scheduler that runs a command for this user.
 *
 * @throws {LocalError} if a task cannot have this command.
 */
export function windowsTask(command: Omit<ScheduledTask, "user">, variables: Variables = readVariable): string {
  const user = [variables("USERDOMAIN"), variables("USERNAME")].filter(Boolean).join("\\");
  const task = { ...command, user };
  const word = findUnusable(task);
  if (word === undefined) return taskXml(task);
  throw new LocalError(
    `Cannot make a task with ${quoteText(word)}: Windows would change a % or a quote; use another name`,
  );
}
