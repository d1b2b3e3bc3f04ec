import { assertEquals } from "@std/assert";
import type { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { expiryWarning } from "../../../lib/server/domains/site_certificate.ts";

const dayMs = 86_400_000;
const now = Date.parse("2027-01-01");
const advice =
  "With --tls-cert, replace that file, and send SIGHUP. With --domain, this log says why the renewal fails";

/** The warning for a certificate of `life` days when `left` days are left. */
function warningOf(life: number, left: number): string | undefined {
  const texts: string[] = [];
  const [validFrom, validTo] = [left - life, left].map((days) => new Date(now + days * dayMs));
  const credentials = { validFrom, validTo } as Credentials;
  expiryWarning(() => credentials, (text) => texts.push(text), () => now).run(new AbortController().signal);
  return texts[0];
}

Deno.test("there is a warning two weeks before a certificate expires, and after it", () => {
  assertEquals(warningOf(365, 15), undefined);
  assertEquals(warningOf(365, 13), `The HTTPS certificate expires on 2027-01-14. ${advice}`);
  assertEquals(warningOf(365, -1), `The HTTPS certificate expired on 2026-12-31. ${advice}`);
});

Deno.test("there is a warning for a short-lived certificate when it should have been renewed", () => {
  assertEquals(warningOf(6, 2), undefined);
  assertEquals(warningOf(6, 1), `The HTTPS certificate expires on 2027-01-02. ${advice}`);
});
