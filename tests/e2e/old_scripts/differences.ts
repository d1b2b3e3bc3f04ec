/** The table of all known differences between the releases since 0.9.0 and today's program. Any other one fails. */
import type { Facts } from "./facts.ts";

/** The commits of 0.9.0, 0.10.0, 1.0.0, 1.1.0, 1.2.0 and 1.3.0. */
export const lastReleases = ["31be1fd9", "bc8057f2", "c5a9f00d", "95fd062a", "bf8c8f81", "068f894a"] as const;

export type LastRelease = typeof lastReleases[number];

/** A replacement in a test file of a release. */
export type Patch = readonly [file: string, from: string | RegExp, to: string];

/** A row with neither `command` nor `patch` is beyond what the old tests do. */
interface Difference {
  /** The last release that behaves differently. */
  readonly release: LastRelease;
  /** In the words of docs/changelog.md, which says what to type. */
  readonly what: string;
  readonly reason: "wrong result" | "leak" | "now a success" | "releases disagree";
  /** The command of a scene, and the facts that it has to give now. */
  readonly command?: string;
  readonly now?: Facts;
  /** The new expectation of an old test. */
  readonly patch?: Patch;
}

const [v09, v010, v10, v11, v12, v13] = lastReleases;

export const differences: readonly Difference[] = [
  { release: v09, reason: "releases disagree", what: "`connect({ secret })` and `list(null)` throw a `TypeError`" },
  { release: v09, reason: "releases disagree", what: "So does an unknown option without `address` or `invitation`" },
  {
    release: v09,
    reason: "releases disagree",
    what: "A wrong or missing secret has the kind `forbidden`",
    patch: ["e2e/build/package_test.ts", "notFound failed", "notFound forbidden"],
  },
  { release: v09, reason: "releases disagree", what: "`ring leave` stops no server on another machine" },
  {
    release: v09,
    reason: "leak",
    what: "A `_headers` with two paths above one line of passwords is refused",
    command: "(ring put two/) >/dev/null",
    now: { code: "1" },
  },
  {
    release: v09,
    reason: "wrong result",
    what: "A `_headers` above 1 MiB is refused",
    command: "(ring put large/) >/dev/null",
    now: { code: "1" },
  },
  {
    release: v09,
    reason: "releases disagree",
    what: "`ring sync site/` keeps the folder of another deploy",
    command: "(ring sync manual/ --to docs/ && ring sync site/) >/dev/null && ring list",
    now: { stdout: "css/a.css\ndocs/a.html\nindex.html" },
  },
  {
    release: v09,
    reason: "releases disagree",
    what: "`ring get NAME -o FILE` sets the file's date",
    command: "ring get index.html -o got >/dev/null && find got -newermt 2002-01-01",
    now: { stdout: "" },
  },
  {
    release: v010,
    reason: "now a success",
    what: "`connect` takes a number as text, and ignores unknown options beside `address` or `invitation`",
    patch: ["library/library_test.ts", 'timeoutMs: "5"', 'timeoutMs: "five"'],
  },
  { release: v010, reason: "releases disagree", what: "`ring leave` stops the joined ring's server" },
  {
    release: v010,
    reason: "wrong result",
    what: "A site without `index.html` answers 404",
    command: "curl -s -o /dev/null -w '%{http_code} %{redirect_url}' http://10.0.0.1:8043/",
    now: { stdout: "404" },
  },
  {
    release: v010,
    reason: "wrong result",
    what: "`ring versions` also lists the versions under earlier names",
    command: "ring versions list.txt --json | grep -o sha256 | wc -l",
    now: { stdout: "2" },
  },
  {
    release: v010,
    reason: "leak",
    what: "`ring undo` without an ID stops at a command that it cannot undo",
    command: "(ring key add ci --read / && ring undo) >/dev/null",
    now: { code: "1" },
  },
  { release: v010, reason: "wrong result", what: "`ring status --check` knows more problems" },
  { release: v010, reason: "wrong result", what: "In S3, a lasting refusal is `InvalidBucketState`" },
  { release: v010, reason: "wrong result", what: "DeleteBucket of a published bucket gets 409" },
  { release: v010, reason: "wrong result", what: "A multipart upload no longer evicts deleted files" },
  { release: v010, reason: "wrong result", what: "A backup without `--keep-monthly` keeps the monthly ones" },
  { release: v010, reason: "leak", what: "An upload by a link is refused if its name has a slash" },
  { release: v010, reason: "leak", what: "A link that cannot change files shows no dot files" },
  { release: v010, reason: "leak", what: "`ring join` saves a key in place of the secret" },
  { release: v010, reason: "leak", what: "With that key, `ring invite` and another `ring join` are writes" },
  { release: v10, reason: "wrong result", what: "`ring status --check` also fails if the last copy" },
  {
    release: v10,
    reason: "wrong result",
    what: "A backup without `--nightly` is late only if it has run on three days",
  },
  {
    release: v10,
    reason: "wrong result",
    what: "A stuck file also fails `ring status --check` while its mirror is off",
  },
  { release: v10, reason: "wrong result", what: "`--deleted` leaves out the temporary file" },
  { release: v10, reason: "wrong result", what: "that has no dry run refuses `dry-run` with 400" },
  { release: v10, reason: "leak", what: "does not remove a password that another public folder has set itself" },
  { release: v10, reason: "wrong result", what: "`ring forget` gives the `verdict` `unknown` instead of `enough`" },
  { release: v10, reason: "leak", what: "The `next` of `files.json?search=` is no longer a name" },
  { release: v10, reason: "leak", what: "the site answers 404 for a folder without `index.html`" },
  {
    release: v11,
    reason: "wrong result",
    what: "`ring restore --from` also restores a database whose only change is a later log",
  },
  { release: v12, reason: "leak", what: "A password below a path that ends with a colon" },
  { release: v12, reason: "leak", what: "`ring sync` does not publish `_worker.js`" },
  { release: v12, reason: "releases disagree", what: "With `--json`, a terminal gets questions again" },
  { release: v13, reason: "wrong result", what: "`ring sync` of a site changes nothing if it cannot read a file" },
  { release: v13, reason: "wrong result", what: "after a later deploy, or if versions are evicted" },
  { release: v13, reason: "wrong result", what: "A preview answers 410 once a file" },
  { release: v13, reason: "wrong result", what: "answer plain HTTP with 200 or 503" },
  { release: v13, reason: "wrong result", what: "answers 503 for it, and `ring get` exits with 5" },
  { release: v13, reason: "wrong result", what: "An undo without an ID used to revert an earlier command" },
  { release: v13, reason: "leak", what: "A stored `_headers` of more than 1 MiB cannot be deleted" },
  { release: v13, reason: "leak", what: "ignores proxy variables after `task compile --fixed`" },
];
