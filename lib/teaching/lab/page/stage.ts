/** The stage: the picture of the ring, with messages and cut links. */
import { shape } from "../../../page/shared/element.ts";
import { clockwise, pointOf } from "../../../page/shared/geometry.ts";
import type { MemberMessage } from "../../../ring/message.ts";
import type { Travel as Way } from "../../../simulator/network/network.ts";
import type { Run } from "../run.ts";
import { colourOf, writerIn } from "../versions.ts";
import type { View } from "../view.ts";
import { cargoOf } from "../words.ts";
import { chordOf, placed, type Spot } from "./layout.ts";
import { Picture } from "./picture.ts";
import { type Travel, Travellers } from "./travellers.ts";

/** Draws the ring, its cut links and the messages at one moment. */
export class Stage {
  #picture;
  #travellers;
  #cuts = shape("g", { class: "cuts", "aria-hidden": "true" });
  #cutWays: View["cuts"] = [];
  #shown = new WeakMap<Way, Travel>();

  /** @param handlers `onFrame` returns whether it needs another frame */
  constructor(
    host: HTMLElement,
    { onFrame, onServer, onMessage }: {
      onFrame: (now: number) => boolean;
      onServer: (id: string) => void;
      onMessage: (message: MemberMessage) => void;
    },
  ) {
    this.#picture = new Picture(host, (now) => {
      const needsFrame = onFrame(now);
      this.#drawCuts();
      return needsFrame;
    });
    this.#travellers = new Travellers(this.#picture);
    this.#picture.travels.before(this.#cuts);
    const choose = ({ target }: Event) => {
      if (!(target instanceof Element)) return;
      const message = this.#travellers.travelAt(target)?.message;
      if (message !== undefined) return onMessage(message);
      const id = target.closest(".server")?.getAttribute("data-id");
      if (id) onServer(id);
    };
    host.addEventListener("click", choose);
    host.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      choose(event);
    });
  }

  /** Draws frames until nothing moves. */
  run(): void {
    this.#picture.run();
  }

  show({ servers, ways, cuts }: View): void {
    this.#cutWays = cuts;
    this.#picture.show(servers, ways);
  }

  /** Draws the messages that are on their way at a moment, in virtual milliseconds of the run's world. */
  drawTravels(run: Run, at: number): void {
    this.#travellers.draw(at);
    // An ACK is not drawn: it only confirms another message.
    const travels = run.travels.filter(({ message, leavesAt }) => leavesAt <= at && message.type !== "ACK");
    this.#travellers.set(travels.map((travel) => this.#travelOf(run, travel)));
    this.#travellers.draw(at);
  }

  #travelOf(run: Run, travel: Way): Travel {
    const known = this.#shown.get(travel);
    if (known !== undefined) return known;
    const { from, to, message, leavesAt: startsAt, arrivesAt: endsAt } = travel;
    const idAt = (address: string) => run.world.servers.find((server) => server.address === address)?.disk.id ?? "";
    const writer = writerIn(run, message);
    const cargo = { item: cargoOf(message), writer, colour: writer && colourOf(run, writer) };
    const shown = { type: message.type, from: idAt(from), to: idAt(to), startsAt, endsAt, message, ...cargo };
    this.#shown.set(travel, shown);
    return shown;
  }

  /** Draws a line with a bar for each cut link. */
  #drawCuts(): void {
    const marks = this.#cutWays.flatMap(([a, b]) => {
      const from = this.#picture.spotOf(a);
      const to = this.#picture.spotOf(b);
      if (from === undefined || to === undefined) return [];
      if (this.#picture.isNext(a, b)) return [barAcross(from, to)];
      const { start, bend, d } = chordOf(from, to);
      const near = { x: start.x + (bend.x - start.x) * 0.25, y: start.y + (bend.y - start.y) * 0.25 };
      const transform = placed(near, Math.atan2(bend.y - start.y, bend.x - start.x));
      return [shape("path", { class: "cut", d }), shape("path", { class: "cut-mark", d: "M0 -6V6", transform })];
    });
    if (marks.length > 0 || this.#cuts.childElementCount > 0) this.#cuts.replaceChildren(...marks);
  }
}

/** A cross on the line to the next server. */
function barAcross(from: Spot, to: Spot): SVGPathElement {
  const angle = from.angle + clockwise(from.angle, to.angle) / 3;
  const transform = placed(pointOf({ angle, radius: (from.radius + to.radius) / 2 }), angle);
  return shape("path", { class: "cut-mark", d: "M-5 -8L5 8M-5 8L5 -8", transform });
}
