/**
 * The front end of `lib/files/uploads/`: resumable uploads in the protocol tus 1.0.0
 * (https://tus.io/protocols/resumable-upload) with its extensions `creation`, `creation-with-upload` and `termination`,
 * and additions in one PUT. ROUTES.md has the ring's own fields.
 */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { handleFor } from "../../files/client_changes.ts";
import { andThen, type Problem, type ReplyFields, StatusError } from "../../files/problem.ts";
import type { Files } from "../../files/backend.ts";
import { addFile, mayKnow, type Sender, takeBack, wantedName } from "../../files/uploads/additions.ts";
import { type Patch, type Progress, ResumableUploads } from "../../files/uploads/resumable.ts";
import { decodeToken } from "../../protocol/wire/token.ts";
import { preflightFields } from "../http/cors.ts";
import { callHandler, refuseMethod, type Reply, stopping, withFields } from "../http/reply.ts";
import { interruptBody, type WebRequest } from "../http/request.ts";
import { appendOnlyRefusal } from "./actions.ts";
import { bodySourceOf, digestIn, headerProblem, lengthOf, modifiedOf, storedFields } from "../files/writes.ts";
import type { Call, RouteParts } from "./route.ts";
import { challengeFolder, fileBytesFor, type Side } from "../web_options.ts";

/** The path at which uploads begin. Each is then at this path with its ID. */
export const tusPath = "_ring/tus/";

/** The longest `Upload-Metadata`, in characters. */
const metadataLengthMax = 4096;

/** The beginning of the paths where a link adds files with one request: `_ring/add/photo.jpg`. */
export const additionsPath = "_ring/add/";

const version = "1.0.0";
const bytesType = "application/offset+octet-stream";

/** The fields of all replies. Other origins may read them, as browsers then send no cookies. */
function tusFields(bytesMax: number): ReplyFields {
  return {
    "Tus-Resumable": version,
    "Tus-Version": version,
    "Tus-Max-Size": bytesMax === Infinity ? undefined : `${bytesMax}`,
    "Tus-Extension": "creation,creation-with-upload,termination",
    "Cache-Control": "no-store",
    "Access-Control-Allow-Origin": "*",
    "Access-Control-Expose-Headers": "*",
  };
}

/** The reply to OPTIONS, which needs no permission. */
const tusOptions: Reply = {
  status: 204,
  headers: { ...preflightFields, "Access-Control-Allow-Methods": "POST, HEAD, PATCH, DELETE" },
};

interface Parts extends RouteParts {
  /** Why a lock forbids a request to write a file. */
  readonly lockProblem: (request: WebRequest, name: string) => Promise<Problem | undefined>;
}

/** Answers the requests for uploads of one site: finds out who sends a file, and whether that client may. */
export class UploadRoutes {
  readonly #backend: Files;
  readonly #parts: Parts;
  readonly #uploads: ResumableUploads;

