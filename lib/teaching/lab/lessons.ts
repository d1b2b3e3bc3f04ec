/** Our lessons: short experiments about distributed systems. The right answer to each question is read from the run. */
import { type Action, action } from "./action.ts";
import { type Experiment, freshRing, type Moment, type TimedAction } from "./experiment.ts";
import { calmly, type Choice, item, type Lesson, slowly } from "./lesson.ts";
import {
  actionsOf,
  answersTo,
  haveSameFiles,
  isHeldGone,
  isSuccess,
  isWhole,
  noticeMsOf,
  type TimedAnswer,
  up,
} from "./observations.ts";
import type { Run } from "./run.ts";
import { ringsOf } from "./view.ts";

/** All lessons, in order: each builds on those before it. */
export const lessons: readonly Lesson[] = [
  {
    title: "A file goes round",
    text: "Four servers form a circle. There is no leader. You can give a file to any server; it " +
      "passes the file to the next one, and so on.",
    question: "You put a file at one server. How many copies will be confirmed?",
    choices: [
      { text: "One, and the others follow later", holds: (run) => firstWrite(run)?.copies === 1 },
      { text: "Two or three, to be safe", holds: (run) => hasFewerCopies(firstWrite(run)) },
      { text: "All four", holds: (run) => hasAllCopies(firstWrite(run)) },
    ],
    task: "Put the file at a server, and wait for the answer. Then click another server, and get " + "the file there.",
    controls: ["put", "get"],
    speed: slowly,
    ...begin(freshRing()),
    isDone: (run) => {
      const write = firstWrite(run);
      return write !== undefined &&
        answersTo(run, "GET").some((read) => isSuccess(read) && read.server !== write.server);
    },
    insight: "The server answered you only after every other server had reported that the file is on its " +
      "disk. So a confirmed write is safe, and you can read it anywhere.",
  },
  {
    title: "The circle closes",
    text: "Every second each server asks the next one whether it is alive. This message is called CHECK.",
    question: "You kill the process of a server. When will the others consider it dead?",
    choices: noticeChoices((run) => lastKillOf(run, "B")),
    task: "A checks B now. Kill servers until A checks D.",
    controls: ["kill", "time"],
    speed: calmly,
    ...begin(freshRing()),
    isDone: (run) => {
      const [first] = run.world.servers;
      return first !== undefined && run.successorOf(first)?.name === "D";
    },
    insight: "Only the processes died. Their machines still run and refuse connections at once, so the " +
      "others need not wait for a timeout. The circle closes, and the places of the dead are kept.",
  },
  {
    title: "A connection is not an answer",
    text: "A process can hang. Its machine still accepts connections and data, but the process reads " + "nothing.",
    question: "You freeze a server. When will the others consider it dead?",
    choices: noticeChoices(lastingFreeze),
    task: "Freeze a server, and put a file at another one. Wait until the frozen server is " +
      "considered dead, and the write is confirmed. The button +5 s helps.",
    controls: ["freeze", "put", "time"],
    speed: calmly,
    ...begin(freshRing()),
    isDone: (run) => {
      const freeze = lastingFreeze(run);
      return freeze !== undefined && answersTo(run, "PUT", freeze.at).some(isSuccess);
    },
    insight: "This took longer than after a kill, because a silent server may be dead or just slow. Before " +
      "the servers gave up, they asked each other to try. Only an answer proves that a server lives.",
  },
  {
    title: "A write while a server dies",
    text: "A write takes a moment to reach all servers. One of them may die in that moment.",
    question: "A server dies before the file reaches it. What happens to the write?",
    choices: writeChoices(interruptedWrite),
    task: "Put a file, and kill another server before the file reaches it. Pause, or go step by " + "step.",
    controls: ["put", "kill", "time"],
    speed: slowly,
    ...begin(freshRing()),
    isDone: (run) => interruptedWrite(run) !== undefined,
    insight: "The file went past the dead server. The answer counts only servers that have reported the " +
      "file on their disks. One of them may have died since.",
  },
  {
    title: "A split network",
    text: "A network can break in the middle. Then no server can tell whether the others are dead or " +
      "only unreachable.",
    question: "Two servers cannot reach the other two. What happens to a write on one side?",
    choices: writeChoices((run) => writeAfter(run, "part")),
    task: "Cut the network in two, put a file, and wait until there are two rings. The button " + "+5 s helps.",
    controls: ["part", "put", "time"],
    speed: calmly,
    ...begin(freshRing()),
    isDone: (run) => ringsOf(run).length > 1,
    insight: "Both sides still accept writes: this ring prefers availability to consistency. For the " +
      "opposite, require more than half of all servers as copies of each write. Then at most one " +
      "side accepts writes, and with two against two neither does.",
  },
  {
    title: "Two rings become one",
    text: "This ring was split a while ago, and each half considers the other dead. Since then, " +
      `A has confirmed a write of ${item}.`,
    question: `The network is still split. You ask C for ${item}. What will C answer?`,
    choices: [
      { text: "The file, as it is confirmed", holds: (run) => readsAtC(run)[0]?.status === 200 },
      { text: "“There is no such file”", holds: (run) => readsAtC(run)[0]?.status === 404 },
      { text: "“I cannot tell now”", holds: (run) => (readsAtC(run)[0]?.status ?? 0) >= 500 },
    ],
    task: `Get ${item} at C, and wait for the answer. Then end all faults, and get it at C again ` +
      "when all four are on one circle. The button +5 s helps.",
    controls: ["get", "mend", "time"],
    speed: calmly,
    ...begin(freshRing(), [[500, action("part", "AB")], [9000, action("put", "A", item)]], 14_000),
    isDone: (run) => {
      const [first, ...later] = readsAtC(run);
      return first !== undefined && first.at < mendedAt(run) && later.some(isSuccess) && isWhole(run);
    },
    insight: "C asked every server that it could reach, and answered with what they knew: a stale read. " +
      "Each server keeps trying those that it considers dead. When one of them answers, they merge " +
      "their lists, and fetch what they have missed.",
  },
  {
    title: "Both sides write the same file",
    text: "While a ring is split, both sides can write the same file, and both writes are " +
      "confirmed. The letter and the colour of a file say which server wrote it.",
    question: "Which version will the servers have when the split has ended?",
    choices: [
      { text: "The one that was written first", holds: (run) => isCurrent(run, writesInOrder(run)[0]) },
      { text: "Each side keeps its own" },
      { text: "The one that was written last", holds: (run) => isCurrent(run, writesInOrder(run).at(-1)) },
      { text: "Neither, until somebody decides" },
    ],
    task: `Put ${item} on both sides, and wait for the answers. Then end all faults.`,
    controls: ["put", "mend", "time"],
    speed: calmly,
    ...begin(freshRing(), [[500, action("part", "AB")]], 12_000),
    isDone: (run) => {
      const sides = answersTo(run, "PUT").filter((write) =>
        isSuccess(write) && write.item === item && write.at < mendedAt(run)
      ).map(({ server }) => "AB".includes(server));
      return new Set(sides).size === 2 && isWhole(run) && haveSameFiles(run);
    },
    insight: "Each write has a timestamp. The later one wins on every server, in whatever order they " +
      "arrive, so all agree without a vote. The other write is replaced, although it was " +
      "confirmed. Its servers keep it as an older version, which “ring versions” lists.",
  },
  {
    title: "A server misses a deletion",
    text: `All four servers have ${item}. A server that is away while the file is deleted still has it ` +
      "when it returns.",
    question: "What happens to the file when that server returns?",
    choices: [
      { text: "That server deletes it, too", holds: (run) => holders(run) === 0 },
      { text: "It stays on that server only", holds: (run) => holders(run) === 1 },
      { text: "It comes back on all servers", holds: (run) => holders(run) === up(run).length },
    ],
    task: `Kill a server, and delete ${item} at another one. Wait for the answer, then start the ` + "first one again.",
    controls: ["kill", "delete", "time"],
    speed: calmly,
    ...begin(freshRing(), [[500, action("put", "A", item)]], 2_500),
    isDone: (run) => {
      const deletion = answersTo(run, "DELETE").findLast(isSuccess);
      const isLastChange = deletion !== undefined && answersTo(run, "PUT", deletion.at).length === 0;
      return isLastChange && hasFewerCopies(deletion) && isWhole(run) && haveSameFiles(run);
    },
    insight: "A deletion is a write, too. It leaves a tombstone, which has a later timestamp than the old " +
      "file and wins. Click a server: its disk still lists the file as deleted.",
  },
  {
    title: "The server with the only copy",
    text: "B cannot reach the others and forms a ring of its own.",
    question: "B confirms a write, and is killed. Where is the file when all faults have ended?",
    choices: [
      { text: "Nowhere, as it died with B", holds: (run) => holders(run) === 0 },
      { text: "Only on B, as the majority rejects it", holds: (run) => holders(run) === 1 },
      { text: "On all three servers", holds: (run) => holders(run) === up(run).length },
    ],
    task: `Put ${item} at B, wait for the answer, and kill B. No running server has the file ` +
      "now. Then end all faults.",
    controls: ["put", "kill", "mend", "time"],
    speed: calmly,
    ...begin(freshRing(3), [[500, action("part", "B")]], 12_000),
    isDone: (run) => {
      const killedAt = lastKillOf(run, "B")?.at ?? 0;
      const isOnlyCopy = ({ server, copies, at }: TimedAnswer) => server === "B" && copies === 1 && at < killedAt;
      return answersTo(run, "PUT").some(isOnlyCopy) && isWhole(run) && haveSameFiles(run);
    },
    insight: "B confirmed the write with one copy. A file on disk survives the death of its server: " +
      "once B is back and the others can reach it, they all fetch the file.",
  },
  {
    title: "A link that fails in one direction",
    text: "Sometimes only one connection between two servers fails, and only in one direction.",
    question: "A server cannot send to the next one. All other links work. What happens to a write?",
    choices: writeChoices((run) => writeAfter(run, "cut")),
    task: "Click a server. Below the picture, under “It can send to”, click the next server on the " +
      "circle to cut that link. Go 5 s ahead, put a file, and wait for the answer.",
    controls: ["links", "put", "time"],
    speed: calmly,
    ...begin(freshRing()),
    isDone: (run) => {
      const { servers, network } = run.world;
      const ways = servers.flatMap((from) =>
        servers.filter((to) => network.isCutFrom(from.address, to.address)).map((to) => ({ from, to }))
      );
      const [way] = ways;
      return way !== undefined && ways.length === 1 && run.successorOf(way.from) === way.to &&
        ringsOf(run).length === 1 && up(run).length === servers.length;
    },
    insight: "The server that got no answer asked a third one to try, which reached it. So the server was " +
      "not declared dead, and the file took a detour.",
  },
];

