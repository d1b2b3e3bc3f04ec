/** A ring as a network folder: two real servers, which tests use over WebDAV. */
import { Ring } from "../../server/ring.ts";

/** A ring of two servers. Requests go to the first server, and {@linkcode Folder.get} reads from the second. */
export class Folder implements AsyncDisposable {
  private constructor(readonly ring: Ring) {}

  static async open(web: { dav?: false; isAppendOnly?: true } = {}): Promise<Folder> {
    return new Folder(await Ring.start({ size: 2, server: { web: { port: 0, ...web } } }));
  }

  ask(method: string, path: string, init: { body?: BodyInit; headers?: HeadersInit } = {}) {
    return this.askAt(0, method, path, init);
  }

  async askAt(server: number, method: string, path: string, init: Omit<RequestInit, "method"> = {}) {
    const response = await fetch(this.ring.server(server).web + path, { method, ...init });
    return { status: response.status, text: await response.text(), headers: response.headers };
  }

  /** Reads a file from the other server; returns `undefined` unless the status is 200. */
  async get(path: string): Promise<string | undefined> {
    const response = await fetch(this.ring.server(1).web + path);
    const text = await response.text();
    return response.status === 200 ? text : undefined;
  }

  /** The paths in the reply to a PROPFIND of a folder, beginning with the folder itself. */
  async list(path: string): Promise<readonly string[]> {
    const { text } = await this.ask("PROPFIND", path, { headers: { Depth: "1" } });
    return [...text.matchAll(/<D:href>([^<]*)<\/D:href>/g)].map(([, href = ""]) => href);
  }

  /** Copies or moves. */
  async bring(method: "COPY" | "MOVE", from: string, to: string, headers: Record<string, string> = {}) {
    const { status } = await this.ask(method, from, { headers: { Destination: to, ...headers } });
    return status;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.ring[Symbol.asyncDispose]();
  }
}
