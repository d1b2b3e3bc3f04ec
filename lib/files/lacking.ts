/**
 * The files that only a server which is off has: the tests and the refusals that all front ends share.
 *
 * If this server does not know their names (`mayLack`), any folder may have more files than it lists.
 */
import type { Files } from "./backend.ts";
import { ResourceError } from "./problem.ts";

/** The reason to refuse a request that needs all names of a folder, or the absence of a name. */
export const unknownNames: string =
  "This server lacks files that only a server which is off has, so its lists are incomplete. Start that server; " +
  "`ring status` has the other remedies";

/** Whether a name is no file of this server, and the server may lack a file of that name, or in that folder. */
export function isUnknown(backend: Files, name: string): boolean {
  if (!backend.server.mayLack(name === "" || name.endsWith("/") ? name : `${name}/`)) return false;
  const record = backend.look(name);
  return record === undefined || record.deleted === true;
}

/** @throws {ResourceError} 503 if the name {@linkcode isUnknown}. */
export function assertKnown(backend: Files, name: string): void {
  if (isUnknown(backend, name)) throw new ResourceError(503, unknownNames);
}
