/** The keys in the list of files. */
import { isFolder } from "../../albums/file_kind.ts";
import { fileRoute } from "../route.ts";
import { find } from "../shared/element.ts";
import type { ListRows } from "./list_rows.ts";

/**
 * The arrow keys move the focus from the search field through the rows, and Home and End move it to the first and the
 * last one. An open panel then shows the focused file. Space selects, and Delete deletes.
 */
export function startKeys(rows: ListRows, onDelete: (name: string) => void): void {
  find("files-search", HTMLElement).addEventListener("keydown", (event) => {
    if (event.key !== "ArrowDown" || rows.view.tiles.length === 0) return;
    event.preventDefault();
    rows.focus.moveFar(0);
  });
  rows.body.addEventListener("keydown", (event) => {
    const { key, target } = event;
    const row = target instanceof Element ? target.closest("tr") : null;
    if (row === null) return;
    const { name = "", index = "" } = row.dataset;
    const neighbour = rows.layout.neighbourOf(Number(index), key) ?? -1;
    const next = rows.view.tiles[neighbour];
    if (next !== undefined) {
      event.preventDefault();
      rows.focus.move(neighbour);
      if (rows.open !== "" && !isFolder(next)) location.replace(fileRoute(next.name));
    } else if (key === "Home" || key === "End") {
      event.preventDefault();
      rows.focus.moveFar(key === "Home" ? 0 : rows.view.tiles.length - 1);
    } else if (key === " " && target instanceof HTMLAnchorElement) {
      event.preventDefault();
      row.querySelector("input")?.click();
    } else if (key === "Delete") onDelete(name);
  });
}
