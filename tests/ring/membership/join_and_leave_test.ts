import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { clockDifferenceMaxMs } from "../../../lib/ring/membership/peer.ts";
import {
  clockWarningMs,
  insertRetryMs,
  insertTimeoutMs,
  leaveTimeoutMs,
  newcomersMax,
  passesMax,
  reachTimeoutMs,
} from "../../../lib/ring/membership/join_and_leave.ts";
import { type Member, membersMax } from "../../../lib/ring/membership/member.ts";
import { positionDigitsMax } from "../../../lib/ring/membership/position.ts";
import { stampMillis, stampZero } from "../../../lib/ring/stamp.ts";
import { envelope, epochMs, inRing, inRingWith, last, Server } from "../harness.ts";
import {
  addressOf,
  circleOf,
  idOf,
  idOfNumber,
  insertOf,
  memberOf,
  nameOf,
  putOf,
  recordOf,
  stampAt,
} from "../sample.ts";

const previous = addressOf("B");

/** Server A as a newcomer that wants to join B. */
function newcomer(): Server {
  return new Server({ previous }).start();
}

function refusalOf(server: Server): string {
  return last(server.sent("REFUSE")).error;
}

Deno.test("the first server of a ring is alive at once, alone, in the first position", () => {
  const server = new Server().start();
  assertEquals(server.own, memberOf("A"));
  assertEquals(server.circle, "A");
  assertEquals(server.effects[0]?.type, "save");
  assertEquals(server.sent("INSERT"), []);
});

Deno.test("a newcomer saves its incarnation, and then sends an INSERT to its previous server", () => {
  const server = newcomer();
  assertEquals(server.effects.map(({ type }) => type), ["save", "send", "wake"]);
  assertEquals(server.sent("INSERT"), [insertOf("A", { wall: epochMs })]);
  assertEquals(server.effectsOf("send")[0]?.address, previous);
});

Deno.test("a newcomer repeats its INSERT every 500 ms until it is answered", () => {
  const server = newcomer();
  server.advance(insertRetryMs - 1);
  assertEquals(server.sent("INSERT").length, 1);
  server.advance(1);
  assertEquals(server.sent("INSERT").length, 2);
  server.advance(3 * insertRetryMs);
  assertEquals(server.sent("INSERT").length, 5);
});

Deno.test("a newcomer logs once that it is still waiting for an answer", () => {
  const server = newcomer();
  assertEquals(server.effectsOf("note"), []);
  server.advance(5000);
  const texts = server.effectsOf("note").map(({ text }) => text);
  assertEquals(texts, [`No answer from ${previous} yet; trying for 10 s`]);
});

Deno.test("a newcomer gives up after 10 s, and logs the reason", () => {
  const server = newcomer();
  server.advance(insertTimeoutMs - 1);
  assertEquals(server.effectsOf("stop"), []);
  server.advance(1);
  const text = `No server answered at ${previous} for 10 s`;
  assertEquals(server.effectsOf("stop"), [{ type: "stop", reason: "noPrevious", text }]);
  server.forget().advance(60_000);
  assertEquals(server.effects, []);
});

Deno.test("a newcomer that gets INSERTED is joining, and sends no more INSERTs", () => {
  const server = newcomer();
  const members = [memberOf("B"), memberOf("A", { status: "joining", position: "77" })];
  server.answering.add("B");
  server.forget().hear({ type: "INSERTED", ...envelope("B"), stamp: stampZero, members });
  assertEquals(server.own, memberOf("A", { status: "joining", position: "77" }));
  assertEquals(server.circle, "A B");
  assertEquals(server.sent("COMPARE", "B").length, 1);
  server.advance(insertTimeoutMs);
  assertEquals(server.sent("INSERT"), []);
});

Deno.test("a newcomer makes its stamps above the one in INSERTED, even after a restart", () => {
  const server = newcomer();
  const far = stampAt(2 ** 43, "F");
  const members = [memberOf("B", { status: "dead" }), memberOf("A", { status: "joining" })];
  server.hear({ type: "INSERTED", ...envelope("B"), stamp: far, members });
  assert(last(server.effectsOf("save")).stampCeiling > far);
  const { stamp = "" } = server.answerTo(server.ask(putOf("a", "text"))) ?? {};
  assert(stamp > far, `${stamp} is not above ${far}`);
});

