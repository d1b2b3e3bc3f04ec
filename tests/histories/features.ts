/**
 * The features of the product that need a step: its commands, its methods of HTTP and WebDAV, its routes below
 * `/_ring/`, and its operations of S3. They come from its own tables, in the words of `coverage.ts`.
 */
import { commands } from "../../lib/cli/commands.ts";
import { davAllow } from "../../lib/features/webdav/dav.ts";
import { pagePaths } from "../../lib/web/page.ts";
import { routes } from "../../lib/web/routing/routes.ts";
import { operations } from "../../lib/features/s3/operations.ts";

/** The features that need no step, each with the reason. */
export const exemptions: Readonly<Record<string, string>> = {
  "ring server": "histories start servers with `startServer`, which this command calls",
  "ring service": "needs systemd: `.ci/service` plays it",
  "ring upgrade": "replaces the program, which a test in one process cannot do",
  "ring lab": "serves a simulation, and does not use a ring",
  "ring grade": "tests the program of a student, and does not use a ring",
};

/** Lists all features. */
export function listFeatures(): string[] {
  return [
    ...commands.map(({ name }) => `ring ${name}`),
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

/** The files of the page, and the redirects to folders, have no rules of their own. */
function listRoutes(): string[] {
  const paths = routes.map(({ path }) => path);
  return paths.filter((path) => !pagePaths.includes(path) && (path === "_ring/lab" || !paths.includes(`${path}/`)));
}
