/**
 * The circle: draws the servers, and the messages between them as they happen, in three sizes.
 *
 * Each server keeps its angle. A dead server moves inwards, and the line skips it. A sign in each disc shows the state,
 * so that users need not distinguish colours.
 */
import { element, setAttributes, setText, shape } from "../shared/element.ts";
import type { Travel } from "./hops.ts";
import { describeServer, type ListedFacts as ServerFacts } from "./facts.ts";
import { arcPath, clockwise, pointOf, round } from "../shared/geometry.ts";
import { serverRoute } from "../route.ts";
import { isInDoubt } from "../../status/state.ts";
import { formatBriefly } from "../../status/units.ts";

type Mark = { id: string; facts: ServerFacts; angle: number; radius: number; size: number; isLive: boolean };

/** The facts that a disc shows. */
type Marked = Pick<ServerFacts, "state" | "isOwn" | "equality" | "has" | "share">;

/** Measures are in pixels. */
interface CircleOptions {
  width: number;
  radius: number;
  /** The radius if there are too many servers for labels. */
  radiusMany?: number;
  /** The radius of a disc. */
  size: number;
  /** The most servers for which the circle shows labels, with their names and states. */
  labelsMax?: number;
  /** Whether healthy servers have only their names as labels. */
  isTerse?: boolean;
  /** Whether it has no labels and links, and shows only messages with files. */
  isSmall?: boolean;
}

const turn = 2 * Math.PI;

/** The shortest time between two frames, in milliseconds. This halves the frame rate of most screens. */
const frameMs = 30;

/** The most messages that are drawn at a time. */
const travelsMax = 40;

/** The most letters of a name in a label. */
const lettersMax = 18;

/** The signs, as paths in a disc of 15 pixels. */
const signs = {
  alive: "M-4.6 .4-1.4 3.6 4.8-3.4",
  lacking: "M0-4.6V1M0 4.4v.2",
  dead: "M-3.6-3.6 3.6 3.6M3.6-3.6-3.6 3.6",
  full: "M-4.6 0H4.6",
  slow: "M0-4.4V.6L3.4 2.6",
  left: "M-3 0H3",
  joining: "",
};

/** A circle on a part of the page. */
export class Circle {
  #host;
  #options;
  #box = element("div", { class: "circle" });
  #svg = shape("svg", { role: "group", "aria-label": "The ring" });
  #arcs = shape("g", { "aria-hidden": "true" });
  #moving = shape("g", { class: "travels", "aria-hidden": "true" });
  #discs = shape("g");
  #title = element("b");
  #text = element("span");
  #centre = { title: "", text: "" };
  #marks = new Map<string, Mark>();
  #elements = new Map<string, SVGGraphicsElement>();
  #travels: { travel: Travel; root: SVGElement }[] = [];
  #isRunning = false;
  /** When the last frame was drawn, in milliseconds of `performance.now()`. */
  #drawnAt = 0;
  #shown = "";
  #count = 0;
  #width = 0;
  #motion = matchMedia("(prefers-reduced-motion: reduce)");

