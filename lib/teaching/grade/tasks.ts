/** The ten tasks: their texts for students, their checks, and the random plans of their runs. */
import { Random } from "../../simulator/random.ts";
import {
  type Check,
  checkAgree,
  checkCircle,
  checkKept,
  checkOrder,
  checkQuiet,
  checkReads,
  idleMessagesMax,
} from "./checks.ts";
import { type Ask, type Plan, serverNames, type Start, type Step } from "./plan.ts";
import type { Request } from "./protocol.ts";

export interface Task {
  /** From 1. */
  readonly number: number;
  readonly title: string;
  /** The events of a run, and the rules for the servers. */
  readonly goal: string;
  /** An idea for a student who is stuck. */
  readonly hint: string;
  readonly checks: readonly Check[];
  readonly calmMs: number;
  readonly finalRequests: Plan["finalRequests"];
  /** Draws the steps of a run. `size` is from 1 to {@linkcode sizeMax}. */
  draw(random: Random, size: number): readonly Step[];
}

/** The time in which a server has to join, in milliseconds. Shrinking keeps pauses of this length. */
export const pauseMs = 1_000;

const sizeMax = 10;
const fileNames = ["cat.txt", "dog.txt", "fox.txt"] as const;
const colours = ["red", "green", "blue"] as const;

