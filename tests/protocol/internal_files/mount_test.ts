import { assert, assertEquals, assertThrows } from "@std/assert";
import {
  BucketLocationError,
  decodeMount,
  encodeMount,
  formatBucketLocation,
  mountedFolderOf,
  mountFileOf,
  parseBucketLocation,
} from "../../../lib/protocol/internal_files/mount.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";

const secret = new Secret("the-secret-of-a-ring");
const mount = {
  folder: "media/films/",
  endpoint: "https://s3.example.com/",
  bucket: "films",
  prefix: "old/",
  credentials: { accessKey: "AKIA0", secretKey: "hidden/key" },
};

Deno.test("a mount can be read with the ring's secret, also while the ring changes its secret", () => {
  const text = encodeMount(mount, secret);
  const next = new Secret("the-next-secret-of-it", [secret]);
  assertEquals(decodeMount(mount.folder, text, secret), mount);
  assertEquals(decodeMount(mount.folder, text, next), mount);
});

Deno.test("without the secret, only the place of the bucket can be read, and not its credentials", () => {
  const text = encodeMount(mount, secret);
  assert(!text.includes("AKIA0") && !text.includes("hidden"));
  const { credentials: _, ...place } = mount;
  assertEquals(decodeMount(mount.folder, text, undefined), place);
  assertEquals(decodeMount(mount.folder, text, new Secret("the-secret-of-another")), place);
});

Deno.test("the credentials of a bucket cannot be decrypted for another address or folder", () => {
  const text = encodeMount(mount, secret);
  const moved = text.replace("s3.example.com", "s3.example.org");
  assertEquals(decodeMount(mount.folder, moved, secret)?.credentials, undefined);
  assertEquals(decodeMount("other/", text, secret)?.credentials, undefined);
});

Deno.test("decodeMount() returns undefined for a damaged file, or one from a later version", () => {
  for (const text of ["", "{", "null", "[]", '{"version":2}', '{"version":1,"endpoint":"x"}']) {
    assertEquals(decodeMount(mount.folder, text, secret), undefined);
  }
});

Deno.test("the file of a mount names its folder", () => {
  assertEquals(mountedFolderOf(mountFileOf("media/films/")), "media/films/");
});

for (
  const [address, expected] of [
    ["s3://s3.example.com/films", "https://s3.example.com/films/"],
    ["s3://10.0.0.5:9000/films/old/", "https://10.0.0.5:9000/films/old/"],
    ["http://10.0.0.5:9000/films/a%20b", "http://10.0.0.5:9000/films/a b/"],
    ["s3://127.0.0.1:9000/films", "http://127.0.0.1:9000/films/"],
    ["https://[::1]:9000/films", "https://[::1]:9000/films/"],
  ] as const
) {
  Deno.test(`${address} is the bucket at ${expected}`, () => {
    assertEquals(formatBucketLocation(parseBucketLocation(address)), expected);
  });
}

for (
  const [address, message] of [
    ["films", "s3://HOST/BUCKET"],
    ["ftp://host/films", "s3://HOST/BUCKET"],
    ["s3://films", "names no bucket"],
    ["s3://key:secret@host/films", "AWS_ACCESS_KEY_ID"],
    ["s3://host/films?x=1", "must not have a ?"],
    ["s3://host/%ff", "invalid % code"],
  ] as const
) {
  Deno.test(`${address} is refused: ${message}`, () => {
    assertThrows(() => parseBucketLocation(address), BucketLocationError, message);
  });
}
