import { assert, assertEquals } from "@std/assert";
import { EventEmitter } from "node:events";
import type { Server } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { connectTcp } from "../../../lib/protocol/wire/opening.ts";
import { ListenerCheck } from "../../../lib/web/http/listener_check.ts";
import { replaceMethod } from "../../server/double.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";

const hostname = "127.0.0.1";

/** Short times for a {@linkcode DeafServer}: it would not accept a connection after a longer time either. */
const soon = { intervalMs: 10, acceptMs: 50 };

/** A server that listens, and accepts no connection. The queue of the operating system is full. */
class DeafServer extends EventEmitter implements Disposable {
  readonly listening = true;
  listened = 0;
  readonly #listener = Deno.listen({ hostname, port: 0, tcpBacklog: 1 });
  readonly #waiting: Deno.TcpConn[] = [];

  static async create(): Promise<DeafServer> {
    const server = new DeafServer();
    const { port } = server.#listener.addr;
    for (let isFull = false; !isFull;) {
      const patience = new AbortController();
      const timer = setTimeout(() => patience.abort(), 300);
      try {
        server.#waiting.push(await connectTcp({ host: hostname, port, signal: patience.signal }));
      } catch (error) {
        if (!patience.signal.aborted) throw error;
        isFull = true;
      }
      clearTimeout(timer);
    }
    return server;
  }

  address() {
    return { address: hostname, family: "IPv4", port: this.#listener.addr.port };
  }

  close(): void {}

  listen(): void {
    this.listened++;
  }

  [Symbol.dispose](): void {
    for (const connection of this.#waiting) connection.close();
    this.#listener.close();
  }
}

Deno.test({
  name: "ListenerCheck listens again when no connection is accepted, even if the queue is full, and lowers no limit",
  ...needs("net"),
  fn: async () => {
    using server = await DeafServer.create();
    let shortages = 0;
    const check = new ListenerCheck({
      server: server as unknown as Server,
      isFull: () => false,
      onShortage: () => shortages++,
      ...soon,
    });
    await eventually(() => server.listened > 0, { what: "the server to listen again" });
    await check.close();
    assertEquals(shortages, 0);
  },
});

Deno.test({
  name: "ListenerCheck reports a shortage if the process cannot open more files",
  ...needs("net"),
  fn: async () => {
    using server = await DeafServer.create();
    using _ = replaceMethod(Deno, "listen", () => () => {
      throw Object.assign(new Error("Too many open files (os error 24)"), { code: "EMFILE" });
    });
    let shortages = 0;
    const check = new ListenerCheck({
      server: server as unknown as Server,
      isFull: () => false,
      onShortage: () => shortages++,
      ...soon,
    });
    await eventually(() => server.listened > 0, { what: "the server to listen again" });
    await check.close();
    assert(shortages > 0, "nobody was told of the shortage");
  },
});

Deno.test({
  name: "ListenerCheck waits for an address that is gone, and sees no shortage of files in that",
  ...needs("net"),
  fn: async () => {
    using server = await DeafServer.create();
    const events: string[] = [];
    const check = new ListenerCheck({
      server: server as unknown as Server,
      isFull: () => false,
      onShortage: () => events.push("shortage"),
      ...soon,
      hasAddress: () => {
        events.push(`look, listened ${server.listened} times`);
        return events.length > 2;
      },
    });
    await eventually(() => server.listened > 0, { what: "the server to listen again" });
    await check.close();
    assertEquals(events.slice(0, 3), Array(3).fill("look, listened 0 times"));
    assert(!events.includes("shortage"));
  },
});

Deno.test({
  name: "ListenerCheck does not listen again if only its own connection finds the queue full",
  ...needs("net"),
  fn: async () => {
    using server = await DeafServer.create();
    let checks = 0;
    const check = new ListenerCheck({
      server: server as unknown as Server,
      isFull: () => {
        checks++;
        // Accepted after the check has begun, in the same turn.
        queueMicrotask(() => server.emit("connection", {}));
        return false;
      },
      onShortage: () => {},
      ...soon,
    });
    await eventually(() => checks === 2, { what: "the first check to end" });
    await check.close();
    assertEquals(server.listened, 0);
  },
});

Deno.test({
  name: "ListenerCheck.close() does not wait for a connection to itself",
  ...needs("net"),
  fn: async () => {
    using server = await DeafServer.create();
    let isLooking = false;
    const check = new ListenerCheck({
      server: server as unknown as Server,
      isFull: () => {
        isLooking = true;
        return false;
      },
      onShortage: () => {},
      intervalMs: 1,
    });
    // It connects in the same turn in which it has looked.
    await eventually(() => isLooking, { what: "the check to look" });
    await check.close();
    assertEquals(server.listened, 0);
  },
});

Deno.test({
  name: "ListenerCheck does not listen again because the process was stopped for a while",
  ...needs("net"),
  fn: async () => {
    using listener = Deno.listen({ hostname, port: 0 });
    let listened = 0;
    const server = Object.assign(new EventEmitter(), {
      listening: true,
      address: () => ({ address: hostname, family: "IPv4", port: listener.addr.port }),
      close: () => {},
      listen: () => listened++,
    });
    const check = new ListenerCheck({ server: server as unknown as Server, isFull: () => false, onShortage: () => {} });
    check.doubt();
    using _ = await listener.accept();
    // The check waits by the time that this begins, and for less than it lasts.
    await delay(50);
    for (const end = performance.now() + 400; performance.now() < end;);
    await delay(0);
    server.emit("connection", {});
    await check.close();
    assertEquals(listened, 0);
  },
});

Deno.test({
  name: "ListenerCheck connects less and less often while nobody else does",
  ...needs("net"),
  fn: async () => {
    using listener = Deno.listen({ hostname, port: 0 });
    const server = Object.assign(new EventEmitter(), {
      address: () => ({ address: hostname, family: "IPv4", port: listener.addr.port }),
      close: () => {},
    });
    let accepted = 0;
    const accept = async () => {
      for await (const connection of listener) {
        connection.close();
        accepted++;
        server.emit("connection", {});
      }
    };
    const accepting = accept();
    let looks = 0;
    const check = new ListenerCheck({
      server: server as unknown as Server,
      // A full server is not checked: so there are exactly twenty looks without a client.
      isFull: () => ++looks > 20,
      onShortage: () => {},
      intervalMs: 1,
    });
    await eventually(() => looks > 20, { what: "twenty looks" });
    await check.close();
    // After 1, 2, 4, 8 and 16 looks.
    assertEquals(accepted, 5);
    listener.close();
    await accepting;
  },
});