  constructor(host: HTMLElement, options: CircleOptions) {
    this.#host = host;
    this.#options = options;
    this.#svg.append(this.#arcs, this.#moving, this.#discs);
    this.#box.append(this.#svg);
    host.append(this.#box);
    if (options.isSmall) {
      setAttributes(this.#svg, { "aria-hidden": "true", role: false, "aria-label": false });
      return;
    }
    this.#box.append(element("p", { class: "centre" }, this.#title, this.#text));
    for (const type of ["pointerover", "focusin"]) {
      host.addEventListener(type, (event) => this.#point(event.target));
    }
    for (const type of ["pointerleave", "focusout"]) {
      host.addEventListener(type, () => this.#point(null));
    }
  }

  /**
   * @param servers in the order of the circle
   * @param centre the text in the middle, and the address of the selected server
   */
  show(
    servers: readonly ServerFacts[],
    { title = "", text = "", chosen = "" }: { title?: string; text?: string; chosen?: string } = {},
  ): void {
    this.#centre = { title, text };
    if (!this.#host.matches(":hover, :focus-within")) this.#point(null);
    const { width } = this.#options;
    // Measures the available width, because the browser would scale down a wider picture together with its text.
    // Measuring is slow, so it waits until there are servers to draw.
    const isMeasured = !this.#options.isSmall && servers.length > 0;
    this.#width = isMeasured ? Math.min(width, this.#host.clientWidth || width) : width;
    const looks = servers.map((one) => [one.id, one.address, one.name, one.isOwn, markOf(one), describeServer(one)]);
    const shown = JSON.stringify([this.#width, chosen, looks]);
    if (shown === this.#shown) return;
    this.#shown = shown;
    this.#count = servers.length;
    this.#marks = new Map(this.#placeAll(servers).map((mark) => [mark.id, mark]));
    this.#drawArcs();
    this.#drawDiscs(chosen);
  }

  /** @param travel a message on its way */
  add(travel: Travel): void {
    const { hop, endsAt } = travel;
    const isFile = hop.message === "FORWARD" || hop.message === "PAGE";
    if (this.#motion.matches || this.#host.clientWidth === 0) return;
    if (this.#travels.length >= travelsMax || (this.#options.isSmall && !isFile)) return;
    if (!this.#marks.has(hop.from) || !this.#marks.has(hop.to) || endsAt < performance.now()) {
      return;
    }
    const radius = isFile ? (this.#options.isSmall ? 5 : 6.5) : 3.6;
    const dot = shape("circle", { class: "dot", r: radius });
    const kind = `traveller ${hop.message.toLowerCase()}${isFile ? " file" : ""}`;
    const root = shape("g", { class: kind }, shape("path", { class: "tail" }), dot);
    this.#travels.push({ travel, root });
    if (this.#isRunning) return;
    this.#isRunning = true;
    requestAnimationFrame((now) => this.#draw(now));
  }

  #placeAll(servers: readonly ServerFacts[]): Mark[] {
    const { size } = this.#options;
    const radius = this.#radius;
    const { length } = servers;
    const share = length > 30 ? 0.33 : 0.27;
    const fitting = Math.min(size, Math.max(2.4, turn * radius / length * share));
    return servers.map((facts, index) => {
      const isLive = facts.state !== "dead" && facts.state !== "left";
      const sunk = isLive || length > 40 ? 1 : fitting > 8 ? 0.8 : 0.9;
      const angle = index / length * turn;
      return { id: facts.id, facts, angle, radius: radius * sunk, size: fitting, isLive };
    });
  }

  get #radius(): number {
    const { width, radius, radiusMany = radius, labelsMax = 0 } = this.#options;
    return (this.#count > labelsMax ? radiusMany : radius) * this.#width / width;
  }

  get #live(): Mark[] {
    return [...this.#marks.values()].filter(({ isLive }) => isLive);
  }

  /** An arrow from each live server to the next. Small discs leave no room for its head. */
  #drawArcs(): void {
    const radius = this.#radius;
    const live = this.#live;
    const paths = live.flatMap((mark, index) => {
      const next = live[(index + 1) % live.length] ?? mark;
      const gap = (mark.size + (mark.size > 12 ? 6 : mark.size > 6 ? 4 : 2)) / radius;
      const way = live.length === 1 ? turn * 0.999 : clockwise(mark.angle, next.angle);
      if (way - 2 * gap < 0.02) return [];
      const isAlone = live.length === 1 && this.#marks.size > 1;
      const d = arcPath(radius, mark.angle + gap, way - 2 * gap);
      const line = shape("path", { class: isAlone ? "arc alone" : "arc", d });
      if (isAlone || this.#options.isSmall || mark.size < 7) return [line];
      const transform = `rotate(${round((next.angle - gap) / turn * 360)}) translate(0 ${round(-radius)})`;
      return [line, shape("path", { class: "arrow", d: "M-7-4.5 0 0-6.6 5", transform })];
    });
    this.#arcs.replaceChildren(...paths);
  }

  #drawDiscs(chosen: string): void {
    const { labelsMax = 0, isSmall } = this.#options;
    const width = this.#width;
    const radius = this.#radius;
    const marks = [...this.#marks.values()];
    const hasLabels = marks.length <= labelsMax;
    for (const [id, root] of this.#elements) {
      if (this.#marks.has(id)) continue;
      root.remove();
      this.#elements.delete(id);
    }
    const size = marks[0]?.size ?? 0;
    const lowest = Math.max(0, ...marks.map(({ angle }) => -radius * Math.cos(angle)));
    const above = radius + size + (hasLabels ? 44 : 5);
    const below = size + Math.max(radius + 5, hasLabels ? lowest + 46 : 0);
    setAttributes(this.#svg, { viewBox: `${-width / 2} ${-above} ${width} ${above + below}` });
    this.#box.style.setProperty("--middle", `${round(above / (above + below) * 100)}%`);
    for (const mark of marks) {
      const root = this.#elements.get(mark.id) ?? shape(isSmall ? "g" : "a");
      this.#elements.set(mark.id, root);
      const { facts } = mark;
      const { x, y } = pointOf(mark);
      const marking = [facts.isOwn && "own", facts.address === chosen && "chosen", mark.size < 7 && "tiny"];
      setAttributes(root, {
        class: ["server", markOf(facts), ...marking].filter(Boolean).join(" "),
        ...(isSmall ? {} : {
          href: serverRoute(facts.address),
          "aria-label": `${facts.name} ${describeServer(facts)}`,
          "data-id": mark.id,
        }),
      });
      root.style.transform = `translate(${round(x)}px, ${round(y)}px)`;
      root.replaceChildren(
        ...discOf(mark, { isTouched: !isSmall, isCrowded: marks.length > 20 }),
        ...(hasLabels ? this.#label(mark, { x, y }) : []),
      );
      // Appends the discs in the order of the circle, for keyboard users. Existing discs stay where they are, because
      // moving an element removes its focus.
      if (root.parentNode === null) this.#discs.append(root);
    }
  }

  /** The label with the name and the state. It is outside of the circle, above or below the disc. */
  #label({ facts, angle, size, isLive }: Mark, { x, y }: { x: number; y: number }): (string | SVGTextElement)[] {
    const radius = this.#radius;
    const sine = Math.sin(angle);
    const isUp = Math.cos(angle) > 0.05;
    const isMiddle = Math.abs(sine) < 0.2;
    // A dead server is inside the circle. Its label must not cover the line.
    const far = isMiddle && !isLive ? 0.2 * radius + 4 : size;
    const lines = isUp ? [-far - 25, -far - 9] : [far + 17, far + 33];
    const reach = Math.max(...lines.map((line) => Math.sqrt(Math.max(0, radius ** 2 - (y + line - 4) ** 2)))) + 14;
    const from = isMiddle ? 0 : Math.sign(sine) * Math.max(reach - Math.abs(x), -size);
    const anchor = isMiddle ? "middle" : sine > 0 ? "start" : "end";
    const isQuiet = this.#options.isTerse && markOf(facts) === "alive";
    const texts = [shorten(facts.name), ...isQuiet ? [] : [describeServer(facts, formatBriefly)]];
    // A label with only the name is next to the disc.
    if (isQuiet && isUp) lines.shift();
    // The spaces separate the texts for screen readers.
    return texts.flatMap((text, index) => {
      const place = { x: round(from), y: round(lines[index] ?? 0), "text-anchor": anchor };
      return [" ", shape("text", { ...place, class: index > 0 && "said" }, text)];
    });
  }

  /** @param target the element under the pointer or with the focus. The centre of the circle describes its server */
  #point(target: EventTarget | null): void {
    const id = target instanceof Element ? target.closest(".server")?.getAttribute("data-id") : "";
    const facts = this.#marks.get(id ?? "")?.facts;
    setText(this.#title, facts === undefined ? this.#centre.title : facts.name);
    setText(this.#text, facts === undefined ? this.#centre.text : describeServer(facts));
    this.#title.classList.toggle("long", (this.#title.textContent ?? "").length > 12);
  }

  #draw(now: number): number | undefined {
    if (now - this.#drawnAt < frameMs) return requestAnimationFrame((next) => this.#draw(next));
    this.#drawnAt = now;
    this.#travels = this.#travels.filter(({ travel, root }) => {
      const { hop, startsAt, endsAt } = travel;
      const [from, to] = [this.#marks.get(hop.from), this.#marks.get(hop.to)];
      if (now < endsAt && from !== undefined && to !== undefined) {
        if (now >= startsAt) {
          this.#move(root, { from, to, share: (now - startsAt) / (endsAt - startsAt) });
        }
        return true;
      }
      root.remove();
      if (hop.message !== "CHECK") this.#flash(hop.to);
      return false;
    });
    this.#isRunning = this.#travels.length > 0;
    if (this.#isRunning) requestAnimationFrame((next) => this.#draw(next));
  }

  #move(root: SVGElement, { from, to, share }: { from: Mark; to: Mark; share: number }): void {
    const [tail, dot] = root.children;
    if (tail === undefined || dot === undefined) return;
    if (root.parentNode === null) this.#moving.append(root);
    const radius = this.#radius;
    const eased = share < 0.5 ? 2 * share * share : 1 - 2 * (1 - share) ** 2;
    const live = this.#live;
    const isNext = live[(live.indexOf(from) + 1) % live.length] === to;
    const [start, length] = [from.size / radius, clockwise(from.angle, to.angle)];
    const angle = from.angle + start + (length - start - to.size / radius) * eased;
    const [a, b] = [pointOf(from), pointOf(to)];
    const point = isNext ? pointOf({ angle, radius }) : { x: a.x + (b.x - a.x) * eased, y: a.y + (b.y - a.y) * eased };
    setAttributes(dot, { cx: round(point.x), cy: round(point.y) });
    const back = Math.min(0.34, angle - from.angle - start);
    setAttributes(tail, { d: isNext && back > 0.01 ? arcPath(radius, angle - back, back) : "" });
  }

  /** @param id the id of a server that has just stored a file */
  #flash(id: string): void {
    this.#elements.get(id)?.querySelector(".halo")?.animate([
      { opacity: 0.9, transform: "scale(1)" },
      { opacity: 0, transform: "scale(1.7)" },
    ], { duration: 900, easing: "ease-out" });
  }
}

/** Chooses the sign and the colour of a disc. Only a server with every file is green. */
export function markOf(facts: Marked): keyof typeof signs {
  return facts.state === "alive" && isInDoubt(facts) ? "lacking" : facts.state;
}

/** A disc with its sign, for lists and for the legend. */
export function keyOf(facts: Marked): SVGSVGElement {
  const look = `server ${markOf(facts)}${facts.isOwn ? " own" : ""}`;
  const disc = discOf({ facts, size: 8.6 }, { isTouched: false, isCrowded: false });
  return shape("svg", { class: look, viewBox: "-11 -11 22 22", "aria-hidden": "true" }, ...disc);
}

/** @param options whether the disc can be touched, and whether there are many discs */
function discOf(
  { facts, size }: { facts: Marked; size: number },
  { isTouched, isCrowded }: { isTouched: boolean; isCrowded: boolean },
): SVGPathElement[] {
  const { state, share = 0 } = facts;
  const sign = signs[markOf(facts)];
  const scale = round(Math.min(1.1, size / (size < 9 ? 12 : 15)));
  const part = { pathLength: 1, transform: "rotate(-90)", "stroke-dasharray": `${round(Math.max(0.05, share))} 1` };
  return [
    ...(isTouched ? [shape("circle", { class: "reach", r: isCrowded ? size : 22 })] : []),
    shape("circle", { class: "halo", r: round(size) }),
    shape("circle", { class: "disc", r: round(size) }),
    ...(state === "joining" ? [shape("circle", { class: "part", r: round(size), ...part })] : []),
    ...(size >= 7 ? [shape("path", { class: "sign", d: sign, transform: `scale(${scale})` })] : []),
  ];
}

/** @param name if it is too long, "…" replaces its middle */
function shorten(name: string): string {
  return name.length <= lettersMax ? name : `${name.slice(0, 9)}…${name.slice(-7)}`;
}