/** All tasks, in the order in which students solve them. */
export const tasks: readonly Task[] = [
  {
    number: 1,
    title: "Pass a message on",
    goal: "A starts, then B. A client PUTs a file at B. One second after B has confirmed it, " +
      "both servers return the file.",
    hint: "B knows A from the field `previous` of its START. Let B send A a message of your own, " +
      "such as COPY, with the name and the text of the file.",
    checks: [checkReads],
    calmMs: 1_000,
    finalRequests: ["GET"],
    draw(random) {
      const request = drawPut(random, { name: pick(random, fileNames), number: 1 });
      const at = 2 * pauseMs;
      return [...drawRing(random, 2), { kind: "ask", at, client: "client1", server: "B", request }];
    },
  },
  {
    number: 2,
    title: "Join a circle after another server",
    goal: "Up to seven servers start, one each second. Each takes the place right after its " +
      "`previous` server. Two seconds later, each server answers NEXT with the server after it.",
    hint: "The newcomer sends a message, such as INSERT, to its previous server. That server " +
      "makes the newcomer its next server, and tells it which server was next before.",
    checks: [checkCircle, checkOrder],
    calmMs: 2_000,
    finalRequests: ["NEXT"],
    draw: (random, size) => drawRing(random, 2 + (size - 1) % 6),
  },
  {
    number: 3,
    title: "Join at the same moment",
    goal: "Several servers start at almost the same moment, and a previous server may not have " +
      "joined yet. Three seconds later, NEXT leads round all servers, in any order.",
    hint: "A server that has not joined yet does not know its next server. It can keep the " +
      "messages that come too early in a list, and handle them when it has joined.",
    checks: [checkCircle],
    calmMs: 3_000,
    finalRequests: ["NEXT"],
    draw(random, size) {
      // In every second run, several newcomers ask B before it has joined.
      const isCrowded = size % 2 === 0;
      const gapMs = isCrowded ? 0 : pick(random, [0, 10, 30, 100]);
      return drawRing(random, 3 + (size - 1) % 5).map((start, index) => ({
        ...start,
        ...(index > 0 && { at: pauseMs + (index - 1) * gapMs }),
        ...(index > 1 && isCrowded && { previous: "B" }),
      }));
    },
  },
  {
    number: 4,
    title: "Carry each file to all servers",
    goal: "A client PUTs up to three different files, each at any server of a circle. One second " +
      "after the last one is confirmed, all servers return all files.",
    hint: "Each server stores the file, and passes it on to its next server.",
    checks: [checkReads],
    calmMs: 1_000,
    finalRequests: ["GET"],
    draw(random, size) {
      const ring = drawRing(random, serverCount(size));
      const puts = fileNames.slice(0, Math.ceil(size / 4)).map((name, index): Ask => ({
        kind: "ask",
        at: formedAt(ring),
        client: "client1",
        server: pick(random, ring).server,
        request: drawPut(random, { name, number: index + 1 }),
      }));
      return [...ring, ...puts];
    },
  },
  {
    number: 5,
    title: "Let every message come to an end",
    goal: "A client writes and reads files, also at a server that is alone. Five seconds later, " +
      `no server sends more than ${idleMessagesMax} messages a second to other servers.`,
    hint: "A circle has no end. Write into each message where it began, and stop it there.",
    checks: [checkQuiet],
    calmMs: 5_000,
    finalRequests: ["GET"],
    draw(random, size) {
      const ring = drawRing(random, 1 + size % 5);
      return [...ring, ...drawAsks(random, { ring, count: size, withinMs: 500 })];
    },
  },
  {
    number: 6,
    title: "Confirm only what all servers have",
    goal: "A client writes and reads at different servers, without a pause. As soon as a PUT is " +
      "confirmed, every server returns that text, or a newer one.",
    hint: "You may answer a client later. When does the first server know that all others have " + "the file?",
    checks: [checkReads],
    calmMs: 1_000,
    finalRequests: ["GET"],
    draw(random, size) {
      const ring = drawRing(random, serverCount(size));
      if (size === sizeMax) return [...ring, ...drawRewrites(random, ring)];
      return [...ring, ...drawAsks(random, { ring, count: 2 + size, withinMs: 50 * size })];
    },
  },
  {
    number: 7,
    title: "Give a newcomer all files",
    goal: "A server joins while a client writes, and gets a GET at once. The rule of task 6 " +
      "applies to the newcomer, too. Two seconds later, NEXT leads round all servers.",
    hint: "The previous server can send its files when it lets the newcomer in. Until they " +
      "arrive, the newcomer cannot know the answer to a GET, so the client has to wait.",
    checks: [checkReads, checkCircle],
    calmMs: 2_000,
    finalRequests: ["NEXT", "GET"],
    draw(random, size) {
      const starts = drawRing(random, 2 + size % 4);
      const ring = starts.slice(0, -1);
      const asks = drawAsks(random, { ring, count: 1 + size, withinMs: 1_000 });
      const at = drawTimeNear(random, asks);
      const request = { type: "GET", name: fileNames[0] } as const;
      const newcomer = starts.slice(-1).flatMap((
        start,
      ): Step[] => [{ ...start, at }, { kind: "ask", at: at + 1, client: "client2", server: start.server, request }]);
      return [...ring, ...asks, ...newcomer];
    },
  },
  {
    number: 8,
    title: "Find a dead server, and close the circle",
    goal: "One server dies while a client writes and reads. The others still answer, by the rule " +
      "of task 6. Five seconds later, NEXT leads round the live servers, and they are as quiet " +
      "as in task 5.",
    hint: "Nobody announces a death. Use a timer to ask other servers regularly whether they are " +
      "alive. A file that was on its way to the dead server has to be sent again. From here on, " +
      "it is easiest if every server knows all servers and their order, even if that means " +
      "rewriting your join.",
    checks: [checkReads, checkCircle, checkQuiet],
    calmMs: 5_000,
    finalRequests: ["NEXT", "GET"],
    draw(random, size) {
      const ring = drawRing(random, serverCount(size));
      const asks = drawAsks(random, { ring, count: size, withinMs: 2_000 });
      const at = drawTimeNear(random, asks);
      return [...ring, ...asks, { kind: "kill", at, server: pick(random, ring).server }];
    },
  },
  {
    number: 9,
    title: "Agree when clients write at the same moment",
    goal: "Three clients write and read the same files at once. The rule of task 6 applies; of " +
      "two PUTs that overlap in time, either may win. Three seconds later, all servers have the " +
      "same files.",
    hint: "Two writes reach the servers in different orders, and there is no clock. Give each " +
      "write a version that all servers compare in the same way, and that is never a tie.",
    checks: [checkReads, checkAgree],
    calmMs: 3_000,
    finalRequests: ["GET"],
    draw(random, size) {
      const ring = drawRing(random, serverCount(size));
      const asks = drawAsks(random, { ring, count: 1 + size, withinMs: 100, clients: 3 });
      // Only the last writes decide whether the servers agree. So most runs end with two that overlap.
      const at = formedAt(ring) + pick(random, [0, 2 * pauseMs, 2 * pauseMs]);
      const rivals = random.shuffle(ring).slice(0, 2).map(({ server }, index): Ask => ({
        kind: "ask",
        at: at + random.integer(20),
        client: `client${index + 1}`,
        server,
        request: drawPut(random, { name: fileNames[0], number: asks.length + index + 1 }),
      }));
      return [...ring, ...asks, ...rivals];
    },
  },
  {
    number: 10,
    title: "Survive a cut network",
    goal: "The network is cut in two for ten seconds. Both sides still answer clients, and may " +
      "return old texts. Ten seconds after the cut has ended, all servers have the same files, " +
      "no confirmed file is missing, NEXT leads round all servers, and they are as quiet as in " +
      "task 5.",
    hint: "To each side, the other side looks dead. Keep a list of all servers, and ask the dead " +
      "ones now and then. If one answers, take it back, and exchange files with it.",
    checks: [checkAgree, checkKept, checkCircle, checkQuiet],
    calmMs: 10_000,
    finalRequests: ["NEXT", "GET"],
    draw(random, size) {
      const ring = drawRing(random, serverCount(size));
      const servers = random.shuffle(ring).slice(random.between(1, ring.length - 1)).map(({ server }) => server).sort();
      return [
        ...ring,
        { kind: "cut", at: formedAt(ring), servers, ms: 10_000 },
        ...drawAsks(random, { ring, count: size, withinMs: 8_000, clients: 2 }),
      ];
    },
  },
];