  constructor(backend: Files, parts: Parts) {
    [this.#backend, this.#parts] = [backend, parts];
    this.#uploads = new ResumableUploads(backend, parts.handlers.quota);
  }

  /** Answers the PUT of a guest who adds a file, or the DELETE that takes it back. */
  add({ request, path }: Call): Reply | Promise<Reply> {
    return this.#answer(request, (sender) => {
      if (!sender.key?.added.length) {
        return { status: 404, detail: "This address accepts files only through a share link that asks for files" };
      }
      const file = { sender, given: path.slice(additionsPath.length) };
      return request.method === "PUT" ? this.#addBody(request, file) : this.#takeBack(request, file);
    });
  }

  /** Answers a request of the protocol tus. */
  resume({ request, path, side }: Call): Reply | Promise<Reply> {
    const id = path.slice(tusPath.length);
    const answer = () => this.#answer(request, (sender) => this.#handleTus(request, { sender, id }));
    const reply = request.method === "OPTIONS"
      ? tusOptions
      : this.#refusalOf(request, side) ?? callHandler(answer, request);
    return andThen(reply, (reply) => withFields(reply, tusFields(this.#fileBytesMax(request))));
  }

  #fileBytesMax(request: WebRequest): number {
    const { options, authorization } = this.#parts;
    return fileBytesFor(authorization.keyOf(request), options);
  }

  #answer(request: WebRequest, act: (sender: Sender) => Reply | Promise<Reply>): Reply | Promise<Reply> {
    if (this.#backend.server.accepts !== "all") return stopping;
    const sender = this.#senderOf(request, this.#fileBytesMax(request));
    return handleFor(this.#parts.authorization.requesterOf(request), () => act(sender));
  }

  /**
   * Also admits the page of another server, whose own server has stopped: by its ticket, or without a secret by its
   * origin.
   */
  #refusalOf(request: WebRequest, side: Side): Problem | undefined {
    const { authorization, logins } = this.#parts;
    const { origin, "ring-ticket": text } = request.headers;
    const ticket = decodeToken(`${text}`);
    if (ticket !== undefined && logins?.admitsUploads(ticket)) {
      return void authorization.noteTicket(request, ticket);
    }
    const isMember = logins === undefined && origin !== undefined &&
      this.#backend.status().members.some(({ web = "" }) => URL.parse(web)?.origin === origin);
    return isMember ? undefined : authorization.refusalOf(request, "write", side);
  }

  #senderOf(request: WebRequest, fileBytesMax: number): Sender {
    const { authorization, lockProblem, logins, options, passwords } = this.#parts;
    const key = authorization.keyOf(request);
    const session = key?.isLink ? logins?.sessionOf(request) : undefined;
    return {
      key,
      fileBytesMax,
      // In a ring that deletes nothing, guests get no receipts.
      secret: options.isAppendOnly ? undefined : options.secret,
      browser: session && hash("sha256", session.nonce, "hex").slice(0, 32),
      async refusalOf(name) {
        if (options.sites.now.domains.some(({ folder }) => name.startsWith(folder + challengeFolder))) {
          return { status: 403, detail: "This folder is reserved for the certificate authority" };
        }
        // A lock must not tell a guest who only adds about other files.
        if (key !== undefined && !key.mayWrite(name)) return undefined;
        return await passwords.refusalOf(request, name, { isWrite: true }) ??
          await lockProblem(request, name);
      },
    };
  }

  /** Answers a request for the upload with this `id`, or for a new one if that is empty. */
  async #handleTus(request: WebRequest, { sender, id }: { sender: Sender; id: string }): Promise<Reply> {
    const { headers } = request;
    if (headers["tus-resumable"] !== version) {
      return { status: 412, detail: `This is tus: send Tus-Resumable: ${version}` };
    }
    const method = headers["x-http-method-override"] ?? request.method;
    if (id === "") {
      return method === "POST" ? this.#begin(request, sender) : refuseMethod(request, "POST");
    }
    if (!/^[0-9a-f]{32}$/.test(id)) return { status: 404, detail: "There is no such upload" };
    switch (method) {
      case "HEAD":
        return { headers: fieldsOf(await this.#uploads.find({ sender, id }), sender) };
      case "PATCH":
        return await this.#append(request, { sender, id });
      case "DELETE":
        await this.#uploads.cancel({ sender, id });
        return { status: 204 };
      default:
        return refuseMethod(request, "HEAD, PATCH, DELETE");
    }
  }

  /** Adds the body of a PUT as a file. */
  async #addBody(request: WebRequest, { sender, given }: { sender: Sender; given: string }): Promise<Reply> {
    const name = wantedName(this.#backend, { sender, given });
    const problem = headerProblem(request, Infinity);
    if (problem !== undefined) return problem;
    const file = { name, size: lengthOf(request), modified: modifiedOf(request) };
    const open = (bytesMax: number) => bodySourceOf(request, bytesMax);
    const added = await addFile(this.#backend, { sender, file, open, quota: this.#parts.handlers.quota });
    // The fields use the name that was sent: the guest may not learn that it was taken.
    const stored = { ...added.put, ...added, item: name, isNew: true, modified: file.modified ?? Date.now() };
    return { status: 201, headers: { ...storedFields(request, stored), ...addedFields(added, sender) } };
  }

  /** Deletes a file that a guest has added, by the receipt of its upload. */
  async #takeBack({ headers }: WebRequest, { sender, given }: { sender: Sender; given: string }): Promise<Reply> {
    if (this.#parts.options.isAppendOnly) return appendOnlyRefusal;
    const receipt = headers["ring-receipt"]?.toString();
    if (receipt === undefined) return { status: 403, detail: "Send the Ring-Receipt that the upload has returned" };
    await takeBack(this.#backend, { sender, name: wantedName(this.#backend, { sender, given }), receipt });
    return { status: 204 };
  }

  async #begin(request: WebRequest, sender: Sender): Promise<Reply> {
    const { headers } = request;
    if (headers["upload-concat"] !== undefined) {
      return { status: 400, detail: "This server does not join uploads: turn off parallel uploads in the client" };
    }
    const size = numberIn(request, "upload-length");
    const encoded = `${headers["upload-metadata"] ?? ""}`;
    const metadata = decodeMetadata(encoded);
    const path = metadata.get("pathInLink");
    const [folder] = path !== undefined && sender.key?.isLink ? [...sender.key.added, ...sender.key.written] : [];
    const given = folder !== undefined ? folder + path : metadata.get("filename") ?? metadata.get("name");
    if (given === undefined) return { status: 400, detail: "Send a filename in Upload-Metadata" };
    const name = wantedName(this.#backend, { sender, given });
    const replaces = headers.overwrite === "T";
    if (replaces && this.#parts.options.isAppendOnly) return appendOnlyRefusal;
    const { id, ...begun } = await this.#uploads.begin(sender, {
      name,
      ...(folder !== undefined && { pathInLink: name.slice(folder.length) }),
      size,
      replaces,
      isNew: headers["if-none-match"] === "*",
      sha256: digestIn(request),
      sample: headers["ring-sample"]?.toString(),
      metadata: encoded.length <= metadataLengthMax ? encoded : undefined,
      contentType: (metadata.get("filetype") ?? metadata.get("type")) || undefined,
      modified: modifiedOf(request),
    });
    const hasBytes = headers["content-type"] === bytesType && begun.offset === 0 && !begun.added;
    const progress = hasBytes ? await this.#uploads.append({ sender, id }, patchOf(request, 0)) : begun;
    // The address is relative, as a proxy may serve the ring below a path.
    const location = /\/(?:\?|$)/.test(request.url ?? "") ? id : `tus/${id}`;
    const status = begun.added?.isEqual ? 200 : 201;
    return { status, headers: { ...fieldsOf(progress, sender), "Location": location } };
  }

  async #append(request: WebRequest, upload: { sender: Sender; id: string }): Promise<Reply> {
    if (request.headers["content-type"] !== bytesType) {
      return { status: 415, detail: `Send Content-Type: ${bytesType}` };
    }
    const patch = patchOf(request, numberIn(request, "upload-offset"));
    const progress = await this.#uploads.append(upload, patch);
    return { status: 204, headers: fieldsOf(progress, upload.sender) };
  }
}

function patchOf(request: WebRequest, offset: number): Patch {
  return {
    offset,
    size: lengthOf(request),
    sha256: digestIn(request),
    open: (bytesMax) => bodySourceOf(request, bytesMax),
    interrupt: () => interruptBody(request),
  };
}

function fieldsOf({ size, offset, isWhole, metadata, added }: Progress, sender: Sender): ReplyFields {
  return {
    "Upload-Length": `${size}`,
    "Upload-Offset": `${offset}`,
    "Upload-Metadata": metadata,
    ...(isWhole && { "Ring-Whole": "?1" }),
    ...(added && addedFields(added, sender)),
  };
}

function addedFields(added: NonNullable<Progress["added"]>, sender: Sender): ReplyFields {
  return {
    "Ring-Name": mayKnow(sender, added.name) ? encodeURIComponent(added.name) : undefined,
    "Ring-Equal": added.isEqual ? "?1" : undefined,
    "Ring-Receipt": added.receipt,
    "Ring-Copies": added.copies?.toString(),
  };
}

function numberIn({ headers }: WebRequest, field: string): number {
  if (/^\d{1,15}$/.test(`${headers[field]}`)) return Number(headers[field]);
  throw new StatusError(400, `Send ${field} as a number of bytes`);
}

/** Decodes pairs such as `filename YS5qcGc=`, with commas between them. */
function decodeMetadata(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split(",").map((pair) => {
      const [key = "", value = ""] = pair.trim().split(" ");
      return [key, Buffer.from(value, "base64").toString()];
    }),
  );
}
