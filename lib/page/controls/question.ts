/** A question in a dialog: one at a time. */
import { find, setText } from "../shared/element.ts";

interface Question {
  title: string;
  text: string;
  /** The label of the button. */
  confirm: string;
  /** The label of a second button, for another answer. */
  other?: string;
  /** The text to change. */
  input?: string;
  /** The part of the text that is selected. */
  selected?: [number, number];
}

/**
 * Asks for a text, or only for a confirmation. Returns the text, `""` for a confirmation, or `undefined` if the user
 * has cancelled.
 */
export async function ask(question: Question): Promise<string | undefined> {
  return (await choose(question))?.text;
}

/** Waits until no question is open. */
export async function whenFree(): Promise<void> {
  const dialog = find("question", HTMLDialogElement);
  while (dialog.open) {
    await new Promise((resolve) => dialog.addEventListener("close", resolve, { once: true }));
  }
}

/** Like {@linkcode ask}, for a question with two buttons. `isOther` tells whether the second one was pressed. */
export async function choose(
  { title, text, confirm, other = "", input, selected }: Question,
): Promise<{ text: string; isOther: boolean } | undefined> {
  const dialog = find("question", HTMLDialogElement);
  // On a slow line, two actions may ask. One answer must not count for both.
  while (dialog.open) await whenFree();
  const field = find("question-input", HTMLInputElement);
  const end = new AbortController();
  const { signal } = end;
  setText(find("question-title", HTMLElement), title);
  setText(find("question-text", HTMLElement), text);
  setText(find("question-confirm", HTMLElement), confirm);
  setText(find("question-other", HTMLElement), other);
  find("question-other", HTMLElement).hidden = other === "";
  field.hidden = input === undefined;
  field.value = input ?? "";
  field.setAttribute("aria-label", title);
  dialog.returnValue = "";
  // No submit button: Enter would press it, as it comes first.
  find("question-other", HTMLElement).addEventListener("click", () => dialog.close("other"), { signal });
  find("question-cancel", HTMLElement).addEventListener("click", () => dialog.close(), { signal });
  return await new Promise((resolve) => {
    dialog.addEventListener("close", () => {
      end.abort();
      const { returnValue } = dialog;
      const isOther = returnValue === "other";
      resolve(isOther || returnValue === "yes" ? { text: field.value.trim(), isOther } : undefined);
    }, { signal });
    dialog.showModal();
    if (selected !== undefined) field.setSelectionRange(...selected);
  });
}
