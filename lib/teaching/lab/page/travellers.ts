/**
 * Travellers: messages on their way in the picture. Messages for the next server go along the circle, others across it.
 */
import { setAttributes, shape } from "../../../page/shared/element.ts";
import { arcPath, clockwise, pointOf, round } from "../../../page/shared/geometry.ts";
import type { MemberMessage } from "../../../ring/message.ts";
import { bendOf, placed, type Point, type Spot } from "./layout.ts";
import type { Picture } from "./picture.ts";

/** A message between the servers with the IDs `from` and `to`. Times are virtual milliseconds. */
export interface Travel {
  readonly type: MemberMessage["type"];
  readonly from: string;
  readonly to: string;
  readonly startsAt: number;
  readonly endsAt: number;
  /** Absent in a film. */
  readonly message?: MemberMessage;
  /** Its label, and the server that wrote the file that it is about. */
  readonly item: string | undefined;
  readonly writer?: string | undefined;
  readonly colour?: string | undefined;
}

/** The most messages that are drawn at a time. */
const travellersMax = 80;

/** How far inside the circle a name is written, in pixels: at the sides, and deeper at the top and bottom. */
const nameDepth = 22;
const nameDepthMore = 24;

/** The width of a letter, and half of the width and height of the text in the middle, in pixels. */
const letterWidth = 7.6;
const middleWidth = 84;
const middleHeight = 52;

/** How long a tail is, in radians, and the most letters of a name. */
const tailLength = 0.3;
const nameLengthMax = 26;

/** How a server reacts when a message arrives. */
const reasons = { CHECK: "checked", FORWARD: "stored", UPDATE: "listed", PAGE: "stored" } as const;

/** Draws messages. */
export class Travellers {
  #picture;
  /** The messages, each with its element as soon as it is drawn. */
  #all = new Map<Travel, SVGGElement | undefined>();

  constructor(picture: Picture) {
    this.#picture = picture;
  }

