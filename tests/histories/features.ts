/**
 * The features of the product that need a step: its commands, its methods of HTTP and WebDAV, its routes below `/_ring/`,
 * and its operations of S3. They come from its own tables and sources, in the words of `coverage.ts`.
 */
import { globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { commands } from "../../lib/cli/commands.ts";
import { actionFlags } from "../../lib/cli/flags/client_actions.ts";
import { davAllow } from "../../lib/web/dav/dav.ts";
import { operations } from "../../lib/web/s3/operations.ts";

/** The features that need no step, each with the reason. */
export const exemptions: Readonly<Record<string, string>> = {
  "ring server": "histories start servers with `startServer`, which this command calls",
  "ring service": "prints a unit for systemd, and does not use a ring",
  "ring upgrade": "replaces the program, which a test in one process cannot do",
  "ring secret": "prints a random text, and does not use a ring",
  "ring lab": "serves a simulation, and does not use a ring",
  "ring grade": "tests the program of a student, and does not use a ring",
};

/** Lists all features. */
export function listFeatures(): string[] {
  return [
    ...[...commands, ...actionFlags].map(({ name }) => `ring ${name}`),
    // The site takes POST for PUT if Terraform or restic sends it, and `Allow` does not name it.
    ...[...davAllow.split(", "), "POST"],
    ...listRoutes(),
    ...operations.keys().map((name) => `S3 ${name}`),
  ];
}

/** Lists the features that need a step, and are not among these. */
export function listUnused(used: Iterable<string>): string[] {
  const known = new Set([...used, ...Object.keys(exemptions)]);
  return listFeatures().filter((feature) => !known.has(feature));
}

/** Routes have no single table: each is a string in the file that answers it. */
function listRoutes(): Set<string> {
  const cwd = fileURLToPath(new URL("../../lib/web/", import.meta.url));
  const sources = globSync("**/*.ts", { cwd }).map((path) => readFileSync(cwd + path, "utf8"));
  return new Set(sources.join().match(/(?<=")_ring\/[\w.-]*\/?(?=")/g));
}
