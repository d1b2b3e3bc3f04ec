/** Downloads of many files, from fake servers that end their connections. */
import { assertEquals, assertMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { getFiles } from "../../lib/cli/files/get.ts";
import { FrameConnection } from "../../lib/protocol/wire/connection.ts";
import { encodeAnswer } from "../../lib/protocol/wire/messages.ts";
import { stampZero } from "../../lib/ring/stamp.ts";
import { writeAll } from "../../lib/runtime/write_all.ts";
import { CollectingContext } from "../cli/owner.ts";
import { type Script, withServer } from "../client/fake_server.ts";
import { fileAnswer, hashOf } from "../client/scripted_client.ts";
import { needs } from "../support/permission.ts";

const permissions = needs("net", "read", "write");

/** The files of the folder `docs/`. One of them is too large for a single message. */
const bodies = new Map(
  ["a", "b", "c", "d"].map((name, index) => [name, new Uint8Array(name === "b" ? 200_000 : 10).fill(index + 1)]),
);

const status = {
  type: "STATUS",
  status: 200,
  version: "2.0.0",
  id: "0".repeat(32),
  address: "127.0.0.1:1",
  members: [],
  files: bodies.size,
  bytes: 0,
  digest: "0".repeat(64),
} as const;

/** A server with these files. It ends a connection in the middle of a file if `diesAt` says so. */
function serving(diesAt: (name: string) => boolean = () => false): Script {
  const files = [...bodies].map(([name, body]) => ({
    name: `docs/${name}`,
    stamp: stampZero,
    size: body.length,
    sha256: hashOf(body),
    contentType: "",
  }));
  return async (connection, conn) => {
    // `connection.send` would return before the bytes are written.
    const write = (...pieces: Uint8Array[]) => writeAll(conn, Buffer.concat(pieces));
    try {
      for (let received; (received = await connection.receive()) !== undefined;) {
        const { type, item, prefix } = received.value;
        const name = String(item).slice("docs/".length);
        const body = bodies.get(name);
        if (type === "STATUS" || type === "BODIES") {
          await write(encodeAnswer(type === "STATUS" ? status : { type: "ERROR", status: 503, error: "Not now" }));
          continue;
        }
        // The client tries to get the rest of a file.
        if (type === "READ") return;
        if (type === "LIST" || body === undefined) {
          await write(encodeAnswer({ type: "LIST", status: 200, files: prefix === "docs/" ? files : [], private: [] }));
          continue;
        }
        const head = encodeAnswer(fileAnswer("GET", item, { status: 200, size: body.length, sha256: hashOf(body) }));
        if (!diesAt(name)) await write(head, body);
        else {
          await write(head, body.subarray(0, body.length / 2));
          // Closing with unread requests would reset the connection, and could discard the earlier answers.
          await conn.closeWrite();
          while (await connection.receive() !== undefined) continue;
        }
      }
    } catch {
      // The client has closed the connection.
    }
  };
}

/** Runs `ring get docs/`. Returns the files that are in the folder afterwards, after it has checked their contents. */
async function get(addresses: readonly string[], { folders = [] as string[] } = {}) {
  const folder = Deno.makeTempDirSync();
  try {
    for (const name of folders) Deno.mkdirSync(`${folder}/${name}`);
    const context = new CollectingContext({ addresses, timeoutMs: 20_000, json: false, quiet: false, verbose: false });
    const { exitCode } = await getFiles(context, { names: ["docs/"], folder });
    const names = [...Deno.readDirSync(folder)].filter(({ isFile }) => isFile).map(({ name }) => name).sort();
    for (const name of names) {
      assertEquals(Deno.readFileSync(`${folder}/${name}`), bodies.get(name), name);
    }
    return { exitCode, names: names.join(" "), output: context.output };
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

/** Runs a server that is killed in the middle of the file `b`. */
async function withDyingServer(use: (address: string) => Promise<void>): Promise<void> {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const script = serving((name) => {
    if (name === "b") listener.close();
    return name === "b";
  });
  const running = (async () => {
    for await (const conn of listener) {
      const connection = new FrameConnection(conn);
      await script(connection, conn).finally(() => connection.close());
    }
  })();
  await use(`127.0.0.1:${listener.addr.port}`).finally(() => listener[Symbol.dispose]());
  await running;
}

Deno.test(
  "ring get FOLDER/ goes on at another server if its server is killed in the middle of a file",
  permissions,
  () =>
    withServer(serving(), (other) =>
      withDyingServer(async (address) => {
        const { exitCode, names } = await get([address, other]);
        assertEquals([exitCode, names], [0, "a b c d"]);
      })),
);

Deno.test(
  "ring get FOLDER/ leaves no part of a file if its only server is killed, and names the file",
  permissions,
  () =>
    withDyingServer(async (address) => {
      const { exitCode, names, output } = await get([address]);
      assertEquals([exitCode, names], [1, "a"]);
      assertMatch(output, /Cannot get "docs\/b" .*\nThe connection was lost, and 2 files are missing/);
    }),
);

Deno.test(
  "ring get FOLDER/ gets the other files if one ends every connection",
  permissions,
  () =>
    withServer(serving((name) => name === "b"), async (address) => {
      const { exitCode, names, output } = await get([address]);
      assertEquals([exitCode, names], [1, "a c d"]);
      assertMatch(output, /Cannot get "docs\/b" .* the server closed the connection/);
    }),
);

Deno.test(
  "ring get FOLDER/ stops if connections end again and again, and says how many files are missing",
  permissions,
  () =>
    withServer(serving((name) => name !== "a"), async (address) => {
      const { exitCode, names, output } = await get([address]);
      assertEquals([exitCode, names], [1, "a"]);
      assertMatch(output, /The connection was lost, and 1 file is missing/);
    }),
);

Deno.test(
  "ring get FOLDER/ gets the other files if a small and a large one cannot be written",
  permissions,
  () =>
    withServer(serving(), async (address) => {
      const { exitCode, names, output } = await get([address], { folders: ["a", "b"] });
      assertEquals([exitCode, names], [1, "c d"]);
      assertMatch(output, /Cannot write ".*\/b": it is a folder/);
    }),
);
