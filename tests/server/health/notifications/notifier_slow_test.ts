/** News of a ring: only one server sends each message, and only once. */
import { assertEquals, assertMatch } from "@std/assert";
import { InternalFiles } from "../../../../lib/files/internal_files.ts";
import { internalNames } from "../../../../lib/protocol/internal_files/names.ts";
import type { ListedMember } from "../../../../lib/protocol/requests.ts";
import { configureLog } from "../../../../lib/runtime/log.ts";
import { HealthNotes } from "../../../../lib/server/health/health_notes.ts";
import { Jobs } from "../../../../lib/server/jobs.ts";
import { sendersInTurn } from "../../../../lib/server/health/notifications/alarms.ts";
import { Courier } from "../../../../lib/server/health/notifications/courier.ts";
import { Notifier } from "../../../../lib/server/health/notifications/notifier.ts";
import { healthWith, memberOf } from "../../../status/seen_servers.ts";
import { eventually } from "../../../support/eventually.ts";
import { freePort } from "../../../support/free_port.ts";
import { needs, testWithNet } from "../../../support/permission.ts";
import { FakeBackend } from "../../../web/fake_backend.ts";
import { ServerChild } from "../../child.ts";
import { FakeWebhook } from "../../fake_webhook.ts";
import { ip, Ring } from "../../ring.ts";
import { fakeHealth } from "./fake_health.ts";

const timing = { lookMs: 2, settleMs: 10, pausesMs: [1, 1] };

/** Servers a, b, c and d, which all have the same files. */
class Servers implements AsyncDisposable {
  readonly webhook = new FakeWebhook();
  readonly backend = new FakeBackend();
  readonly #notifiers = new Map<string, Jobs>();
  readonly #started = new Map<string, Notifier>();
  readonly #notes = new Map<string, HealthNotes>();
  members: readonly ListedMember[] = ["a", "b", "c", "d"].map((id) => ({
    id,
    incarnation: 1,
    status: "alive",
    address: `${id}:4043`,
    position: id,
  }));

