import { assert, assertEquals, assertThrows } from "@std/assert";
import { Credentials, CredentialsError, type CredentialTexts } from "../../../lib/protocol/wire/credentials.ts";
import { Authority, needsOpenssl } from "../../support/certificate_authority.ts";

Deno.test({
  name: "isFor() accepts exactly the hosts in the certificate",
  ...needsOpenssl,
  fn: async () => {
    await using authority = await Authority.create();
    const hosts = ["IP:10.0.0.1", "IP:::1", "DNS:a.example", "DNS:*.b.example"];
    const credentials = await authority.credentials("a", hosts);
    for (const host of ["10.0.0.1", "::1", "a.example", "A.example", "x.b.example"]) {
      assert(credentials.isFor(host), host);
    }
    for (const host of ["10.0.0.2", "::2", "example", "x.a.example", "x.y.b.example", "1"]) {
      assert(!credentials.isFor(host), host);
    }
    assertEquals(new Credentials({ authority: authority.certificate }).isFor("10.0.0.1"), false);
    assert((credentials.validTo ?? new Date(0)) > new Date());
  },
});

Deno.test({
  name: "invalid certificates and keys are refused with a reason",
  ...needsOpenssl,
  fn: async () => {
    await using own = await Authority.create();
    const { certificate, key } = await own.issue("a");
    const other = await own.issue("b");
    const expired = await own.issue("c", { days: -1 });
    const cases: [CredentialTexts, keyof CredentialTexts, string][] = [
      [{ certificate: "nonsense", key }, "certificate", "holds no certificate as PEM"],
      [
        { certificate: certificate.replace(/\n.{20}/, "\n"), key },
        "certificate",
        "holds a certificate that is damaged",
      ],
      [{ certificate: key, key }, "certificate", "holds no certificate as PEM"],
      [{ certificate, key: "nonsense" }, "key", "holds no private key as PEM without a password"],
      [{ certificate, key: certificate }, "key", "holds no private key as PEM"],
      [{ certificate, key: other.key }, "key", "is not the key of the certificate"],
      [expired, "certificate", "expired on 20"],
      [{ authority: key }, "authority", "holds no certificate as PEM"],
      [{ authority: "" }, "authority", "holds no certificate as PEM"],
    ];
    for (const [texts, part, text] of cases) {
      const error = assertThrows(() => new Credentials(texts), CredentialsError, text);
      assert(error instanceof CredentialsError);
      assertEquals(error.part, part);
    }
    const early = Date.now() - 24 * 3_600_000;
    assertThrows(() => new Credentials({ certificate, key }, early), CredentialsError, "is not valid before 20");
  },
});

Deno.test({
  name: "certificates and keys are found in a file, whatever else it contains",
  ...needsOpenssl,
  fn: async () => {
    await using own = await Authority.create();
    const { certificate, key } = await own.issue("a");
    const authority = own.certificate;
    const plain = new Credentials({ certificate, key, authority });
    const parameters = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";
    const comment = "Certificate:\n    Data:\n        Version: 3 (0x2)\n";
    const both = [
      certificate + key,
      key + certificate,
      parameters + key + comment + certificate + authority,
      comment + authority + certificate + parameters + key,
      (key + certificate).replaceAll("\n", "\r\n"),
      (key + certificate).replaceAll("\n", "\r"),
      `\ufeff${key}${certificate}`,
      (key + certificate).replaceAll("\n", " \n\n").trimEnd(),
    ];
    for (const text of both) {
      const credentials = new Credentials({ certificate: text, key: text });
      assertEquals(credentials.endPoint, plain.endPoint);
      assertEquals(credentials.key, key);
      assertEquals(
        credentials.certificate?.startsWith(certificate),
        true,
        "this side's own certificate is the first one",
      );
    }
    const { authority: parsed } = new Credentials({ authority: key + authority + comment });
    assertEquals(parsed, authority, "a key in the file of the authority is ignored");
  },
});
