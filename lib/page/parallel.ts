/**
 * How many requests run at the same time. The browser allows six connections to a server, and the stream of events
 * needs one.
 */
export const parallelMax = 3;
