import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import {
  formatInvitation,
  InvitationError,
  invitationFault,
  invitationKey,
  parseInvitation,
} from "../../../lib/protocol/wire/invitation.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import fc from "../../support/property.ts";

const secret = new Secret("a-secret-of-these-tests");
const end = 1_800_000_000;
const line = formatInvitation(secret, { address: "203.0.113.7:4043", end });

/** Whether two secrets are the same. */
function isSame(one: Secret, other: Secret): boolean {
  return one.verifies(other.prove("test", []), "test", []);
}

Deno.test("an invitation is a short address, a slash and 36 letters and digits", () => {
  assertMatch(line, /^203\.0\.113\.7\/[0-9a-z]{36}$/);
  assertEquals(line, formatInvitation(secret, { address: "203.0.113.7:4043", end }));
});

Deno.test("an invitation contains its key, which every server can compute from the end of the invitation", () => {
  for (const address of ["203.0.113.7:4043", "a.example:5000", "[2001:db8::1]:4043", "[::1]:1"]) {
    const read = parseInvitation(formatInvitation(secret, { address, end }));
    assertEquals([read.address, read.end], [address, end]);
    assert(isSame(read.key, invitationKey(secret, end)));
    assert(!isSame(read.key, invitationKey(secret, end + 1)));
    assert(!isSame(read.key, secret));
  }
});

Deno.test("parseInvitation() accepts spaces, capital letters, confused letters and digits, and a port", () => {
  const [place = "", token = ""] = line.split("/");
  const spoken = token.toUpperCase().replaceAll("0", "O").replaceAll("1", "l");
  for (const text of [` ${line}\n`, line.toUpperCase(), `${place}/${spoken}`, `${place}:4043/${token}`]) {
    assertEquals(parseInvitation(text).end, end, text);
  }
});

Deno.test("parseInvitation() explains what to do with the secret of a ring", () => {
  const text = `10.0.0.1/${Secret.generate()}`;
  assertThrows(() => parseInvitation(text), InvitationError, "--secret-file");
});

Deno.test("parseInvitation() detects a typing error at any place", () => {
  const characters = [..."0123456789abcdefghjkmnpqrstvwxyz"];
  const start = line.indexOf("/") + 1;
  fc.assert(
    fc.property(fc.nat(35), fc.constantFrom(...characters), (index, character) => {
      const at = start + index;
      fc.pre(line[at] !== character);
      const text = `${line.slice(0, at)}${character}${line.slice(at + 1)}`;
      assertThrows(() => parseInvitation(text), InvitationError, "is mistyped");
    }),
    { seed: 1, numRuns: 200 },
  );
  assertThrows(() => parseInvitation(line.replace("113", "114")), InvitationError, "is mistyped");
});

for (
  const [text, reason] of [
    ["", "has an address, a slash and 36 characters"],
    ["203.0.113.7", "has an address, a slash"],
    ["203.0.113.7/a/b", "has an address, a slash"],
    [`/${"a".repeat(36)}`, 'has no valid address: ""'],
    [`a b/${"a".repeat(36)}`, "has no valid address"],
    [line.slice(0, -1), "this one has 35"],
    [`${line}a`, "this one has 37"],
    [`${line.slice(0, -1)}u`, "has other characters"],
  ] as const
) {
  Deno.test(`${JSON.stringify(text.slice(0, 20))}… is not a valid invitation: ${reason}`, () => {
    assertThrows(() => parseInvitation(text), InvitationError, reason);
  });
}

Deno.test("an invitation is accepted until it ends; then the error has its end and the current time", () => {
  assertEquals(invitationFault(end, end * 1000 - 1), undefined);
  const fault = invitationFault(end, end * 1000 + 3_600_000) ?? "";
  assertStringIncludes(fault, "expired at 2027-01-15 08:00");
  assertStringIncludes(fault, "clock shows 2027-01-15 09:00 UTC");
  assertStringIncludes(fault, "ring invite");
});

Deno.test("while a ring changes its secret, invitations with the old and the new secret are accepted", () => {
  const old = new Secret("an-old-secret-of-tests");
  const both = new Secret("a-secret-of-these-tests", [old]);
  for (const one of [secret, old]) {
    const { key } = parseInvitation(formatInvitation(one, { address: "10.0.0.1:4043", end }));
    assert(invitationKey(both, end).verifies(key.prove("test", []), "test", []));
  }
});
