/** A deploy drops no rule of `_redirects` because of their number. */
import { assertEquals, assertNotMatch, assertRejects } from "@std/assert";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { ask } from "../../web/exchange.ts";
import { portOf } from "../../features/s3/s3_ring.ts";

function rules(count: number, end = ""): string {
  return Array.from({ length: count }, (_, index) => `/p${index}${end} /new 301\n`).join("");
}

testAsOwner("thousands of rules apply, and so does the catch-all below them", async (owner) => {
  const text = `${rules(10_000)}${rules(1000, "/a/*")}/* /index.html 200\n`;
  owner.save({ "dist/index.html": "start", "dist/_redirects": text });
  assertNotMatch((await owner.run("sync ~/dist/")).output, /ignore/);
  for (const [path, status] of [["/p9999", 301], ["/p999/a/b", 301], ["/app/page", 200]] as const) {
    assertEquals((await ask(portOf(owner.ring), path)).status, status, path);
  }
});

const tooMany = {
  "more than 50,000 rules": rules(50_001),
  "more than 5,000 rules with *": rules(5001, "/*"),
  "larger than 1.05 MB": rules(2000, "a".repeat(600)),
};

for (const [reason, text] of Object.entries(tooMany)) {
  testAsOwner(`only the deploy of a site is refused for a _redirects ${reason}`, async (owner) => {
    owner.save({ "dist/index.html": "start", "dist/_redirects": text });
    for (const flag of ["--yes", "--dry-run", "--preview"]) {
      await assertRejects(() => owner.run(`sync ~/dist/ ${flag}`), LocalError, reason);
    }
    assertEquals(await owner.names(), []);
    assertEquals((await owner.run("sync ~/dist/ --to archive/")).exitCode, 0);
  });
}
