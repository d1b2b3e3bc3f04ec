/** The health for a notifier without a server. */
import type { AlarmState, Health } from "../../../../lib/protocol/requests.ts";
import type { NotifierOptions } from "../../../../lib/server/health/notifications/notifier.ts";

/** A watch that calls `find` and `others` at each look, and always seems to have news. */
export function fakeHealth(
  find: () => Health | Promise<Health>,
  others: () => readonly AlarmState[] = () => [],
): NotifierOptions["health"] {
  let [last, version]: [Health | undefined, number] = [undefined, 0];
  let lastAlarms: readonly AlarmState[] = [];
  return {
    async read() {
      lastAlarms = others();
      return last = await find();
    },
    get last() {
      return last;
    },
    get lastAlarms() {
      return lastAlarms;
    },
    get version() {
      return String(version++);
    },
    ownVersion: 0,
    alert: () => Promise.resolve(),
  };
}
