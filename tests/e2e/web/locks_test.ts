/** The output of `ring client --list --locks`. */
import { assertEquals, assertMatch } from "@std/assert";
import { testOnMachine } from "../test_on_machine.ts";
import { webUrl } from "../web_front.ts";

testOnMachine("ring client --list --locks shows at any server which files are locked, and by whom", async (machine) => {
  const [first, second] = await machine.startRing(2);
  if (first === undefined || second === undefined) throw new Error("There is no server");
  const lock = async (name: string, headers: Record<string, string>, body: string) => {
    const response = await fetch(webUrl(first, name), { method: "LOCK", headers, body });
    await response.body?.cancel();
  };
  await lock(
    "a.txt",
    {},
    '<D:lockinfo xmlns:D="DAV:"><D:lockscope><D:exclusive/></D:lockscope>' +
      "<D:owner><D:href>ann &amp; bob</D:href></D:owner></D:lockinfo>",
  );
  await lock("state", { "Content-Type": "application/json" }, '{"ID":"1","Who":"carl"}');
  const [ip = "", port = ""] = second.address.split(":");
  const list = (...args: string[]) => machine.run(["client", "--ip", ip, "--port", port, "--list", "--locks", ...args]);
  const { stdout, code } = await list();
  assertEquals(code, 0);
  assertMatch(stdout, /^until \S+ \S+ {2}a\.txt {2}ann & bob\nuntil .* state {2}carl\n$/);
  const { locks } = JSON.parse((await list("--json")).stdout);
  assertEquals(locks.map(({ name }: { name: string }) => name), ["a.txt", "state"]);
});
