/**
 * Asks a proxy (`lib/protocol/wire/proxies.ts`) about older versions, for the web UI, the keys and the mirrors of
 * a server that lacks files.
 *
 * The proxy gets the requests of a client with the ring's secret. It also carries out the changes: only a server
 * that has the older versions knows who could read them.
 */
import type { ChangeOptions, ProxyServer, Refused } from "../../files/backend.ts";
import { currentRequester } from "../../files/client_changes.ts";
import { StatusError } from "../../files/problem.ts";
import { encodeList } from "../../protocol/change_list.ts";
import { pickCode } from "../../protocol/codes.ts";
import { shortenWhat } from "../../protocol/records/origin.ts";
import type { ClientAnswer, ClientRequest, InCommand, ListedFile, RollbackRequest } from "../../protocol/requests.ts";
import { stallMs } from "../../protocol/wire/stall.ts";
import { type Address, localAddressOf } from "../../ring/address.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { askOn } from "../peers/dialler.ts";
import type { KeptConnections } from "./kept_connections.ts";
import type { LowerParts } from "./lower_parts.ts";

/** The parameter of a method of {@linkcode ProxyServer}. */
type Ask<Method extends keyof ProxyServer> = Parameters<ProxyServer[Method]>[0];

type ProxyOptions = Pick<LowerParts, "dialler" | "fetcher"> & { readonly connections: KeptConnections };

/** Finds the server that answers about older versions while this one is full. */
export interface ProxyServers {
  findProxy(): RemoteProxy | undefined;
}

/** The proxy at an address. */
export class RemoteProxy implements ProxyServer {
  readonly #options: ProxyOptions;
  readonly #address: Address;

  constructor(address: Address, options: ProxyOptions) {
    this.#options = options;
    this.#address = address;
  }

  log(ask: Ask<"log">) {
    return this.#ask({ type: "LOG", ...ask });
  }

  /** One page of the versions of a file. */
  async listVersions({ anywhere: _, ...ask }: Extract<ClientRequest, { type: "VERSIONS" }>) {
    return (await this.#askKept(ask)).answer;
  }

  /** A few bytes of a content. */
  async read(ask: Extract<ClientRequest, { type: "READ" }>): Promise<Uint8Array> {
    return (await this.#askKept(ask)).body;
  }

  async versions(item: string) {
    const records: FileRecord[] = [];
    let before: string | undefined;
    do {
      const page = await this.listVersions({ type: "VERSIONS", item, ...(before && { before }) });
      records.push(...page.records);
      before = page.next;
    } while (before !== undefined);
    return records;
  }

  plan(ask: Ask<"plan">) {
    return this.#ask(ask);
  }

  async deployed() {
    return (await this.#ask({ type: "STATUS" })).deployed;
  }

  deleted(ask: Ask<"deleted">) {
    return this.#ask(ask);
  }

  emptyTrash(ask: Ask<"emptyTrash">) {
    return this.#ask({ ...ask, ...currentCommand() });
  }

  openBody(record: FileRecord) {
    return this.#options.fetcher.open({ record, sources: [this.#address] });
  }

  restore(ask: Ask<"restore">) {
    return this.#ask({ ...ask, ...currentCommand() });
  }

  rollBack(ask: Omit<RollbackRequest, "type">) {
    return this.#ask({ type: "ROLLBACK", ...ask, ...currentCommand() });
  }

  async judge(files: readonly ListedFile[]) {
    if (files.length === 0) return {};
    const list = encodeList(files);
    return await this.#ask({ type: "JUDGE", size: list.length, contents: [] }, list);
  }

  async changeFiles(files: readonly ListedFile[], { isWhole, deploy }: ChangeOptions = {}) {
    const refused = new Map<string, Refused>();
    for (let rest = files; rest.length > 0;) {
      const list = encodeList(rest);
      const request = { type: "CHANGE", size: list.length, ...(deploy && { deploy }), ...currentCommand() } as const;
      const { status, error = "Nothing was changed", ...answer } = await this.#ask(request, list);
      const named = (answer.refused ?? []).map(({ item }) => item);
      if (status < 300) return { refused, gone: new Set(named), copies: answer.copies };
      // Sends the list again without the files that the answer names.
      const names = new Set([...named, ...answer.changed ?? []]);
      const left = rest.filter(({ name }) => !names.has(name));
      if (left.length === rest.length) throw new StatusError(status, error, answer);
      for (const { name } of rest) if (names.has(name)) refused.set(name, { status, error, ...pickCode(answer) });
      rest = isWhole ? [] : left;
    }
    return { refused, gone: new Set<string>() };
  }

  /** Sends one of the requests that a mirror makes for each file. */
  async #askKept<Request extends ClientRequest>(request: Request) {
    let cause: unknown;
    const answered = await this.#options.connections.ask(this.#address, request, { stallMs }).catch((error) => {
      cause = error;
      return undefined;
    });
    const { answer, body = new Uint8Array() } = answered ?? {};
    return { answer: this.#expect(request, { answer, cause, isSent: true }), body };
  }

  /** Sends a request over a connection of its own, and returns the answer of the same type. */
  async #ask<Request extends ClientRequest>(
    request: Request,
    body?: Uint8Array,
  ): Promise<ClientAnswer & { readonly type: Request["type"] }> {
    let isSent = false;
    let answer: ClientAnswer | undefined;
    let cause: unknown;
    try {
      using connection = await this.#options.dialler.dial(this.#address, { stallMs });
      isSent = true;
      answer = await askOn(connection, { ...request, ...(body && connection.askForProgress()) }, body);
    } catch (error) {
      cause = error;
    }
    return this.#expect(request, { answer, cause, isSent });
  }

  /** Returns the answer if it has the type of the request, and throws a {@linkcode StatusError} otherwise. */
  #expect<Request extends ClientRequest>(
    request: Request,
    { answer, cause, isSent }: { answer: ClientAnswer | undefined; cause: unknown; isSent: boolean },
  ): ClientAnswer & { readonly type: Request["type"] } {
    if (answer?.type === "ERROR") throw new StatusError(answer.status, answer.error, answer);
    if (answer !== undefined && hasType<Request["type"]>(answer, request.type)) return answer;
    const text = `This server lacks files, and ${localAddressOf(this.#address)}, which has them, does not answer`;
    const isUnknown = isSent && ["CHANGE", "RESTORE", "ROLLBACK"].includes(request.type);
    throw isUnknown
      ? new StatusError(504, `${text}: the outcome is unknown`, { cause })
      : new StatusError(503, `${text}; try again`, { cause });
  }
}

function hasType<Type extends string>(
  answer: ClientAnswer,
  type: Type,
): answer is ClientAnswer & { readonly type: Type } {
  return answer.type === type;
}

/** The command of the client whose request is being handled, for the log of the proxy. */
function currentCommand(): InCommand {
  const { command, what, kind } = currentRequester() ?? {};
  return { ...(command && { command }), ...(what && { what: shortenWhat(what), kind }) };
}
