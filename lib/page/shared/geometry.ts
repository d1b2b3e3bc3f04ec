/** Geometry of the circle. Angles are in radians, clockwise from the top; points are in pixels from the middle. */

const turn = 2 * Math.PI;

/** Converts polar coordinates to a point. */
export function pointOf({ angle, radius }: { angle: number; radius: number }): { x: number; y: number } {
  return { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
}

/** The clockwise distance from one angle to another. */
export function clockwise(from: number, to: number): number {
  return ((to - from) % turn + turn) % turn;
}

/**
 * An arc of the circle, clockwise, as the data of an SVG path.
 *
 * @param length in radians, less than a turn
 */
export function arcPath(radius: number, from: number, length: number): string {
  const start = pointOf({ angle: from, radius });
  const end = pointOf({ angle: from + length, radius });
  const isLarge = length > Math.PI ? 1 : 0;
  return `M${pointText(start)}A${round(radius)} ${round(radius)} 0 ${isLarge} 1 ${pointText(end)}`;
}

/** A point as SVG writes it. */
export function pointText({ x, y }: { x: number; y: number }): string {
  return `${round(x)} ${round(y)}`;
}

export function round(value: number): number {
  return Math.round(value * 100) / 100;
}
