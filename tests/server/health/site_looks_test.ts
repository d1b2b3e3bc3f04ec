/** The looks of one server at the site port of another, in virtual time. */
import { assertEquals } from "@std/assert";
import { InternalFiles } from "../../../lib/files/internal_files.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import type { Condition } from "../../../lib/protocol/requests.ts";
import { hideAddress } from "../../../lib/ring/address.ts";
import type { Member } from "../../../lib/ring/membership/member.ts";
import { HealthNotes } from "../../../lib/server/health/health_notes.ts";
import { SiteLooks } from "../../../lib/server/health/site_looks.ts";
import { idOfClosedPort } from "../../../lib/status/site_problems.ts";
import { WebServer } from "../../../lib/web/http/web_server.ts";
import { memberOf } from "../../status/seen_servers.ts";
import { freePort } from "../../support/free_port.ts";
import { testWithNet } from "../../support/permission.ts";
import { FakeBackend } from "../../web/fake_backend.ts";

const ip = "127.0.0.1";

/** The server `b`, and one that looks at it. The host in the URLs of `b` leads nowhere. */
class Pair {
  readonly port = freePort(ip);
  readonly web = `http://127.0.77.3:${this.port}/`;
  readonly backend = new FakeBackend();
  member: Member = { ...memberOf("b"), address: `${ip}:4043`, web: this.web };
  condition: Condition = { since: {}, site: { web: this.web } };
  #nowMs = 0;
  readonly looks = new SiteLooks({
    self: "a",
    site: undefined,
    members: () => [this.member],
    notes: new HealthNotes(undefined),
    backend: this.backend,
    dialler: {
      ask: () =>
        Promise.resolve({ ...this.backend.status(), id: "b", members: [this.member], condition: this.condition }),
    },
    clock: { now: () => this.#nowMs, date: () => this.#nowMs },
  });

  /** Opens the port for one look, and returns the state after that. */
  async openOnce(): Promise<string> {
    const server = await WebServer.listen({ ip, firstPort: this.port, port: this.port });
    return await this.after(1).finally(() => server.close());
  }

  restart(member: Partial<Member> = {}): void {
    this.member = { ...this.member, incarnation: this.member.incarnation + 1, status: "alive", ...member };
  }

  /** The state of the port after so many minutes. */
  async after(minutes: number, signal = new AbortController().signal): Promise<string> {
    for (const end = this.#nowMs + minutes * 60_000; this.#nowMs < end; this.#nowMs += 1000) {
      if (this.looks.isDue()) await this.looks.run(signal);
    }
    const [look] = this.looks.condition.siteLooks ?? [];
    if (look === undefined) return "unreached";
    return look.isOpen ? "open" : look.closedSince === undefined ? "failing" : "closed";
  }
}

testWithNet("a site port is closed five minutes after it was reached", async () => {
  const pair = new Pair();
  assertEquals([await pair.after(10), await pair.openOnce()], ["unreached", "open"]);
  assertEquals([await pair.after(5), await pair.after(1)], ["failing", "closed"]);
  pair.restart();
  assertEquals([await pair.after(1), await pair.openOnce()], ["closed", "open"]);
});

testWithNet("a site port that was never reached is reported after a second look, until it is open once", async () => {
  const pair = new Pair();
  const reportedAfter = (minutes: number) => pair.after(minutes).then(() => pair.looks.condition.neverReached);
  assertEquals(await reportedAfter(1 / 60), undefined);
  assertEquals(await reportedAfter(1), [{ server: "b", port: pair.port }]);
  await pair.openOnce();
  assertEquals(await reportedAfter(2), undefined);
});

testWithNet("the time in which a server is off does not count for its site port", async () => {
  const pair = new Pair();
  await pair.openOnce();
  await pair.after(4);
  pair.member = { ...pair.member, status: "dead" };
  await pair.after(10);
  pair.restart();
  assertEquals(await pair.after(4), "failing");
});

const changes: Readonly<Record<string, (pair: Pair) => unknown>> = {
  "a dismissal": ({ backend }) =>
    new InternalFiles(backend).put(internalNames.dismissed + idOfClosedPort({ server: "b", dismissals: 0 })),
  "a new address": (pair) => pair.restart({ address: "127.0.77.4:4043" }),
  "a new port": (pair) => pair.condition = { since: {}, site: { web: `http://127.0.77.3:${freePort(ip)}/` } },
  "a new --site-url": (pair) => pair.condition = { since: {}, site: { web: pair.web, siteUrl: "https://a.example/" } },
};

for (const [name, change] of Object.entries(changes)) {
  testWithNet(`${name} forgets that a site port was reached`, async () => {
    const pair = new Pair();
    await pair.openOnce();
    assertEquals(await pair.after(6), "closed");
    await change(pair);
    pair.restart();
    assertEquals(await pair.after(10), "unreached");
  });
}

testWithNet("a hidden server is not looked at, and is for visitors only with --site-url", async () => {
  const pair = new Pair();
  pair.restart({ address: hideAddress(pair.member.address, "b".repeat(32)) });
  assertEquals([await pair.openOnce(), pair.looks.isForVisitors(pair.member)], ["unreached", false]);
  changes["a new --site-url"]?.(pair);
  pair.restart();
  assertEquals([await pair.openOnce(), pair.looks.isForVisitors(pair.member)], ["unreached", true]);
});

testWithNet("a look sends no request, and waits for an answer until its server stops", async () => {
  const [pair, stop] = [new Pair(), new AbortController()];
  using frozen = Deno.listen({ hostname: ip, port: pair.port });
  const looking = pair.after(1, stop.signal);
  using conn = await frozen.accept();
  assertEquals(await conn.read(new Uint8Array(1)), null);
  stop.abort();
  assertEquals(await looking, "unreached");
});
