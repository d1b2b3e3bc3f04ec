/** Undoes commands and restores earlier states: asks where that is needed, and says what has come back. */
import type { Undone, VerdictCounts } from "../../protocol/http_replies.ts";
import { countText } from "../../runtime/counts.ts";
import { describeGains } from "../../status/gain_sentences.ts";
import { formatExactly } from "../../status/units.ts";
import { type ChangedBack, type Done, restoreAll, undoCommand } from "../command.ts";
import type { Actions } from "../controls/actions.ts";
import { ask } from "../controls/question.ts";
import { listWithRest } from "../files/names.ts";

/** The most names of files in one sentence of a question. */
const namedMax = 5;

export class Undoing {
  #actions;
  #onDone;

  /** @param parts `onDone` gets the result as a sentence, and the ID of the command that has taken something back */
  constructor({ actions, onDone }: { actions: Actions; onDone: (done: Done) => void }) {
    this.#actions = actions;
    this.#onDone = onDone;
  }

  /** Undoes a command of the history. Asks first if this deletes files, reverts later edits, or lets others read some. */
  askAndUndo(command: string): Promise<void> {
    return this.#actions.run({ text: "Undoing", subjects: [command] }, () => this.#askAndUndo(command));
  }

  async #askAndUndo(command: string): Promise<void> {
    const plan = await undoCommand(command, { isDryRun: true });
    if ("error" in plan) return this.#show(plan);
    const { deleted, edited, opened, otherPasswords, gains = [] } = countApart(plan.done);
    const asks = deleted || edited || opened || otherPasswords || gains.some(({ deletedBefore }) => deletedBefore);
    const answer = !asks ? "" : await ask({
      title: deleted === 0 ? "Undo this?" : `Undo this, and delete ${countText(deleted, "file")}?`,
      text: describePlan(plan.done),
      confirm: "Undo",
    });
    if (answer !== undefined) await this.undo({ command });
  }

  /**
   * Undoes a command without a question. Returns whether the server has answered without an error.
   *
   * @param done `isUndo` if the command was an undo itself
   */
  async undo({ command, isUndo = false }: { command: string; isUndo?: boolean }): Promise<boolean> {
    const undone = await undoCommand(command);
    // After an error the button stays, so that the user can try again.
    this.#show(undone, "error" in undone ? { command, isUndo } : { isUndo: !isUndo });
    return !("error" in undone);
  }

  /**
   * Restores all files, or a folder, as they were at a time. Returns whether this was done.
   *
   * @param at in milliseconds since 1970
   */
  async restoreTo(at: number, folder: string = ""): Promise<boolean> {
    const action = { text: `Restoring ${folder || "all files"}`, subjects: [folder] };
    return await this.#actions.run(action, () => this.#restoreTo(at, folder)) === true;
  }

  async #restoreTo(at: number, folder: string): Promise<boolean> {
    const plan = await restoreAll(at, { folder, isDryRun: true });
    const { restored, deleted, restoredFolders, deletedFolders } = "done" in plan ? plan.done : {};
    if ("error" in plan || !(restored || deleted || restoredFolders || deletedFolders)) {
      this.#showRestored(plan);
      return false;
    }
    const answer = await ask({
      title: `Bring ${folder || "everything"} back to ${formatExactly(at)}?`,
      text: describePlan(plan.done),
      confirm: "Bring it back",
    });
    if (answer === undefined) return false;
    const restoredAll = await restoreAll(at, { folder, isDryRun: false });
    this.#showRestored(restoredAll);
    return !("error" in restoredAll);
  }

  #showRestored(restored: ChangedBack): void {
    if ("error" in restored) this.#onDone({ text: `Not brought back: ${restored.error}` });
    else this.#show(restored);
  }

  #show(undone: ChangedBack, button: Pick<Done, "command" | "isUndo"> = {}): void {
    if ("error" in undone) return this.#onDone({ text: `Not undone: ${undone.error}`, ...button });
    const { restored, deleted, moved, kept, names } = countApart(undone.done);
    const { restoredFolders = 0, deletedFolders = 0 } = undone.done;
    const notUndone = kept === 1 ? names[0] : countText(kept, "file");
    const parts = [
      restoredFolders && `${countText(restoredFolders, "folder")} restored`,
      deletedFolders && `${countText(deletedFolders, "folder")} deleted`,
      restored && `${countText(restored, "file")} restored`,
      moved && `${countText(moved, "file")} moved back`,
      deleted && `${countText(deleted, "file")} deleted`,
      kept && `${notUndone} could not be undone: changed since then, or the older version is gone`,
    ].filter(Boolean);
    this.#onDone({
      text: [parts.join(", ") || "Nothing has changed since", ...describeReaders({ ...undone.done, gains: [] })].join(
        ". ",
      ),
      ...(restored + deleted + moved + restoredFolders + deletedFolders === 0 ? {} : { ...button, command: undone.id }),
    });
  }
}

/** The text of the question before an undo, a restore or a rollback: all that its dry run would do. */
export function describePlan(plan: Undone): string {
  const { deleted, restored, moved, edited, kept, names, planned = {} } = countApart(plan);
  const effects = [
    deleted && `deletes ${nameFiles(deleted, planned.deleted)}`,
    restored && `restores ${nameFiles(restored, planned.restored)}`,
    plan.deletedFolders && `deletes ${countText(plan.deletedFolders, "empty folder")}`,
    plan.restoredFolders && `restores ${countText(plan.restoredFolders, "empty folder")}`,
    moved && `moves ${countText(moved, "file")} back`,
    edited && `also reverts the later edits of ${nameFiles(edited, planned.edited)}`,
    kept && `does not change ${nameFiles(kept, names)}`,
  ].filter(Boolean).map((effect, index) => `${index === 0 ? "This" : "It"} ${effect}`);
  return [...effects, ...describeReaders(plan), "You can undo it."].join(". ");
}

/** For example `7 files (a.css, b.css and 5 more)`. */
function nameFiles(count: number, names: readonly string[] = []): string {
  const shown = names.slice(0, namedMax);
  if (shown.length === 0) return countText(count, "file");
  const list = listWithRest(shown, count);
  return count === 1 ? list : `${countText(count, "file")} (${list})`;
}

/** Counts moved files only as moved. */
function countApart({ restored, deleted, moved = 0, ...rest }: Undone): Undone & { moved: number } {
  return { ...rest, restored: restored - moved, deleted: deleted - moved, moved };
}

/** The sentences about the people who read files again after an undo or a restore. */
export function describeReaders({ opened, otherPasswords, gains }: VerdictCounts): string[] {
  return [
    ...opened ? [`Everybody can read ${countText(opened, "file")} again`] : [],
    ...describeGains(gains),
    ...otherPasswords ? [`Older passwords work again for ${countText(otherPasswords, "file")}`] : [],
  ];
}
