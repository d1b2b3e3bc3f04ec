/** Geometry of the circle. Angles are in radians, clockwise from the top; points are in pixels from the middle. */

const turn = 2 * Math.PI;

/**
 * Converts polar coordinates to a point.
 *
 * @param {{ angle: number, radius: number }} place
 */
export function pointOf({ angle, radius }) {
  return { x: radius * Math.sin(angle), y: -radius * Math.cos(angle) };
}

/**
 * The clockwise distance from one angle to another.
 *
 * @param {number} from
 * @param {number} to
 */
export function clockwise(from, to) {
  return ((to - from) % turn + turn) % turn;
}

/**
 * An arc of the circle, clockwise, as the data of an SVG path.
 *
 * @param {number} radius
 * @param {number} from
 * @param {number} length in radians, less than a turn
 */
export function arcPath(radius, from, length) {
  const start = pointOf({ angle: from, radius });
  const end = pointOf({ angle: from + length, radius });
  const isLarge = length > Math.PI ? 1 : 0;
  return `M${round(start.x)} ${round(start.y)}A${round(radius)} ${round(radius)} 0 ${isLarge} 1 ${round(end.x)} ${
    round(end.y)
  }`;
}

/** @param {number} value */
export function round(value) {
  return Math.round(value * 100) / 100;
}