/** Draws the plan of a run, which counts from 1. Small runs come first, as they are easier to understand. */
export function drawPlan(task: Task, { seed, run }: { seed: string; run: number }): Plan {
  const random = new Random(`${seed}/${task.number}/${run}`);
  const steps = task.draw(random, 1 + (run - 1) % sizeMax).toSorted((a, b) => a.at - b.at);
  return { seed: random.seed, steps, calmMs: task.calmMs, finalRequests: task.finalRequests };
}

/** From 2 to 5. */
function serverCount(size: number): number {
  return 2 + (size - 1) % 4;
}

/** Servers that start one after the other, each behind any earlier one. */
function drawRing(random: Random, count: number): readonly Start[] {
  return serverNames.slice(0, count).map((server, index) => ({
    kind: "start",
    at: index * pauseMs,
    server,
    ...(index > 0 && { previous: pick(random, serverNames.slice(0, index)) }),
  }));
}

/** The time at which the last server has joined. */
function formedAt(ring: readonly Start[]): number {
  return ring.length * pauseMs;
}

/** Requests to any servers of a ring that has formed. The first is a PUT. */
function drawAsks(
  random: Random,
  { ring, count, withinMs, clients = 1 }: { ring: readonly Start[]; count: number; withinMs: number; clients?: number },
): readonly Ask[] {
  const names = fileNames.slice(0, random.between(1, Math.ceil(count / 4)));
  const times = Array.from({ length: count }, () => formedAt(ring) + random.integer(withinMs));
  return times.sort((a, b) => a - b).map((at, index) => {
    const name = pick(random, names);
    const isPut = index === 0 || random.chance(0.5);
    return {
      kind: "ask",
      at,
      client: `client${random.between(1, clients)}`,
      server: pick(random, ring).server,
      request: isPut ? drawPut(random, { name, number: index + 1 }) : { type: "GET", name },
    };
  });
}

/**
 * Writes one file so often that a counter gets two digits: as texts, "10" comes before "9". Reads it after each write.
 */
function drawRewrites(random: Random, ring: readonly Start[]): readonly Ask[] {
  const [name] = fileNames;
  const ask = (request: Request): Ask => ({
    kind: "ask",
    at: formedAt(ring),
    client: "client1",
    server: pick(random, ring).server,
    request,
  });
  return Array.from({ length: 12 }, (_, index) => drawPut(random, { name, number: index + 1 })).flatMap((
    put,
  ) => [ask(put), ask({ type: "GET", name })]);
}

/** A time soon after one of these requests, when its messages may still be on their way. */
function drawTimeNear(random: Random, asks: readonly Ask[]): number {
  return pick(random, asks).at + random.integer(pick(random, [100, 100, 1_000]));
}

/** The number makes each text of a run unique, so that a GET shows which PUT it has seen. */
function drawPut(random: Random, { name, number }: { name: string; number: number }): Request {
  return { type: "PUT", name, text: `${pick(random, colours)} ${number}` };
}

function pick<Item>(random: Random, items: readonly Item[]): Item {
  const item = random.pick(items);
  if (item === undefined) throw new Error("There is nothing to pick.");
  return item;
}
