/** `ring service --install` with fewer domains than before: in a script, and at a terminal. */
import { assertEquals, assertThrows } from "@std/assert";
import { chooseDomains } from "../../../lib/cli/service/former_domains.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { replaceMethod } from "../../server/double.ts";

const former = ["a.org", "b.org=b/"];

/** Installs at a terminal, which has to ask for exactly these answers. */
function install(line: string, ...answers: (string | null)[]): string {
  using _ = replaceMethod(globalThis, "prompt", () => () => answers.shift() ?? null);
  const { domains, warning } = chooseDomains(line.split(" "), { former, canAsk: true });
  assertEquals([answers, warning], [[], undefined]);
  return domains.join(" ");
}

Deno.test("a terminal asks about each domain that an install lacks, and only a no drops it", () => {
  assertEquals(install("c.org=c/", "", "what?"), "a.org b.org=b/ c.org=c/");
  assertEquals(install("c.org", "No", "y"), "b.org=b/ c.org");
  assertEquals(install("b.org=new/", ""), "a.org b.org=new/");
  assertEquals(install("c.org b.org", "n"), "c.org b.org");
  assertThrows(() => install("c.org", "n", null), LocalError, "Nothing was installed");
});

Deno.test("another order, spelling or folder of the same domains needs no question", () => {
  for (const line of ["b.org=b/ a.org", "A.org. b.org=b", "a.org=a/ b.org c.org"]) assertEquals(install(line), line);
});

Deno.test("a script takes no site down: it keeps the domains that it does not name, and says so", () => {
  const { domains, warning } = chooseDomains(["c.org"], { former, canAsk: false });
  assertEquals(domains, ["a.org", "b.org=b/", "c.org"]);
  assertEquals(warning?.split(". ")[0], "The service keeps --domain a.org b.org");
});

Deno.test("a flag that excludes all domains names them", () => {
  assertEquals(chooseDomains([], { former, canAsk: true }).warning, "The service no longer has --domain a.org b.org");
});

Deno.test("a new IP address replaces the former one, and a missing one never stays the first name", () => {
  using _ = replaceMethod(globalThis, "prompt", () => () => "");
  const choose = (line: string, ...former: string[]) => chooseDomains(line.split(" "), { former, canAsk: true });
  const warning = "The service no longer has --domain 192.0.2.1";
  assertEquals(choose("192.0.2.2", "192.0.2.1"), { domains: ["192.0.2.2"], warning });
  assertEquals(choose("192.0.2.2", "192.0.2.1", "a.org"), { domains: ["a.org", "192.0.2.2"], warning });
  assertEquals(choose("a.org", "192.0.2.1"), { domains: ["a.org", "192.0.2.1"] });
  assertEquals(choose("[2001:db8::1]", "192.0.2.1"), { domains: ["[2001:db8::1]", "192.0.2.1"] });
  assertEquals(choose("[2001:db8::2]", "[2001:db8::1]").domains, ["[2001:db8::2]"]);
});
