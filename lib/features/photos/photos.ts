/**
 * The routes for looking at photos: thumbnails, the dates at which they were taken, the files that a link holds back,
 * and archives.
 */
import { type ClientFile, tagOf } from "../../files/client_file.ts";
import { type Problem, StatusError } from "../../files/problem.ts";
import type { Files } from "../../files/backend.ts";
import { findRecord } from "../../files/find_file.ts";
import { Archives, type Downloader, selectionBytesMax } from "./archives.ts";
import { Dates } from "./dates.ts";
import { formatOf } from "./formats/format.ts";
import { keepsGps } from "./formats/gps.ts";
import { findHeldBack, isHeldBack } from "./held_back.ts";
import { Thumbnails } from "./thumbnails/thumbnails.ts";
import { isInternalFile, nameError } from "../../protocol/records/name.ts";
import { thumbnailSizes } from "../../storage/store.ts";
import { coverOf, openingOf } from "./albums.ts";
import type { Opening } from "../../web/auth/link_page.ts";
import { allowsRange } from "../../web/files/conditional.ts";
import { formatContentRange, parseRange } from "../../web/files/ranges.ts";
import { jsonReply, problemOf, type Reply } from "../../web/http/reply.ts";
import { paramsOf, readText, type WebRequest } from "../../web/http/request.ts";
import { asData } from "../../web/origins.ts";
import { type Access, compressed, type Route, type RouteParts } from "../../web/api/route.ts";
import { readTime } from "../../web/api/past.ts";
import type { Side } from "../../web/web_options.ts";

type Parts = Pick<RouteParts, "authorization" | "passwords" | "handlers" | "thumbnails">;

const forPhotos: Access = { methods: "GET, HEAD", right: "list", forKeys: true };

export const photoRoutes: readonly Route<{ readonly features: { readonly photos: Photos } }>[] = [
  {
    path: "_ring/picture",
    ...forPhotos,
    handle: ({ features }, { request, side }) => features.photos.thumbnail(request, side),
  },
  {
    path: "_ring/taken.json",
    ...forPhotos,
    handle: compressed(({ features }, { request }) => features.photos.dates(request)),
  },
  {
    path: "_ring/held-back.json",
    ...forPhotos,
    handle: compressed(({ features }, { request }) => features.photos.heldBack(request)),
  },
  {
    path: "_ring/zip",
    ...forPhotos,
    methods: "GET, HEAD, POST",
    handle: ({ features }, { request }) => features.photos.archive(request),
  },
];

/** Answers these routes for one site. Each client gets only the files that it gets with a GET. */
export class Photos {
  readonly thumbnails: Thumbnails;
  readonly #archives = new Archives();
  readonly #dates = new Dates();
  readonly #parts: Parts;

  constructor(backend: Files, parts: Parts) {
    this.thumbnails = new Thumbnails(backend, parts.thumbnails);
    this.#parts = parts;
  }

