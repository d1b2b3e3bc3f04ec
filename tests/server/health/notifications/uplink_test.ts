/** When a server holds its alarms back, as its own line may be down. */
import { assertEquals } from "@std/assert";
import type { Member } from "../../../../lib/ring/membership/member.ts";
import { Uplink } from "../../../../lib/server/health/notifications/uplink.ts";

/** A member dies after 10 s. Returns the last second in which alarms wait, and how many connections have worked. */
async function play(isDownAt: (second: number) => boolean, { hasNeighbour = false } = {}): Promise<number[]> {
  let [second, lastDoubt, connections] = [0, 0, 0];
  const member = (id: string, status: Member["status"]) => ({ id, status, incarnation: 1, address: "", position: "" });
  const others = () => [member("a", second < 10 ? "alive" : "dead"), ...hasNeighbour ? [member("b", "alive")] : []];
  const uplink = new Uplink({ url: "https://webhook.invalid/", others, now: () => second * 1000, settleMs: 30_000 });
  uplink.connect = () => isDownAt(second) ? Promise.reject(new Error("no route")) : Promise.resolve(void connections++);
  for (; second <= 1000; second++) if (await uplink.isInDoubt(new AbortController().signal)) lastDoubt = second;
  return [lastDoubt, connections];
}

Deno.test("the death of a member delays no alarm if the line works, or if the webhook needs a proxy", async () => {
  assertEquals([await play(() => false), await play(() => true)], [[0, 2], [0, 0]]);
});

Deno.test("after a line drop, alarms wait 30 s, also beside another server at home", async () => {
  for (const hasNeighbour of [false, true]) {
    assertEquals(await play((second) => second >= 5 && second <= 70, { hasNeighbour }), [99, 2]);
  }
});

Deno.test("beside a live member, a silent webhook gets its attempts after about five minutes", async () => {
  assertEquals(await play((second) => second >= 5, { hasNeighbour: true }), [339, 1]);
});
