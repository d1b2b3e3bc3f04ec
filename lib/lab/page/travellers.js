/**
 * Travellers: messages on their way in the picture. Messages for the next server go along the circle, others across it.
 */
import { setAttributes, shape } from "../../page/element.js";
import { arcPath, clockwise, pointOf, round } from "../../page/geometry.js";
import { bendOf } from "./layout.js";

/** @typedef {import("../../page/hops.js").Travel} Hopping */
/** @typedef {Hopping & { hop: { writer?: string, colour?: string } }} Travel with who wrote the file that it is about */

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
const reasons = /** @type {const} */ ({ CHECK: "checked", FORWARD: "stored", UPDATE: "listed", PAGE: "stored" });

/** Draws messages. */
export class Travellers {
  #picture;
  /** @type {{ travel: Travel, root: SVGGElement | undefined }[]} */
  #all = [];

  /** @param {import("./picture.js").Picture} picture */
  constructor(picture) {
    this.#picture = picture;
  }

  /**
   * Replaces the messages.
   *
   * @param {readonly Travel[]} travels
   */
  set(travels) {
    const known = new Map(this.#all.map((traveller) => [traveller.travel, traveller]));
    this.#all = travels.slice(0, travellersMax).map((travel) => {
      const traveller = known.get(travel) ?? { travel, root: undefined };
      known.delete(travel);
      return traveller;
    });
    for (const { root } of known.values()) root?.remove();
  }

  /**
   * The message that an element of the picture belongs to, if any.
   *
   * @param {Element} element
   */
  travelAt(element) {
    return this.#all.find(({ root }) => root?.contains(element))?.travel;
  }

  /**
   * Draws all messages at this time; returns whether there are any.
   *
   * @param {number} now
   */
  draw(now) {
    this.#all = this.#all.filter((traveller) => {
      const { travel } = traveller;
      if (now < travel.startsAt) return true;
      if (now >= travel.endsAt) {
        this.#arrive(travel);
        traveller.root?.remove();
        return false;
      }
      traveller.root ??= this.#show(travel);
      this.#move(traveller.root, travel, (now - travel.startsAt) / (travel.endsAt - travel.startsAt));
      return true;
    });
    return this.#all.length > 0;
  }

  /** @param {Travel} travel */
  #arrive({ hop }) {
    const reason = reasons[/** @type {keyof typeof reasons} */ (hop.message)];
    if (reason !== undefined) this.#picture.pulse(hop.to, reason);
  }

  /** @param {Travel} travel */
  #show({ hop }) {
    const kind = hop.message.toLowerCase();
    const { item, writer, colour } = hop;
    const look = `traveller ${kind}${colour === undefined ? "" : ` by-${colour}`}`;
    const root = shape("g", { class: look }, shape("path", { class: "tail" }));
    root.append(
      kind === "update"
        ? shape("rect", { class: "head", x: -5, y: -5, width: 10, height: 10, rx: 1.5 })
        : shape("circle", { class: "head", r: kind === "check" ? 4 : writer === undefined ? 6.5 : 8 }),
    );
    const isNamed = item !== undefined && !this.#all.some((other) => isNamedFrom(other, hop.from));
    if (isNamed) {
      root.append(shape("text", { class: "name", "text-anchor": "middle" }, shorten(item)));
    }
    if (writer !== undefined) {
      root.append(shape("text", { class: "writer", "text-anchor": "middle", dy: "0.36em" }, writer));
    }
    this.#picture.travels.append(root);
    return root;
  }

  /**
   * @param {SVGGElement} root
   * @param {Travel} travel
   * @param {number} share of the way that it has gone
   */
  #move(root, { hop }, share) {
    const from = this.#picture.placeOf(hop.from);
    const to = this.#picture.placeOf(hop.to);
    setAttributes(root, { display: from === undefined || to === undefined ? "none" : false });
    if (from === undefined || to === undefined) return;
    if (this.#picture.isStill) return flash(root, { from, to, radius: this.#picture.radius });
    const eased = share < 0.5 ? 2 * share * share : 1 - 2 * (1 - share) ** 2;
    const isOnCircle = this.#picture.isNext(hop.from, hop.to);
    if (isOnCircle) moveAlong(root, { from, to, radius: this.#picture.radius, share: eased });
    else moveAcross(root, { from: pointOf(from), to: pointOf(to), share: eased });
    // Fades the name out near a server, where it would cover the disc.
    const name = root.querySelector(".name");
    if (name) setAttributes(name, { opacity: round(Math.min(1, Math.min(share, 1 - share) * 7)) });
  }
}

/** @typedef {import("./layout.js").Place} Place */

/**
 * Whether this is a message from the given server that already shows the name of its file. Two names would overlap.
 *
 * @param {{ travel: Travel, root: SVGGElement | undefined }} traveller
 * @param {string} id
 */
function isNamedFrom({ travel, root }, id) {
  return travel.hop.from === id && root?.querySelector(".name") != null;
}

/**
 * @param {SVGGElement} root
 * @param {{ from: Place, to: Place, radius: number, share: number }} way
 */
function moveAlong(root, { from, to, radius, share }) {
  const start = from.size / radius;
  const length = Math.max(0.01, clockwise(from.angle, to.angle) - start - to.size / radius);
  const angle = from.angle + start + length * share;
  const tail = Math.min(tailLength, length * share);
  place(root, { angle, radius });
  setAttributes(tailOf(root), { d: tail > 0.01 ? arcPath(radius, angle - tail, tail) : "" });
}

/**
 * @param {SVGGElement} root
 * @param {{ from: { x: number, y: number }, to: { x: number, y: number }, share: number }} way
 */
function moveAcross(root, { from, to, share }) {
  const bend = bendOf(from, to);
  const rest = 1 - share;
  const x = rest * rest * from.x + 2 * rest * share * bend.x + share * share * to.x;
  const y = rest * rest * from.y + 2 * rest * share * bend.y + share * share * to.y;
  place(root, { angle: Math.atan2(x, -y), radius: Math.hypot(x, y) });
}

/**
 * Shows the whole way instead of a moving message, for users who prefer reduced motion.
 *
 * @param {SVGGElement} root
 * @param {{ from: Place, to: Place, radius: number }} way
 */
function flash(root, { from, to, radius }) {
  const length = clockwise(from.angle, to.angle);
  const middle = { angle: from.angle + length / 2, radius };
  place(root, middle);
  setAttributes(tailOf(root), { d: arcPath(radius, from.angle, Math.max(0.01, length - 0.01)) });
}

/**
 * @param {SVGGElement} root
 * @param {{ angle: number, radius: number }} where
 */
function place(root, where) {
  const { x, y } = pointOf(where);
  const [, head] = root.children;
  const name = root.querySelector(".name");
  const writer = root.querySelector(".writer");
  if (head === undefined) return;
  const degrees = round(where.angle * 180 / Math.PI + 45);
  setAttributes(head, { transform: `translate(${round(x)} ${round(y)}) rotate(${degrees})` });
  if (writer !== null) setAttributes(writer, { x: round(x), y: round(y) });
  if (name !== null) placeName(name, where);
}

/**
 * Places a name inside the circle, and hides it where it would cover the text in the middle.
 *
 * @param {Element} name
 * @param {{ angle: number, radius: number }} where
 */
function placeName(name, where) {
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

/** @param {SVGGElement} root */
function tailOf(root) {
  return root.children[0] ?? root;
}

/** @param {string} name */
function shorten(name) {
  return name.length <= nameLengthMax ? name : `…${name.slice(1 - nameLengthMax)}`;
}