  /** Replaces the messages. */
  set(travels: readonly Travel[]): void {
    const before = this.#all;
    this.#all = new Map(travels.slice(0, travellersMax).map((travel) => [travel, before.get(travel)]));
    for (const [travel, root] of before) if (!this.#all.has(travel)) root?.remove();
  }

  /** The message that an element of the picture belongs to, if any. */
  travelAt(element: Element): Travel | undefined {
    return [...this.#all].find(([, root]) => root?.contains(element))?.[0];
  }

  /** Draws all messages at this time. */
  draw(now: number): void {
    for (const [travel, root] of this.#all) {
      const { type, to, startsAt, endsAt } = travel;
      if (now < startsAt) continue;
      if (now < endsAt) {
        this.#move(root ?? this.#show(travel), travel, (now - startsAt) / (endsAt - startsAt));
        continue;
      }
      const reason = reasons[type as keyof typeof reasons];
      if (reason !== undefined) this.#picture.pulse(to, reason);
      root?.remove();
      this.#all.delete(travel);
    }
  }

  #show(travel: Travel): SVGGElement {
    const { type, from, item, writer, colour } = travel;
    const kind = type.toLowerCase();
    const look = `traveller ${kind}${colour === undefined ? "" : ` by-${colour}`}`;
    const root = shape("g", { class: look }, shape("path", { class: "tail" }));
    root.append(
      kind === "update"
        ? shape("rect", { class: "head", x: -5, y: -5, width: 10, height: 10, rx: 1.5 })
        : shape("circle", { class: "head", r: kind === "check" ? 4 : writer === undefined ? 6.5 : 8 }),
    );
    // The names on two messages from one server would overlap.
    const isTaken = [...this.#all].some(([other, root]) => other.from === from && root?.querySelector(".name"));
    if (item !== undefined && !isTaken) {
      root.append(shape("text", { class: "name", "text-anchor": "middle" }, shorten(item)));
    }
    if (writer !== undefined) {
      root.append(shape("text", { class: "writer", "text-anchor": "middle", dy: "0.36em" }, writer));
    }
    this.#picture.travels.append(root);
    this.#all.set(travel, root);
    return root;
  }

  /** @param share of the way that it has gone */
  #move(root: SVGGElement, travel: Travel, share: number): void {
    const [from, to] = [this.#picture.spotOf(travel.from), this.#picture.spotOf(travel.to)];
    setAttributes(root, { display: from === undefined || to === undefined ? "none" : false });
    if (from === undefined || to === undefined) return;
    const { radius, isStill } = this.#picture;
    if (isStill) return flash(root, { from, to, radius });
    const eased = share < 0.5 ? 2 * share * share : 1 - 2 * (1 - share) ** 2;
    if (this.#picture.isNext(travel.from, travel.to)) moveAlong(root, { from, to, radius, share: eased });
    else moveAcross(root, { from: pointOf(from), to: pointOf(to), share: eased });
    // Fades the name out near a server, where it would cover the disc.
    const name = root.querySelector(".name");
    if (name) setAttributes(name, { opacity: round(Math.min(1, Math.min(share, 1 - share) * 7)) });
  }
}

function moveAlong(
  root: SVGGElement,
  { from, to, radius, share }: { from: Spot; to: Spot; radius: number; share: number },
): void {
  const start = from.size / radius;
  const length = Math.max(0.01, clockwise(from.angle, to.angle) - start - to.size / radius);
  const angle = from.angle + start + length * share;
  const tail = Math.min(tailLength, length * share);
  spot(root, { angle, radius });
  setAttributes(tailOf(root), { d: tail > 0.01 ? arcPath(radius, angle - tail, tail) : "" });
}

function moveAcross(root: SVGGElement, { from, to, share }: { from: Point; to: Point; share: number }): void {
  const bend = bendOf(from, to);
  const rest = 1 - share;
  const x = rest * rest * from.x + 2 * rest * share * bend.x + share * share * to.x;
  const y = rest * rest * from.y + 2 * rest * share * bend.y + share * share * to.y;
  spot(root, { angle: Math.atan2(x, -y), radius: Math.hypot(x, y) });
}

/** Shows the whole way instead of a moving message, for users who prefer reduced motion. */
function flash(root: SVGGElement, { from, to, radius }: { from: Spot; to: Spot; radius: number }): void {
  const length = clockwise(from.angle, to.angle);
  const middle = { angle: from.angle + length / 2, radius };
  spot(root, middle);
  setAttributes(tailOf(root), { d: arcPath(radius, from.angle, Math.max(0.01, length - 0.01)) });
}

function spot(root: SVGGElement, where: { angle: number; radius: number }): void {
  const { x, y } = pointOf(where);
  const [, head] = root.children;
  const name = root.querySelector(".name");
  const writer = root.querySelector(".writer");
  if (head === undefined) return;
  setAttributes(head, { transform: placed({ x, y }, where.angle + Math.PI / 4) });
  if (writer !== null) setAttributes(writer, { x: round(x), y: round(y) });
  if (name !== null) placeName(name, where);
}

/** Spots a name inside the circle, and hides it where it would cover the text in the middle. */
function placeName(name: Element, where: { angle: number; radius: number }): void {
  const depth = nameDepth + nameDepthMore * Math.cos(where.angle) ** 2;
  const inner = pointOf({ angle: where.angle, radius: where.radius - depth });
  const sine = Math.sin(where.angle);
  const isBeside = Math.abs(sine) > 0.35;
  const end = Math.abs(inner.x) - letterWidth * (name.textContent?.length ?? 0);
  const isAcross = Math.abs(inner.y) < middleHeight && isBeside && end < middleWidth;
  setAttributes(name, {
    x: round(inner.x),
    y: round(inner.y + 4),
    class: isAcross ? "name across" : "name",
    "text-anchor": !isBeside ? "middle" : sine > 0 ? "end" : "start",
  });
}

function tailOf(root: SVGGElement): Element | SVGGElement {
  return root.children[0] ?? root;
}

function shorten(name: string): string {
  return name.length <= nameLengthMax ? name : `…${name.slice(1 - nameLengthMax)}`;
}
