import { assertEquals } from "@std/assert";
import { nearMatcher } from "../../../lib/files/site/mistyped_paths.ts";

/** The path of a rule, the folder of its `_headers`, a file, and whether the path nearly names it. */
const cases: readonly (readonly [string, string, string, boolean])[] = [
  ["/Members/*", "www/", "www/members/a.html", true],
  ["/member/*", "www/", "www/members/a/b.pdf", true],
  ["/memebrs/*", "www/", "www/members.html", true],
  ["/mambers/", "", "members/a.html", true],
  ["/members", "www/", "www/members/a.html", true],
  ["/cafe/*", "www/", "www/café/a.html", true],
  ["/members/*", "www/members/", "www/members/a.html", true],
  ["/www/members/*", "www/", "www/members/a.html", true],
  ["/members/bord/*", "www/", "www/members/board/a.html", true],
  ["/members/bord/*", "www/", "www/members/a.html", false],
  ["/members/docs/*", "www/", "www/docs/a.html", false],
  ["/members/*", "www/", "www/membership/a.html", false],
  ["/issue1/*", "www/", "www/issue2/a.html", false],
  ["/es/*", "www/", "www/en/a.html", false],
  ["/hosts/*", "www/", "www/posts/a.html", false],
  ["/*", "www/members/", "www/members/a.html", false],
  ["/members/*.pdf", "www/", "www/members/a.html", false],
];

Deno.test("a path nearly names a file if it differs by a usual slip", () => {
  for (const [path, folder, name, isNear] of cases) {
    assertEquals(nearMatcher(path, folder)(name), isNear, `${path} ${name}`);
  }
});
