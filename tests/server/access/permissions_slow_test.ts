/**
 * The readers of a file after an undo, a restore, a move or a collection, at a real server. Its site is `/`.
 * The random histories in `../histories/` check where marks may be. These examples say where they are.
 */
import { assert, assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { lineOfRecord, lineOfStep } from "../../../lib/protocol/change_list.ts";
import { CodedError } from "../../../lib/protocol/codes.ts";
import { markerLine } from "../../../lib/protocol/internal_files/marker.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { type Acl, withFacts } from "../../../lib/protocol/records/facts.ts";
import type { FileAnswer, ListedFile } from "../../../lib/protocol/requests.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { testWithNet } from "../../support/permission.ts";
import { assertRefused } from "../../support/refusals.ts";
import { ask } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring } from "../../features/s3/s3_ring.ts";
import type { Ring } from "../ring.ts";

const ada = { "Authorization": `Basic ${btoa("ada:wonder")}` };
const password = "/*\n  Basic-Auth: ada:wonder\n";

/** The owner of a ring. Each action is a command of its own, and returns its ID. */
class Owner {
  #commands = 0;

  constructor(readonly ring: Ring) {}

  #nextId(): string {
    return commandId(Date.now()).slice(0, 8) + (++this.#commands).toString(36).padStart(2, "0");
  }

  async send(request: string, { body = "", what = "test", ...headers }: Record<string, string> = {}) {
    const [method = "", name = ""] = request.split(" ");
    const id = this.#nextId();
    const command = { "Ring-Command": `${id} ${encodeURIComponent(what)}` };
    const { status, text } = await ask(portOf(this.ring), {
      method,
      target: `/${name}`,
      body,
      headers: { "Authorization": `Bearer ${secretKey}`, ...command, ...headers },
    });
    if (status >= 300) {
      throw new CodedError(`${request}: ${status} ${text}`, text.startsWith("{") ? JSON.parse(text) : {});
    }
    return id;
  }

  put(name: string, body = name): Promise<string> {
    return this.send(`PUT ${name}`, { body });
  }

  move(from: string, to: string): Promise<string> {
    return this.send(`MOVE ${from}`, { Destination: `/${to}` });
  }

