/** The question before a command deletes files. */
import { assertConsent } from "../../sync/consent.ts";

/** The word for what did not happen, as the user has not confirmed it. */
export type NotDone = "purged" | "deleted" | "synced" | "undone" | "published";

/** Asks the user whether to delete these files. Without a terminal, refuses it. */
export function confirmDeletion(files: string, notDone: NotDone): void {
  assertConsent(`Delete ${files}?`, {
    refusal: `Nothing was ${notDone}, as this would delete ${files}`,
    other: notDone === "synced" ? "--no-delete to delete nothing" : undefined,
  });
}
