/** The messages between servers that the page and the lab draw. */

/** A message from one server to the next. */
export interface Hop {
  /** CHECK, FORWARD, …. */
  message: string;
  direction: "sent" | "received";
  from: string;
  to: string;
  item?: string;
  circle?: string;
  creator?: string;
}

/** A hop with the times at which the page shows it, in milliseconds of `performance.now()`. */
export type Travel = { hop: Hop; startsAt: number; endsAt: number };