  async ask<Result>(act: (client: RingClient, id: string) => Promise<Result>): Promise<Result> {
    const command = { command: this.#nextId(), what: "test" };
    const options = { timeoutMs: 20_000, secret: new Secret(secretKey), command };
    const client = await RingClient.connect(this.ring.server().address, options);
    try {
      return await act(client, command.command);
    } finally {
      client.close();
    }
  }

  undo(undo: string): Promise<FileAnswer & { readonly id: string }> {
    return this.ask(async (client, id) => {
      const { steps } = await client.plan({ undo });
      return { ...await client.change(steps.map(lineOfStep)), id };
    });
  }

  async recordOf(name: string): Promise<FileRecord> {
    const { value } = await this.ask((client) => client.list(name).next());
    assert(value?.name === name, `There is no ${name}`);
    return value;
  }

  /** As `ring private` and `ring public`. */
  async set(place: string, acl: Acl): Promise<void> {
    const line: ListedFile = place.endsWith("/")
      ? markerLine(place, acl)
      : { ...lineOfRecord(await this.recordOf(place)), more: withFacts(undefined, { acl }) };
    await this.ask((client) => client.change([line]));
  }

  async collect(): Promise<void> {
    using wire = await this.ring.connect();
    assertEquals((await wire.ask({ type: "GC" })).status, 200);
  }

  /** Asserts for each name who reads it. */
  async assertReaders(expected: Readonly<Record<string, "everybody" | "ada" | "nobody">>) {
    const found: Record<string, string> = {};
    for (const name of Object.keys(expected)) {
      const reads = async (headers: Record<string, string>) =>
        (await ask(portOf(this.ring), { target: `/${name}`, headers })).status === 200;
      assert(await reads({ "Authorization": `Bearer ${secretKey}` }), `${name} is missing`);
      found[name] = await reads({}) ? "everybody" : await reads(ada) ? "ada" : "nobody";
    }
    assertEquals(found, expected);
  }
}

const cases: Readonly<Record<string, (owner: Owner) => Promise<void>>> = {
  "a request to close a folder ends the exceptions in it, also for their versions": async (owner) => {
    await owner.put("p/a");
    await owner.put("p/b");
    await owner.set("p/", "private");
    await owner.set("p/a", "public-read");
    await owner.set("p/b", "public-read");
    await owner.undo(await owner.send("DELETE p/"));
    await owner.assertReaders({ "p/a": "everybody", "p/b": "everybody" });
    const deletion = await owner.send("DELETE p/b");
    await owner.send("POST _ring/access?folder=p/&acl=private");
    await owner.undo(deletion);
    await owner.assertReaders({ "p/a": "nobody", "p/b": "nobody" });
  },
  "an exception does not travel with its file": async (owner) => {
    await owner.put("p/a");
    await owner.put("club/_headers", password);
    await owner.set("p/", "private");
    await owner.set("p/a", "public-read");
    await owner.send("COPY p/a", { Destination: "/p/b" });
    await owner.send("COPY p/a", { Destination: "/club/a" });
    await owner.send("COPY p/", { Destination: "/q/" });
    await owner.assertReaders({ "p/a": "everybody", "p/b": "nobody", "club/a": "ada", "q/a": "nobody" });
  },
  "an upload with an ACL opens that object, and not the next one of a private name": async (owner) => {
    await owner.put("site/a");
    await owner.set("site/a", "private");
    const headers = { "x-amz-acl": "public-read" };
    await clientOf(owner.ring)({ method: "PUT", target: "/site/a", headers, body: "open" });
    await owner.assertReaders({ "site/a": "everybody" });
    await owner.put("site/a", "next");
    await owner.assertReaders({ "site/a": "nobody" });
  },
  "a private name stays private through an undo, a collection, and any text of a command": async (owner) => {
    await owner.put("a", "first");
    const second = await owner.put("a", "second");
    await owner.set("a", "private");
    assertEquals((await owner.undo(second)).madePrivate, ["a"]);
    await owner.assertReaders({ a: "nobody" });
    await owner.send("DELETE a");
    await owner.collect();
    await owner.send("PUT a", { body: "first", what: "restore from tape" });
    await owner.assertReaders({ a: "nobody" });
  },
  "a deleted private folder stays private after a collection": async (owner) => {
    await owner.put("p/a");
    await owner.set("p/", "private");
    const deletion = await owner.send("DELETE p/");
    await owner.collect();
    await owner.put("p/b");
    await owner.undo(deletion);
    await owner.assertReaders({ "p/a": "nobody", "p/b": "nobody" });
  },
  "a version keeps its protection when its _headers is purged": async (owner) => {
    await owner.put("club/_headers", password);
    await owner.put("club/a");
    const deletion = await owner.send("DELETE club/a");
    await owner.ask((client) => client.purge("club/_headers"));
    await assertRefused(() => owner.undo(deletion), "losesPassword");
  },
  "a file does not leave its password": async (owner) => {
    await owner.put("_headers", password.replace("/", "/club/"));
    await owner.put("club/a");
    await assertRefused(() => owner.move("club/", "away/"), "losesPassword");
    await assertRefused(() => owner.send("COPY club/a", { Destination: "/a" }), "losesPassword");
    await owner.set("p/", "private");
    await owner.move("club/a", "p/a");
    await owner.assertReaders({ "p/a": "nobody" });
  },
  "a private folder may lose its password": async (owner) => {
    await owner.set("p/", "private");
    await owner.put("p/_headers", password);
    await owner.put("p/a");
    await owner.send("DELETE p/_headers");
    await owner.assertReaders({ "p/a": "nobody" });
  },
  "the password of a private folder opens no private file that moves there": async (owner) => {
    for (const folder of ["p/", "q/"]) await owner.set(folder, "private");
    await owner.put("q/_headers", password);
    for (const name of ["p/tax", "q/a"]) await owner.put(name);
    await owner.move("p/tax", "q/tax");
    await owner.move("q/a", "q/b");
    await owner.assertReaders({ "q/tax": "nobody", "q/b": "ada" });
  },
  "a folder that leaves a private one is private for later files": async (owner) => {
    await owner.set("trips/", "private");
    await owner.put("trips/2026/a");
    await owner.send("COPY trips/2026/", { Destination: "/copy/" });
    await owner.move("trips/2026/", "2026/");
    for (const name of ["copy/later", "2026/later"]) await owner.put(name);
    await owner.assertReaders({ "2026/a": "nobody", "2026/later": "nobody", "copy/later": "nobody" });
  },
  "the mark of a file moves with it, and outlasts the mark of its folder": async (owner) => {
    for (const name of ["secret", "p/a"]) await owner.put(name);
    for (const place of ["secret", "p/"]) await owner.set(place, "private");
    await owner.move("secret", "p/secret");
    await owner.set("p/", "public-read");
    await owner.assertReaders({ "p/secret": "nobody", "p/a": "everybody" });
  },
  "a password for one name opens no private file that gets this name": async (owner) => {
    await owner.put("_headers", password.replace("*", "plan"));
    await owner.put("plan");
    await owner.assertReaders({ plan: "ada" });
    await owner.put("p/tax");
    await owner.set("p/", "private");
    await owner.move("p/tax", "plan");
    await owner.assertReaders({ plan: "nobody" });
  },
  "a draft that was private is public after a rollback of the opened folder": async (owner) => {
    await owner.set("drafts/", "private");
    await owner.put("drafts/a", "first");
    await owner.move("drafts/", "site/");
    const second = await owner.put("site/a", "second");
    await owner.set("site/", "public-read");
    await owner.undo(second);
    await owner.assertReaders({ "site/a": "everybody" });
  },
  "an undo leaves the marks that its command has made, and says so": async (owner) => {
    for (const name of ["a", "site/a", "drafts/a", "drafts/b"]) await owner.put(name);
    await owner.set("drafts/", "private");
    assert((await owner.undo(await owner.move("drafts/b", "a"))).madePrivate?.includes("a"));
    assert((await owner.undo(await owner.move("drafts/", "site/"))).madePrivate?.includes("site/"));
    await owner.assertReaders({ "a": "nobody", "site/a": "nobody", "drafts/a": "nobody" });
  },
  "a preview stays closed when its folder is renamed, and its list has no passwords": async (owner) => {
    await owner.put("club/_headers", password);
    await owner.put("draft");
    const line = { ...lineOfRecord(await owner.recordOf("draft")), name: "club/new" };
    const { sha256 = "" } = await owner.ask((client) => client.change([line], { preview: true }));
    const status = async (headers: Record<string, string>) =>
      (await ask(portOf(owner.ring), {
        target: "/club/new",
        headers: { ...headers, Cookie: `ring_preview=${sha256}` },
      })).status;
    assertEquals([await status({}), await status(ada)], [401, 200]);
    const { files } = await owner.ask((client) => client.preview(sha256));
    assertEquals(files.map(({ readers }) => readers), [{ place: "club/" }]);
    await owner.move("club/", "other/");
    assertEquals(await status({}), 401);
    await assertRefused(() => owner.ask((client) => client.publish(sha256)), "losesPassword");
  },
  "a restore of the current version changes nobody's access": async (owner) => {
    for (const name of ["a", "p/a"]) await owner.put(name);
    await owner.set("p/", "private");
    await owner.set("p/a", "public-read");
    for (const name of ["a", "p/a"]) {
      await owner.send(`POST _ring/restore?name=${name}&stamp=${(await owner.recordOf(name)).stamp}`);
    }
    await owner.assertReaders({ "a": "everybody", "p/a": "everybody" });
  },
  "a backup brings an exception back, unless its folder was closed again": async (owner) => {
    await owner.put("p/a");
    await owner.set("p/", "private");
    await owner.set("p/a", "public-read");
    const line = lineOfRecord(await owner.recordOf("p/a"));
    const restore = () =>
      owner.ask((client) => client.change([{ ...line, more: withFacts(line.more, { restores: {} }) }]));
    await owner.send("DELETE p/a");
    await restore();
    await owner.assertReaders({ "p/a": "everybody" });
    await owner.send("DELETE p/a");
    await owner.set("p/", "private");
    assertEquals((await restore()).madePrivate, ["p/a"]);
    await owner.assertReaders({ "p/a": "nobody" });
  },
  "the line of a backup gets no more readers than it names": async (owner) => {
    await owner.put("club/_headers", password);
    await owner.put("a");
    const line = lineOfRecord(await owner.recordOf("a"));
    const readers = { users: ["0".repeat(64)], place: "club/" };
    const restore = () => owner.ask((client) => client.change([{ ...line, name: "club/a", readers }]));
    await assertRefused(restore, "losesPassword");
  },
};

for (const [name, play] of Object.entries(cases)) {
  testWithNet(name, async () => {
    await using ring = await startS3Ring();
    await play(new Owner(ring));
  });
}

testWithNet("an undo reads a large _headers that its server has never used", async () => {
  await using ring = await startS3Ring({ size: 2 });
  const owner = new Owner(ring);
  await owner.put("s/a");
  await owner.put("s/_headers", `/*\n  X-A: 1\n${"# filler\n".repeat(10_000)}`);
  const deletion = await owner.send("DELETE s/");
  ring.servers.reverse();
  await owner.undo(deletion);
  await owner.assertReaders({ "s/a": "everybody" });
});
