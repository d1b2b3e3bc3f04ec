/**
 * Restricts which files a running server can read and write.
 *
 * `ring` starts with access to all files, as users keep theirs anywhere. Before a server accepts its first connection
 * it gives up all access but that to its data, its certificates and its own program. An attacker who finds a hole in
 * the server then cannot read the other files of the machine. The access cannot be regained.
 */
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { builtFiles } from "../../runtime/bundle_url.ts";
import { isGranted } from "../../runtime/permissions.ts";
import { system } from "../../runtime/system/system.ts";
import type { ServerOptions } from "../../server/options.ts";

/** The files and folders that stay accessible. */
export interface AccessibleFiles {
  readonly read: readonly string[];
  readonly write: readonly string[];
}

/** Gives up access to all other files. Has no effect if the program was started with other permissions. */
export function restrictFiles(files: AccessibleFiles): void {
  for (const name of ["read", "write"] as const) {
    for (const path of files[name]) keepAccess(name, path);
    for (const path of system.fileRoots) Deno.permissions.revokeSync({ name, path });
  }
}

/**
 * Options with which a server restricts its files when it listens. Calls `onData` with the folder of its data.
 *
 * @param certificates The files that the server reads again when it gets SIGHUP. Their folders stay readable, as new
 * certificates may be new files behind a link.
 * @param written Other files that the server writes.
 * @param shared Files of systemd, which need not exist.
 */
export function sandboxed(
  options: ServerOptions,
  { certificates, written, shared = [], onData }: {
    certificates: readonly string[];
    written: readonly string[];
    shared?: readonly string[];
    onData: (directory: string) => void;
  },
): ServerOptions {
  const { dataDirectory, onListening } = options;
  let directory: string | undefined;
  return {
    ...options,
    ...(dataDirectory === undefined ? {} : { dataDirectory: (port) => directory = dataDirectory(port) }),
    onListening: (address) => {
      const data = directory === undefined ? [] : withTargets([directory]);
      const program = Object.values(builtFiles ?? {}).map((url) => fileURLToPath(url));
      restrictFiles({
        read: [...data, ...program, ...shared, ...withTargets(certificates).map((path) => dirname(path))],
        write: [...data, ...shared, ...withTargets(written)],
      });
      onListening?.(address);
      const dataFolder = data.at(-1);
      if (dataFolder !== undefined) onData(dataFolder);
    },
  };
}

/** Adds a separate permission for a path, which stays when the permission for the root directory is revoked. */
function keepAccess(name: "read" | "write", path: string): void {
  const descriptor = { name, path };
  // A request for a permission that was not granted could prompt the user.
  if (isGranted(descriptor)) Deno.permissions.requestSync(descriptor);
}

/** These paths, and the paths that they link to. */
function withTargets(paths: readonly string[]): readonly string[] {
  return [...paths, ...paths.map((path) => Deno.realPathSync(path))];
}