function begin(ring: Experiment, actions: readonly (readonly [number, Action])[] = [], at = 0): Moment {
  return { experiment: { ...ring, actions: actions.map(([at, action]) => ({ at, action })) }, at };
}

/** The answers to the question how soon a fault is noticed. */
function noticeChoices(faultIn: (run: Run) => TimedAction | undefined): readonly Choice[] {
  const isWithin = (ms: number) => (run: Run) => {
    const fault = faultIn(run);
    const noticeMs = fault && noticeMsOf(run, fault);
    return noticeMs !== undefined && noticeMs <= ms;
  };
  return [
    { text: "Within 2 seconds", holds: isWithin(2000) },
    { text: "After 2 to 10 seconds", holds: isWithin(10_000) },
    { text: "Later than that", holds: isWithin(Infinity) },
    { text: "Never, unless somebody tells them" },
  ];
}

/** The answers to the question what happens to a write in a ring of four. */
function writeChoices(writeIn: (run: Run) => TimedAnswer | undefined): readonly Choice[] {
  return [
    { text: "It is refused", holds: (run) => (writeIn(run)?.status ?? 0) >= 500 },
    { text: "It waits until the fault has ended" },
    { text: "It is confirmed with fewer copies", holds: (run) => hasFewerCopies(writeIn(run)) },
    { text: "It is confirmed with all four copies", holds: (run) => hasAllCopies(writeIn(run)) },
  ];
}

