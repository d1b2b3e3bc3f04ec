import { assert, assertEquals, assertThrows } from "@std/assert";
import { InvariantError } from "../../lib/ring/assert.ts";
import { memberStatuses } from "../../lib/ring/membership/member.ts";
import fc from "../support/property.ts";
import { envelope, inRing, type Server } from "./harness.ts";
import { messages } from "./messages.ts";
import { addressOf, circleOf, idOf, memberOf, type Name, nameOf, names, putOf, recordOf, stampAt } from "./sample.ts";

Deno.test("the effect `circle` has the live members, and occurs only when they change", () => {
  const server = inRing("C");
  server.learn("C", memberOf("B"));
  const [shown] = server.effectsOf("circle");
  assertEquals(shown?.members.map(({ id }) => nameOf(id)), ["A", "B", "C"]);
  server.forget().learn("C", memberOf("B", { status: "suspect" }));
  server.learn("C", memberOf("D", { status: "dead" }));
  assertEquals(server.effectsOf("circle"), []);
  server.learn("C", memberOf("B", { incarnation: 2, address: addressOf("F") }));
  assertEquals(server.effectsOf("circle").length, 1);
});

Deno.test("a hop to a member is sent to the next one in the same step in which the member is declared dead", () => {
  const server = inRing("B", "C");
  server.answering.delete("B");
  server.ask(putOf("a", "text"));
  server.learn("C", memberOf("B", { status: "dead" }));
  assertEquals(server.receivers("FORWARD"), "B C");
});

Deno.test("members has all members, including dead ones; circle has the live ones", () => {
  const server = inRing("B", "C");
  server.learn("C", memberOf("B", { status: "dead" }));
  assertEquals(server.node.members.map(({ id }) => nameOf(id)), ["A", "B", "C"]);
  assertEquals(server.node.circle.map(({ id }) => nameOf(id)), ["A", "C"]);
});

Deno.test("an early or additional `wake` changes nothing", () => {
  const server = inRing("B", "C");
  const request = server.ask(putOf("a", "text"));
  server.forget();
  for (let n = 0; n < 20; n++) server.step({ type: "wake" });
  assertEquals(server.effects.every(({ type }) => type === "wake"), true);
  assertEquals(server.answerTo(request), undefined);
});

Deno.test("the time of a `wake` effect is always in the future", () => {
  const server = inRing("B", "C");
  server.answering.clear();
  server.ask(putOf("a", "text"));
  for (let n = 0; n < 200; n++) {
    server.forget().advance(100);
    const before = server.now.monotonic - 100;
    for (const { at } of server.effectsOf("wake")) assert(at > before);
  }
});

Deno.test("an answer to an unknown effect throws", () => {
  const server = inRing();
  assertThrows(() => server.step({ type: "looked", token: 999 }), InvariantError, "no effect 999");
});

type Act = (server: Server) => void;

/** Anything that may happen to a server. */
function arbitraryAct(): fc.Arbitrary<Act> {
  const name = fc.constantFrom(...names);
  const other = fc.constantFrom<Name>("B", "C", "D", "E", "F");
  const member = fc.record({ incarnation: fc.integer({ min: 1, max: 4 }), status: fc.constantFrom(...memberStatuses) });
  const text = fc.constantFrom("x", "y");
  const item = fc.constantFrom("a", "b");
  return fc.oneof(
    fc.tuple(other, name, member).map(([from, who, changes]): Act => (server) =>
      server.learn(from, memberOf(who, changes))
    ),
    fc.tuple(other, fc.nat(11)).map(([from, at]): Act => (server) => {
      const message = messages(from, "A")[at];
      if (message !== undefined) server.hear(message);
    }),
    fc.constantFrom<Act>(
      (server) => server.collect(),
      (server) => server.pause(4000),
      (server) => server.disk.full = !server.disk.full,
    ),
    fc.tuple(item, fc.constantFrom("record" as const, "body" as const)).map(([item, part]): Act => (server) => {
      server.disk.lose(item, part);
      server.damaged(item);
    }),
    fc.tuple(other, fc.nat(9), fc.boolean()).map(([from, at, isSurvey]): Act => (server) => {
      const upTo = stampAt(at, from);
      const errand = isSurvey
        ? { type: "SURVEY", upTo, surveys: [] } as const
        : { type: "COLLECT", upTo, list: server.list } as const;
      const circle = circleOf(from, { sequence: 100 + at });
      server.hear({ type: "FORWARD", ...envelope(from), hop: at, circle, errand });
    }),
    fc.tuple(item, text).map(([item, text]): Act => (server) => {
      server.ask(putOf(item, text));
    }),
    item.map((item): Act => (server) => {
      server.ask({ type: "GET", item });
    }),
    item.map((item): Act => (server) => {
      server.ask({ type: "DELETE", item });
    }),
    fc.tuple(other, fc.constantFrom("refused" as const, "closed" as const)).map(([who, reason]): Act => (server) =>
      server.unreachable(who, reason)
    ),
    fc.integer({ min: 0, max: 3000 }).map((ms): Act => (server) => server.advance(ms)),
    other.map((who): Act => (server) => {
      if (!server.answering.delete(who)) server.answering.add(who);
    }),
    fc.tuple(other, item, text, fc.nat(9)).map(([from, item, text, at]): Act => (server) => {
      const record = recordOf(item, text, { stamp: stampAt(at, from) });
      const errand = { type: "WRITE", records: [record], holder: idOf(from), list: "" } as const;
      const circle = circleOf(from, { sequence: at });
      server.hear({ type: "FORWARD", ...envelope(from), hop: at, circle, errand });
    }),
  );
}

Deno.test("the same inputs at the same times give the same effects", () => {
  fc.assert(fc.property(fc.array(arbitraryAct(), { maxLength: 30 }), (acts) => {
    const [one, other] = [inRing("B", "C"), inRing("B", "C")];
    for (const act of acts) {
      act(one);
      act(other);
    }
    assertEquals(one.effects, other.effects);
  }));
});

Deno.test("the effects of a step never change later", () => {
  fc.assert(fc.property(fc.array(arbitraryAct(), { maxLength: 30 }), (acts) => {
    const server = inRing("B", "C");
    const texts: string[] = [];
    for (const act of acts) {
      act(server);
      for (const effect of server.effects.slice(texts.length)) texts.push(JSON.stringify(effect));
    }
    assertEquals(server.effects.map((effect) => JSON.stringify(effect)), texts);
  }));
});

Deno.test("every request is answered at most once, and in time, with random inputs", () => {
  fc.assert(fc.property(fc.array(arbitraryAct(), { maxLength: 20 }), (acts) => {
    const server = inRing("B", "C");
    for (const act of acts) act(server);
    const request = server.ask(putOf("last", "text"));
    for (let seconds = 0; seconds < 11; seconds++) {
      for (const fetch of server.jobs("fetch")) server.fetched(fetch, false);
      server.advance(1000);
    }
    assert(server.answerTo(request) !== undefined);
  }));
});