Deno.test("a newcomer that joins by an UPDATE makes its stamps above the one in the UPDATE", () => {
  const server = newcomer();
  const far = stampAt(2 ** 43, "F");
  const members = [memberOf("B", { status: "dead" }), memberOf("A", { status: "joining" })];
  const circle = circleOf("B");
  server.hear({ type: "UPDATE", ...envelope("B"), hop: 1, circle, stamp: far, members });
  assert(last(server.effectsOf("save")).stampCeiling > far);
  const { stamp = "" } = server.answerTo(server.ask(putOf("a", "text"))) ?? {};
  assert(stamp > far, `${stamp} is not above ${far}`);
});

Deno.test("an UPDATE is passed on with a stamp that is high enough for a newcomer", () => {
  const far = stampAt(2 ** 43, "F");
  const server = inRing("B", "C");
  const record = recordOf("a", "text", { stamp: far });
  const errand = { type: "WRITE", records: [record], holder: idOf("B"), list: server.list } as const;
  server.hear({ type: "FORWARD", ...envelope("B"), hop: 1, circle: circleOf("B"), errand });
  server.hear(insertOf("D"));
  for (const { stamp } of server.sent("UPDATE")) assertEquals(stampMillis(stamp), 2 ** 43);
  assert(server.sent("UPDATE").length > 0, "no UPDATE was sent");
});

Deno.test("a newcomer repeats its INSERT if the list in INSERTED does not contain it", () => {
  const server = newcomer();
  server.hear({ type: "INSERTED", ...envelope("B"), stamp: stampZero, members: [memberOf("B")] });
  assertEquals(server.circle, "");
  server.forget().advance(insertRetryMs);
  assertEquals(server.sent("INSERT").length, 1);
});

Deno.test("a newcomer can join by an UPDATE if INSERTED is lost", () => {
  const server = newcomer();
  const place = memberOf("A", { status: "joining", position: "77" });
  server.answering.add("C");
  server.forget().learn("C", memberOf("B"), memberOf("C"), place);
  assertEquals(server.own, place);
  assertEquals(server.circle, "A B C");
  assertEquals(server.effectsOf("reply").map(({ message }) => message.type), ["ACK"]);
  assertEquals(server.receivers("COMPARE"), "C");
  // A late INSERTED changes nothing.
  server.forget().hear({ type: "INSERTED", ...envelope("B"), stamp: stampZero, members: [memberOf("B"), place] });
  assertEquals([server.own, server.sent("COMPARE").length], [place, 0]);
});

Deno.test("a newcomer that is refused stops, and logs the reason", () => {
  const server = newcomer();
  const error = "The ring has no room";
  server.hear({ type: "REFUSE", ...envelope("B"), status: 403, intended: "", error });
  assertEquals(server.effectsOf("stop"), [{ type: "stop", reason: "noPrevious", text: error }]);
});

Deno.test("a newcomer that is refused with 503 keeps trying, and logs the reason once a minute", () => {
  const server = newcomer();
  const error = "Its clock is wrong";
  server.forget();
  for (let asked = 0; asked < 2 * clockWarningMs / insertRetryMs; asked++) {
    server.hear({ type: "REFUSE", ...envelope("B"), status: 503, intended: "", error });
    server.advance(insertRetryMs);
  }
  assertEquals(server.sent("INSERT").length, 2 * clockWarningMs / insertRetryMs);
  assertEquals(server.effectsOf("note").map(({ text }) => text), [error, error]);
  const members = [memberOf("B"), memberOf("A", { status: "joining", position: "77" })];
  server.hear({ type: "INSERTED", ...envelope("B"), stamp: stampZero, members });
  assertEquals(server.circle, "A B");
});

Deno.test("a newcomer that was refused with 503 gives up when it gets no more answers", () => {
  const server = newcomer();
  server.hear({ type: "REFUSE", ...envelope("B"), status: 503, intended: "", error: "Wrong" });
  server.advance(insertTimeoutMs);
  assertEquals(server.effectsOf("stop").map(({ reason }) => reason), ["noPrevious"]);
});

Deno.test("a newcomer ignores lists that do not contain it, and does not acknowledge them", () => {
  const server = new Server({ previous: addressOf("B") }).start().forget();
  server.learn("C", memberOf("C"), memberOf("D"));
  assertEquals(server.node.members, []);
  assertEquals(server.effects, []);
});

Deno.test("a member of the ring ignores a refused INSERT", () => {
  const server = inRing("B");
  server.hear({ type: "REFUSE", ...envelope("B"), status: 403, intended: "", error: "no" });
  assertEquals(server.effectsOf("stop"), []);
});

