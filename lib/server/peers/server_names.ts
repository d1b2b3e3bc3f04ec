/**
 * Server names: finds out the names (`--name`), the versions, `--private` and the web UI's addresses of the others.
 *
 * The ring itself does not need names, so its messages and files have none. A server asks each member
 * for its STATUS, once in each incarnation of that member. The answer has the member's name, and the names that it has
 * learned: so a server that starts learns the names of servers that are down.
 *
 * A member's record has only the address of its site, which refuses uploads if the web UI has an origin of its
 * own. A member learns that the ring separates the two while it catches up, so it is asked again afterwards.
 *
 * The names are saved in `server-names.json` in the data folder: in a ring of two, no other server knows that of a dead one.
 */
import metadata from "../../../deno.json" with { type: "json" };
import { optional } from "../../protocol/field.ts";
import type { ListedMember } from "../../protocol/requests.ts";
import { parseFields } from "../../protocol/wire/frame.ts";
import { isServerName } from "../../protocol/wire/server_name.ts";
import { localAddressOf } from "../../ring/address.ts";
import { isLive, type Member, type MemberId } from "../../ring/membership/member.ts";
import { logger } from "../../runtime/log.ts";
import { ifFound, replaceFile } from "../../storage/system/data_directory.ts";
import type { Job, Jobs } from "../jobs.ts";
import { type Dialler, statusMsMax } from "./dialler.ts";
import type { MemberList } from "./member_list.ts";

const log = logger("server");

interface ServerNamesOptions {
  readonly self: MemberId;
  /** The name of this server. Without one, it shows no names. */
  readonly name: string | undefined;
  /** Whether the web UI of this server has an origin of its own. */
  readonly hasPage: () => boolean;
  /** The data folder, if the server has one. */
  readonly folder?: string | undefined;
  readonly jobs: Jobs;
  readonly dialler: Pick<Dialler, "ask">;
  readonly members: MemberList;
  /** The gate also remembers this over a restart, and without a name. */
  readonly versionIfTooOld: (id: MemberId) => string | undefined;
}

/** The name of another server. */
interface Known {
  readonly name: string | undefined;
  /** The state in which that server has answered; absent if a third server has sent the name. */
  readonly state?: string;
  readonly version?: string;
  readonly page?: string | undefined;
  readonly hasPrivateFlag?: boolean;
}

/** The names of the servers of one ring, as one server knows them. */
export class ServerNames implements Job {
  readonly purpose = "learn the names and addresses of the other servers";
  readonly retryMs = 10_000;
  readonly #options: ServerNamesOptions;
  readonly #known = new Map<MemberId, Known>();
  /** Whether the circle has changed since the members were read. */
  #hasChanged = false;
  readonly #path: string | undefined;
  /** The text of the file. */
  #saved: string;

  constructor(options: ServerNamesOptions) {
    this.#options = options;
    options.members.subscribe(this);
    const path = this.#path = options.folder && `${options.folder}/server-names.json`;
    this.#saved = (path && ifFound(() => Deno.readTextFileSync(path))) ?? "{}";
    for (const [id, name] of Object.entries(parseFields(this.#saved))) {
      if (typeof name === "string" && isServerName(name)) this.#known.set(id, { name });
    }
  }

  /** Adds its name and its version to a member, as far as they are known. */
  withName(member: ListedMember): ListedMember {
    const { self, name: own } = this.#options;
    const tooOld = optional("version", this.#options.versionIfTooOld(member.id));
    const { name, version } = member.id === self
      ? { name: own, version: metadata.version }
      : this.#known.get(member.id) ?? {};
    return { ...member, ...optional("name", own && name), ...optional("version", version), ...tooOld };
  }

  /** The release of another server, if it has answered since this one has started. */
  versionOf(id: MemberId): string | undefined {
    return this.#known.get(id)?.version;
  }

  /** Adds the address of its web UI to another member, if that has an origin of its own. */
  withPage(member: ListedMember): ListedMember {
    const { page } = this.#known.get(member.id) ?? {};
    return page === undefined || !this.#options.hasPage() ? member : { ...member, page };
  }

  /** Whether another server was started with `--private`, as far as that is known. */
  hasPrivateFlag(id: MemberId): boolean {
    return this.#known.get(id)?.hasPrivateFlag ?? false;
  }

  /** Asks the live members whose names may have changed. */
  handleCircle(): void {
    this.#hasChanged = this.#options.name !== undefined;
    void this.#options.jobs.wakeEarly(this);
  }

  isDue(): boolean {
    return this.#hasChanged || this.#options.members.all.some((member) => this.#needsAnswer(member));
  }

  async run(signal: AbortSignal): Promise<void> {
    this.#hasChanged = false;
    const members = this.#options.members.all;
    if (members.length === 0) return;
    const ids = new Set(members.map(({ id }) => id));
    for (const id of this.#known.keys()) if (!ids.has(id)) this.#known.delete(id);
    const failures: string[] = [];
    for (const member of members) {
      if (signal.aborted || !this.#needsAnswer(member)) continue;
      await this.#ask(member).catch((error) =>
        failures.push(`${localAddressOf(member.address)} does not answer: ${String(error)}`)
      );
    }
    this.#save();
    if (failures.length > 0) throw new Error(failures.join("; "));
  }

  #needsAnswer(member: Member): boolean {
    return member.id !== this.#options.self && isLive(member) &&
      this.#known.get(member.id)?.state !== this.#stateOf(member);
  }

  /** Changes whenever the answer of a member may change. */
  #stateOf({ incarnation, status }: Member): string {
    return [incarnation, status === "joining", this.#options.hasPage()].join();
  }

  #save(): void {
    if (this.#options.name === undefined) return;
    const text = JSON.stringify(Object.fromEntries(this.#known.entries().map(([id, { name }]) => [id, name])));
    if (this.#path === undefined || text === this.#saved) return;
    try {
      replaceFile(this.#path, text);
      this.#saved = text;
    } catch (error) {
      log.debug(() => `Cannot save the names of the servers: ${String(error)}`);
    }
  }

  async #ask(member: Member): Promise<void> {
    const [{ id, address }, state] = [member, this.#stateOf(member)];
    const answer = await this.#options.dialler.ask(address, { type: "STATUS" }, { stallMs: statusMsMax });
    if (answer?.type !== "STATUS") throw new Error("It has sent no status");
    const { version, page, withPrivateFlag = [] } = answer;
    const hasPrivateFlag = withPrivateFlag.includes(answer.address);
    for (const { id: other, name } of answer.members) {
      if (other === id && answer.id === id) this.#known.set(id, { name, state, version, page, hasPrivateFlag });
      else if (name !== undefined && !this.#known.has(other)) this.#known.set(other, { name });
    }
  }
}
