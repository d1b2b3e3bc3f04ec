/**
 * Coverage: the commands, methods, routes and operations of S3 that histories have really sent. A test compares them
 * with the tables of the product, so that each new feature gets a step, and meets all the others.
 */
import type { HttpRequest } from "./http_connection.ts";

/** The features that this process has used, such as `ring put`, `MOVE`, `_ring/undo` or `S3 GET /BUCKET?acl`. */
export const used = new Set<string>();

/** Notes a command of `ring`. */
export function noteCommand([command]: readonly string[]): void {
  used.add(`ring ${command}`);
}

/** Notes a request. */
export function noteRequest({ method, path: target, fields = {} }: HttpRequest): void {
  const [path = "", query] = target.split("?");
  if (fields["content-type"]?.startsWith("multipart/form-data")) {
    used.add("S3 POST /BUCKET/KEY from a form");
  } else if (fields["x-amz-date"] !== undefined) {
    const place = path === "" ? "/" : path.includes("/") ? "/BUCKET/KEY" : "/BUCKET";
    const parameter = query?.split("&").map((part) => part.split("=")[0] ?? "").find((name) => !details.includes(name));
    const source = fields["x-amz-copy-source"] === undefined ? "" : " from x-amz-copy-source";
    used.add(`S3 ${method} ${place}${parameter === undefined ? "" : `?${parameter}`}${source}`);
  } else used.add(/^_ring\/[^/]*\/?/.exec(path)?.[0] ?? method);
}

/** The parameters of S3 that do not choose an operation. */
const details = ["list-type", "prefix", "versionId", "partNumber"];