Deno.test("the answer to an INSERT has a stamp that is at least as high as all that the receiver has seen", () => {
  const server = inRing("B");
  const far = stampAt(2 ** 43, "B");
  const errand = {
    type: "WRITE",
    records: [recordOf("a", "text", { stamp: far })],
    holder: idOf("B"),
    list: server.list,
  } as const;
  server.hear({ type: "FORWARD", ...envelope("B"), hop: 1, circle: circleOf("B"), errand });
  server.hear(insertOf("D"));
  assertEquals(stampMillis(last(server.sent("INSERTED")).stamp), 2 ** 43);
});

Deno.test("an INSERT is refused while the newcomer's clock is over 60 s from the ring's", () => {
  const far = clockDifferenceMaxMs + 1000;
  for (const others of [[], ["B"], ["B", "C"]] as const) {
    const server = inRing(...others);
    server.advance(5000);
    server.forget();
    for (const difference of [far, -far]) {
      server.hear(insertOf("D", { wall: server.now.wall + difference }));
      assertEquals([last(server.sent("REFUSE")).status, server.member("D")], [403, undefined]);
    }
    assertEquals(
      refusalOf(server),
      `${addressOf("D")} cannot join: its clock shows 2025-12-31 23:59:04 UTC, the ring's clock ` +
        "2026-01-01 00:00:05 UTC. Correct the wrong clock, then start this server again",
    );
    // The reason is also in this server's own log, but only once.
    assertEquals(server.effectsOf("note").length, 1);
    server.hear(insertOf("D", { wall: server.now.wall + clockDifferenceMaxMs }));
    assertEquals(server.member("D")?.status, "joining");
  }
});

Deno.test("an INSERT is refused with 503 while the clock of the newcomer or of the ring has not been set", () => {
  const server = inRing("B");
  server.advance(5000);
  server.hear(insertOf("D", { wall: 3000 }));
  assertEquals(last(server.sent("REFUSE")).status, 503);
  assertEquals(
    refusalOf(server),
    `${addressOf("D")} cannot join: its clock shows 1970-01-01 00:00:03 UTC, the ring's clock ` +
      "2026-01-01 00:00:05 UTC. It joins when both are set",
  );
  const unset = new Server();
  unset.wallJump = -epochMs;
  unset.start();
  unset.hear(insertOf("D", { wall: epochMs }));
  assertEquals(last(unset.sent("REFUSE")).status, 503);
});

Deno.test("a server with a wrong clock compares a newcomer's clock with the clocks of the ring", () => {
  for (const others of [["B"], ["B", "C"], ["B", "C", "E"]] as const) {
    const server = inRing(...others);
    server.advance(5000);
    const right = server.now.wall;
    server.wallJump = 3_600_000;
    server.hear(insertOf("D", { wall: right + 3_600_000 }));
    assertEquals(server.member("D"), undefined);
    server.hear(insertOf("D", { wall: right }));
    assertEquals(server.member("D")?.status, "joining");
  }
});

Deno.test("a known member may return with a wrong clock", () => {
  const server = inRing("B", "C");
  server.learn("B", memberOf("C", { status: "dead" }));
  server.hear(insertOf("C", { incarnation: 2, wall: 0 }));
  assertEquals(server.member("C")?.status, "joining");
});

Deno.test("an INSERT adds the newcomer right after the receiver, as joining, and causes an UPDATE", () => {
  const server = inRing("B", "C");
  server.hear(insertOf("D"));
  assertEquals(server.circle, "A D B C");
  const inserted = last(server.sent("INSERTED"));
  assertEquals(inserted.to, idOf("D"));
  assertEquals(inserted.members.map(({ id }) => nameOf(id)), ["A", "D", "B", "C"]);
  const told = inserted.members.find(({ id }) => id === idOf("D"));
  assertEquals(told, memberOf("D", { status: "joining", position: told?.position ?? "" }));
  assertEquals(server.sent("UPDATE", "D").length, 1);
});

Deno.test("4044 and then 4045 inserted after 4043 make 4043 -> 4045 -> 4044 -> (4043)", () => {
  const server = inRing();
  server.hear(insertOf("B", { address: "127.0.1.1:4044" }));
  server.hear(insertOf("C", { address: "127.0.1.1:4045" }));
  assertEquals(server.circle, "A C B");
  const circle = last(server.effectsOf("circle")).members.map(({ address }) => address);
  assertEquals(circle, [addressOf("A"), "127.0.1.1:4045", "127.0.1.1:4044"]);
});

