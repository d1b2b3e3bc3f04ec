/**
 * Sends every message and every route as a computer, before and after its end. No answer and no file of the computer
 * has the secret. The two ways to the secret, an invitation and a change, are in
 * `tests/cli/access/computers_slow_test.ts`.
 */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { createKey, encodeKey, keyFileOf } from "../../../../lib/protocol/internal_files/access_key.ts";
import { encodeMount, mountFileOf } from "../../../../lib/protocol/internal_files/mount.ts";
import { internalNames } from "../../../../lib/protocol/internal_files/names.ts";
import type { ClientRequest, ComputerAct } from "../../../../lib/protocol/requests.ts";
import { ConnectionError } from "../../../../lib/protocol/wire/connection.ts";
import { type LineRequest, makeTicket } from "../../../../lib/protocol/wire/line_messages.ts";
import { Secret } from "../../../../lib/protocol/wire/secret.ts";
import { emptySha256 as sha256, purgedFolder } from "../../../../lib/ring/file_record.ts";
import { routes } from "../../../../lib/web/routing/routes.ts";
import { Laptop } from "../../../cli/access/laptop.ts";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { memberMessages, record, requests } from "../../../protocol/sample.ts";
import { ask } from "../../../web/exchange.ts";
import { Wire } from "../../wire.ts";

const { stamp } = record;
const item = "private/a.txt";
const bucketKey = "the key of the bucket";

/** One request of each type that clients send. The compiler asks for each new one. */
const ofClients: { readonly [Type in Exclude<ClientRequest["type"], "ENDED" | "COMPUTER">]: object } = {
  GET: { item },
  PUT: { item: "b.txt", size: 0 },
  DELETE: { item: "b.txt" },
  PACK: { size: 0, files: [{ item, size: 0 }] },
  CHANGE: { size: 0 },
  JUDGE: { size: 0, contents: [] },
  KEEP: { item, sha256 },
  PUBLISH: { list: sha256 },
  WITHDRAW: { list: sha256 },
  REPLACED: { item: "folder" },
  DEPLOYS: { prefix: "" },
  ROLLBACK: { id: "0abcdefghi" },
  OFFER: { item, length: 1, transfer: sha256 },
  PIECES: { item, sha256, start: 0 },
  READ: { item, sha256, ranges: [] },
  BODIES: { hashes: [sha256] },
  LIST: { prefix: "_ring/" },
  WATCH: { prefix: "", after: "" },
  STATUS: { with: "health" },
  LOG: {},
  VERSIONS: { item },
  PLAN: { undo: "", after: "" },
  RESTORE: { item, stamp, replaces: "" },
  PURGE: { item: "b.txt" },
  FORGET: { member: "none" },
  DELETED: { prefix: "", after: "" },
  EMPTY: { prefix: "", after: "" },
  GC: {},
  VERIFY: {},
  ROTATE: { step: "learn", secret: Secret.generate() },
  LEAVE: {},
};

const acts: { readonly [Act in Exclude<ComputerAct["act"], "disclosures" | "seal">]: object } = {
  list: {},
  access: { skip: 0 },
  forget: { name: "none" },
  done: { what: "key add ben" },
  invite: { validMs: 60_000 },
  login: {},
  key: { name: "new", file: encodeKey(createKey({ name: "new", read: [""], write: [] }).key), replaces: "" },
  reseal: {},
};

/**
 * Gives a ring a private file, a key and a mount. Returns the file of the mount, and the texts that no computer gets.
 */
async function furnish(owner: Owner): Promise<{ mount: string; secrets: readonly string[] }> {
  assert(owner.secret !== undefined);
  await owner.send({ method: "PUT", target: `/${item}`, body: "a diary" });
  const location = { folder: "films/", endpoint: "http://127.0.0.1:1/", bucket: "b", prefix: "" };
  const mount = encodeMount({ ...location, credentials: { accessKey: "a", secretKey: bucketKey } }, owner.secret);
  const body = new TextEncoder().encode(mount);
  await owner.context().ask((client) => client.put(mountFileOf("films/"), { size: body.length, body }));
  return {
    mount,
    secrets: [owner.secret.reveal(), bucketKey, await owner.addKey({ name: "ben", read: [""], write: [] })],
  };
}

/** Returns the status of the answer to a message, and all of it as a text. */
async function exchange(wire: Wire, message: object): Promise<{ status: unknown; text: string }> {
  try {
    await wire.send(message);
    const { value = { status: "closed" }, body } = await wire.receive() ?? {};
    return { status: value.status, text: JSON.stringify(value) + new TextDecoder().decode(body) };
  } catch (error) {
    if (![ConnectionError, Deno.errors.BrokenPipe, Deno.errors.ConnectionReset].some((kind) => error instanceof kind)) {
      throw error;
    }
    return { status: "closed", text: "" };
  }
}

