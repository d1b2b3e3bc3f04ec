/** Lets a seed choose the mode of a random test, so that one range of seeds plays all modes (swarm testing). */

/**
 * Returns the mode of a seed. `shares` says how many seeds of a cycle each mode gets, and the cycle is as long as their
 * sum. The seeds from 1 on begin with one of each mode.
 *
 * Keep the sum a prime number: then the mode does not depend on other choices that a test makes with `seed % n`.
 */
export function modeOfSeed<Mode extends string>(seed: number, shares: Readonly<Record<Mode, number>>): Mode {
  const turns = (Object.keys(shares) as Mode[]).flatMap((mode) =>
    Array.from({ length: shares[mode] }, (_, index) => ({ mode, at: index / shares[mode] }))
  );
  return turns.sort((a, b) => a.at - b.at).at((seed - 1) % turns.length)!.mode;
}
