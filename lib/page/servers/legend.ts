/** The legend of the picture of the ring. */
import { element, find, shape } from "../shared/element.ts";
import { keyOf } from "./circle.ts";

export function showLegend(): void {
  const rows = [
    ["alive", "has the same files as the others"],
    ["lacking", "lacks files, or may lack some"],
    ["joining", "catches up"],
    ["full", "is full"],
    ["slow", "answers slowly"],
    ["dead", "does not answer, but is still a member"],
    ["left", "has left the ring on request"],
  ] as const;
  const key = { isOwn: false, equality: "equal", share: 0.6 } as const;
  find("legend", HTMLElement).replaceChildren(
    messageItem("CHECK: is the next server alive?", { isFile: false }),
    messageItem("FORWARD: a file goes to the next server", { isFile: true }),
    ...rows.map(([state, text]) =>
      element(
        "li",
        {},
        keyOf({ ...key, ...state === "lacking" ? { state: "alive", has: "part" } : { state } }),
        element("span", {}, text),
      )
    ),
  );
}

function messageItem(text: string, { isFile }: { isFile: boolean }): HTMLLIElement {
  const dot = shape("circle", { class: "dot", cx: 11, cy: 11, r: isFile ? 6.5 : 3.6 });
  return element("li", {}, shape("svg", { class: isFile && "file", "aria-hidden": "true" }, dot), text);
}
