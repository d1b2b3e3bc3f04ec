/** The legend of the picture of the ring. */
import { element, find } from "../shared/element.ts";
import { keyOf } from "./circle.ts";

export function showLegend(): void {
  const rows = [
    ["alive", "has the same files as the others"],
    ["joining", "catches up"],
    ["full", "is full"],
    ["slow", "answers slowly"],
    ["dead", "does not answer; its place is kept"],
    ["left", "has left the ring on request"],
  ] as const;
  find("legend", HTMLElement).replaceChildren(
    ...rows.map(([state, text]) =>
      element("li", {}, keyOf({ state, isOwn: false, equality: "equal", share: 0.6 }), element("span", {}, text))
    ),
  );
}
