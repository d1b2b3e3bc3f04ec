/** Lets a running server follow the ring's domains: opens their ports, and orders their certificates. */
import { isHidden } from "../../ring/address.ts";
import type { Condition } from "../../protocol/wire/health_messages.ts";
import { optional } from "../../protocol/field.ts";
import type { RingSites } from "../domains/ring_sites.ts";
import type { Job } from "../jobs.ts";
import type { Opened } from "./open_server.ts";
import type { SecretParts } from "./secret_parts.ts";

export class SiteFollower implements Job {
  readonly purpose = "follow the domains of the ring";
  readonly #opened: Opened;
  readonly #sites: RingSites;
  readonly #secretParts: SecretParts;
  #opening: Promise<void> | undefined;
  #isClosed = false;

  constructor(opened: Opened, { sites, secretParts }: { sites: RingSites; secretParts: SecretParts }) {
    [this.#opened, this.#sites, this.#secretParts] = [opened, sites, secretParts];
  }

  /** Why this server opens no port for the domains. */
  get #obstacle(): Condition["hostObstacle"] {
    const { options: { credentials, web }, address } = this.#opened;
    if (web?.domains?.length) return undefined;
    if (this.#sites.declines) return "declined";
    if (isHidden(address)) return "hidden";
    return web?.siteUrl !== undefined ? "proxy" : credentials !== undefined ? "ownCertificate" : undefined;
  }

  /** The part of the server's condition about domains. */
  get condition(): Pick<Condition, "hosts" | "hostObstacle" | "closedPort"> {
    const { web } = this.#opened;
    const states = new Map(this.#secretParts.order?.states.map((state) => [state.name, state]));
    const hosts = this.#sites.now.domains.map(({ name }) => {
      const { certificate, reason } = states.get(name) ?? {};
      const until = certificate !== undefined && Date.now() < certificate.validTo ? certificate.validTo : undefined;
      return { name, ...optional("certifiedUntil", until), ...optional("failure", reason) };
    });
    const closedPort = hosts.length === 0 ? undefined : web?.closedPort;
    const hostObstacle = this.#obstacle ?? (closedPort && !web?.servesDomains ? "port" : undefined);
    return { hosts, ...optional("hostObstacle", hostObstacle), ...optional("closedPort", closedPort) };
  }

  isDue(): boolean {
    return !this.#isClosed && this.#sites.now.hasNames;
  }

  async run(): Promise<void> {
    await this.openPorts();
    if (!this.#isClosed) this.#secretParts.followDomains();
  }

  async openPorts(): Promise<void> {
    if (this.#obstacle !== undefined || this.#sites.now.domains.length === 0) return;
    const pagePort = this.#secretParts.hasSeparatePage ? this.#sites.records.pagePort : undefined;
    await (this.#opening = this.#opened.web?.openDomainPorts({ pagePort, reserved: this.#sites.portsOfNeighbours }));
  }

  /** Stops; resolves when no port is being opened. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled([this.#opening]);
  }
}
