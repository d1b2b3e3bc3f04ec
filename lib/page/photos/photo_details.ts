/** The details beside a photo in the viewer: when it was taken, and its files. */
import { sizeText } from "../../runtime/counts.ts";
import { element } from "../shared/element.ts";
import { downloadAttributes } from "../addresses.ts";
import { icon } from "../controls/icon.ts";
import { describeKind } from "../../albums/file_kind.ts";
import { lastPart } from "../files/names.ts";
import { fileRoute } from "../route.ts";
import { formatClock, formatDay } from "../../albums/arrangement.ts";
import type { ViewedPhoto } from "./viewer.ts";

export function describePhoto(photo: ViewedPhoto): HTMLElement[] {
  const { taken, companions } = photo;
  const files = [photo, ...companions].map((file) => {
    const name = lastPart(file.name);
    const download = {
      ...downloadAttributes(file.name),
      class: "button icon",
      title: "Download",
      "aria-label": `Download ${name}`,
    };
    return item(
      name,
      `${describeKind(file)}, ${sizeText(file.size ?? 0)}`,
      element("a", download, icon("down")),
    );
  });
  const when = taken === undefined
    ? item("No date", "The file does not say when it was taken")
    : item(formatDay(taken), `Taken at ${formatClock(taken)}`);
  return [
    element("ul", {}, when, ...files),
    element("a", { href: fileRoute(photo.name), class: "writers" }, "Versions, rename and move"),
  ];
}

function item(title: string, text: string, ...more: HTMLElement[]): HTMLLIElement {
  return element("li", {}, element("div", {}, element("b", {}, title), element("small", {}, text)), ...more);
}
