/**
 * Layout: the spot of each server in the picture. Live servers are spread evenly on the circle, clockwise from the top;
 * stopped ones are inside it, between their neighbours. Spots are polar: an angle in radians, clockwise from the top,
 * and a distance from the middle.
 */
import { clockwise, pointOf, pointText, round } from "../../../page/shared/geometry.ts";
import { isLive, type Member } from "../../../status/members.ts";

export type Spot = { angle: number; radius: number; size: number; opacity: number };
export type Point = { x: number; y: number };

const turn = 2 * Math.PI;

/** How much room labels, or discs alone, need beside the circle, in pixels. */
const labelRoom = { side: 44, top: 84, bottom: 92 };
const discRoom = { side: 36, top: 36, bottom: 36 };

/** The width of a letter of an address in pixels, and the smallest and largest number of letters. */
const letterWidth = 7.9;
const lettersMin = 15;
export const lettersMax = 22;

/** The smallest and largest radius of the circle, and of a server's disc, in pixels. */
const radiusMin = 70;
const radiusMax = 320;
const sizeMin = 13;
const sizeMax = 30;

/** The radius of a disc, as a share of the distance to the next server. */
const sizeShare = 0.25;

/** The distance of stopped servers from the middle, and the largest size of their discs. */
const stoppedShare = 0.66;
const stoppedSizeMax = 17;

/** How many servers may have labels. */
const labelsMax = 8;

/** The least width and height of a picture with labels, in pixels. */
const labelWidthMin = 520;
const labelHeightMin = 360;

/** The measures of the picture in pixels. `shift` is how far the circle is below the middle. */
type Frame = { width: number; height: number; radius: number; size: number; shift: number; hasLabels: boolean };

/**
 * Chooses measures that fit a picture of this size.
 *
 * @param circle the live ones
 */
export function frameFor(width: number, height: number, circle: readonly Member[]): Frame {
  const count = circle.length;
  const hasLabels = count <= labelsMax && width >= labelWidthMin && height >= labelHeightMin;
  const room = hasLabels ? labelRoom : discRoom;
  const angles = Array.from({ length: count }, (_, index) => turn * index / count);
  // The label of a server at the bottom is below the circle. Without such a server, the circle can be lower.
  const bottom = angles.some((angle) => Math.cos(angle) < -0.95) ? room.bottom : discRoom.bottom;
  const widest = Math.max(hasLabels ? 0.6 : 1, ...angles.map((angle) => Math.abs(Math.sin(angle))));
  const letters = Math.max(lettersMin, ...circle.map(({ address }) => address.length));
  const side = room.side + (hasLabels ? letterWidth * Math.min(lettersMax, letters) : 0);
  const across = (width / 2 - side) / widest;
  const high = (height - room.top - bottom) / 2;
  const radius = Math.max(radiusMin, Math.min(radiusMax, across, high));
  const size = Math.max(sizeMin, Math.min(sizeMax, turn * radius / Math.max(count, 1) * sizeShare));
  return { width, height, radius, size, shift: (room.top - bottom) / 2, hasLabels };
}

/**
 * The spot of every member, by id.
 *
 * @param members in the order of the circle
 * @param circle the live ones, the first of them at the top
 */
export function spotsOf(
  members: readonly Member[],
  circle: readonly Member[],
  { radius, size }: Frame,
): Map<string, Spot> {
  const step = turn / Math.max(circle.length, 1);
  const spots: Map<string, Spot> = new Map(
    circle.map(({ id }, index) => [id, { angle: index * step, radius, size, opacity: 1 }]),
  );
  for (const [before, gone] of gapsOf(members, circle)) {
    const middle = (spots.get(before)?.angle ?? 0) + step / 2;
    const stopped = { radius: radius * stoppedShare, size: Math.min(size * 0.8, stoppedSizeMax) };
    const apart = Math.max(step / (gone.length + 1), 2.3 * stopped.size / stopped.radius);
    gone.forEach(({ id }, index) => {
      const angle = middle + (index - (gone.length - 1) / 2) * apart;
      spots.set(id, { ...stopped, angle, opacity: 1 });
    });
  }
  return spots;
}

/** How far it is from one angle to another, the shorter way; negative is anticlockwise. */
export function shortest(from: number, to: number): number {
  const distance = clockwise(from, to);
  return distance > Math.PI ? distance - turn : distance;
}

/** The control point of a curve across the circle: near the middle, so that the curve never covers the circle. */
export function bendOf(from: Point, to: Point): Point {
  return { x: (from.x + to.x) * 0.2, y: (from.y + to.y) * 0.2 };
}

/** A curve across the circle, from disc to disc. `d` is the data of its SVG path. */
export function chordOf(from: Spot, to: Spot): { start: Point; bend: Point; end: Point; d: string } {
  const [first, last] = [pointOf(from), pointOf(to)];
  const bend = bendOf(first, last);
  const [start, end] = [towards(first, bend, from.size + 7), towards(last, bend, to.size + 7)];
  return { start, bend, end, d: `M${pointText(start)}Q${pointText(bend)} ${pointText(end)}` };
}

/** The SVG transform that moves a shape to a point, and turns it by an angle in radians. */
export function placed(point: Point, angle: number): string {
  return `translate(${pointText(point)}) rotate(${round(angle * 180 / Math.PI)})`;
}

/** A point so many pixels from the first one towards the second. */
function towards(from: Point, to: Point, length: number): Point {
  const share = length / Math.max(length, Math.hypot(to.x - from.x, to.y - from.y));
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}

/** The stopped members, by the id of the live member before them. */
function gapsOf(members: readonly Member[], circle: readonly Member[]): Map<string, Member[]> {
  const gaps = new Map<string, Member[]>();
  const start = members.findIndex(({ id }) => id === circle[0]?.id);
  let before = "";
  for (const member of [...members.slice(Math.max(start, 0)), ...members.slice(0, Math.max(start, 0))]) {
    if (isLive(member)) before = member.id;
    else gaps.set(before, [...gaps.get(before) ?? [], member]);
  }
  return gaps;
}
