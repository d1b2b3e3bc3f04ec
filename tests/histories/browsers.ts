/**
 * Browsers in which the owner has logged in. After each step the newest ones ask every server, at the site and at the
 * page, for something that needs the ring's secret. This file only asks; the rule `logins` decides what is right.
 */
import { isShadowed, pathAtSite } from "./doors.ts";
import type { Origin } from "./http_connection.ts";
import type { Model } from "./model.ts";
import { contentsIn, encodePath } from "./names.ts";
import { visitors } from "./people.ts";
import type { Server } from "./servers.ts";

/** A browser that has logged in. It keeps its cookie after the end, as a thief would. */
export interface Browser {
  readonly name: string;
  readonly cookie: string;
  /** The ID of its login in the ring. */
  readonly id: string;
  /** When the login ends, in milliseconds since 1970; 0 after it was ended. */
  until: number;
  /** Whether the page has left the origin of this login. It stays listed, as it counts again if the page returns. */
  isSuspended?: true;
}

/** A browser has asked a server. */
export interface BrowserVisit {
  readonly browser: Browser;
  readonly server: string;
  readonly origin: Origin;
  /** The things that it has got, and that need a login. */
  readonly got: readonly string[];
  /** Whether the list of logins has its own. */
  readonly isListed: boolean;
  /** Whether the owner's page counts as a guest, if the browser has opened all links, too. */
  readonly isGuest: boolean;
}

/** How many browsers ask: the newest ones. */
const browsersMax = 2;

/** The field by which servers recognize a browser. */
export const userAgent = { "user-agent": "Mozilla/5.0 (X11; Linux) Gecko/20100101 Firefox/153.0" };

/** Lets the newest browsers ask at both origins of all servers. */
export function tryBrowsers(servers: readonly Server[], model: Model): Promise<BrowserVisit[]> {
  const closed = model.files.values().find((file) =>
    !model.readersOf(file).has("stranger") && !isShadowed(file.name, model)
  );
  const links = [...model.guests.values()].flatMap(({ fields }) => fields.cookie ?? []);
  const visit = async (browser: Browser, server: Server, origin: Origin) => {
    const fields = { ...userAgent, cookie: browser.cookie };
    const get = (path: string) => server.send(visitors.stranger, { method: "GET", path, fields, origin });
    const list = await get("_ring/logins.json");
    const file = closed && await get(origin === "site" ? pathAtSite(closed.name, model) : encodePath(closed.name));
    const got = [
      ...list.status === 200 ? ["the list of logins"] : [],
      ...closed && file?.status === 200 && contentsIn(file.text).includes(closed.content) ? [closed.name] : [],
    ];
    const isListed = list.text.includes(`"id":"${browser.id}"`);
    const status = links.length > 0 && await server.send(visitors.stranger, {
      method: "GET",
      path: "_ring/status.json?as=login",
      fields: { ...fields, cookie: [browser.cookie, ...links].join("; ") },
      origin,
    });
    const isGuest = status && status.text.includes('"isLink"');
    return { browser, server: server.name, origin, got, isListed, isGuest };
  };
  return Promise.all(
    [...model.browsers.values()].slice(-browsersMax).flatMap((browser) =>
      servers.flatMap((server) => [visit(browser, server, "site"), visit(browser, server, "page")])
    ),
  );
}
