/** Reads and parses the files `_headers` and `_redirects` in the folder of each site, and again when they change. */
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { headersName, isHeadersFile, nameError, quoteText } from "../../protocol/records/name.ts";
import { type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import { decodeText } from "../../runtime/text.ts";
import { takeSmall } from "../../storage/body.ts";
import type { BodyReader } from "../../storage/store.ts";
import { isInRing } from "../client_file.ts";
import { ByteCache } from "../byte_cache.ts";
import { FileCache, type FoundFile, readWhole, type StoredFile } from "../file_cache.ts";
import { StatusError } from "../problem.ts";
import type { Files, Refusal } from "../backend.ts";
import { isDue } from "../missing.ts";
import { describeIgnored, ruleBytesMax } from "../site/path_table.ts";
import { Redirects, redirectsName } from "../site/redirects.ts";
import { headersProblem, headersTooLarge, SiteHeaders } from "../site/site_headers.ts";
import { type FoundHeaders, unreadable } from "./guards.ts";
import { RecentAnswers } from "./recent_answers.ts";

/** How many bytes of rules are kept, and how many are kept parsed, in bytes of their files. */
const parsedBytesMax = 4 * 1024 * 1024;

/** How many `_headers` are remembered with their older versions. */
const pastHeadersMax = 1000;

/** The rules of one site, as far as this server has them. */
export interface Rules {
  readonly headers: SiteHeaders | undefined;
  readonly redirects: Redirects | undefined;
}

/** The rule files of all sites, by the folder of each: empty, or with a slash at the end. */
export class RuleFiles {
  /** Logs a sentence about lines that cannot be used. */
  onIgnored: ((sentence: string) => void) | undefined;
  readonly #backend: Files;
  readonly #files: FileCache<undefined>;
  readonly #parseHeaders = parser((text) => new SiteHeaders(text));
  readonly #parseRedirects = parser((text) => new Redirects(text));
  readonly #asked: RecentAnswers<SiteHeaders | undefined>;
  /**
   * The versions of each `_headers`, as a cache until any file changes: an undo asks for them for each of its files.
   */
  readonly #past = new BoundedMap<string, readonly FileRecord[]>(pastHeadersMax);
  #pastVersion: number | undefined;
  /** The hash of each file whose ignored lines were logged. Each site has at most two such files. */
  readonly #logged = new Map<string, string | undefined>();

  constructor(backend: Files) {
    this.#backend = backend;
    this.#asked = new RecentAnswers(backend);
    this.#files = new FileCache(backend, { represent: () => undefined, bytesMax: parsedBytesMax });
  }

  /** The `_headers` of a folder on this server's disk. A large one is not in memory, and so is `unreadable`. */
  headersHere(folder: string): FoundHeaders {
    const file = this.#files.getRuleFromDisk(folder + headersName);
    return file && (this.#parseHeaders(file) ?? unreadable);
  }

  /** The rules of the site in a folder. Returns a promise only if a large file has to be read first. */
  rulesOf(folder: string): Rules | Promise<Rules> {
    const headers = this.#rulesIn(folder + headersName, this.#parseHeaders);
    const redirects = this.#rulesIn(folder + redirectsName, this.#parseRedirects);
    return headers instanceof Promise || redirects instanceof Promise
      ? Promise.all([headers, redirects]).then(([headers, redirects]) => ({ headers, redirects }))
      : { headers, redirects };
  }

  #rulesIn<Parsed extends SiteHeaders | Redirects>(
    name: string,
    parse: (file: Pick<StoredFile, "record" | "bytes">) => Parsed | undefined,
  ): Parsed | undefined | Promise<Parsed | undefined> {
    const file = this.#files.getRuleFromDisk(name);
    if (file === undefined) return undefined;
    const { record, record: { size, sha256 } } = file;
    const known = parse(file);
    if (known === undefined && size <= ruleBytesMax && isDue(this.#backend, name)) {
      return this.#dueRulesIn(file, parse);
    }
    if (known !== undefined || size <= inlineBytesMax || size > ruleBytesMax) return this.#logIgnored(record, known);
    return readWhole(size, () => this.#backend.openBody(sha256)).then((bytes) =>
      this.#logIgnored(record, bytes && parse({ record, bytes }))
    );
  }

  /** Reads rules whose body may be on another server. Throws if it cannot: a forced redirect may hide a file. */
  async #dueRulesIn<Parsed>(
    { record: due }: StoredFile,
    parse: (file: Pick<StoredFile, "record" | "bytes">) => Parsed | undefined,
  ): Promise<Parsed | undefined> {
    const own = await readWhole(due.size, () => this.#backend.openBody(due.sha256));
    if (own !== undefined) return parse({ record: due, bytes: own });
    const found = await this.#files.findElsewhere(due.name);
    if (found === "missing") return undefined;
    if ("detail" in found) throw new StatusError(found.status, found.detail, found);
    const { record, reader } = found;
    const bytes = await readWhole(record.size, () => reader);
    if (bytes === undefined || !isInRing(record)) throw new StatusError(unreadable.status, unreadable.detail);
    return parse({ record, bytes });
  }

  /** Logs the ignored lines once for each version of a file: uploads over S3 and WebDAV cannot name them. */
  #logIgnored<Parsed extends SiteHeaders | Redirects | undefined>({ name, sha256 }: FileRecord, rules: Parsed): Parsed {
    if (rules === undefined || rules.problems.length === 0 || this.#logged.get(name) === sha256) return rules;
    this.#logged.set(name, sha256);
    for (const line of describeIgnored(name, rules.problems)) this.onIgnored?.(line);
    return rules;
  }

  newestHeaders(folder: string): FoundHeaders | Promise<FoundHeaders> {
    const name = folder + headersName;
    if (this.#backend.knowsNewest(name)) {
      const file = this.#files.getRuleFromDisk(name);
      if (file !== undefined) return this.#parseHeaders(file) ?? this.#read(file);
      if (!this.#files.isDamaged(name)) return undefined;
    }
    if (nameError(name) !== undefined) return undefined;
    return this.#asked.get(name, async () => this.#read(await this.#files.find(name)));
  }

  async confirmedHeaders(folder: string): Promise<FoundHeaders> {
    const name = folder + headersName;
    if (!this.#backend.server.due.isUnconfirmed(name)) return await this.newestHeaders(folder);
    const record = this.#backend.server.lookConfirmed(name);
    return record !== undefined && hasRules(record) ? await this.parse(record) ?? unreadable : undefined;
  }

  /** All versions of the `_headers` in a folder, the newest first. */
  versionsIn(folder: string): readonly FileRecord[] {
    const { server: { isCurrent, filesVersion }, past } = this.#backend;
    if (!isCurrent || filesVersion !== this.#pastVersion) {
      this.#past.clear();
    }
    this.#pastVersion = isCurrent ? filesVersion : undefined;
    const versions = this.#past.get(folder) ?? past.versions(folder + headersName);
    this.#past.set(folder, versions);
    return versions;
  }

  /** Parses a version of a `_headers`; `undefined` if its body is large, or missing here. */
  parseSmall(record: FileRecord): SiteHeaders | undefined {
    const known = this.#parseHeaders({ record });
    if (known !== undefined) return known;
    const bytes = takeSmall(this.#backend.openBody(record.sha256));
    return bytes && this.#parseHeaders({ record, bytes });
  }

  /**
   * Parses a version of a `_headers`, with its open body if that comes from another server; `undefined` without one.
   */
  async parse(record: FileRecord, reader?: BodyReader): Promise<FoundHeaders> {
    const { size, sha256 } = record;
    const known = this.#parseHeaders({ record });
    if (known !== undefined || size > ruleBytesMax) {
      reader?.close();
      return known ?? unreadable;
    }
    const bytes = await readWhole(size, () => reader ?? this.#backend.openBody(sha256));
    return bytes && this.#parseHeaders({ record, bytes });
  }

  /** Reads a file that is not in memory: it is large, its body is lost here, or it comes from another server. */
  async #read(found: FoundFile): Promise<FoundHeaders> {
    if (found === "missing") return undefined;
    if ("detail" in found) return found;
    const { record, reader } = found;
    // Passwords in a bucket or from a guest do not count: the servers that have every file do not read them.
    if (!isInRing(record) || isFromGuest(record)) {
      reader?.close();
      return undefined;
    }
    const headers = await this.parse(record, reader);
    if (headers !== undefined) return headers;
    // The body is lost here.
    return reader === undefined ? await this.#read(await this.#files.findElsewhere(record.name)) : unreadable;
  }
}

/** Why a write is refused: the file is a `_headers` that is too large, or has passwords that protect nothing. */
export function refuseHeaders(
  backend: Pick<Files, "openBody">,
  { name, sha256 = "", size = 0, body }: {
    readonly name: string;
    readonly sha256?: string;
    readonly size?: number;
    readonly body?: Uint8Array | undefined;
  },
): undefined | Promise<Refusal | undefined> {
  if (!isHeadersFile(name)) return undefined;
  const findProblem = async () => {
    const bytes = body ?? await readWhole(size, () => backend.openBody(sha256));
    return bytes && headersProblem(bytes);
  };
  return (async () => {
    const problem = size > ruleBytesMax ? headersTooLarge : await findProblem();
    if (problem === undefined) return undefined;
    return { status: 409, error: `Cannot use ${quoteText(name)}. ${problem}` };
  })();
}

/** Whether a version of a `_headers` had an effect. */
export function hasRules(record: FileRecord): boolean {
  return record.deleted !== true && !isFromGuest(record);
}

/** Returns a function that parses a file once; it returns `undefined` for one that is not in memory. */
function parser<Rules extends object>(
  parse: (text: string) => Rules,
): (file: Pick<StoredFile, "record" | "bytes">) => Rules | undefined {
  const known = new ByteCache<Rules>(parsedBytesMax);
  return ({ record: { sha256 }, bytes }) => {
    const last = known.get(sha256);
    if (last !== undefined || bytes === undefined) return last;
    const rules = parse(decodeText(bytes));
    known.keep(sha256, rules, bytes.length);
    return rules;
  };
}
