/**
 * Lets the tests of the web server run over HTTP/2: `.ci/run --all test-http2`.
 * Each `ask` of `../../exchange.ts` uses it then.
 *
 * Their servers have no TLS, so this replaces its negotiation. Tests that write the bytes of HTTP/1 themselves go on
 * doing that.
 */
import { once } from "node:events";
import { Server } from "node:http";
import { type AddressInfo, connect, createServer } from "node:net";
import { WebServer } from "../../../../lib/web/http/web_server.ts";
import { http2Limits } from "../../../../lib/web/http/http2/budget.ts";
import { type HttpRequest, transport } from "../../exchange.ts";
import { Http2Client } from "./client.ts";

const host = "127.0.0.1";

const { listen } = WebServer;
WebServer.listen = (options) => listen({ http2: http2Limits, ...options });

/** The listeners of web servers, by their ports. Only a web server removes the listeners for connections. */
const servers = new Map<number, Server>();
const { removeAllListeners } = Server.prototype;
Server.prototype.removeAllListeners = function (event) {
  if (event === "connection") servers.set((this.address() as AddressInfo).port, this);
  return removeAllListeners.call(this, event);
};

const { ask } = transport;
transport.ask = async (port, request) => {
  const server = servers.get(port);
  if (needsHttp1(request) || !server?.listening) return await ask(port, request);
  await using door = createServer((socket) => server.emit("connection", Object.assign(socket, { alpnProtocol: "h2" })));
  await once(door.listen(0, host), "listening");
  await using client = new Http2Client(connect({ host, port: (door.address() as AddressInfo).port }));
  return await client.ask(request).catch((cause) => {
    throw new Error(`No answer to ${request.method ?? "GET"} ${request.target}`, { cause });
  });
};

/** `Deno.serve` resets a stream whose target has characters that URLs may not have, and passes on no body of a GET. */
function needsHttp1({ version, target, method = "GET", body = "" }: HttpRequest): boolean {
  return version !== undefined || !/^\/[^ "<>`#]*$/.test(target) || (method === "GET" && body.length > 0);
}
