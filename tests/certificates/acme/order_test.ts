import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { Account, AcmeError } from "../../../lib/certificates/acme/account.ts";
import { orderCertificate } from "../../../lib/certificates/acme/order.ts";
import { fetchRenewalInfo } from "../../../lib/certificates/acme/renewal_info.ts";
import { deriveKey, renewalIdOf } from "../../../lib/certificates/certificate.ts";
import { pemBlocks } from "../../../lib/protocol/wire/credentials.ts";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";
import { freePort } from "../../support/free_port.ts";
import { testWithNet } from "../../support/permission.ts";
import { type FakeAnswer, FakeAuthority } from "./fake_authority.ts";
import { needsPebble, Pebble, pollMs } from "./pebble.ts";

const ip = "127.0.0.1";
const key = deriveKey(new Uint8Array(32).fill(1));
const { key: siteKey } = deriveKey(new Uint8Array(32).fill(2));
const { signal } = new AbortController();

/**
 * Answers challenges as a server of the ring does; with `isWrong`, as a server that does not know the account's key.
 */
function answerChallenges(port: number, { isWrong = false } = {}): Deno.HttpServer {
  return Deno.serve({ hostname: ip, port, onListen: () => {} }, ({ url }) => {
    const [, token = ""] = /^\/\.well-known\/acme-challenge\/(.+)$/.exec(new URL(url).pathname) ?? [];
    return new Response(isWrong ? "something else" : Account.keyAuthorization(token, key));
  });
}

Deno.test({
  name: "the certificate is for the given key and host names, even if the authority rejects some nonces",
  ...needsPebble,
  fn: async () => {
    const httpPort = freePort(ip);
    await using pebble = await Pebble.start({ ip, httpPort, refused: 40 });
    await using _server = answerChallenges(httpPort);
    const names = ["example.org", "www.example.org"];
    const options = { key, directory: pebble.url, authority: pebble.authority, signal, siteKey };
    const contact = "mailto:ada@example.org";
    const [own = "", ...others] = pemBlocks(
      await orderCertificate({ ...options, pollMs, names, contact }),
      "CERTIFICATE",
    );
    assertEquals(others.length > 0, true);
    const parsed = new X509Certificate(own);
    for (const name of names) assertStringIncludes(parsed.subjectAltName ?? "", `DNS:${name}`);
    assert(parsed.checkPrivateKey(createPrivateKey(siteKey.export({ type: "pkcs8", format: "pem" }))));
  },
});

Deno.test({
  name: "the error names the host name at which the authority does not reach this ring",
  ...needsPebble,
  fn: async () => {
    const httpPort = freePort(ip);
    await using pebble = await Pebble.start({ ip, httpPort });
    await using _server = answerChallenges(httpPort, { isWrong: true });
    const options = { key, directory: pebble.url, authority: pebble.authority, signal, siteKey };
    const error = await assertRejects(
      () => orderCertificate({ ...options, pollMs, names: ["example.org"] }),
      AcmeError,
      "did not find this ring at http://example.org/",
    );
    assert(error instanceof AcmeError);
    assertEquals(error.more.host, "example.org");
  },
});

testWithNet("an order fails if the URL does not belong to a certificate authority", async () => {
  const order = (directory: string) => orderCertificate({ key, directory, names: ["example.org"], siteKey, signal });
  const answers = ["no object", "{}", " ".repeat(1024 * 1024 + 1)];
  await using server = Deno.serve({ hostname: ip, port: 0, onListen: () => {} }, () => new Response(answers.shift()));
  const url = `http://${ip}:${server.addr.port}/`;
  await assertRejects(() => order(url), AcmeError, "not a JSON object");
  await assertRejects(() => order(url), AcmeError, "is not the URL of an ACME directory");
  await assertRejects(() => order(url), AcmeError, "is too large");
  await assertRejects(() => order(`http://${ip}:${freePort(ip)}/`), AcmeError, "Cannot reach");
});

const error = (type: string, detail: string, more = {}) => ({
  type: `urn:ietf:params:acme:error:${type}`,
  detail,
  ...more,
});
const identifier = { type: "dns", value: "example.org" };
const failedCheck = (reason: unknown) => (url: string) => ({
  status: "invalid",
  identifier,
  challenges: [{ type: "http-01", url: `${url}/challenge`, error: reason }],
});
const outage = () => new Response("<h1>Sorry</h1>", { status: 503, headers: { "Retry-After": "3600" } });
const failures: [string, Record<string, (url: string) => FakeAnswer>, string][] = [
  [
    "a CAA record",
    { "/authorization": failedCheck(error("caa", "CAA record prevents issuance")) },
    "did not accept example.org: a CAA record in the DNS forbids it: CAA record prevents issuance",
  ],
  ["an error for one of several host names", {
    "/order": () =>
      Response.json(
        error("rejectedIdentifier", "2 names", {
          subproblems: [error("rejectedIdentifier", "is on a list", { identifier })],
        }),
        { status: 400 },
      ),
  }, "refused the request: 2 names; example.org: is on a list"],
  [
    "an authorization that has expired",
    { "/authorization": () => ({ status: "expired", identifier }) },
    'did not accept example.org: its state is "expired"',
  ],
  ["an answer that is a web page", { "/order": outage }, "refused the request: status 503 Service Unavailable"],
];
for (const [what, answers, message] of failures) {
  testWithNet(`the reason of a failed order can be ${what}`, async () => {
    await using authority = new FakeAuthority(answers);
    const { directory } = authority;
    const options = { key, directory, names: ["example.org"], siteKey, signal };
    await assertRejects(() => orderCertificate(options), AcmeError, message);
  });
}

