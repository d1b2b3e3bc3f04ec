/** Dialogs that belong to one screen of the page. */

/** Shows a modal dialog, and closes it when the user leaves the screen below it, as with the Back button. */
export function showOnScreen(dialog: HTMLDialogElement): void {
  const close = () => dialog.close();
  addEventListener("hashchange", close);
  dialog.addEventListener("close", () => removeEventListener("hashchange", close));
  document.body.append(dialog);
  dialog.showModal();
}
