/**
 * The picture: draws the servers, and moves them to their new spots when the ring changes. New servers come from
 * outside, and stopped ones move inside the circle.
 */
import { setAttributes, shape } from "../../../page/shared/element.ts";
import { arcPath, clockwise, pointOf } from "../../../page/shared/geometry.ts";
import { isLive } from "../../../status/members.ts";
import type { ServerView } from "../view.ts";
import { chordOf, frameFor, placed, type Spot, spotsOf } from "./layout.ts";
import { ServerMark } from "./server_mark.ts";

/** The speed of moving servers, per second: they go two thirds of their way in a fifth of a second. */
const glideRate = 5;

/** In a circle below this radius, in pixels, the texts in the middle are smaller, to fit between stopped servers. */
const smallRadius = 150;

const arrowPath = "M-3.5 -4.5L3 0L-3.5 4.5";

/** Draws servers on a circle; `travels` is the spot for messages. */
export class Picture {
  #host;
  #svg = shape("svg", { class: "picture", role: "group", "aria-label": "The ring" });
  #arcs = shape("g", { class: "arcs", "aria-hidden": "true" });
  /** The element for messages. */
  readonly travels = shape("g", { class: "travels", "aria-hidden": "true" });
  #marks = shape("g", { class: "marks" });
  #byId = new Map<string, ServerMark>();
  /** In the order of the circle, from this server on. */
  #views: readonly ServerView[] = [];
  #ways: ReadonlyMap<string, string> = new Map();
  #frame = frameFor(640, 560, []);
  #onFrame;
  #isRunning = false;
  #lastTime = 0;
  #motion = matchMedia("(prefers-reduced-motion: reduce)");

  /** @param onFrame draws the messages; returns whether it needs another frame */
  constructor(host: HTMLElement, onFrame: (now: number) => boolean) {
    this.#host = host;
    this.#onFrame = onFrame;
    this.#svg.append(this.#arcs, this.travels, this.#marks);
    host.prepend(this.#svg);
    new ResizeObserver(() => this.#layOut()).observe(host);
  }

  /** The radius of the circle, in pixels. */
  get radius(): number {
    return this.#frame.radius;
  }

  /** Whether the user prefers reduced motion. */
  get isStill(): boolean {
    return this.#motion.matches;
  }

  /** Where a server is at this moment, and how large; `undefined` if it is not shown. */
  spotOf(id: string): Spot | undefined {
    return this.#byId.get(id)?.spot;
  }

  /** Whether `to` is the next live server after `from` on the circle. */
  isNext(from: string, to: string): boolean {
    const live = this.#live;
    const index = live.findIndex(({ id }) => id === from);
    return index >= 0 && live[(index + 1) % live.length]?.id === to;
  }

  /** Lets a server light up for a moment. */
  pulse(id: string, reason: "stored" | "checked" | "listed"): void {
    this.#byId.get(id)?.pulse(reason);
  }

  /**
   * @param views in the order of the circle, from this server on
   * @param ways the successor of each server
   */
  show(views: readonly ServerView[], ways: ReadonlyMap<string, string>): void {
    this.#views = views;
    this.#ways = ways;
    for (const view of views) (this.#byId.get(view.member.id) ?? this.#addMark(view.member.id)).show(view);
    const shown = new Set(views.map(({ member }) => member.id));
    for (const [id, mark] of this.#byId) if (!shown.has(id)) mark.leave();
    this.#layOut();
  }

  /** Draws frames until nothing moves. */
  run(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#lastTime = performance.now();
    requestAnimationFrame((now) => this.#draw(now));
  }

  get #live() {
    return this.#views.map(({ member }) => member).filter(isLive);
  }

  #addMark(id: string): ServerMark {
    const mark = new ServerMark();
    this.#byId.set(id, mark);
    this.#marks.append(mark.root);
    return mark;
  }

  #layOut(): void {
    const { width, height } = this.#host.getBoundingClientRect();
    if (width === 0) return;
    const live = this.#live;
    this.#frame = frameFor(width, height, live);
    const { shift } = this.#frame;
    this.#host.style.setProperty("--shift", `${shift}px`);
    setAttributes(this.#svg, { viewBox: `${-width / 2} ${-height / 2 - shift} ${width} ${height}`, width, height });
    this.#host.classList.toggle("bare", !this.#frame.hasLabels);
    this.#host.classList.toggle("small", this.#frame.radius < smallRadius);
    const spots = spotsOf(this.#views.map(({ member }) => member), live, this.#frame);
    for (const [id, spot] of spots) this.#byId.get(id)?.moveTo(spot);
    this.run();
  }

  #draw(now: number): void {
    const seconds = Math.min(0.1, Math.max(0, now - this.#lastTime) / 1000);
    // Cleared first: `onFrame` may change the picture, and ask for another frame.
    this.#isRunning = false;
    const share = this.isStill ? 1 : 1 - Math.exp(-glideRate * seconds);
    let isMoving = false;
    for (const [id, mark] of this.#byId) {
      isMoving = mark.glide(share) || isMoving;
      if (!mark.hasLeft) continue;
      mark.root.remove();
      this.#byId.delete(id);
    }
    this.#drawArcs();
    isMoving = this.#onFrame(now) || isMoving;
    if (isMoving) this.run();
    this.#lastTime = now;
  }

  /** An arc from each live server to the next, and a point in its middle that shows the direction. */
  #drawArcs(): void {
    const arcs = [...this.#ways].flatMap(([id, next]) => {
      const [from, to] = [this.spotOf(id), this.spotOf(next)];
      if (from === undefined || to === undefined) return [];
      return this.isNext(id, next) ? arcBetween(from, to, this.#live.length === 1) : chordBetween(from, to);
    });
    this.#arcs.replaceChildren(...arcs);
  }
}

function arcBetween(from: Spot, to: Spot, isAlone: boolean): SVGGElement {
  const radius = (from.radius + to.radius) / 2;
  const room = (from.size + 7) / radius;
  const whole = isAlone ? 2 * Math.PI : clockwise(from.angle, to.angle);
  const length = whole - 2 * room;
  const angle = from.angle + whole / 2;
  const line = shape("path", { class: "arc", d: length > 0 ? arcPath(radius, from.angle + room, length) : "" });
  const transform = placed(pointOf({ angle, radius }), angle);
  return shape("g", {}, line, shape("path", { class: "arrow", d: length > 0.12 ? arrowPath : "", transform }));
}

/** The line to a successor that is not the next server on the circle: a curve across the circle. */
function chordBetween(from: Spot, to: Spot): SVGGElement {
  const { start, bend, end, d } = chordOf(from, to);
  const middle = { x: (start.x + 2 * bend.x + end.x) / 4, y: (start.y + 2 * bend.y + end.y) / 4 };
  const transform = placed(middle, Math.atan2(end.y - start.y, end.x - start.x));
  return shape("g", {}, shape("path", { class: "arc", d }), shape("path", { class: "arrow", d: arrowPath, transform }));
}