function hasFewerCopies(write: TimedAnswer | undefined): boolean {
  return write !== undefined && isSuccess(write) && !hasAllCopies(write);
}

function hasAllCopies(write: TimedAnswer | undefined): boolean {
  return (write?.copies ?? 0) >= 4;
}

function firstWrite(run: Run): TimedAnswer | undefined {
  return answersTo(run, "PUT").find(isSuccess);
}

/** The confirmed writes of the file, in the order in which they began. Their answers may come in another order. */
function writesInOrder(run: Run): readonly TimedAnswer[] {
  return answersTo(run, "PUT").filter((write) => isSuccess(write) && write.item === item).sort((a, b) =>
    run.writtenAt(a.stamp ?? "") - run.writtenAt(b.stamp ?? "")
  );
}

/** A write that has not reached a server, because that server was killed between the request and its answer. */
function interruptedWrite(run: Run): TimedAnswer | undefined {
  return answersTo(run, "PUT").find((write) => {
    const put = actionsOf(run, "put").findLast(({ at, action }) => action.server === write.server && at < write.at);
    return put !== undefined && run.world.servers.some(({ name, disk }) => {
      const killedAt = lastKillOf(run, name)?.at ?? -1;
      return killedAt >= put.at && killedAt < write.at && disk.look(write.item)?.stamp !== write.stamp;
    });
  });
}

/** The answer to the first write that began after the last action of a type. */
function writeAfter(run: Run, type: Action["type"]): TimedAnswer | undefined {
  const moment = actionsOf(run, type).at(-1)?.at ?? Infinity;
  const put = actionsOf(run, "put").find(({ at }) => at > moment);
  return put && answersTo(run, "PUT", put.at).at(-1);
}

function lastKillOf(run: Run, server: string): TimedAction | undefined {
  return actionsOf(run, "kill").findLast(({ action }) => action.server === server);
}

/** The freeze of a server that is still frozen, and that the others consider dead. */
function lastingFreeze(run: Run): TimedAction | undefined {
  const frozen = run.world.servers.find((server) => server.process?.state === "paused" && isHeldGone(run, server));
  return actionsOf(run, "stop").findLast(({ action }) => action.server === frozen?.name);
}

function readsAtC(run: Run): readonly TimedAnswer[] {
  return answersTo(run, "GET").filter((read) => read.server === "C" && read.item === item);
}

function mendedAt(run: Run): number {
  return actionsOf(run, "mend").at(-1)?.at ?? 0;
}

/** Whether every running server has the version that this write has made. */
function isCurrent(run: Run, write: TimedAnswer | undefined): boolean {
  return write !== undefined && up(run).every(({ disk }) => disk.look(item)?.stamp === write.stamp);
}

/** How many running servers have the file. */
function holders(run: Run): number {
  return up(run).flatMap(({ disk }) => disk.look(item) ?? []).filter(({ deleted }) => !deleted).length;
}
