import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { startSession } from "../../../lib/protocol/wire/token.ts";
import type { RingEvent } from "../../../lib/status/traffic/activity.ts";
import { listenersMax } from "../../../lib/web/api/event_stream.ts";
import { Client } from "../../server/ports/crowd.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { needsManyLoopbacks } from "../../support/system.ts";
import { encodeRequest, HttpConnection } from "../exchange.ts";
import { type OpenSite, openSite } from "../open_site.ts";

const note: RingEvent = { type: "note", level: "info", text: "Something\nhappened" };

/** Options of tests with many client addresses: only Linux has all of 127.0.0.0/8 on loopback. */
const crowd = needsManyLoopbacks();

/** A client that listens to events, and the text that it has received. */
class Listener implements Disposable {
  text = "";
  isEnded = false;
  readonly #connection: HttpConnection;

  private constructor(connection: HttpConnection) {
    this.#connection = connection;
  }

  static async open(site: OpenSite, headers: Record<string, string> = {}): Promise<Listener> {
    const connection = await site.connect();
    await connection.send(encodeRequest({ target: "/_ring/events", headers }));
    const { status, fields } = await connection.receiveHead();
    assertEquals(status, 200);
    assertEquals(fields.find(([name]) => name === "content-type")?.[1], "text/event-stream");
    const listener = new Listener(connection);
    listener.#read().catch((error: unknown) => {
      // The test has closed the connection.
      if (!(error instanceof Deno.errors.Interrupted)) throw error;
    });
    return listener;
  }

  [Symbol.dispose](): void {
    this.#connection.close();
  }

  async #read(): Promise<void> {
    const decoder = new TextDecoder();
    for (let bytes = await this.#connection.read(); bytes !== undefined; bytes = await this.#connection.read()) {
      this.text += decoder.decode(bytes);
    }
    this.isEnded = true;
  }
}

Deno.test({
  name: "a listener receives the list and numbers at once, then each event, and numbers every second",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({}, { a: "1" });
    using listener = await Listener.open(site);
    await eventually(() => listener.text.includes("event: list"), { what: "the list" });
    assertMatch(listener.text, /event: list\ndata: \{"type":"list","members":\[\]\}\n\nevent: numbers\n/);
    site.backend.activity.note(note);
    site.backend.put("b", "2");
    await eventually(() => /event: file\n/.test(listener.text), { what: "the file" });
    assert(listener.text.includes(`event: note\ndata: ${JSON.stringify(note)}\n\n`));
    await site.ask({ method: "PUT", target: "/c", body: "3" });
    const told = await eventually(
      () =>
        [...listener.text.matchAll(/event: numbers\ndata: (.*)\n\n/g)].map(([, data = ""]) => JSON.parse(data)).find((
          { puts },
        ) => puts === 1),
      { what: "numbers with the PUT" },
    );
    assertEquals([told.requests, told.gets, told.files], [1, 0, 3]);
    assertEquals(told.digest, site.backend.status().digest);
    assertEquals([typeof told.latencyMs.p50, typeof told.latencyMs.p99], ["number", "number"]);
  },
});

Deno.test({
  name: "a server that stops ends all event streams at once",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    using listener = await Listener.open(site);
    site.backend.isStopping = true;
    site.backend.activity.note(note);
    await eventually(() => listener.isEnded || listener.text.includes("0\r\n\r\n"), { what: "the end" });
    // The stream ends at once, not when the next numbers are sent.
    const told = [...listener.text.matchAll(/^event: (.*)$/gm)].map(([, type]) => type);
    assertEquals(told, ["list", "numbers", "note"]);
    assertEquals((await site.ask("/_ring/events")).status, 503);
  },
});

Deno.test({
  name: "the number of listeners is limited, and one that leaves makes room for another",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite({ listenersPerAddressMax: 0 });
    const listeners: Listener[] = [];
    for (let i = 0; i < listenersMax; i++) listeners.push(await Listener.open(site));
    const refused = await site.ask("/_ring/events");
    assertEquals(refused.status, 503);
    assertStringIncludes(refused.text, "64 listeners");
    for (const listener of listeners) listener[Symbol.dispose]();
    await eventually(async () => {
      using connection = await site.connect();
      await connection.send(encodeRequest({ target: "/_ring/events" }));
      return (await connection.receiveHead()).status === 200;
    }, { what: "room for one more" });
  },
});

Deno.test({
  name: "one address may have at most half of all listeners",
  ...crowd,
  fn: async () => {
    await using site = await openSite();
    const listeners: Listener[] = [];
    for (let i = 0; i < listenersMax / 2; i++) listeners.push(await Listener.open(site));
    const refused = await site.ask("/_ring/events");
    assertEquals(refused.status, 503);
    assertStringIncludes(refused.text, "Too many listeners from this address; close one");
    using other = await Client.connect(`127.0.0.1:${site.port}`, "127.0.0.7");
    const answer = await other.ask(encodeRequest({ target: "/_ring/events" }));
    assertMatch(new TextDecoder().decode(answer), /^HTTP\/1\.1 200 /);
    for (const listener of listeners) listener[Symbol.dispose]();
  },
});

Deno.test({
  name: "a listener that does not read is disconnected, and the others get all events",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    using deaf = await site.connect();
    await deaf.send(encodeRequest({ target: "/_ring/events" }));
    using listener = await Listener.open(site);
    const text = "x".repeat(50_000);
    let told = 0;
    await eventually(() => {
      for (let i = 0; i < 4; i++, told++) site.backend.activity.note({ ...note, text });
      return site.backend.activity.traffic.connections === 1;
    }, { what: "the deaf listener to be dropped" });
    await eventually(() => listener.text.split("event: note").length - 1 === told, { what: "all notes" });
  },
});

Deno.test({
  name: "listeners learn which file is locked, but get no other events about internal files",
  ...needs("net"),
  fn: async () => {
    await using site = await openSite();
    using listener = await Listener.open(site);
    await eventually(() => listener.text.includes("event: list"), { what: "the list" });
    site.backend.put("_ring/locks/a", "[]");
    site.backend.put("_ring/folders/c", "");
    site.backend.put("b", "2");
    await eventually(() => listener.text.includes('"name":"b"'), { what: "the file" });
    assertStringIncludes(listener.text, 'event: lock\ndata: {"name":"a"}\n');
    assertEquals(listener.text.includes("_ring/"), false);
  },
});

Deno.test({
  name: "a stream ends when its login expires",
  ...needs("net"),
  fn: async () => {
    const secret = new Secret(Secret.generate());
    await using site = await openSite({ secret });
    const [cookie = ""] = startSession(secret, { isEncrypted: false, seconds: 2 }).split(";");
    using listener = await Listener.open(site, { "Cookie": cookie });
    await eventually(() => listener.isEnded, { what: "the end" });
  },
});
