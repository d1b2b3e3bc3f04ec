/** The ways in which the owner and a guest change the files of a server that lacks some. */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import type { Actor, Result } from "../actor.ts";
import { fieldsIn, type HttpRequest } from "../http_connection.ts";
import { encodePath, leafOf } from "../names.ts";
import { deleteObjects } from "../steps/files.ts";

/** A file to upload. */
interface Upload {
  readonly name: string;
  readonly text: string;
}

const tus = { "tus-resumable": "1.0.0" };

/** The ways to upload a file. The actor of `link` has to be the guest of an album. */
export const uploads = {
  dav: (actor, { name, text }) => send(actor, { method: "PUT", path: encodePath(name), body: text }),
  async s3({ server, person }, { name, text }) {
    const answer = await server.sendS3(person, { method: "PUT", name, body: text });
    return { ...answer, isOk: answer.status < 300 };
  },
  cli(actor, { name, text }) {
    Deno.writeTextFileSync(leafOf(name), text);
    return actor.ring("put", leafOf(name), "--as", name);
  },
  /** The web UI names the hash first, and sends nothing if the server has the file. */
  async page(actor, { name, text }) {
    const fields = {
      ...tus,
      "upload-length": `${text.length}`,
      "upload-metadata": `filename ${Buffer.from(name).toString("base64")}`,
      "repr-digest": `sha-256=:${hash("sha256", text, "base64")}:`,
    };
    const begun = await actor.http({ method: "POST", path: "_ring/tus/", fields });
    if (!begun.isOk) return begun;
    const path = `_ring/tus/${fieldsIn(begun, "location")[0]}`;
    const found = await actor.http({ method: "HEAD", path, fields: tus });
    if (!found.isOk || fieldsIn(found, "upload-offset")[0] === `${text.length}`) return found;
    return await send(actor, {
      method: "PATCH",
      path,
      body: text,
      fields: { ...tus, "upload-offset": "0", "content-type": "application/offset+octet-stream" },
    });
  },
  link: (actor, { name, text }) => send(actor, { method: "PUT", path: `_ring/add/${encodePath(name)}`, body: text }),
} satisfies Record<string, (actor: Actor, upload: Upload) => Promise<Result>>;

/** The ways to move or to copy a folder. */
export const transfers = {
  move: (actor, { folder, to }) => actor.ring("move", folder, to),
  MOVE: (actor, { folder, to }) => actor.http({ method: "MOVE", path: folder, fields: { destination: `/${to}` } }),
  COPY: (actor, { folder, to }) => actor.http({ method: "COPY", path: folder, fields: { destination: `/${to}` } }),
} satisfies Record<string, (actor: Actor, route: { folder: string; to: string }) => Promise<Result>>;

/** The ways to delete a folder. */
export const deletions = {
  cli: (actor, { folder }) => actor.ring("delete", folder, "--yes"),
  dav: (actor, { folder }) => actor.http({ method: "DELETE", path: folder }),
  s3: (actor, { names }) => deleteObjects(actor, names),
  purge: (actor, { folder }) => actor.ring("purge", folder, "--yes"),
} satisfies Record<string, (actor: Actor, files: { folder: string; names: readonly string[] }) => Promise<Result>>;

/** The ways to change a folder of a mirror. Its path ends with a slash. */
export const localChanges = {
  edit: (path, text) => Deno.writeTextFileSync(`${path}a.txt`, text),
  rename: (path) => Deno.renameSync(path, `${path.slice(0, -1)}-renamed`),
  delete: (path) => Deno.removeSync(path, { recursive: true }),
} satisfies Record<string, (path: string, text: string) => void>;

/** Sends a request, and keeps its long body out of the transcript. */
async function send({ server, person }: Actor, request: HttpRequest): Promise<Result> {
  const { status, text } = await server.send(person, request);
  return { isOk: status < 300, text: `${status} ${text}` };
}
