/**
 * Recognises the files that programs keep for themselves: the repositories of restic, and the states of Terraform.
 *
 * Source: restic's documentation, "Repository Layout".
 */

/** The files and folders in a repository of restic. */
export const repositoryParts: readonly string[] = ["config", "data/", "index/", "keys/", "locks/", "snapshots/"];

/** A key of a repository. restic writes it first, and every repository has one. */
const keyPattern = /(?<=^|\/)keys\/[0-9a-f]{64}$/;

/** A pack or an index of a repository. Over REST, packs may have no folder for the first two digits of their names. */
const packPattern = /(?<=^|\/)(?:data(?:\/[0-9a-f]{2})?|index)\/[0-9a-f]{64}$/;

/** The names of states by convention, also of their backups and of workspaces, but not of their locks. */
const statePattern = /\.tfstate(?!\.tflock$)(?:[.:][^/]*)?$/i;

/** The folder of the repository that has this key: empty, or with a slash at its end. `undefined` for other files. */
export function repositoryOf(name: string): string | undefined {
  const found = keyPattern.exec(name);
  return found === null ? undefined : name.slice(0, found.index);
}

/** The same for a pack, or for an index of packs. */
export function repositoryOfPack(name: string): string | undefined {
  const found = packPattern.exec(name);
  return found === null ? undefined : name.slice(0, found.index);
}

/** Whether a file has the usual name of a state of Terraform or OpenTofu. */
export function hasStateName(name: string): boolean {
  return statePattern.test(name);
}

/** Whether a content begins as a state does: `{ "version": 4, "terraform_version": "1.9.0", "serial": 1, …`. */
function beginsAsState(body: Uint8Array): boolean {
  if (body[0] !== "{".charCodeAt(0)) return false;
  const start = String.fromCharCode(...body.subarray(0, 256));
  return /"serial":\s*\d/.test(start) && /"(?:terraform_version|lineage|outputs)":/.test(start);
}

/**
 * Whether an upload begins a repository, or is a state. `program` is known from the request, and `body` if it is small.
 */
export function isProgramFile(
  { name, body }: { readonly name: string; readonly body?: Uint8Array | undefined },
  { program }: { readonly program?: string } = {},
): boolean {
  return program !== undefined || repositoryOf(name) !== undefined || hasStateName(name) ||
    (body !== undefined && beginsAsState(body));
}
