/** The habits of a store (`lib/features/buckets/find_habits.ts`), as a mount and the answer to a LIST have them. */
import { objectOf, readBoolean } from "../field.ts";

/** The behaviour of the store of a mounted folder. Amazon S3 has all three. */
export type StoreHabits = ReturnType<typeof readHabits>;
export const readHabits = objectOf({
  /** Whether it refuses a write whose condition does not hold. Garage and Backblaze do not. */
  checksConditions: readBoolean,
  /** Whether it lists keys in the order of their bytes. SeaweedFS does not. */
  listsInOrder: readBoolean,
  /** Whether any text is a key of its own, such as `a` beside `a/b`. MinIO and SeaweedFS have real folders. */
  hasFlatKeys: readBoolean,
});
