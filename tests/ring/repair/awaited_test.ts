/** A server that starts waits for the members that may have outlived it. */
import { assertEquals } from "@std/assert";
import type { Member } from "../../../lib/ring/membership/member.ts";
import type { Page } from "../../../lib/ring/message.ts";
import { envelope, last, returning, Server } from "../harness.ts";
import { idOf, memberOf, type Name, nameOf } from "../sample.ts";

function awaitedOf({ node, now }: Server): string {
  return node.completenessAt(now).awaited?.map(nameOf).join(" ") ?? "";
}

function kill(server: Server, ...names: Name[]): Server {
  for (const name of names) {
    server.answering.delete(name);
    for (let count = 0; count < 3; count++) server.unreachable(name, "refused");
  }
  return server;
}

function restart(server: Server): Server {
  const { type: _, stampCeiling: highestStamp, ...saved } = last(server.effectsOf("save"));
  return new Server({ disk: server.disk, stored: { ...saved, highestStamp } }).start();
}

function list(server: Server, from: Name, fields: Partial<Page> = {}): Server {
  const { sequence } = last(server.sent("COMPARE", from));
  server.hear({ type: "PAGE", ...envelope(from), sequence, records: [], ...fields });
  return server;
}

function bringBack(server: Server, name: Name): Server {
  server.answering.add(name);
  server.learn(name, memberOf(name, { incarnation: 5 }));
  return server;
}

const dead = (name: Name): Member => memberOf(name, { status: "dead" });

Deno.test("a server that starts alone waits, also after a restart, until the other one is back or forgotten", () => {
  const server = kill(returning(memberOf("B")), "B");
  const [forgetting, meeting] = [restart(server), restart(server)];
  assertEquals([server, forgetting].map(awaitedOf), ["B", "B"]);
  forgetting.step({ type: "forget", member: idOf("B") });
  list(bringBack(meeting, "B"), "B");
  assertEquals([forgetting, meeting, restart(kill(meeting, "B"))].map(awaitedOf), ["", "", ""]);
});

Deno.test("the last server that has run waits for nobody, nor does one that has only slept", () => {
  const slept = list(returning(memberOf("B")), "B");
  slept.pause(60_000);
  assertEquals([returning(dead("B")), kill(slept, "B")].map(awaitedOf), ["", ""]);
});

for (
  const [text, awaited, expected] of [
    ["waits for nobody", [], ""],
    ["has stopped together with it", ["A", "C"], ""],
    ["waits for a third one", ["C"], "C"],
  ] as const
) {
  Deno.test(`after the list of a member that ${text}, a server waits for ${expected || "nobody"}`, () => {
    const server = kill(returning(memberOf("B"), memberOf("C")), "C");
    assertEquals(awaitedOf(list(server, "B", { awaited: awaited.map(idOf) })), expected);
  });
}

Deno.test("another member ends the wait only if it has the files of the awaited one, or waits for nobody", () => {
  for (
    const [facts, expected] of [
      [{}, "B"],
      [{ awaited: [idOf("A")] }, "B"],
      [{ compared: [idOf("B")] }, ""],
      [{ awaited: [] }, ""],
    ] as const
  ) {
    const server = bringBack(kill(returning(memberOf("B"), dead("C")), "B"), "C");
    server.hear({ type: "MISSED", ...envelope("C") });
    assertEquals(awaitedOf(list(server, "C", facts)), expected);
  }
});

Deno.test("two servers that wait for a third one go on waiting after they have stopped together", () => {
  const server = kill(returning(memberOf("B"), memberOf("C")), "C");
  const again = restart(list(server, "B", { awaited: [idOf("C")] }));
  assertEquals(awaitedOf(list(again, "B", { awaited: [idOf("A"), idOf("C")] })), "C");
});