  /** Lists when the photos of a folder were taken. With `cover`, sums the folder up. */
  async dates(request: WebRequest): Promise<Reply> {
    const query = paramsOf(request);
    const [folder, after] = [query.get("folder") ?? "", query.get("after") ?? ""];
    const files = this.#filesFor(request);
    if (query.has("cover")) return jsonReply<"taken.json?cover">(await coverOf({ files, folder }, this.#dates));
    return jsonReply<"taken.json">(await this.#dates.pageOf(files, { folder, after }));
  }

  /** Lists the files at a `place` that the client's link holds back. Others learn what a new link would hold back. */
  async heldBack(request: WebRequest): Promise<Reply> {
    const query = paramsOf(request);
    const [place, after] = [query.get("place") ?? "", query.get("after") ?? ""];
    const key = this.#parts.authorization.keyOf(request);
    const removal = key?.isLink ? key.hidesGps : query.has("hide-places") ? "holdsDocuments" : "sendsDocuments";
    const page = removal && await findHeldBack(this.#filesFor(request), { place, removal, after });
    return jsonReply<"held-back.json">(page ?? { names: [], unread: 0 });
  }

  /** The first paint of the album that the link of a client opens. */
  async opening(request: WebRequest): Promise<Opening | undefined> {
    const [folder] = this.#parts.authorization.keyOf(request)?.folders ?? [];
    if (folder === undefined) return undefined;
    try {
      return await openingOf({ files: this.#filesFor(request), folder }, this.#dates);
    } catch (error) {
      // The page asks for the files itself, and says what is wrong.
      if (error instanceof StatusError) return undefined;
      throw error;
    }
  }

  #filesFor(request: WebRequest): Files {
    const { authorization, handlers, passwords } = this.#parts;
    const key = authorization.keyOf(request);
    return key === undefined ? passwords.filesFor(request) : handlers.of(key).files;
  }

  /** Sends a thumbnail, or 204 if none can be made of the file. */
  async thumbnail(request: WebRequest, side: Side): Promise<Reply> {
    const asked = { query: paramsOf(request), side };
    const size = thumbnailSizes.find((size) => size === asked.query.get("size"));
    if (size === undefined) return { status: 400, detail: "The parameter size is tile or screen" };
    const file = await this.#findPhoto(request, asked);
    if ("detail" in file) return file;
    const removal = this.#parts.authorization.keyOf(request)?.hidesGps;
    if (removal && await isHeldBack(this.#filesFor(request), { file, removal })) return keepsGps;
    // Browsers ask each time, so a thumbnail ends with its photo and with the access to it.
    const headers = { "ETag": `"${tagOf(file)}-${size}"`, "Cache-Control": "private, no-cache" };
    if (request.headers["if-none-match"]?.includes(headers.ETag)) return { status: 304, headers };
    const body = await this.thumbnails.of(file, size);
    if (body === undefined) return { status: 204, headers: { "Cache-Control": "no-store" } };
    const type = formatOf(body) === "webp" ? "image/webp" : "image/jpeg";
    return asData({ headers: { ...headers, "Content-Type": type }, body });
  }

  /** Finds the file `name`; with `at`, as it was at that time. */
  async #findPhoto(
    request: WebRequest,
    { query, side }: { query: URLSearchParams; side: Side },
  ): Promise<ClientFile | Problem> {
    const { authorization, handlers, passwords } = this.#parts;
    const [name, isPast] = [query.get("name") ?? "", query.has("at")];
    const at = readTime(query.get("at") ?? "");
    const detail = isPast && at === undefined ? "The parameter at is a time" : nameError(name);
    if (detail !== undefined) return { status: 400, detail };
    const refusal = (isPast ? authorization.refusalOf(request, "write", side) : undefined) ??
      await passwords.refusalOf(request, name, { isPast });
    if (refusal !== undefined || isInternalFile(name)) return refusal ?? missing;
    if (at !== undefined) {
      const { past } = handlers.of(authorization.keyOf(request)).files;
      const file = past.fileAt(name, at);
      if (typeof file === "string" || file.deleted) return missing;
      return await past.refusePurged(file) ?? file;
    }
    const found = await findRecord(handlers.of(undefined).files, name);
    if (found.outcome === "unknown") return problemOf(found);
    return found.outcome === "found" ? found.record : missing;
  }

  /**
   * Sends the archive of each `name`, or of a `selection`. A POST of names, one in each line, describes it and makes
   * that.
   */
  async archive(request: WebRequest): Promise<Reply> {
    const query = paramsOf(request);
    const { authorization, passwords } = this.#parts;
    const client: Downloader = {
      files: this.#filesFor(request),
      zone: query.get("zone") ?? "UTC",
      acceptsPartial: query.has("partial"),
      mayRead: (name) => passwords.mayUse(request, name),
      hidesGps: authorization.keyOf(request)?.hidesGps,
    };
    const isPost = request.method === "POST";
    const selection = isPost
      ? this.#archives.keepSelection(await readText(request, selectionBytesMax))
      : query.get("selection");
    const places = selection ? this.#archives.selectionOf(selection) : query.getAll("name");
    const archive = await this.#archives.open(places, client);
    const { etag, size, name, chunks, close: release } = archive;
    if (isPost) {
      const { files, refused, folders, missing: names, mayLackMore } = archive;
      const lacks = {
        ...names.length > 0 && { missing: { count: names.length, names: names.slice(0, missingNamesMax) } },
        ...mayLackMore && { mayLackMore },
      };
      return { ...jsonReply<"zip">({ selection, files, refused, folders, bytes: size, ...lacks }), release };
    }
    const { range = "", "if-match": match = etag } = request.headers;
    if (match !== etag) return { status: 412, detail: "The files have changed", release };
    const verdict = parseRange(allowsRange(request.headers, etag) ? range : "", size);
    const [part, other] = verdict.type === "parts" ? verdict.parts : [];
    const { start, end } = part === undefined || other ? { start: 0, end: size } : part;
    const isPart = part !== undefined && other === undefined;
    const encoded = encodeURIComponent(name).replace(/['()*]/g, escape);
    const headers = {
      "Content-Type": "application/zip",
      "Content-Length": String(end - start),
      "ETag": etag,
      "Accept-Ranges": "bytes",
      "Cache-Control": "private, no-store",
      "Content-Disposition": `attachment; filename*=UTF-8''${encoded}`,
      "Content-Range": isPart ? formatContentRange(part, size) : undefined,
    };
    return { status: isPart ? 206 : 200, headers, body: chunks({ start, end }), release };
  }
}

/** The most missing files that the description of an archive names. */
const missingNamesMax = 5;

const missing: Problem = { status: 404, detail: "There is no such file" };
