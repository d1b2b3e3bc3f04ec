/**
 * One press of a button or a key acts once, everywhere on the page. The second click of a double click and the repeats
 * of a held key are dropped: by then another file, or an Undo button, may be in the same place.
 */
import { type Attributes, type Child, element, setAttributes } from "../shared/element.ts";

/** The controls that people click quickly on purpose. None of them changes a file. */
const repeatable = "[data-repeats], th, .pick, .choosing .tiles";

/** Drops these events before any other listener gets them. */
export function dropRepeatedPresses(): void {
  const drop = (event: Event) => {
    event.preventDefault();
    event.stopImmediatePropagation();
  };
  document.addEventListener("click", (event) => {
    const { target, detail } = event;
    if (!(target instanceof Element)) return;
    if (target.closest("[aria-disabled]") || (detail > 1 && !target.closest(repeatable))) drop(event);
  }, true);
  document.addEventListener("keydown", (event) => {
    const { key, repeat, target } = event;
    const isCommand = key === "Delete" || isUndoKey(event);
    if (repeat && (key === "Enter" || (isCommand && !hasText(target)))) drop(event);
  }, true);
}

/** Whether a key is Ctrl-Z, or Cmd-Z. */
export function isUndoKey({ key, ctrlKey, metaKey, shiftKey }: KeyboardEvent): boolean {
  return key === "z" && (ctrlKey || metaKey) && !shiftKey;
}

/** Whether the target of a key is a field with text, in which the key edits that text. */
export function hasText(target: EventTarget | null): boolean {
  return target instanceof HTMLInputElement && target.type !== "checkbox" && target.value !== "";
}

/** Shows a control as busy until its work has ended. Meanwhile it ignores clicks, but keeps the focus. */
export async function whileBusy(control: Element, work: unknown): Promise<void> {
  setAttributes(control, { "aria-disabled": "true" });
  try {
    await work;
  } finally {
    setAttributes(control, { "aria-disabled": false });
  }
}

/** Calls `act` at a click on a button, which is busy until the result of `act` has resolved. */
export function onPress(button: Element, act: () => unknown): void {
  button.addEventListener("click", () => whileBusy(button, act()));
}

/** Makes a button that behaves as with {@linkcode onPress}. */
export function pressButton(attributes: Attributes, act: () => unknown, ...children: Child[]): HTMLButtonElement {
  const made = element("button", { type: "button", ...attributes }, ...children);
  onPress(made, act);
  return made;
}
