/** The files of certificates. */
import { assertEquals } from "@std/assert";
import { renewalTimeOf } from "../../../lib/server/domains/certificate_files.ts";

Deno.test("a certificate of under ten days is renewed at half of its life, and others at two thirds", () => {
  const hourMs = 3_600_000;
  const renewedAfter = (hours: number) =>
    Math.round(renewalTimeOf({ validFrom: hourMs, validTo: (1 + hours) * hourMs }) / hourMs) - 1;
  assertEquals([160, 238, 240, 90 * 24].map(renewedAfter), [80, 119, 160, 60 * 24]);
});
