/** The host names that a server refuses, as only another server has their site. */
import { assertEquals } from "@std/assert";
import { hideAddress } from "../../../lib/ring/address.ts";
import { RingDomains, type RingDomainsOptions } from "../../../lib/server/domains/ring_domains.ts";
import { FakeBackend } from "../../web/fake_backend.ts";

const [club, shop] = [{ name: "club.test", folder: "" }, { name: "shop.test", folder: "shop/" }];
const [self, other] = ["a".repeat(32), "b".repeat(32)];

const cases: readonly (readonly [string, Partial<RingDomainsOptions> & { hidden?: string }, boolean])[] = [
  ["that lacks a domain refuses it", {}, true],
  ["without domains refuses none", { domains: [] }, false],
  ["with --site-url refuses none", { hasSiteUrl: true }, false],
  ["refuses no domain that only a hidden one has", { hidden: other }, false],
  ["that is hidden refuses none", { hidden: self }, false],
];

for (const [name, { hidden, ...options }, isRefused] of cases) {
  Deno.test(`a server ${name}`, async () => {
    const members = [self, other].map((id) => {
      const address = id === hidden ? hideAddress("192.0.2.1:4043", id) : "192.0.2.1:4043";
      return { id, address, status: "alive", web: "https://192.0.2.1/" } as const;
    });
    const [backend, both] = [new FakeBackend(), { members: { all: members } }];
    await new RingDomains(backend, { ...both, self: other, domains: [club, shop] }).store({ domains: [club, shop] });
    const domains = new RingDomains(backend, { ...both, self, domains: [club], ...options });
    assertEquals([domains.refuses(shop.name), domains.refuses(club.name)], [isRefused, false]);
  });
}
