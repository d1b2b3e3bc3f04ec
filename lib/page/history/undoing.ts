/** Undoes commands and restores earlier states: asks where that is needed, and says what has come back. */
import type { Undone } from "../../protocol/http_replies.ts";
import { countText } from "../../runtime/counts.ts";
import { describeGains } from "../../protocol/gain_sentences.ts";
import { formatExactly } from "../../status/units.ts";
import { restoreAll, undoCommand } from "../command.ts";
import { ask } from "../controls/question.ts";
import type { Toast } from "../controls/toast.ts";
import type { History } from "./history.ts";

export class Undoing {
  #history;
  #toast;
  #onDone;

  /** @param parts `onDone` gets the result as a sentence, and the ID of the command that has taken something back */
  constructor(
    history: History,
    { toast, onDone }: { toast: Toast; onDone: (done: { text: string; command?: string }) => void },
  ) {
    this.#history = history;
    this.#toast = toast;
    this.#onDone = onDone;
  }

  /** Undoes a command of the history. Asks first if this deletes files, or lets others read some. */
  async askAndUndo(command: string): Promise<void> {
    const plan = await undoCommand(command, { isDryRun: true });
    if ("error" in plan) return this.#show(plan);
    const { deleted, moved } = countApart(plan.done);
    const { names = [] } = this.#history.deeds.find(({ undo }) => undo === command) ?? {};
    const more = deleted > names.length ? " …" : "";
    const readers = describeReaders(plan.done);
    const which = moved > 0 ? `It also moves ${countText(moved, "file")} back` : names.join(", ") + more;
    const deletion = `${which}. You can bring ${deleted === 1 ? "it" : "them"} back`;
    const { opened, otherPasswords, gains = [] } = plan.done;
    const asks = deleted || opened || otherPasswords || gains.some(({ deletedBefore }) => deletedBefore);
    const answer = !asks ? "" : await ask({
      title: deleted === 0 ? "Undo this?" : `Undo this, and delete ${countText(deleted, "file")}?`,
      text: `${[...deleted === 0 ? [] : [deletion], ...readers].join(". ")}.`,
      confirm: "Undo",
    });
    if (answer !== undefined) await this.undo(command);
  }

  async undo(command: string): Promise<void> {
    this.#toast.show("Taking it back…", { isLasting: true });
    this.#show(await undoCommand(command));
  }

  /**
   * Restores all files, or a folder, as they were at a time. Returns whether this was done.
   *
   * @param at in milliseconds since 1970
   */
  async restoreTo(at: number, folder: string = ""): Promise<boolean> {
    const plan = await restoreAll(at, { folder, isDryRun: true });
    if ("error" in plan || plan.done.restored + plan.done.deleted === 0) {
      this.#show(plan);
      return false;
    }
    const { restored, deleted, moved } = countApart(plan.done);
    const answer = await ask({
      title: `Bring ${folder || "everything"} back to ${formatExactly(at)}?`,
      text: `This ${
        [
          ...(restored === 0 ? [] : [`brings back ${countText(restored, "file")}`]),
          ...(moved === 0 ? [] : [`moves ${countText(moved, "file")} back`]),
          ...(deleted === 0 ? [] : [`deletes ${countText(deleted, "file")} that did not exist then`]),
        ].join(", and ")
      }. ${[...describeReaders(plan.done), "You can undo it"].join(". ")}.`,
      confirm: "Bring it back",
    });
    if (answer === undefined) return false;
    const restoredAll = await restoreAll(at, { folder, isDryRun: false });
    this.#show(restoredAll);
    return !("error" in restoredAll);
  }

  #show(undone: Awaited<ReturnType<typeof undoCommand>>): void {
    if ("error" in undone) return this.#toast.show(`Not taken back: ${undone.error}`);
    const { restored, deleted, moved, kept, names } = countApart(undone.done);
    const parts = [
      ...(restored === 0 ? [] : [`${countText(restored, "file")} restored`]),
      ...(moved === 0 ? [] : [`${countText(moved, "file")} moved back`]),
      ...(deleted === 0 ? [] : [`${countText(deleted, "file")} deleted`]),
      ...(kept === 0 ? [] : [
        `${
          kept === 1 ? names[0] : countText(kept, "file")
        } could not be taken back: changed since then, or the old version is gone`,
      ]),
    ];
    this.#onDone({
      text: [parts.join(", ") || "Nothing has changed since", ...describeReaders({ ...undone.done, gains: [] })].join(
        ". ",
      ),
      ...(restored + deleted + moved === 0 ? {} : { command: undone.id }),
    });
    this.#history.refresh();
  }
}

/** Counts moved files only as moved. */
function countApart({ restored, deleted, moved = 0, ...rest }: Undone): Undone & { moved: number } {
  return { ...rest, restored: restored - moved, deleted: deleted - moved, moved };
}

/** The sentences about the people who read files again after an undo or a restore. */
export function describeReaders({ opened, otherPasswords, gains }: Undone): string[] {
  return [
    ...opened ? [`Everybody can read ${countText(opened, "file")} again`] : [],
    ...describeGains(gains),
    ...otherPasswords ? [`Older passwords work again for ${countText(otherPasswords, "file")}`] : [],
  ];
}