Deno.test("a newcomer that is inserted after the last server comes before the first one", () => {
  const server = inRing("B", "C");
  server.learn("B", memberOf("A", { incarnation: 1 }));
  const other = new Server({
    stored: { incarnation: 1, members: [memberOf("A", { position: "ff" })], highestStamp: stampZero },
  }).start();
  other.learn("B", memberOf("B"), memberOf("C"));
  other.hear(insertOf("D"));
  assertEquals(other.circle, "A D B C");
  assert((other.member("D")?.position ?? "") > "ff");
});

Deno.test("a newcomer does not get the position of a dead member", () => {
  const server = inRing("B", "C");
  server.learn("C", memberOf("B", { status: "dead" }));
  server.hear(insertOf("D"));
  const position = server.member("D")?.position ?? "";
  assert(position > "00" && position < "20", position);
});

Deno.test("a newcomer that is inserted after one of two equal positions comes after both", () => {
  const server = inRing("B", "C");
  const twin = memberOf("B", { incarnation: 2, position: "00" });
  server.learn("B", twin);
  server.hear(insertOf("D"));
  assertEquals(server.circle, "A B D C");
});

Deno.test("a repeated INSERT is answered with the same position, and causes no further UPDATE", () => {
  const server = inRing("B");
  server.answering.add("D");
  server.hear(insertOf("D"));
  const place = server.member("D");
  server.forget().hear(insertOf("D"));
  assertEquals(server.member("D"), place);
  assertEquals(last(server.sent("INSERTED")).members.length, 3);
  assertEquals(server.sent("UPDATE"), []);
  assertEquals(server.effectsOf("save"), []);
});

Deno.test("an INSERT with a higher incarnation keeps the position, and changes the address", () => {
  const server = inRing("B", "C");
  server.learn("B", memberOf("C", { status: "dead" }));
  const address = "10.0.0.9:1";
  server.hear(insertOf("C", { incarnation: 2, address, position: "40" }));
  assertEquals(server.member("C"), memberOf("C", { incarnation: 2, status: "joining", address }));
  const forgetful = insertOf("B", { incarnation: 2 });
  server.hear(forgetful);
  assertEquals(server.member("B")?.position, memberOf("B").position);
});

Deno.test("a server refuses an INSERT from itself", () => {
  const server = inRing("B");
  server.hear(insertOf("A", { incarnation: 2 }));
  assertEquals(last(server.sent("REFUSE")).args, { why: "self" });
  assertEquals(server.own, memberOf("A"));
});

Deno.test("a newcomer that tries to join itself stops, and logs the reason", () => {
  const server = new Server({ previous: addressOf("A") }).start();
  server.hear(last(server.sent("INSERT")));
  server.hear(last(server.sent("REFUSE")));
  assertEquals(server.effectsOf("stop").map(({ text }) => text), [refusalOf(server)]);
});

Deno.test("a server that is not in the ring does not answer an INSERT", () => {
  const server = newcomer();
  server.forget().hear(insertOf("D"));
  assertEquals(server.effects, []);
});

Deno.test("an INSERT into a list full of live members is refused", () => {
  const server = inRing();
  const others = Array.from({ length: membersMax - 2 }, (_, n): Member => {
    return memberOf("B", { id: idOfNumber(n), position: "40" });
  });
  server.learn("B", memberOf("B"), ...others);
  server.hear(insertOf("D"));
  assertEquals(last(server.sent("REFUSE")).args, { why: "full" });
  assertEquals(server.sent("INSERTED"), []);
});

Deno.test("an INSERT is refused if there is no position left after the receiver", () => {
  const server = inRing();
  const position = "0".repeat(positionDigitsMax - 2) + "01";
  server.learn("B", memberOf("B", { position }));
  server.hear(insertOf("D"));
  assertStringIncludes(refusalOf(server), "no free position");
  assertEquals(server.circle, "A B");
});

Deno.test("a server that is alone stops at once when it leaves", () => {
  const server = inRing();
  server.step({ type: "leave" });
  assertEquals(server.effectsOf("stop").map(({ reason }) => reason), ["left"]);
  assertEquals(server.own?.status, "left");
});

Deno.test("a server that leaves saves its status, sends an UPDATE, and stops when that is acknowledged", () => {
  const server = inRing("B", "C");
  server.answering.clear();
  server.step({ type: "leave" });
  assertEquals(server.effects[0]?.type, "save");
  assertEquals(server.effectsOf("stop"), []);
  for (const { to, hop, members } of server.sent("UPDATE")) {
    assertEquals(members.find(({ id }) => id === idOf("A"))?.status, "left");
    const name = nameOf(to);
    assert(name !== undefined);
    server.hear({ type: "ACK", ...envelope(name), hop });
  }
  assertEquals(server.receivers("UPDATE"), "B C");
  assertEquals(server.effectsOf("stop").map(({ reason }) => reason), ["left"]);
});

