/** Measures writes in virtual time, in which only hops and syncs take time. */
import { assertEquals } from "@std/assert";
import { VirtualRing } from "./virtual_ring.ts";

/** The times in milliseconds. They are powers of two, so that their sums are exact. */
const hopMs = 0.125;
const syncMs = 8;

for (const size of [1, 2, 3, 8, 32]) {
  Deno.test(`a PUT to a ring of ${size} takes one trip round the ring and one sync`, () => {
    const ring = new VirtualRing(size, { hopMs, syncMs });
    const hops = size === 1 ? 0 : size;
    // The request of the client and its answer are one hop each.
    const expected = (hops + 2) * hopMs + syncMs;
    for (const name of ["first", "second"]) assertEquals(ring.put(name), expected);
  });
}
