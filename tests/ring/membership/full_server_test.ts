import { assertEquals } from "@std/assert";
import { hideAddress } from "../../../lib/ring/address.ts";
import { checkIntervalDefaultMs as interval } from "../../../lib/ring/membership/failure_detector.ts";
import { envelope, inRing, last, type Server } from "../harness.ts";
import { addressOf, idOf, memberOf, nameOf } from "../sample.ts";

function fullOnes(server: Server): readonly (string | undefined)[] {
  return [...server.node.full].map(nameOf);
}

Deno.test("the CHECKs and answers of a full server contain `full` until there is room", () => {
  const server = inRing("B");
  for (const full of [true, undefined] as const) {
    server.step({ type: "room", isFull: full === true });
    server.advance(interval);
    assertEquals(last(server.sent("CHECK")).full, full);
    server.hear({ type: "CHECK", ...envelope("B"), sequence: 1, list: "", files: "", wall: 0 });
    assertEquals(last(server.sent("CHECKED")).full, full);
  }
});

Deno.test("a server notes once that another one is full", () => {
  const server = inRing("B", "C");
  const check = { type: "CHECK", ...envelope("B"), sequence: 1, list: "", files: "" } as const;
  const before = server.node.full;
  for (let time = 0; time < 2; time++) server.hear({ ...check, wall: 0, full: true });
  assertEquals([fullOnes(server), before.size], [["B"], 0]);
  for (let time = 0; time < 2; time++) server.hear({ ...check, wall: 0 });
  assertEquals(fullOnes(server), []);
  assertEquals(server.effectsOf("note").map(({ level, text }) => `${level} ${text}`), [
    `warning ${addressOf("B")} is full: it takes no new files until it has free disk space`,
    `info ${addressOf("B")} takes new files again, as far as they fit`,
  ]);
});

Deno.test("the log names a hidden server by its address in its own network", () => {
  const server = inRing("B", "C");
  const hidden = memberOf("B", { incarnation: 2, address: hideAddress("192.168.1.10:4043", idOf("B")) });
  server.learn("C", hidden);
  server.hear({ type: "CHECK", ...envelope("B"), sequence: 1, list: "", files: "", wall: 0, full: true });
  server.answering.delete("B");
  server.advance(10 * interval);
  const texts = server.effectsOf("note").map(({ text }) => text).filter((text) => text.startsWith("192.168."));
  assertEquals(texts.map((text) => text.split(" ", 3).join(" ")), [
    "192.168.1.10:4043 is full:",
    "192.168.1.10:4043 is suspect",
    "192.168.1.10:4043 is dead",
  ]);
});
