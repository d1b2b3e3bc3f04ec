import { assertEquals } from "@std/assert";
import {
  incarnationStepMax,
  introductionMs,
  membersMax,
  stampAheadMsMax,
} from "../../../lib/ring/membership/member.ts";
import type { Command } from "../../../lib/ring/message.ts";
import { envelope, epochMs, inRing, last, type Server } from "../harness.ts";
import { page, tell } from "../repair/repair_harness.ts";
import { forward, write } from "../replication/replication_harness.ts";
import { messages } from "../messages.ts";
import { bodyOf, idOf, idOfNumber, memberOf, type Name, nameOf, recordOf, stampAt } from "../sample.ts";

/** The greatest possible stamp: no clock can make a greater one. */
const lastStamp = `ffffffffffff-ffff-${idOf("F")}`;

/** The stamp that A makes next. */
function nextStamp(server: Server): string {
  server.forget().step({ type: "collect", request: 1 });
  const { errand } = last(server.sent("FORWARD"));
  return errand.type === "SURVEY" ? errand.upTo : "";
}

const find: Command = { type: "FIND", item: "a" };
const lying: readonly { what: string; errand: (server: Server) => Command }[] = [
  {
    what: "a WRITE with the greatest possible stamp",
    errand: (server) => write(server, recordOf("a", "text", { stamp: lastStamp })),
  },
  {
    what: "a FIND that has found a record with the greatest possible stamp",
    errand: () => ({ ...find, found: { record: recordOf("a", "text", { stamp: lastStamp }), holder: idOf("C") } }),
  },
  {
    what: "a FIND that has found another file",
    errand: () => ({ ...find, found: { record: recordOf("b", "text"), holder: idOf("C") } }),
  },
  {
    what: "a SURVEY up to the greatest possible stamp",
    errand: () => ({ type: "SURVEY", upTo: lastStamp, surveys: [] }),
  },
  {
    what: "a COLLECT up to the greatest possible stamp",
    errand: (server) => ({ type: "COLLECT", upTo: lastStamp, list: server.list }),
  },
];

for (const { what, errand } of lying) {
  Deno.test(`${what} is ignored, and not passed on`, () => {
    const server = inRing("B", "C");
    forward(server, errand(server), { body: bodyOf("text") });
    assertEquals(server.effects.filter(({ type }) => type !== "wake"), []);
    assertEquals(server.disk.records.size, 0);
    assertEquals(nextStamp(server) < lastStamp, true);
  });
}

Deno.test("a PAGE with the greatest possible stamp is ignored", () => {
  const server = inRing("B", "C");
  for (let n = 0; n < 2; n++) tell(server, "theirs");
  page(server, "B", { records: [recordOf("a", "text", { stamp: lastStamp })] });
  assertEquals(server.disk.records.size, 0);
  assertEquals(nextStamp(server) < lastStamp, true);
});

Deno.test("an INSERTED with the greatest possible stamp does not change the clock", () => {
  const server = inRing("B", "C");
  server.hear({ type: "INSERTED", ...envelope("B"), stamp: lastStamp, members: [] });
  assertEquals(nextStamp(server) < lastStamp, true);
});

Deno.test("a write whose stamp is ahead by exactly the limit is accepted", () => {
  const server = inRing("B", "C");
  const record = recordOf("a", "text", { stamp: stampAt(epochMs + stampAheadMsMax) });
  forward(server, write(server, record), { body: bodyOf("text") });
  assertEquals(server.disk.records.get("a"), record);
});

Deno.test("a member's record with an incarnation far above the known one is ignored", () => {
  const far = 2 + incarnationStepMax;
  for (const incarnation of [far, Number.MAX_SAFE_INTEGER]) {
    const server = inRing("B", "C");
    server.learn("C", memberOf("A", { incarnation, status: "dead" }));
    server.learn("C", memberOf("B", { incarnation, status: "dead" }), memberOf("D"));
    assertEquals(server.own, memberOf("A"));
    assertEquals(server.member("B"), memberOf("B"));
    // The other records in the list are accepted.
    assertEquals(server.circle, "A B C D");
  }
});

Deno.test("a server raises its own incarnation above the highest that it accepts", () => {
  const server = inRing("B", "C");
  const incarnation = 1 + incarnationStepMax;
  server.learn("C", memberOf("A", { incarnation, status: "suspect" }));
  assertEquals(server.own, memberOf("A", { incarnation: incarnation + 1 }));
});

