/**
 * Passes requests to the service of a web server without a socket and without `node:http`, in half of the time. The
 * rules send thirty requests after each step. The requests of the steps themselves take the whole way.
 *
 * Importing this file makes all web servers of the process tell it their service, for good.
 */
import { Buffer } from "node:buffer";
import { Socket } from "node:net";
import type { Service } from "../../lib/web/http/connection.ts";
import { callHandler, encodeHead, prepareReply, releaseReply } from "../../lib/web/http/reply.ts";
import { WebServer } from "../../lib/web/http/web_server.ts";
import type { HttpAnswer, HttpRequest } from "./http_connection.ts";

/** The services of the web servers that are running, by their ports. */
const services = new Map<number, Service>();

/** The same for the pages that are served at the ring's port. They have the port of their site here. */
const pageServices = new Map<number, Service>();

const { serve, serveAdopted, close } = WebServer.prototype;

WebServer.prototype.serveAdopted = function (service) {
  pageServices.set(this.port, service);
  serveAdopted.call(this, service);
};

WebServer.prototype.serve = function (service, ...rest) {
  services.set(this.port, service);
  serve.call(this, service, ...rest);
};

WebServer.prototype.close = function () {
  services.delete(this.port);
  pageServices.delete(this.port);
  return close.call(this);
};

const noBody = new Uint8Array();

/** The service at the address of a web front. */
export class WebService {
  readonly #host: string;
  readonly #port: number;
  /** Handlers read only these two properties of a socket. */
  readonly #socket: Socket;

  constructor({ host, hostname, port, protocol }: URL) {
    [this.#host, this.#port] = [host, Number(port)];
    this.#socket = Object.defineProperties(new Socket(), {
      remoteAddress: { value: hostname },
      encrypted: { value: protocol === "https:" },
    });
  }

  /** Answers a request that has no body; with `page`, at that origin. */
  async answer({ method, path, fields }: HttpRequest, page?: URL): Promise<HttpAnswer> {
    const headers = { host: page?.host ?? this.#host, ...fields };
    const request = { method, url: `/${path}`, headers, socket: this.#socket, body: noBody };
    // A change of the secret replaces the service.
    const service = (page === undefined ? services : pageServices).get(this.#port);
    if (service === undefined) throw new Error(`No web server is running at ${this.#host}`);
    const reply = await callHandler(service.handle, request);
    try {
      const { status, fields, body = noBody } = prepareReply(request, reply);
      if (typeof body === "function") throw new Error(`The answer to /${path} has no end`);
      const bytes = body instanceof Uint8Array ? body : await join(body);
      return { status, head: encodeHead(status, fields), text: decoder.decode(bytes) };
    } finally {
      releaseReply(reply);
    }
  }
}

const decoder = new TextDecoder();

/** Copies each chunk at once, because its memory may be used again for the next one. */
async function join(chunks: AsyncIterable<Uint8Array | string>): Promise<Uint8Array> {
  const copies: Buffer[] = [];
  for await (const chunk of chunks) copies.push(Buffer.from(chunk));
  return Buffer.concat(copies);
}
