/** A question in a dialog: one at a time. */
import { find, setText } from "./element.js";

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {string} text
 * @property {string} confirm the label of the button
 * @property {string} [other] the label of a second button, for another answer
 * @property {string} [input] the text to change
 * @property {[number, number]} [selected] the part of the text that is selected
 * @property {readonly string[]} [choices] texts that the field suggests
 */

/**
 * Asks for a text, or only for a confirmation. Returns the text, `""` for a confirmation, or `undefined` if the user
 * has cancelled.
 *
 * @param {Question} question
 * @returns {Promise<string | undefined>}
 */
export async function ask(question) {
  return (await choose(question))?.text;
}

/** Waits until no question is open. For a question that comes by itself, and not after a click. */
export async function whenFree() {
  const dialog = find("question", HTMLDialogElement);
  while (dialog.open) {
    await new Promise((resolve) => dialog.addEventListener("close", resolve, { once: true }));
  }
}

/**
 * Like {@linkcode ask}, for a question with two buttons. `isOther` tells whether the second one was pressed.
 *
 * @param {Question} question
 * @returns {Promise<{ text: string, isOther: boolean } | undefined>}
 */
export function choose({ title, text, confirm, other = "", input, selected, choices = [] }) {
  const dialog = find("question", HTMLDialogElement);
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
  find("question-choices", HTMLElement).replaceChildren(...choices.map((text) => new Option(text)));
  dialog.returnValue = "";
  find("question-cancel", HTMLElement).addEventListener("click", () => dialog.close(), { signal });
  return new Promise((resolve) => {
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
