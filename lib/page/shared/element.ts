/** Makes and finds elements. All text is set as text, so that the name of a file is never parsed as HTML. */

const svgNamespace = "http://www.w3.org/2000/svg";

/** `true` is an attribute without a value, and `false` is none. */
export type Attributes = Record<string, string | number | boolean>;

/** `false` and `undefined` are left out. */
export type Child = Node | string | false | undefined;

/** Makes an HTML element. */
export function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: Child[]
): HTMLElementTagNameMap[Tag] {
  return fill(document.createElement(tag), attributes, children);
}

/** Makes an SVG element. */
export function shape<Tag extends keyof SVGElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: Child[]
): SVGElementTagNameMap[Tag] {
  return fill(document.createElementNS(svgNamespace, tag), attributes, children);
}

/** Makes a button that calls `act` at each click. It submits no form. */
export function button(attributes: Attributes, act: () => unknown, ...children: Child[]): HTMLButtonElement {
  const made = element("button", { type: "button", ...attributes }, ...children);
  made.addEventListener("click", () => act());
  return made;
}

/** Lets the buttons with these ids call their functions at each click. */
export function onClicks(acts: Record<string, () => unknown>): void {
  for (const [id, act] of Object.entries(acts)) find(id, HTMLButtonElement).addEventListener("click", () => act());
}

/** Sets those attributes of an element that have changed. */
export function setAttributes(target: Element, attributes: Attributes): void {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === false) target.removeAttribute(name);
    else {
      const text = value === true ? "" : name === "title" ? withoutReversal(`${value}`) : `${value}`;
      if (target.getAttribute(name) !== text) target.setAttribute(name, text);
    }
  }
}

/** After a logout, the parts of the page are `removed`. In the document, as each script has a copy of this module. */
export type ClearedDocument = Document & { removed?: DocumentFragment };

/** The element of the page with this id. */
export function find<Kind extends Element>(id: string, kind: new () => Kind): Kind {
  const found = document.getElementById(id) ?? (document as ClearedDocument).removed?.getElementById(id);
  if (found instanceof kind) return found;
  throw new Error(`The page has no ${kind.name} "${id}"`);
}

/** Sets the text of an element if it has changed. */
export function setText(target: Element, text: string): void {
  const shown = withoutReversal(text);
  if (target.textContent !== shown) target.textContent = shown;
}

/** Replaces the invisible marks that turn a text around: with them, the name `gpj.exe` would read `exe.jpg`. */
function withoutReversal(text: string): string {
  return text.replace(/[\u202a-\u202e\u2066-\u2069]/g, "\ufffd");
}

/**
 * Replaces everything in an element. The focus stays on the same link or button. If that does not exist any more, the
 * element gets the focus.
 */
export function replaceContent(root: HTMLElement, ...children: ((Node | string))[]): void {
  const focused = root.contains(document.activeElement) ? signOf(document.activeElement) : undefined;
  root.replaceChildren(...children);
  if (focused === undefined) return;
  const same = [...root.querySelectorAll("a, button")].find((control) => signOf(control) === focused);
  if (same === undefined) setAttributes(root, { tabindex: -1 });
  const next = same instanceof HTMLElement ? same : root;
  next.focus({ preventScroll: true });
}

function signOf(control: Element | null): string {
  const label = control?.getAttribute("aria-label") ?? control?.textContent;
  return `${label} ${control?.getAttribute("href")}`;
}

function fill<Kind extends Element>(made: Kind, attributes: Attributes, children: readonly Child[]): Kind {
  setAttributes(made, attributes);
  made.append(...children.flatMap((child) => typeof child === "string" ? withoutReversal(child) : child || []));
  return made;
}
