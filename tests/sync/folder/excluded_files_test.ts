import { assertEquals } from "@std/assert";
import { generateKeyPairSync, type KeyObject } from "node:crypto";
import { confidentialIn } from "../../../lib/file_kinds/confidential.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";

const { privateKey: curve, publicKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
const { privateKey: rsa } = generateKeyPairSync("rsa", { modulusLength: 2048 });

const pem = pemOf(curve, "pkcs8");
const keys: [string, string | Uint8Array][] = [
  ["PEM", pem],
  ["PEM after much else", `${"-- comment\n".repeat(9000)}${pem}`],
  ["PEM with line ends of Windows", pem.replaceAll("\n", "\r\n")],
  ["PEM in UTF-16", utf16(`\ufeff${pem}`)],
  ["PEM within JSON", JSON.stringify({ type: "service_account", private_key: pem })],
  ["PEM of RSA", pemOf(rsa, "pkcs1")],
  ["DER, PKCS #8", derOf(curve, "pkcs8")],
  ["DER, PKCS #1", derOf(rsa, "pkcs1")],
  ["DER, SEC 1", derOf(curve, "sec1")],
  ["PKCS #12", new Uint8Array([0x30, 0x82, 4, 5, 2, 1, 3, 0x30, 0x82, 3, 0xcb, 6, 9])],
  ["PuTTY's form", "PuTTY-User-Key-File-3: ssh-ed25519\r\nEncryption: none\r\n"],
];
for (const [form, key] of keys) {
  Deno.test(`a private key is recognized as ${form}`, () => {
    assertEquals(confidentialIn(bytes(key)), "a private key");
  });
}

const secretOfAnOldRing = "gfwVg3ZIupl1-46x4vgSzcaIXI1GX6m4PSCxfq3nNoo";

Deno.test("the password of a key is recognized", () => {
  assertEquals(confidentialIn(bytes(`key.ci.${"a".repeat(43)}\n`)), "the password of a key");
});

Deno.test("the secret of a ring is recognized", () => {
  for (const secret of [Secret.generate(), secretOfAnOldRing]) {
    assertEquals(confidentialIn(bytes(`${secret}\n`)), "the secret of a ring");
  }
});

Deno.test("the files of ring join, and of a change of the secret, are recognized", () => {
  const joined = (secret: string) => JSON.stringify({ addresses: ["10.0.0.1:4043"], secret, joinedAt: 1 }, null, 2);
  assertEquals(confidentialIn(bytes(joined(`key.ci.${"a".repeat(43)}`))), "the password of a key");
  for (const text of [joined(Secret.generate()), joined(secretOfAnOldRing), `${Secret.generate()}\nother\n`]) {
    assertEquals(confidentialIn(bytes(text)), "the secret of a ring");
  }
});

const others: [string, string | Uint8Array][] = [
  ["nothing", ""],
  ["a public key", publicKey.export({ type: "spki", format: "pem" }).toString()],
  ["a public key in DER", new Uint8Array(publicKey.export({ type: "spki", format: "der" }))],
  ["a page about keys", "<pre>-----BEGIN PRIVATE KEY-----\n…\n-----END PRIVATE KEY-----</pre>"],
  ["a challenge of ACME", `${secretOfAnOldRing}.${secretOfAnOldRing}`],
  ["a picture", new Uint8Array([0x89, 0x50, 0x4e, 0x47, 13, 10, 26, 10, 0, 0, 0, 13])],
];
for (const [what, content] of others) {
  Deno.test(`${what} is not confidential`, () => {
    assertEquals(confidentialIn(bytes(content)), undefined);
  });
}

const page = `<!doctype html><title>Keys</title><p>A key looks like this: <pre>${pem}</pre>`;
const example = "\n\n```\n" + pem + "```\n";
const account = JSON.stringify({ type: "service_account", private_key: pem });
const index = JSON.stringify({ docs: [{ location: "keys/", text: pem }, { text: `Keys ${pem}` }] });
const named: [string, string, boolean][] = [
  ["keys.html", page, false],
  ["keys", page, false],
  ["keys.md", `# How to make a key${example}`, false],
  ["llms-full.txt", `${"A long manual. ".repeat(200)}${example}`, false],
  ["_sources/keys.rst.txt", `Keys\n====\n\nA key looks like this::\n\n${pem}`, false],
  ["search/search_index.json", index, false],
  ["assets/keys.md.3f9a2c1b.js", `const page = ${JSON.stringify(page)}; export default page`, false],
  ["key.html", pem, true],
  ["key.js", pem, true],
  ["key.txt", `The key of our server:\n${pem}`, true],
  ["firebase.json", account, true],
  ["broken.json", `${account}]`, true],
  ["key.json", JSON.stringify(pem), true],
  ["settings.yaml", `title: Example\nkey: |\n${pem.replaceAll(/^/gm, "  ")}`, true],
  ["backup.sql", `-- Our server\nINSERT INTO keys VALUES ('${pem}');`, true],
];
for (const [name, content, isKey] of named) {
  Deno.test(`${name} ${isKey ? "is a private key" : "only shows a private key"}`, () => {
    assertEquals(confidentialIn(bytes(content), name), isKey ? "a private key" : undefined);
  });
}

type Encoding = "pkcs8" | "pkcs1" | "sec1";

function pemOf(key: KeyObject, type: Encoding): string {
  return key.export({ type, format: "pem" }).toString();
}

function derOf(key: KeyObject, type: Encoding): Uint8Array {
  return new Uint8Array(key.export({ type, format: "der" }));
}

function bytes(content: string | Uint8Array): Uint8Array {
  return typeof content === "string" ? new TextEncoder().encode(content) : content;
}

function utf16(content: string): Uint8Array {
  return new Uint8Array(new Uint16Array([...content].map((unit) => unit.charCodeAt(0))).buffer);
}
