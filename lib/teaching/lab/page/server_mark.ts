/** The mark of one server in the picture: a disc with its short name, its address and its state. */
import { setAttributes, setText, shape } from "../../../page/shared/element.ts";
import { pointOf, round } from "../../../page/shared/geometry.ts";
import { isLive, stateOf } from "../../../status/members.ts";
import type { Equality } from "../../../status/state.ts";
import type { ServerView } from "../view.ts";
import { lettersMax, shortest, type Spot } from "./layout.ts";

/** The distance at which new servers appear, as a multiple of the radius. */
const outside = 1.3;

/** The distance at which a mark counts as arrived. */
const near = 0.005;

/** Below this size a disc has no room for a badge. */
const badgeSizeMin = 17;

/** One server in the picture. */
export class ServerMark {
  #link = shape("a", { class: "server" });
  #halo = shape("circle", { class: "halo" });
  #disc = shape("circle", { class: "disc" });
  #name = shape("text", { class: "short-name", "text-anchor": "middle", dy: "0.35em" });
  #sign = shape("path", { d: "" });
  #badge = shape("g", { class: "badge" }, shape("circle", { r: 8 }), this.#sign);
  #writer = shape("text", { "text-anchor": "middle", dy: "0.36em" });
  /** Outside the link, and hidden from screen readers: the label of the link already names the writer. */
  #version = shape("g", { "aria-hidden": "true" }, shape("circle", { r: 9 }), this.#writer);
  root = shape("g", { opacity: 0 }, this.#link, this.#version);
  #address = shape("text", { class: "address" });
  #state = shape("text", { class: "state" });
  #isGone = false;
  #target: Spot | undefined;
  spot: Spot = { angle: 0, radius: 0, size: 0, opacity: 0 };

  constructor() {
    this.#link.append(this.#halo, this.#disc, this.#badge);
    // Screen readers need the spaces.
    this.#link.append(this.#name, " ", this.#address, " ", this.#state);
  }

  /** Whether it has faded away after `leave()`. */
  get hasLeft(): boolean {
    return this.#target?.opacity === 0 && this.spot.opacity < 0.01;
  }

  show(view: ServerView): void {
    const { member, name, isChosen, state, files, equality, version } = view;
    this.#isGone = !isLive(member);
    const label = [state, files].filter(Boolean).join(" · ");
    const written = version === undefined ? "" : `, ${version.deleted ? "deleted" : "written"} at ${version.writer}`;
    setAttributes(this.root, { class: version === undefined ? "mark" : `mark by-${version.colour}` });
    setAttributes(this.#link, {
      class: `server ${stateOf(member)}${isChosen ? " own" : ""}`,
      "aria-label": `${name} ${member.address} ${label}${written}`,
      "data-id": member.id,
      tabindex: "0",
      role: "button",
      "aria-pressed": `${isChosen}`,
    });
    setText(this.#name, name);
    setText(this.#writer, version?.writer ?? "");
    setAttributes(this.#version, {
      class: version === undefined ? "badge none" : version.deleted ? "version deleted" : "version",
    });
    setText(this.#address, shorten(member.address));
    setText(this.#state, label);
    this.#showBadge(member.status === "alive" && !isChosen ? equality : "unknown");
  }

  /** @param spot the new spot, to which it glides */
  moveTo(spot: Spot): void {
    if (this.#target === undefined) {
      this.spot = { ...spot, radius: spot.radius * outside, opacity: 0 };
    }
    this.#target = spot;
  }

  /** Lets it fade away. */
  leave(): void {
    this.#target = { ...this.spot, opacity: 0 };
  }

  pulse(reason: "stored" | "checked" | "listed"): void {
    if (this.#isGone) return;
    setAttributes(this.#halo, { class: "halo" });
    // Reading the layout restarts the animation.
    this.#halo.getBoundingClientRect();
    setAttributes(this.#halo, { class: `halo ${reason}` });
  }

  /**
   * Moves by this share of the remaining way. Returns whether some of it is left.
   *
   * @param share from 0 to 1
   */
  glide(share: number): boolean {
    const target = this.#target;
    if (target === undefined) return false;
    const { spot } = this;
    const turn = shortest(spot.angle, target.angle);
    const isNear = Math.abs(turn) < near && Math.abs(target.radius - spot.radius) < 0.2 &&
      Math.abs(target.size - spot.size) < 0.1 && Math.abs(target.opacity - spot.opacity) < 0.01;
    const part = isNear ? 1 : share;
    this.spot = {
      angle: spot.angle + turn * part,
      radius: spot.radius + (target.radius - spot.radius) * part,
      size: spot.size + (target.size - spot.size) * part,
      opacity: spot.opacity + (target.opacity - spot.opacity) * part,
    };
    this.#draw();
    return !isNear;
  }

  #draw(): void {
    const { size, opacity } = this.spot;
    const { x, y } = pointOf(this.spot);
    setAttributes(this.root, { transform: `translate(${round(x)} ${round(y)})`, opacity: round(opacity) });
    setAttributes(this.#disc, { r: round(size) });
    setAttributes(this.#halo, { r: round(size) });
    setAttributes(this.#name, { "font-size": round(Math.max(9, Math.min(15, size * 0.52))) });
    setAttributes(this.#badge, {
      transform: `translate(${round(size * 0.74)} ${round(size * 0.74)})`,
      display: size < badgeSizeMin ? "none" : false,
    });
    setAttributes(this.#version, { transform: `translate(${round(size * 0.78)} ${round(size * -0.78)})` });
    this.#drawLabel();
  }

  /** Beside the disc; above or below it at the top and the bottom. */
  #drawLabel(): void {
    const { angle, size } = this.spot;
    if (this.#isGone) {
      setAttributes(this.#state, { x: 0, y: round(size + 14), "text-anchor": "middle" });
      return;
    }
    const sine = Math.sin(angle);
    const isBeside = Math.abs(sine) > 0.3;
    const x = isBeside ? Math.sign(sine) * (size + 13) : 0;
    const y = isBeside ? -2 : Math.cos(angle) > 0 ? -(size + 31) : size + 24;
    const anchor = !isBeside ? "middle" : sine > 0 ? "start" : "end";
    setAttributes(this.#address, { x: round(x), y: round(y), "text-anchor": anchor });
    setAttributes(this.#state, { x: round(x), y: round(y + 18), "text-anchor": anchor });
  }

  #showBadge(equality: Equality): void {
    const isKnown = equality === "equal" || equality === "differs";
    setAttributes(this.#badge, { class: isKnown ? `badge ${equality}` : "badge none" });
    setAttributes(this.#sign, {
      d: equality === "equal" ? "M-3.4 0.2L-1 2.7L3.5 -2.5" : "M-3.4 -1.5H3.4M-3.4 1.7H3.4M2 -4L-2 4",
    });
  }
}

/** Shortens an address so that it fits beside a disc: replaces its middle by an ellipsis. */
function shorten(address: string): string {
  if (address.length <= lettersMax) return address;
  const half = (lettersMax - 1) / 2;
  return `${address.slice(0, Math.floor(half))}…${address.slice(-Math.ceil(half))}`;
}