Deno.test("a server that leaves sends its status to two members, as one may just have died", () => {
  const server = inRing("B", "C", "D");
  server.step({ type: "leave" });
  assertEquals(server.receivers("UPDATE"), "B C");
});

Deno.test("a server that leaves stops after 2 s at the latest", () => {
  const server = inRing("B", "C", "D", "E", "F");
  server.answering.clear();
  server.step({ type: "leave" });
  server.advance(leaveTimeoutMs - 1);
  assertEquals(server.effectsOf("stop"), []);
  server.advance(1);
  assertEquals(server.effectsOf("stop").map(({ reason }) => reason), ["left"]);
});

Deno.test("a second request to leave is ignored", () => {
  const server = inRing("B");
  server.step({ type: "leave" });
  server.step({ type: "leave" });
  server.advance(leaveTimeoutMs);
  assertEquals(server.effectsOf("stop").length, 1);
});

Deno.test("a server that is leaving ignores INSERTs", () => {
  const server = inRing("B");
  server.answering.clear();
  server.step({ type: "leave" });
  server.forget().hear(insertOf("D"));
  assertEquals(server.sent("INSERTED"), []);
});

Deno.test("a newcomer that cannot be reached is refused; the error names the port to open", () => {
  const server = inRing("B");
  server.firewalled.add("D");
  for (let ms = 0; ms < reachTimeoutMs; ms += insertRetryMs) {
    server.hear(insertOf("D"));
    server.advance(insertRetryMs);
  }
  assertEquals([server.sent("REFUSE"), server.member("D")], [[], undefined]);
  server.hear(insertOf("D"));
  assertEquals(last(server.sent("REFUSE")).status, 403);
  assertEquals(last(server.sent("REFUSE")).args, { why: "firewall", port: 4043 });
  assertEquals(server.member("D"), undefined);
  server.firewalled.clear();
  server.hear(insertOf("D"));
  assertEquals(server.member("D")?.status, "joining");
});

Deno.test("a server forgets newcomers that do not repeat their INSERT", () => {
  const server = inRing("B");
  const insertOfNumber = (number: number) => insertOf("D", { from: idOfNumber(number) });
  for (let number = 1; number <= 2 * newcomersMax; number++) server.hear(insertOfNumber(number));
  assertEquals(server.sent("CHECK").length, newcomersMax);
  server.advance(insertTimeoutMs);
  server.forget().hear(insertOfNumber(3 * newcomersMax));
  assertEquals(server.sent("CHECK").length, 1);
});

Deno.test("a newcomer on another machine is refused if a member has a loopback address", () => {
  const [local, here, there] = ["127.0.1.1:4043", "10.0.0.1:4044", "10.0.0.2:4043"];
  const cases: readonly [own: string, newcomer: string, isRefused: boolean][] = [
    [local, "127.0.0.1:4044", false],
    [local, there, false],
    [here, "10.0.0.1:4045", false],
    [here, there, true],
  ];
  for (const [address, newcomer, isRefused] of cases) {
    const server = inRingWith({ address });
    server.learn("B", memberOf("B", { address: "127.0.0.1:4099" }));
    server.hear(insertOf("D", { address: newcomer }));
    assertEquals(server.sent("REFUSE").length, isRefused ? 1 : 0, `${newcomer} after ${address}`);
    if (isRefused) {
      assertMatch(refusalOf(server), /only its own machine can reach 127\.0\.0\.1:4099/);
    }
  }
});

Deno.test("if newcomers wait for each other, the one with the lowest id starts the ring", () => {
  const server = newcomer();
  server.hear(insertOf("B"));
  assertEquals(server.sent("INSERT").length, 1);
  // B wants to join A, so it has passed the INSERT of A on to A.
  server.hear(insertOf("A", { passes: 1 }));
  assertEquals([server.circle, server.own?.status], ["A", "alive"]);
  server.hear(insertOf("B"));
  assertEquals(server.circle, "A B");

  const other = new Server({ id: idOf("B"), previous }).start().forget();
  other.hear(insertOf("A"));
  assertEquals(other.sent("INSERT"), [insertOf("A", { passes: 1 })]);
  other.forget().hear(insertOf("A", { passes: passesMax }));
  assertEquals(other.sent("INSERT"), []);
});

Deno.test("a member ignores an INSERT that a newcomer has passed on", () => {
  const server = inRing("B");
  server.hear(insertOf("D", { passes: 1 }));
  assertEquals([server.effectsOf("send"), server.member("D")], [[], undefined]);
});
