/** The health for a notifier without a server. */
import type { Health } from "../../../lib/ring/health_answer.ts";
import type { NotifierOptions } from "../../../lib/server/news/notifier.ts";

/** A watch that calls `find` at each look, and always seems to have news. */
export function fakeHealth(find: () => Health | Promise<Health>): NotifierOptions["health"] {
  let [last, version]: [Health | undefined, number] = [undefined, 0];
  return {
    read: async () => last = await find(),
    get last() {
      return last;
    },
    get version() {
      return String(version++);
    },
    ownVersion: 0,
    alert: () => Promise.resolve(),
  };
}
