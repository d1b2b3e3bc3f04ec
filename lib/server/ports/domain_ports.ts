/**
 * The ports that the ring's domains add to a running server: 443, 80, and that of the web UI over HTTPS.
 *
 * They are opened at the address that has the site already, and no other port moves. A port that cannot be opened is
 * tried again at each call, so the owner can free it without a restart.
 */
import type { ClosedPort } from "../../protocol/wire/health_messages.ts";
import type { WebServer } from "../../web/http/web_server.ts";

export type PortUse = "site" | "plain" | "page";

export class DomainPorts {
  readonly open = new Map<PortUse, WebServer>();
  /** The former ports of the web UI. They stay open until the next start, as links have them. */
  readonly former: WebServer[] = [];
  /** The first port that could not be opened at the last call. */
  closed: ClosedPort | undefined;

  /**
   * Opens the ports that are not open yet. `listen` may return a server that has its port already, or `undefined` if
   * the port counts as taken.
   */
  async follow(
    wanted: ReadonlyMap<PortUse, number>,
    listen: (port: number, use: PortUse) => Promise<WebServer | undefined>,
  ): Promise<void> {
    let closed: ClosedPort | undefined;
    for (const [use, port] of wanted) {
      const present = this.open.get(use);
      if (present !== undefined && (port === 0 || present.port === port)) continue;
      try {
        const opened = await listen(port, use);
        if (opened === undefined) closed ??= { port, cause: "taken" };
        else this.open.set(use, opened);
        if (opened !== undefined && present !== undefined) this.former.push(present);
      } catch (error) {
        closed ??= { port, cause: causeOf(error) };
      }
    }
    this.closed = closed;
  }
}

/** @throws The error itself, if it does not come from the operating system. */
function causeOf(error: unknown): ClosedPort["cause"] {
  if (error instanceof Deno.errors.NotCapable) return "forbidden";
  if (!(error instanceof Error && "code" in error)) throw error;
  return error.code === "EADDRINUSE" ? "taken" : error.code === "EACCES" ? "forbidden" : "other";
}