testWithoutSite(
  "a computer sends the requests of clients and no message of a server, and none after its end",
  async (owner) => {
    const { mount, secrets } = await furnish(owner);
    const [laptop, { address }] = [await Laptop.join(owner, "laptop"), owner.ring.server()];
    const { secret } = laptop.joined;
    await laptop.logIn();
    await laptop.invite();
    const own = await owner.context().ask((client) => Array.fromAsync(client.list("_ring/"), ({ name }) => name));
    const allowed = [
      ...Object.entries(ofClients).map(([type, fields]) => ({ type, ...fields })),
      ...Object.entries(acts).map(([act, fields]) => ({ type: "COMPUTER", act, ...fields })),
      ...own.map((item) => ({ type: "GET", item })),
      { type: "RELAY", address },
    ];
    const fixed = [
      internalNames.computers + secret.computer,
      `${internalNames.invitations}1`,
      `${internalNames.linkTimes}ben`,
    ];
    const written = [
      ...fixed,
      keyFileOf("ben"),
      `${internalNames.logins}0123456789`,
      mountFileOf("_ring/"),
      purgedFolder + fixed[0],
    ];
    const lines: readonly LineRequest[] = [{ type: "LINE", address, boot: "b" }, {
      type: "REACH",
      address,
      ticket: makeTicket(),
    }];
    const refused = [
      ...memberMessages.map((message) => ({ ...message, body: undefined })),
      ...requests.filter(({ type }) => ["BODY", "FETCH"].includes(type)),
      { type: "ENDED", after: "0" },
      { type: "COMPUTER", act: "disclosures", disclosures: [] },
      ...lines,
      ...written.flatMap((
        item,
      ) => [{ type: "PUT", item, size: 0 }, { type: "RESTORE", item, stamp, replaces: "" }, { type: "PURGE", item }]),
      ...fixed.map((item) => ({ type: "DELETE", item })),
    ];
    const send = async (message: object) => {
      using wire = await Wire.connect(address, secret);
      const answer = await exchange(wire, message);
      assertEquals(secrets.filter((one) => answer.text.includes(one)), [], JSON.stringify(message));
      return answer;
    };
    // A LEAVE would stop the server. The test of the commands sends it.
    for (const message of allowed.filter(({ type }) => type !== "LEAVE")) {
      const { text } = await send(message);
      assert(!/"status":(?:401|403|"closed")|Cannot read/.test(text), `${JSON.stringify(message)}: ${text}`);
    }
    for (const message of refused) {
      assert(
        [401, 403].includes(Number((await send(message)).status)),
        JSON.stringify(message),
      );
    }
    // The server neither decrypts a stored mount, nor makes the password of a stored key again.
    assertEquals((await send({ type: "COMPUTER", act: "seal", folder: "films/", file: mount })).status, 400);
    const [stored = "", file] = (await send({ type: "GET", item: keyFileOf("ben") })).text.split(/(?<=\})(?=\{)/);
    assertEquals(
      (await send({ type: "COMPUTER", act: "key", name: "ben", file, replaces: JSON.parse(stored).stamp })).status,
      200,
    );
    assertEquals(secrets.filter((one) => laptop.saved.includes(one)), []);

    using wires = new DisposableStack();
    const open = await Array.fromAsync(
      [...allowed, ...refused],
      async (message) => ({ message, wire: wires.use(await Wire.connect(address, secret)) }),
    );
    await owner.run("forget laptop");
    for (const { wire, message } of open) {
      const { status } = await exchange(wire, message);
      assert(status === 403 || status === "closed", `${JSON.stringify(message)}: ${status}`);
    }
    await assertRejects(() => Wire.connect(address, secret), Error, "does not accept this computer");
  },
  { server: { connectionsPerAddressMax: 0 } },
);

testWithoutSite(
  "no route tells a computer's login the secret, and after its end each treats it as a stranger",
  async (owner) => {
    const { secrets } = await furnish(owner);
    const laptop = await Laptop.join(owner, "laptop");
    const browser = await laptop.logIn();
    const { ticket, uploadTicket } = JSON.parse((await browser.send("GET _ring/status.json")).text);
    const calls = [...routes, { path: item, methods: "GET, PROPFIND" }].flatMap(({ path, methods }) =>
      (methods === "any" ? "POST" : methods).split(", ").map((method) => ({ method, path }))
    ).filter(({ method, path }) => method !== "HEAD" && !/\.(?:js|css|png|wasm)$|^_ring\/lab/.test(path));
    // The stream of events has no end, and a logout would end the login too early.
    for (const { method, path } of calls.filter(({ path }) => !["_ring/events", "_ring/logout"].includes(path))) {
      const { status, text, fields } = await browser.send(`${method} ${path}?name=ben`);
      assert(status !== 401 || path === "_ring/login", `${method} ${path}`);
      assertEquals(secrets.filter((one) => `${fields}${text}`.includes(one)), [], `${method} ${path}`);
    }
    const events = await fetch(new URL(`/_ring/events?ticket=${ticket}`, browser.url));
    assertEquals(events.status, 200);
    let heard = "";
    const listening = events.body?.pipeThrough(new TextDecoderStream()).pipeTo(
      new WritableStream({ write: (text) => void (heard += text) }),
    );
    await Promise.all([owner.run("forget laptop"), Promise.allSettled([listening])]);
    assertEquals(secrets.filter((one) => heard.includes(one)), []);

    const port = Number(browser.url.port);
    const proofs = [{ cookie: browser.cookie, "ring-ticket": uploadTicket }, {
      authorization: `Bearer ${laptop.joined.secret.reveal()}`,
    }];
    for (const { method, path } of calls) {
      const { status } = await ask(port, { method, target: `/${path}` });
      const target = path === "_ring/events" ? `/${path}?ticket=${ticket}` : `/${path}`;
      for (const headers of proofs) {
        assertEquals(
          (await ask(port, { method, target, headers })).status,
          status,
          `${method} ${path}`,
        );
      }
    }
  },
  { web: { isPrivate: true } },
);
