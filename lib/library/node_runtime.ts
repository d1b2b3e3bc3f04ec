/**
 * The parts of Deno that the library uses, made of Node's modules, and the standard function that Node 20 lacks. The
 * build puts an import of both before the library's code. Global objects belong to the importing program, and stay as
 * they are.
 */
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect as connectSocket } from "node:net";
import process from "node:process";
import { SocketStream } from "../protocol/wire/byte_stream.ts";

/** A class for `instanceof` that matches the errors with this code. */
function errorsWith(code: string) {
  return { [Symbol.hasInstance]: (error: unknown) => error instanceof Error && "code" in error && error.code === code };
}

async function connect({ hostname, port, signal }: { hostname: string; port: number; signal: AbortSignal }) {
  const socket = connectSocket({ host: hostname, port });
  try {
    await once(socket, "connect", { signal });
  } catch (error) {
    socket.destroy();
    throw error;
  }
  const localAddr = { hostname: socket.localAddress };
  return Object.assign(new SocketStream(socket), { localAddr, setNoDelay: () => socket.setNoDelay() });
}

/** Stands in for `Promise.withResolvers`. */
export function withResolvers(): object {
  const parts = {};
  const promise = new Promise((resolve, reject) => Object.assign(parts, { resolve, reject }));
  return { promise, ...parts };
}

const ofNode = {
  build: { os: process.platform === "win32" ? "windows" : process.platform },
  connect,
  env: { get: (name: string) => process.env[name] },
  errors: {
    BadResource: errorsWith("EBADF"),
    ConnectionRefused: errorsWith("ECONNREFUSED"),
    IsADirectory: errorsWith("EISDIR"),
    NotADirectory: errorsWith("ENOTDIR"),
    NotCapable: errorsWith("ERR_ACCESS_DENIED"),
    NotFound: errorsWith("ENOENT"),
    PermissionDenied: errorsWith("EACCES"),
  },
  permissions: { querySync: () => ({ state: "granted" }) },
  readDirSync: (path: string) => readdirSync(path, { withFileTypes: true }),
  readTextFileSync: (path: string) => readFileSync(path, "utf8"),
};

const runtime = "Deno" in globalThis ? globalThis.Deno : ofNode;
export { runtime as Deno };
