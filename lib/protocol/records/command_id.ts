/**
 * The IDs of commands: all writes of a command have the same, and `ring undo` takes it. The live page makes IDs as
 * well, so this file imports nothing.
 */

/** The unit of the time in a command ID, in milliseconds. */
const commandUnitMs = 10;

/** How many characters of a command ID are its time, and how many are random. */
const commandTimeDigits = 8;
const commandRandomDigits = 2;

/** How many running commands a server names to the others. */
export const runningCommandsMax = 4096;

/** The suffix of the last ID: a counter with a random start, so that the IDs of one process never collide. */
let serial = Math.floor(Math.random() * 36 ** commandRandomDigits);

/** Makes the ID of a new command. It begins with `now`, in milliseconds since 1970, so IDs sort by time. */
export function commandId(now: number): string {
  const time = Math.floor(now / commandUnitMs).toString(36).padStart(commandTimeDigits, "0");
  serial = (serial + 1) % 36 ** commandRandomDigits;
  return time + serial.toString(36).padStart(commandRandomDigits, "0");
}

/** When the command with this ID has begun, in milliseconds since 1970. */
export function commandTime(id: string): number {
  return parseInt(id.slice(0, commandTimeDigits), 36) * commandUnitMs;
}

/** Whether `text` has the form of a command ID. */
export function isCommandId(text: string): boolean {
  return /^[0-9a-z]{10}$/.test(text);
}

/** Whether `text` has the form of a command ID, or is the beginning of one. */
export function isCommandIdStart(text: string): boolean {
  return /^[0-9a-z]{0,10}$/.test(text);
}
