/** The keys in the list of files. */
import { fileRoute } from "../route.ts";
import { find } from "../shared/element.ts";
import type { ListRows } from "./list_rows.ts";

/**
 * The arrow keys move the focus from the search field through the rows, and Home and End move it to the first and the
 * last one. An open panel then shows the focused file. Space selects, and Delete deletes. Tab skips the other rows while
 * the selection or a message has buttons, and Shift+Tab returns.
 */
export function startKeys(rows: ListRows, onDelete: (name: string) => void): void {
  find("files-search", HTMLElement).addEventListener("keydown", (event) => {
    if (event.key !== "ArrowDown" || rows.view.tiles.length === 0) return;
    event.preventDefault();
    rows.focus.moveFar(0);
  });
  const pills = find("pills", HTMLElement);
  const firstButton = () => controlsIn(pills)[0];
  /** The index of the row that Tab has left for the buttons. */
  let left: number | undefined;
  pills.addEventListener("keydown", (event) => {
    if (event.key !== "Tab" || !event.shiftKey || event.target !== firstButton() || left === undefined) return;
    event.preventDefault();
    rows.focus.moveFar(Math.min(left, rows.view.tiles.length - 1));
  });
  pills.addEventListener("focusout", ({ relatedTarget }) => {
    if (!(relatedTarget instanceof Node && pills.contains(relatedTarget))) left = undefined;
  });
  const showFocused = () => {
    const name = document.activeElement?.closest("tr")?.dataset.name ?? "";
    if (rows.open !== "" && name !== "" && !name.endsWith("/")) location.replace(fileRoute(name));
  };
  // While a key is held, the panel waits: browsers refuse to change the address that often.
  rows.body.addEventListener("keyup", ({ key }) => /^(Arrow|Home$|End$)/.test(key) && showFocused());
  rows.body.addEventListener("keydown", (event) => {
    const { key, target, repeat } = event;
    const row = target instanceof Element ? target.closest("tr") : null;
    if (row === null) return;
    const { name = "", index = "" } = row.dataset;
    const neighbour = rows.layout.neighbourOf(Number(index), key) ?? -1;
    if (rows.view.tiles[neighbour] !== undefined) {
      event.preventDefault();
      rows.focus.move(neighbour);
      if (!repeat) showFocused();
    } else if (key === "Home" || key === "End") {
      event.preventDefault();
      rows.focus.moveFar(key === "Home" ? 0 : rows.view.tiles.length - 1);
    } else if (key === " " && target instanceof HTMLAnchorElement) {
      event.preventDefault();
      if (!repeat) row.querySelector("input")?.click();
    } else if (key === "Tab" && !event.shiftKey && target === controlsIn(row).at(-1)) {
      if (controlsIn(pills).every(({ id }) => id === "toast-close")) return;
      event.preventDefault();
      firstButton()?.focus();
      left = Number(index);
    } else if (key === "Delete") onDelete(name);
  });
}

function controlsIn(part: Element): HTMLElement[] {
  return [...part.querySelectorAll<HTMLElement>("a, button, input")].filter(({ offsetWidth }) => offsetWidth > 0);
}
