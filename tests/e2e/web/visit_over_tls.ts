/** A visitor of a site with a certificate of Pebble. */
import { connect } from "node:tls";

/** The server that a visitor reaches, and the root certificate that the visitor trusts. */
export interface VisitedServer {
  readonly host: string;
  readonly port: number;
  readonly ca: string;
}

/** Requests `HOST/PATH`. Returns the text of the answer if its status is 200, else the status or the error. */
export function visitOverTls(url: string, server: VisitedServer): Promise<string> {
  const [servername = "", ...path] = url.split("/");
  return new Promise((resolve) => {
    const socket = connect({ ...server, servername });
    let text = "";
    socket.on("error", ({ message }) => resolve(message));
    socket.on("data", (chunk) => text += chunk);
    socket.on("close", () => {
      const [, status = "no answer"] = /^HTTP\S+ (\d+)/.exec(text) ?? [];
      resolve(status === "200" ? text.slice(text.indexOf("\r\n\r\n") + 4) : status);
    });
    socket.write(`GET /${path.join("/")} HTTP/1.1\r\nHost: ${servername}\r\nConnection: close\r\n\r\n`);
  });
}
