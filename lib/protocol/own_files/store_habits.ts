/** The habits of a store (`lib/server/buckets/find_habits.ts`), as a mount and the answer to a LIST have them. */
import { objectOf, readBoolean } from "../field.ts";

export const readHabits = objectOf({
  checksConditions: readBoolean,
  listsInOrder: readBoolean,
  hasFlatKeys: readBoolean,
});
