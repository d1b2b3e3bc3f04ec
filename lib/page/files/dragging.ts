/** Drags files and folders of the list into another folder: one in the list, or one of the path above it. */
import { readRoute } from "../route.ts";

/** The type of the data that is dragged. Other pages and programs do not know it. */
const type = "application/x-ring-files";

/**
 * @param root contains the links to files and folders
 * @param actions `namesOf` returns all names that are dragged with this one
 */
export function startDragging(
  root: HTMLElement,
  { namesOf, onMove }: {
    namesOf: (name: string) => readonly string[];
    onMove: (names: readonly string[], folder: string) => void;
  },
): void {
  root.addEventListener("dragstart", ({ target, dataTransfer }) => {
    const name = nameAt(target);
    if (name) dataTransfer?.setData(type, JSON.stringify(namesOf(name)));
  });
  for (const kind of (["dragover", "dragleave", "drop"] as const)) {
    root.addEventListener(kind, (event) => {
      const { target, dataTransfer } = event;
      const folder = nameAt(target);
      if (!dataTransfer?.types.includes(type) || folder === undefined) return;
      if (folder !== "" && !folder.endsWith("/")) return;
      const link = target instanceof Element ? target.closest("a") : null;
      link?.classList.toggle("target", kind === "dragover");
      if (kind === "dragleave") return;
      event.preventDefault();
      if (kind !== "drop") return;
      const names: string[] = JSON.parse(dataTransfer.getData(type));
      if (!names.includes(folder)) onMove(names, folder);
    });
  }
}

/** The name of the file or folder that a link leads to; `undefined` if there is no such link. */
function nameAt(target: EventTarget | null): string | undefined {
  const link = target instanceof Element ? target.closest("a") : null;
  return link?.hash.startsWith("#/files/") ? readRoute(link.hash).rest : undefined;
}
