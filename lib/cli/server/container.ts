/**
 * Finds out whether a server is the program of a container. Docker and Podman kill that program 10 s after its signal,
 * so it cannot wait long for downloads.
 */
import { ignoring } from "../../runtime/errors.ts";
import { isGranted, readVariable } from "../../runtime/permissions.ts";
import { readSwitch, variableOf, type Variables } from "../flags/variables.ts";

/** The files that Docker, Podman and Kubernetes add to a container. */
const containerFiles = ["/.dockerenv", "/run/.containerenv", "/var/run/secrets/kubernetes.io"];

/** Exists if systemd is the first process: see sd_booted(3). */
const systemdFolder = "/run/systemd/system";

/** A process and its machine. */
export interface ProcessFacts {
  readonly pid: number;
  readonly parentPid: number;
  readonly variables: Variables;
  readonly exists: (path: string) => boolean;
}

/**
 * Whether a container ends with this process. Our image says so in `RING_CONTAINER`. In other images, the server is the
 * first process, or its child, as with tini. The files alone prove nothing: a virtual machine that was made from an
 * image has them, too.
 *
 * @throws {UsageError} if the variable is neither `true` nor `false`.
 */
export function isContainerProgram({ pid, parentPid, variables, exists }: ProcessFacts = ownFacts()): boolean {
  const text = variables(variableOf("container"))?.trim();
  if (text) return readSwitch(text, { name: "container", command: "server" });
  return pid === 1 || (parentPid === 1 && containerFiles.some(exists) && !exists(systemdFolder));
}

function ownFacts(): ProcessFacts {
  const exists = (path: string) =>
    isGranted({ name: "read", path }) && ignoring([Error], () => Deno.lstatSync(path)) !== undefined;
  return { pid: Deno.pid, parentPid: Deno.ppid, variables: readVariable, exists };
}
