/** Icons. Each is an SVG symbol in `page.html`. */
import { shape } from "./element.js";

/**
 * @param {string} name
 * @param {string} [kind] an additional CSS class
 */
export function icon(name, kind = "") {
  const use = shape("use", { href: `#i-${name}` });
  return shape("svg", { class: `i ${kind}`.trim(), "aria-hidden": "true" }, use);
}

/** The icons of files, by the beginning of their content type. */
const icons = [
  ["image/", "picture"],
  ["video/", "film"],
  ["audio/", "film"],
  ["font/", "letter"],
  ["text/css", "code"],
  ["text/javascript", "code"],
  ["application/json", "code"],
  ["application/xml", "code"],
  ["text/xml", "code"],
];

/** @param {string} contentType */
export function fileIcon(contentType) {
  const [, name = "page"] = icons.find(([start = ""]) => contentType.startsWith(start)) ?? [];
  return icon(name);
}
