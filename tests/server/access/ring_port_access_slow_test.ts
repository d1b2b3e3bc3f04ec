/**
 * Access at the ring's own port. As in the tables for HTTP (`tests/web/access/`), a row has a letter for each client
 * that may send a message, and `-` for each that is refused:
 *
 * | letter | client                                   |
 * | ------ | ---------------------------------------- |
 * | `n`    | nobody                                   |
 * | `A`    | a key that may write everything          |
 * | `W`    | a key that may write `team/`             |
 * | `R`    | a key that may read `team/`              |
 * | `D`    | a key that may write `team/deep/`        |
 * | `r`    | the ring's secret                        |
 */
import { Buffer } from "node:buffer";
import { assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { encodeList } from "../../../lib/protocol/change_list.ts";
import { clientSecretIn, encodeKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import type { ListedFile } from "../../../lib/protocol/requests.ts";
import { HandshakeError } from "../../../lib/protocol/wire/handshake.ts";
import type { Incoming } from "../../../lib/protocol/wire/messages.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { stagingFolder } from "../../../lib/ring/file_record.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { memberMessages } from "../../protocol/sample.ts";
import { testWithNet } from "../../support/permission.ts";
import { ip, Ring } from "../ring.ts";
import { Wire } from "../wire.ts";

const secret = new Secret(Secret.generate());

/** The folders of the keys, by the letters of the clients. */
const keys: Readonly<Record<string, { readonly write?: string[]; readonly read?: string[] }>> = {
  A: { write: [""] },
  W: { write: ["team/"] },
  R: { read: ["team/"] },
  D: { write: ["team/deep/"] },
};

/** The files, and who may read them. Each has its name as its content. */
const readers: Readonly<Record<string, string>> = {
  "open/hello": "- A--- r",
  "team/budget": "- AWR- r",
  "team/deep/draft": "- AWRD r",
};

/** The letters, the message with its body, and a text that the answer must have. */
type Row = readonly [allowed: string, message: object, body?: Uint8Array | undefined, text?: string];

const encoder = new TextEncoder();
const content = encoder.encode("new");
const sha256 = sha256Of(content);
const size = content.length;

function change(...files: readonly ListedFile[]): readonly [object, Uint8Array] {
  const list = encodeList(files);
  return [{ type: "CHANGE", size: list.length }, list];
}

function judge(file: ListedFile): readonly [object, Uint8Array] {
  const list = encodeList([file]);
  return [{ type: "JUDGE", size: list.length, contents: [] }, list];
}

function pack(...names: readonly string[]): readonly [object, Uint8Array] {
  const files = names.map((item) => ({ item, size }));
  return [{ type: "PACK", size: names.length * size, files }, Buffer.concat(names.map(() => content))];
}

/** Facts about the ring that messages need. */
interface Prepared {
  readonly stamp: string;
  /** The hash of the list of a preview, which has a file in `team/`. */
  readonly preview: string;
  /** The ID of a deploy of `team/site/`. */
  readonly deploy: string;
}

/** The messages of clients, by their types. The compiler reports one that is missing. */
function rowsFor(
  { stamp, preview, deploy }: Prepared,
): Readonly<Record<Exclude<Incoming["type"], (typeof memberMessages)[number]["type"]>, readonly Row[]>> {
  const put = (item: string, more = {}) => [{ type: "PUT", item, size, ...more }, content] as const;
  const offer = { length: size, transfer: sha256 };
  const contentOf = (item: string) => ({ item, sha256: sha256Of(encoder.encode(item)) });
  const ranges = [{ start: 0, end: 8 }];
  return {
    STATUS: [["- AWRD r", { type: "STATUS" }]],
    LIST: [
      ["- AWRD r", { type: "LIST" }],
      ["- A--- r", { type: "LIST" }, undefined, "hello"],
      ["- AWR- r", { type: "LIST", prefix: "team/" }, undefined, "budget"],
      ["- AWRD r", { type: "LIST", prefix: "team/" }, undefined, "draft"],
      ["- AWR- r", { type: "LIST", contents: [contentOf("team/budget").sha256] }, undefined, "budget"],
      ["- ---- r", { type: "LIST", prefix: keyFileOf("") }, undefined, keyFileOf("W")],
    ],
    WATCH: [["- AWRD r", { type: "WATCH", prefix: "", after: "" }]],
    GET: [
      ["- A--- r", { type: "GET", item: "open/hello" }],
      ["- AWR- r", { type: "GET", item: "team/budget" }],
      ["- AWRD r", { type: "GET", item: "team/deep/draft" }],
      // Older versions are for those who may write.
      ["- AW-- r", { type: "GET", item: "team/budget", stamp }],
      ["- ---- r", { type: "GET", item: keyFileOf("W") }],
      ["- AW-- r", { type: "GET", item: stagingFolder + preview }],
    ],
    PUT: [
      ["- A--- r", ...put("open/new")],
      ["- AW-- r", ...put("team/new")],
      ["- AW-D r", ...put("team/deep/new")],
      ["- A--- r", ...put("teams")],
      ["- AW-- r", ...put("team/new", { beside: true })],
      ["- AW-- r", ...put("team/budget", { before: stamp })],
      ["- ---- r", ...put(keyFileOf("new"))],
      ["- ---- r", ...put(keyFileOf("new"), { beside: true })],
      ["- ---- r", ...put(stagingFolder + sha256)],
    ],
    PACK: [
      ["- A--- r", ...pack("team/new", "open/new")],
      ["- AW-- r", ...pack("team/new", "team/deep/new")],
      ["- AW-D r", ...pack("team/deep/new")],
      ["- ---- r", ...pack("team/new", keyFileOf("new"))],
    ],
    KEEP: [
      ["- A--- r", { type: "KEEP", item: "open/new", sha256 }],
      ["- AW-- r", { type: "KEEP", item: "team/new", sha256 }],
    ],
    OFFER: [
      ["- A--- r", { type: "OFFER", item: "open/hello", ...offer }],
      ["- AW-- r", { type: "OFFER", item: "team/budget", ...offer }],
    ],
    PIECES: [
      ["- A--- r", { type: "PIECES", ...contentOf("open/hello"), start: 0 }, undefined, "hash"],
      ["- AWR- r", { type: "PIECES", ...contentOf("team/budget"), start: 0 }, undefined, "hash"],
    ],
    READ: [
      ["- AWR- r", { type: "READ", ...contentOf("team/budget"), ranges }, undefined, "}team/bud"],
      // The hash of another file does not open that file.
      ["- ---- r", { type: "READ", ...contentOf("open/hello"), item: "team/budget", ranges }, undefined, "open/hel"],
    ],
    CHANGE: [
      ["- A--- r", ...change({ name: "team/new" }, { name: "open/new" })],
      ["- AW-- r", ...change({ name: "team/new" })],
      ["- ---- -", ...change({ name: keyFileOf("W") })],
      // An undo may open or close any folder that its command has changed.
      ["- ---- r", ...change({ name: "team/new", more: '{"restores":{"undoes":"0abcdefghi"}}' })],
      // Otherwise a key could read any content whose hash is known.
      [
        "- ---- r",
        ...change({ name: "team/new", sha256: sha256Of(encoder.encode("open/hello")), size: 10, contentType: "" }),
      ],
    ],
    JUDGE: [
      ["- A--- r", ...judge({ name: "open/judged", sha256, size }), "added"],
      ["- AW-- r", { type: "JUDGE", size: 0, contents: [], preview }, undefined, "Somebody else"],
    ],
    PUBLISH: [["- AW-- r", { type: "PUBLISH", list: preview }]],
    DEPLOYS: [
      ["- AW-- r", { type: "DEPLOYS", prefix: "" }, undefined, deploy],
      ["- AW-- r", { type: "DEPLOYS", prefix: "" }, undefined, preview],
    ],
    ROLLBACK: [
      ["- AW-- r", { type: "ROLLBACK", id: deploy, dryRun: true }, undefined, '"put"'],
      ["- AW-- r", { type: "ROLLBACK", id: deploy }, undefined, '"put"'],
    ],
    WITHDRAW: [["- AW-- r", { type: "WITHDRAW", list: preview }]],
    // A key ends only the links to places that it may write.
    REPLACED: [["- AWRD r", { type: "REPLACED", item: "team" }]],
    DELETE: [
      ["- A--- r", { type: "DELETE", item: "open/new" }],
      ["- AW-- r", { type: "DELETE", item: "team/new" }],
      ["- ---- r", { type: "DELETE", item: keyFileOf("new") }],
    ],
    LOG: [["- A--- r", { type: "LOG" }]],
    VERSIONS: [
      ["- A--- r", { type: "VERSIONS", item: "open/hello" }],
      ["- AW-- r", { type: "VERSIONS", item: "team/budget" }],
    ],
    PLAN: [
      ["- ---- r", { type: "PLAN", undo: "", after: "" }],
      ["- ---- r", { type: "PLAN", prefix: "team/", at: 1, after: "" }],
    ],
    RESTORE: [["- ---- r", { type: "RESTORE", item: "team/budget", stamp, replaces: "" }]],
    PURGE: [["- ---- r", { type: "PURGE", item: "team/none" }]],
    DELETED: [["- AW-- r", { type: "DELETED", prefix: "team/", after: "" }], ["- AW-D r", {
      type: "DELETED",
      prefix: "",
      after: "",
    }]],
    EMPTY: [["- ---- r", { type: "EMPTY", prefix: "team/", after: "" }]],
    FORGET: [["- ---- r", { type: "FORGET", member: "10.0.0.9:4043" }]],
    BODIES: [["- ---- r", { type: "BODIES", hashes: [contentOf("team/budget").sha256] }]],
    COMPUTER: [["- ---- r", { type: "COMPUTER", act: "list" }]],
    GC: [["- ---- r", { type: "GC" }]],
    VERIFY: [["- ---- r", { type: "VERIFY" }]],
    // Messages of other servers.
    ENDED: [["- ---- r", { type: "ENDED", after: "0" }]],
    FETCH: [["- ---- r", { type: "FETCH", sha256 }]],
    BODY: [[
      "- ---- r",
      { type: "BODY", from: "a".repeat(32), to: "b".repeat(32), upload: "x", visited: [], size },
      content,
    ]],
    ROTATE: [["- ---- r", { type: "ROTATE", step: "learn", secret: Secret.generate() }]],
    // Comes last, because it stops the server.
    LEAVE: [["- ---- r", { type: "LEAVE" }]],
  };
}

testWithNet("each message at the ring's port is for those who may use its files", async () => {
  // Only a ring with visitors records deploys.
  await using ring = await Ring.start({ server: { secret, web: { ip, port: 0 } } });
  const { address } = ring.server();
  const owner = await RingClient.connect(address, { timeoutMs: 20_000, secret });
  using _ = { [Symbol.dispose]: () => owner.close() };
  const put = async (name: string, text: string, beside = false) => {
    const body = encoder.encode(text);
    return await owner.put(name, { size: body.length, body, beside });
  };
  const secrets = new Map([["r", secret]]);
  for (const [name, folders] of Object.entries(keys)) {
    const key = { name, write: [], read: [], nonce: crypto.randomUUID(), ...folders };
    await put(keyFileOf(name), encodeKey(key));
    secrets.set(name, clientSecretIn(passwordOf(secret, key)));
  }
  const deploy = commandId(Date.now());
  const command = { command: deploy, what: "sync site/ --to team/site/" };
  const deployer = await RingClient.connect(address, { timeoutMs: 20_000, secret, command });
  using _deployer = { [Symbol.dispose]: () => deployer.close() };
  const page = await deployer.put("team/site/page", { size, body: content, beside: true });
  const line = { name: "team/site/page", size, sha256, contentType: page.contentType ?? "" };
  await deployer.change([line], { deploy: { folder: "team/site/" } });
  const { stamp = "" } = await put("team/budget", "old");
  const later = await put("team/later", "old");
  await put("team/later", "new");
  for (const name of Object.keys(readers)) await put(name, name);
  // Nobody can publish this preview, because its file was changed since.
  const files = [{ name: "team/later", replaces: later.stamp ?? "" }];
  const { sha256: preview = "" } = await owner.change(files, { preview: { folder: "team/" } });

  const found: string[] = [];
  const rows = Object.values(rowsFor({ stamp, preview, deploy })).flat();
  const describe = (allowed: string, message: object, text = "") => `${allowed}  ${JSON.stringify(message)} ${text}`;
  for (const [, message, body, text = ""] of rows) {
    let line = "";
    const faults: string[] = [];
    for (const letter of "n AWRD r") {
      if (letter === " ") {
        line += letter;
        continue;
      }
      const before = (await owner.status()).digest;
      using wire = await Wire.connect(address, secrets.get(letter));
      // The server closes the connection of another server that is no member.
      const answer = await wire.ask(message, ...(body === undefined ? [] : [body])).catch(() => undefined);
      const answered = JSON.stringify(answer) + new TextDecoder().decode(answer?.body);
      const isRefused = answer !== undefined && [401, 403, 409].includes(answer.status);
      line += isRefused || !answered.includes(text) ? "-" : letter;
      if (isRefused && (await owner.status()).digest !== before) {
        faults.push(`${letter} changes a file`);
      }
      for (const [name, able] of Object.entries(readers)) {
        const isShown = answered.includes(name) && !JSON.stringify(message).includes(name);
        if (isShown && !able.includes(letter)) faults.push(`${letter} sees ${name}`);
      }
    }
    found.push([describe(line, message, text), ...faults].join("  "));
  }
  assertEquals(found, rows.map(([allowed, message, , text]) => describe(allowed, message, text)));
});

testWithNet("a key for everything does not make its client a server of the ring", async () => {
  await using ring = await Ring.start({ server: { secret } });
  const { address } = ring.server();
  const owner = await RingClient.connect(address, { timeoutMs: 20_000, secret });
  using _ = { [Symbol.dispose]: () => owner.close() };
  const key = { name: "A", write: [""], read: [], nonce: crypto.randomUUID() };
  const body = encoder.encode(encodeKey(key));
  await owner.put(keyFileOf("A"), { size: body.length, body });
  using wire = await Wire.connect(address, clientSecretIn(passwordOf(secret, key)));
  for (const message of memberMessages) {
    if ("body" in message) continue;
    assertEquals((await wire.ask(message)).status, 403, message.type);
  }
});

testWithNet("wrong secrets and removed keys do not open the ring's port", async () => {
  await using ring = await Ring.start({ server: { secret } });
  const { address } = ring.server();
  const key = { name: "removed", write: [""], read: [], nonce: crypto.randomUUID() };
  for (const wrong of [new Secret(Secret.generate()), clientSecretIn(passwordOf(secret, key))]) {
    await assertRejects(() => Wire.connect(address, wrong), HandshakeError);
  }
});