  /** Starts the notifier of one server. */
  start(
    self: string,
    { hasFlag = true, url = this.webhook.url }: { hasFlag?: boolean; url?: string } = {},
  ): void {
    const sender = { self, address: `${self}:4043`, page: undefined, members: () => this.members };
    const others = () =>
      this.members.filter((one) => one.id !== self && one.status === "alive")
        .flatMap(({ id }) => this.#started.get(id)?.alarmState ?? []);
    const notifier = new Notifier({
      ...sender,
      backend: this.backend,
      notes: this.#notes.getOrInsert(self, new HealthNotes(undefined)),
      health: fakeHealth(
        () => healthWith(Object.fromEntries(this.members.map(({ id, status }) => [id, { status }]))),
        others,
      ),
      courier: hasFlag ? new Courier({ url, ...timing }, sender) : undefined,
    });
    const jobs = new Jobs({ lookMs: hasFlag ? timing.lookMs : undefined });
    jobs.start([notifier]);
    this.#started.set(self, notifier);
    this.#notifiers.set(self, jobs);
  }

  /** Stops the notifier of one server, and starts it again. */
  async restart(self: string, options?: { url: string }): Promise<void> {
    await this.#notifiers.get(self)?.close();
    this.start(self, options);
  }

  /** Changes the status of some servers. Dead servers send nothing. */
  async change(ids: string, status: ListedMember["status"]): Promise<void> {
    this.members = this.members.map((member) => ids.includes(member.id) ? { ...member, status } : member);
    if (status !== "dead") return;
    for (const id of ids) await this.#notifiers.get(id)?.close();
  }

  /** Waits for the next message; returns its sentence and who has sent it. */
  async next(count: number): Promise<readonly [string, string]> {
    await eventually(() => this.webhook.texts.length >= count, { what: `message ${count}` });
    const lines = this.webhook.texts[count - 1]?.split("\n") ?? [];
    return [lines[0] ?? "", lines.at(-1)?.slice(8, 9) ?? ""];
  }

  /** Waits until the notices in the ring contain `part`. */
  async untilStored(part: string): Promise<void> {
    await eventually(() => {
      const texts = ["told", "problems"].map((name) => {
        const record = this.backend.look(`_ring/notices/${name}.json`);
        const body = record && this.backend.openBody(record.sha256);
        const text = new TextDecoder().decode(body?.bytes);
        body?.close();
        return text;
      });
      return texts.join().includes(part);
    }, { what: part });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#notifiers.values()].map((notifier) => notifier.close()));
    await this.webhook[Symbol.asyncDispose]();
  }
}

testWithNet("one server with --notify sends each message, and the next one replaces it", async () => {
  await using servers = new Servers();
  servers.start("a", { hasFlag: false });
  for (const id of ["b", "c"]) {
    servers.start(id);
    await servers.untilStored(`"${id}":"`);
  }
  await servers.change("d", "dead");
  assertEquals((await servers.next(1))[0], "d:4043 does not answer");
  await servers.untilStored("gone d");
  await servers.change("b", "dead");
  assertEquals(await servers.next(2), ["b:4043 does not answer", "c"]);
  await servers.untilStored("gone b");
  await servers.change("d", "alive");
  const [back] = await servers.next(3);
  assertMatch(back, /^d:4043 is back/);
  await servers.untilStored('"key":"gone d"}');
  assertEquals(servers.webhook.requests, 3);
});

testWithNet(
  "a failed message is sent again a few times, and a sent one is not repeated if the ring cannot store a notice",
  async () => {
    await using servers = new Servers();
    servers.webhook.answers.push(500, 302);
    servers.backend.answer = { status: 507, error: "There is no room left" };
    servers.start("a");
    await servers.change("d", "dead");
    assertEquals((await servers.next(1))[1], "a");
    await servers.change("c", "dead");
    assertEquals((await servers.next(2))[0], "c:4043 does not answer");
    await servers.change("c", "alive");
    assertMatch((await servers.next(3))[0], /^c:4043 is back/);
    assertEquals(servers.webhook.requests, 5);
  },
);

testWithNet(
  "an alarm gets its all-clear although the other side of a partition has overwritten the notice",
  async () => {
    await using servers = new Servers();
    servers.start("b");
    await servers.change("a", "dead");
    await servers.untilStored("gone a");
    await servers.change("b", "dead");
    await new InternalFiles(servers.backend).put(internalNames.sentProblems, {
      text: '{"senders":["a","b"],"failed":["a"]}',
    });
    await servers.change("ab", "alive");
    servers.start("b");
    assertEquals(await servers.next(2), ["a:4043 is back", "b"]);
    await servers.untilStored('"key":"gone a"}');
    assertEquals(servers.webhook.requests, 2);
  },
);

testWithNet("a server blames its webhook, unless it gets no answer from anybody", async () => {
  await using refusing = new FakeWebhook();
  refusing.refusesTests = true;
  const silent = `http://127.0.0.1:${freePort("127.0.0.1")}/`;
  const cases = [
    [silent, [], "failing"],
    [silent, ["dead", "alive"], "failing"],
    [refusing.url, ["dead"], "failing"],
    [silent, ["dead", "left"], "working"],
  ] as const;
  for (const [url, others, expected] of cases) {
    const members = () => [memberOf("a"), ...others.map((status, index) => memberOf(`b${index}`, status))];
    const courier = new Courier({ url, pausesMs: [] }, { self: "a", address: "a:4043", page: undefined, members });
    courier.noteTested();
    const outcome = await courier.send("test", new AbortController().signal);
    assertEquals([courier.state.state, outcome], [expected, expected === "working" ? "later" : "failed"], `${others}`);
  }
});

testWithNet("a test message after an outage says so, and a hidden server signs with its name", async () => {
  await using webhook = new FakeWebhook();
  const sender = { self: "a", name: "attic", address: "10.0.0.1.3f9a2c1b.hidden:4043", page: undefined };
  const courier = new Courier({ url: webhook.url, pausesMs: [0] }, { ...sender, members: () => [] });
  for (webhook.refusesTests of [false, true, false]) await courier.send("test", new AbortController().signal);
  assertEquals(webhook.tests.map((text) => text.includes("messages were refused")), [false, true]);
  assertMatch(webhook.tests[0] ?? "", /\nSent by attic \(10\.0\.0\.1:4043\) on/);
});

testWithNet("a problem is sent again until the webhook accepts it", async () => {
  await using servers = new Servers();
  servers.webhook.answers.push(...Array(7).fill(500));
  servers.start("a");
  await servers.change("d", "dead");
  await servers.untilStored("gone d");
  assertEquals([servers.webhook.requests, servers.webhook.texts.length], [8, 1]);
});

testWithNet("the next server sends a problem if the webhook of the first one fails", async () => {
  await using servers = new Servers();
  await using broken = new FakeWebhook();
  broken.answers.push(...Array(1000).fill(503));
  servers.start("a", { url: broken.url });
  await servers.untilStored('"a":"');
  servers.start("b");
  await servers.change("d", "dead");
  assertEquals(await servers.next(1), ["d:4043 does not answer", "b"]);
});

testWithNet("servers that can store nothing send each message once, although one webhook stays dead", async () => {
  await using servers = new Servers();
  await using broken = new FakeWebhook();
  broken.answers.push(...Array(100_000).fill(503));
  for (const id of "abc") {
    servers.start(id, id === "a" ? { url: broken.url } : {});
    await servers.untilStored(`"${id}":"`);
  }
  servers.backend.answer = { status: 507, error: "There is no room left" };
  servers.webhook.answers.push(...Array(12).fill(503));
  for (let count = 1; count <= 10; count++) {
    await servers.change("d", count % 2 === 1 ? "dead" : "alive");
    assertEquals((await servers.next(count))[0], `d:4043 ${count % 2 === 1 ? "does not answer" : "is back"}`);
  }
});

Deno.test("senders take turns by the circle, but catching up and a failed webhook put them back", () => {
  const members = [memberOf("a", "joining"), ...[..."bcde"].map((id) => memberOf(id)), memberOf("f", "dead")];
  const turns = (failed: string) =>
    sendersInTurn(members, { senders: [..."fdcba"], failed: [...failed] }).map(({ id }) => id).join("");
  assertEquals([turns(""), turns("b"), turns("cb")], ["bcda", "cdab", "dacb"]);
});

testWithNet("the log says that a message was not sent, without the address, which may be secret", async () => {
  const lines: string[] = [];
  const original = console.error;
  console.error = (line: string) => lines.push(line);
  configureLog({ verbose: true, format: "text" });
  try {
    await using servers = new Servers();
    servers.start("a", { url: `http://127.0.0.1:${freePort("127.0.0.1")}/services/token` });
    await servers.change("d", "dead");
    await eventually(() => lines.some((line) => line.includes("The message was: d:4043")), { what: "the line" });
  } finally {
    console.error = original;
    configureLog({ verbose: false, format: "text", quiet: true });
  }
  const log = lines.join("\n");
  assertMatch(log, /Cannot send to 127\.0\.0\.1:\d+ \(--notify\): .*d:4043 does not answer/);
  assertEquals(log.includes("token"), false, log);
});

testWithNet("each server sends a test message to a new webhook, and no second one after it has arrived", async () => {
  await using servers = new Servers();
  const { webhook } = servers;
  servers.start("a", { hasFlag: false });
  for (const id of ["b", "c"]) {
    servers.start(id);
    await servers.untilStored(`"${id}":"`);
  }
  assertEquals(webhook.tests.map((text) => text.split("\n").at(-1)?.slice(0, 9)), ["Sent by b", "Sent by c"]);
  await servers.restart("b");
  await servers.change("d", "dead");
  await servers.next(1);
  assertEquals(webhook.tests.length, 2);
  await using other = new FakeWebhook();
  await servers.restart("b", { url: other.url });
  await eventually(() => other.tests.length === 1, { what: "a test of the other webhook" });
});

testWithNet(
  "a webhook that refuses the test message is in the log at once, and is tested again at the next start",
  async () => {
    const lines: string[] = [];
    const original = console.error;
    console.error = (line: string) => lines.push(line);
    configureLog({ verbose: false, format: "text" });
    try {
      await using servers = new Servers();
      const { webhook } = servers;
      webhook.refusesTests = true;
      servers.start("a");
      await eventually(() => lines.length === 2, { what: "two lines in the log" });
      assertMatch(lines[0] ?? "", /Cannot send to .* it answered with status 400 \(unknown field\). Trying again/);
      assertMatch(lines[1] ?? "", /Cannot send to .* The message was: This is a test/);
      webhook.refusesTests = false;
      await servers.restart("a");
      await eventually(() => webhook.tests.length === 1, { what: "the test message" });
      await servers.untilStored('"a":"');
    } finally {
      console.error = original;
      configureLog({ verbose: false, format: "text", quiet: true });
    }
  },
);

Deno.test({
  name: "one message reports several servers that stop at the same moment, and one their return",
  ...needs("read", "write", "net", "env", "run", "sys"),
  fn: async () => {
    await using webhook = new FakeWebhook();
    // The notifier's clock runs only after both servers have changed, however long that takes.
    let [nowMs, isTimePassing] = [0, false];
    const notify = { url: webhook.url, lookMs: 50, now: () => nowMs += isTimePassing ? 5000 : 0 };
    const untilMessage = async (count: number) => {
      isTimePassing = true;
      await eventually(() => webhook.texts.length >= count, { what: `message ${count}` });
      isTimePassing = false;
    };
    await using ring = await Ring.start({ server: { notify, checkIntervalMs: 200 } });
    const { address: previous } = ring.server();
    await using first = await ServerChild.start({ previous });
    await using second = await ServerChild.start({ previous });
    using wire = await ring.connect();
    const untilAll = (status: string) =>
      eventually(async () => {
        const answer = await wire.ask({ type: "STATUS" });
        return answer.type === "STATUS" && answer.members.length === 3 &&
          answer.members.slice(1).every((member) => member.status === status);
      }, { what: `two servers that are ${status}` });
    await untilAll("alive");
    const children = [first, second];
    for (const { pid } of children) Deno.kill(pid, "SIGSTOP");
    try {
      await untilAll("dead");
      await untilMessage(1);
    } finally {
      for (const { pid } of children) Deno.kill(pid, "SIGCONT");
    }
    await untilAll("alive");
    await untilMessage(2);
    const [gone = "", back = ""] = webhook.texts;
    assertEquals(gone.match(/does not answer\n/g)?.length, 2);
    for (const { address } of children) {
      assertEquals([gone.includes(address), back.includes(address)], [true, true]);
    }
    assertMatch(back, new RegExp(`is back\\n[^]*Sent by ${ip}`));
    assertEquals(webhook.texts.length, 2);
  },
});
