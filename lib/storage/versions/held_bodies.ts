/** The bodies that an undo or a change is about to use. Their versions neither expire nor give way to new content. */
export class HeldBodies {
  /** The hashes of the bodies of a change, while its records are written. */
  ofChange: ReadonlySet<string> | undefined;
  readonly #holds = new Set<ReadonlySet<string>>();

  /** Holds bodies until the returned function is called. */
  hold(bodies: Iterable<string>): () => void {
    const held = bodies instanceof Set ? bodies : new Set(bodies);
    this.#holds.add(held);
    return () => this.#holds.delete(held);
  }

  has(sha256: string): boolean {
    return this.ofChange?.has(sha256) || this.#holds.values().some((bodies) => bodies.has(sha256));
  }
}
