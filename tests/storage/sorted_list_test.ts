import { assertEquals } from "@std/assert";
import { SortedList } from "../../lib/storage/sorted_list.ts";
import fc from "../support/property.ts";

const compare = (a: number, b: number) => a - b;

Deno.test("SortedList has the same items as a sorted array", () => {
  const number = fc.integer({ min: 0, max: 3000 });
  fc.assert(
    fc.property(
      fc.array(number),
      fc.array(number, { maxLength: 3000, size: "max" }),
      number,
      (first, changes, place) => {
        const model = new Set(first);
        const list = new SortedList(compare, model);
        for (const item of changes) {
          if (model.delete(item)) list.remove(item);
          else {
            model.add(item);
            list.add(item);
          }
        }
        const sorted = [...model].sort(compare);
        assertEquals([...list.from(place)], sorted.filter((item) => item >= place));
        assertEquals([...list.before(place)], sorted.filter((item) => item < place).reverse());
      },
    ),
    { numRuns: 50 },
  );
});
