/**
 * Computers that have joined. After each step the newest ones try the doors of every server; `browsers.ts` has their
 * logins.
 */
import { RingClient } from "../../lib/client/client.ts";
import { acceptInvitation } from "../../lib/client/invitation.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import type { AccessRow } from "../../lib/protocol/requests.ts";
import { parseInvitation } from "../../lib/protocol/wire/invitation.ts";
import type { Model } from "./model.ts";
import type { Person } from "./people.ts";
import type { Server } from "./servers.ts";

/** A computer. It keeps its key, its connections and its invitation after the end, as a thief would. */
export interface Computer {
  readonly person: Person;
  /** An invitation that it has made. */
  readonly invitation: string;
  hasEnded: boolean;
}

/** A computer has tried the doors of a server. */
export interface ComputerVisit {
  readonly computer: Computer;
  readonly server: string;
  /** The doors that have let it in. */
  readonly doors: readonly string[];
}

/** How many computers ask: the newest ones. */
const computersMax = 2;

const timeoutMs = 60_000;

/**
 * Lets the newest computers try all servers. An invitation needs TLS, which is slow, so it is tried only
 * `withInvitation`.
 */
export function tryComputers(
  servers: readonly Server[],
  { model, withInvitation }: { readonly model: Model; readonly withInvitation: boolean },
): Promise<ComputerVisit[]> {
  const visit = async (computer: Computer, server: Server): Promise<ComputerVisit> => {
    const [{ person, invitation, hasEnded }, { address }] = [computer, server];
    const connect = async () =>
      (await RingClient.connect(address, { secret: person.login?.password, timeoutMs })).close();
    const results = {
      "its open connection": await server.ask(person, (client) => client.status()) !== undefined,
      "a new connection": await succeeds(connect()),
      "HTTP": hasEnded && (await server.get(person, "_ring/log.json")).status === 200,
      "S3": hasEnded && (await server.sendS3(person, { method: "GET", name: "" })).status === 200,
      "its invitation": hasEnded && withInvitation &&
        await succeeds(acceptInvitation({ ...parseInvitation(invitation), address }, { timeoutMs })),
    };
    const doors = Object.entries(results).filter(([, isIn]) => isIn).map(([door]) => door);
    return { computer, server: server.name, doors };
  };
  const newest = [...model.computers.values()].slice(-computersMax);
  return Promise.all(newest.flatMap((computer) => servers.map((server) => visit(computer, server))));
}

/** The findings of the rule `computers`. */
export function* wrongComputers(visits: readonly ComputerVisit[]): Generator<string> {
  for (const { computer: { person: { name }, hasEnded }, server, doors } of visits) {
    if (hasEnded) yield* doors.map((door) => `${name} gets into ${server} after its end, by ${door}`);
    else if (!doors.includes("a new connection")) yield `${server} refuses ${name}, which nobody has forgotten`;
  }
}

/** The findings of the rule `access` about a list, as JSON. */
export function* wrongAccess(json: string, { computers, browsers, guests, previews }: Model): Generator<string> {
  const { access, rows = access }: Partial<Record<"access" | "rows", AccessRow[]>> = JSON.parse(json);
  // A link whose folder is gone may come back, so either is right.
  const all = [
    ...computers.values().map(({ person, hasEnded }) => ({ ...person, isIn: !hasEnded, isOut: hasEnded })),
    ...browsers.values().map(({ id, until }) => ({ name: id, isIn: until > Date.now(), isOut: until < Date.now() })),
    ...guests.values().map((one) => ({ ...one, isIn: one.grant !== undefined, isOut: !one.grant && !one.shared })),
  ];
  for (const { name, isIn, isOut } of all) {
    const isListed = rows?.some((row) => row.name === name);
    if (isListed ? isOut : isIn) yield `the list ${isListed ? "has" : "lacks"} ${name}`;
  }
  for (const { name, login, link } of [...computers.values().map(({ person }) => person), ...guests.values()]) {
    const password = login?.password ?? link?.slice(-16);
    if (password !== undefined && json.includes(password)) yield `the list has the password of ${name}`;
  }
  for (const { hash } of previews.values()) if (json.includes(hash)) yield "the list has the address of a preview";
}

async function succeeds(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (error instanceof RingError) return false;
    throw error;
  }
}