/** A member refuses a message of A, as A is not in its list. */
function refuse(server: Server, from: Name): void {
  const about = { status: 403, intended: idOf(from), error: "The sender is not in the list" } as const;
  server.hear({ type: "REFUSE", ...envelope(from), ...about });
}

Deno.test("every member that does not know this server gets the list", () => {
  const server = inRing("B", "C");
  for (const name of ["B", "C", "B", "C"] as const) refuse(server, name);
  assertEquals(server.receivers("UPDATE"), "B C");
  const { members } = last(server.sent("UPDATE"));
  assertEquals(members.map(({ id }) => nameOf(id)), ["A", "B", "C"]);
});

Deno.test("a member that does not know this server gets the list at most once in introductionMs", () => {
  const server = inRing("B", "C");
  refuse(server, "B");
  server.advance(introductionMs - 1);
  refuse(server, "B");
  assertEquals(server.receivers("UPDATE"), "B");
  server.advance(1);
  refuse(server, "B");
  assertEquals(server.receivers("UPDATE"), "B B");
});

Deno.test("a member that does not know this server gets the list even if it is gone in that list", () => {
  const server = inRing("B", "C");
  server.learn("B", memberOf("C", { status: "dead" }));
  server.forget();
  refuse(server, "C");
  assertEquals(server.receivers("UPDATE"), "C");
});

Deno.test("an UPDATE from an unknown server is accepted only if it contains the sender's record", () => {
  const server = inRing("B");
  for (const [members, isTaken] of [[[memberOf("D")], false], [[memberOf("C")], true]] as const) {
    server.forget().learn("C", ...members);
    assertEquals(server.sent("REFUSE").length, isTaken ? 0 : 1);
    assertEquals(server.sent("ACK").length, isTaken ? 1 : 0);
  }
  assertEquals(server.circle, "A B C");
});

Deno.test("unknown servers are refused when the list is full", () => {
  const server = inRing("B");
  const others = Array.from({ length: membersMax - 2 }, (_, n) => ({ ...memberOf("D"), id: idOfNumber(n + 1) }));
  server.learn("B", ...others);
  server.forget().learn("C", memberOf("C"));
  assertEquals(server.sent("REFUSE").length, 1);
});

for (const message of messages("F", "A")) {
  if (message.type === "UPDATE" || message.type === "INSERTED") continue;
  Deno.test(`a ${message.type} from an unknown server is refused with 403, and changes nothing`, () => {
    const server = inRing("B");
    server.hear(message);
    assertEquals(server.sent("REFUSE"), [{
      type: "REFUSE",
      from: idOf("A"),
      to: idOf("F"),
      status: 403,
      intended: idOf("A"),
      error: "The sender is not in the list",
    }]);
    assertEquals(server.effects.map(({ type }) => type), ["reply"]);
    assertEquals(server.circle, "A B");
  });
}

for (const message of [...messages("B", "D"), ...messages("F", "D")]) {
  const who = message.from === idOf("B") ? "a member" : "a stranger";
  Deno.test(`a ${message.type} of ${who} to another server is refused with 421`, () => {
    const server = inRing("B");
    server.hear(message);
    assertEquals(server.sent("REFUSE"), [{
      type: "REFUSE",
      from: idOf("A"),
      to: message.from,
      status: 421,
      intended: idOf("D"),
      error: "This is another server",
    }]);
    assertEquals(server.effects.map(({ type }) => type), ["reply"]);
  });
}

Deno.test("a REFUSE is never answered by a REFUSE", () => {
  for (const from of ["B", "F"] as const) {
    for (const to of ["A", "D"] as const) {
      for (const status of [403, 421] as const) {
        const server = inRing("B", "C");
        const intended = idOf("C");
        const about = { status, intended, error: "no" };
        server.hear({ type: "REFUSE", from: idOf(from), to: idOf(to), ...about });
        assertEquals(server.sent("REFUSE"), []);
      }
    }
  }
});

Deno.test("an unknown server can introduce itself with an UPDATE", () => {
  const server = inRing("B");
  server.learn("F", memberOf("F"));
  assertEquals(server.circle, "A B F");
  server.forget().hear({ type: "CHECK", ...envelope("F"), sequence: 1, list: "", files: "", wall: 0 });
  assertEquals(server.sent("REFUSE"), []);
  assertEquals(server.sent("CHECKED").length, 1);
});

Deno.test("an unknown server that refuses a message does not get the list", () => {
  const server = inRing("B");
  const about = { status: 403, intended: idOf("F"), error: "The sender is not in the list" } as const;
  server.hear({ type: "REFUSE", ...envelope("F"), ...about });
  assertEquals(server.effects, []);
});