for (const after of ["3600", new Date(Date.now() + 3_600_000).toUTCString()]) {
  testWithNet(`after "Retry-After: ${after.replace(/.*GMT/, "DATE")}" the error asks to wait for an hour`, async () => {
    const busy = () => new Response("", { status: 503, headers: { "Retry-After": after } });
    await using authority = new FakeAuthority({ "/directory": busy });
    const { directory } = authority;
    const failure = await assertRejects(
      () => orderCertificate({ key, directory, names: ["example.org"], siteKey, signal }),
      AcmeError,
    );
    assert(failure instanceof AcmeError);
    assertEquals(Math.round((failure.more.retryAfterMs ?? 0) / 600_000), 6);
  });
}

Deno.test({
  name: "the authority is asked when to renew a certificate",
  ...needsOpenssl,
  fn: async () => {
    await using own = await Authority.create();
    const certificate = new X509Certificate((await own.issue("a")).certificate);
    const id = renewalIdOf(certificate) ?? "";
    const [keyId = "", serialNumber = ""] = id.split(".").map((part) =>
      Uint8Array.fromBase64(part, { alphabet: "base64url" }).toHex().toUpperCase()
    );
    assertEquals(BigInt(`0x${serialNumber}`), BigInt(`0x${certificate.serialNumber}`));
    assertEquals(keyId.length, 40);
    const window = { start: "2026-01-02T04:00:00Z", end: "2026-01-03T04:00:00Z" };
    await using authority = new FakeAuthority({
      [`/renewal/${id}`]: () => Response.json({ suggestedWindow: window }, { headers: { "Retry-After": "21600" } }),
    });
    const { directory } = authority;
    assertEquals(await fetchRenewalInfo(certificate, { directory, signal }), {
      start: Date.parse(window.start),
      end: Date.parse(window.end),
      askAgainMs: 21_600_000,
    });
  },
});

for (const [name, type, profile] of [["203.0.113.7", "ip", "shortlived"], ["example.org", "dns"]] as const) {
  testWithNet(`an order for ${name} has the type ${type}, and the profile ${profile}`, async () => {
    await using authority = new FakeAuthority({
      "/directory": (url) => ({
        newNonce: `${url}/nonce`,
        newAccount: `${url}/account`,
        newOrder: `${url}/order`,
        meta: { profiles: { classic: "", shortlived: "" } },
      }),
      "/order": () => ({ status: "invalid" }),
    });
    await assertRejects(() =>
      orderCertificate({ key, siteKey, signal, directory: authority.directory, names: [name] })
    );
    assertEquals(authority.orders, [{ identifiers: [{ type, value: name }], ...(profile && { profile }) }]);
  });
}

testWithNet(
  "an order names ring, and survives a short outage at each of its requests, but not a long one",
  async () => {
    await using authority = new FakeAuthority({
      "/order": (url) => ({ status: "valid", finalize: `${url}/finalize`, certificate: `${url}/pem` }),
      "/pem": () => new Response("the certificate"),
    });
    const { directory, failures, userAgents } = authority;
    const order = () => orderCertificate({ key, siteKey, signal, directory, names: ["example.org"], pollMs: 1 });
    const busy = (status = 503) => new Response("", { status, headers: { "Retry-After": "0" } });
    for (const path of ["/directory", "/nonce", "/account", "/order"]) failures.set(path, [busy(), busy(429)]);
    failures.set("/finalize", [busy(504), Response.json(error("orderNotReady", "It is valid"), { status: 403 })]);
    failures.set("/pem", [busy(), new Response("", { status: 502 })]);
    assertEquals(await order(), "the certificate");
    assertMatch([...userAgents].join(), /^ring\/[\d.]+ Deno\/[\d.]+$/);
    failures.set("/pem", Array.from({ length: 6 }, () => busy()));
    await assertRejects(order, AcmeError, "status 503");
  },
);

testWithNet("an order goes on if the authority refuses a repeated challenge that it has begun to check", async () => {
  for (const hasBegun of [true, false]) {
    let looks = 0;
    await using authority = new FakeAuthority({
      "/order": (url) => ({
        status: "valid",
        authorizations: [`${url}/check`],
        finalize: `${url}/finalize`,
        certificate: `${url}/pem`,
      }),
      "/check": (url) => ({
        status: ++looks > 2 ? "valid" : "pending",
        challenges: [{
          type: "http-01",
          url: `${url}/challenge`,
          status: hasBegun && looks > 1 ? "processing" : "pending",
        }],
      }),
      "/pem": () => new Response("the certificate"),
    });
    const { directory, failures } = authority;
    const refusal = Response.json(error("malformed", "Cannot update"), { status: 400 });
    failures.set("/challenge", [new Response("", { status: 504 }), refusal]);
    const result = orderCertificate({ key, siteKey, signal, directory, names: ["example.org"], pollMs: 1 });
    assertMatch(await result.catch(String), hasBegun ? /^the certificate$/ : /Cannot update/);
  }
});
