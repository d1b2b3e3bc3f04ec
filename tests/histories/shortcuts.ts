/**
 * Shortcuts: patches with which players skip work that takes much time, and that no rule looks at. Other tests cover
 * that work. `plant.ts` applies them.
 */
import type { Mutant } from "../simulator/mutants/mutant.ts";

/** All shortcuts. */
export const shortcuts: readonly Mutant[] = [
  {
    name: "connections to the ring's port prove the secret without TLS",
    file: "lib/protocol/wire/opening.ts",
    find: "credentials === undefined && party === undefined",
    replace: "credentials === undefined && party?.invitation === undefined",
  },
  {
    name: "the ring's port accepts such connections",
    file: "lib/server/ports/tls_acceptor.ts",
    find: "if (!beginsTls(begun)) throw",
    replace: `if (!beginsTls(begun) && isSelfSigned) {
      const readBegun = (buffer) => {
        Reflect.deleteProperty(this, "read");
        Reflect.deleteProperty(this, "readChunk");
        buffer.set(begun);
        return Promise.resolve(begun.length);
      };
      Object.assign(this, { read: readBegun, readChunk: (buffer) => readBegun(buffer).then(() => begun) });
      return void Object.defineProperty(this, "endPoint", { value: undefined });
    }
    if (!beginsTls(begun)) throw`,
  },
  {
    name: "the parts of an S3 upload may be small",
    file: "lib/features/s3/uploads.ts",
    find: "partBytesMin = 5 * 1024 ** 2",
    replace: "partBytesMin = 70_000",
  },
  {
    name: "the reserve for a full disk is small",
    file: "lib/storage/space/disk_space.ts",
    find: "reserveBytes = 8 * 1024 * 1024",
    replace: "reserveBytes = 4096",
    also: [{ find: "randomBytesMax = 512 * 1024", replace: "randomBytesMax = 4096" }],
  },
  {
    name: "the disk has the same room, whatever else runs on the machine",
    file: "lib/storage/space/disk_space.ts",
    find: "  // Without the permission Deno would ask",
    replace: "  return 2 ** 34; //",
  },
  {
    name: "a file of 70 kB travels in pieces, and has several pages of them",
    file: "lib/protocol/chunks.ts",
    find: "chunkedBytesMin = 4 * 1024 * 1024",
    replace: "chunkedBytesMin = 65 * 1024",
    also: [
      { find: "chunkBytesMin = 64 * 1024", replace: "chunkBytesMin = 1024" },
      { find: "chunkBytesMax = 512 * 1024", replace: "chunkBytesMax = 8 * 1024" },
      { find: "endBits = 16", replace: "endBits = 10" },
      { find: "pageBytes = 32 * 1024 * 1024", replace: "pageBytes = 48 * 1024" },
    ],
  },
  {
    name: "a file of 70 kB is too large to be read into memory and searched for passwords",
    file: "lib/sync/folder/read_file.ts",
    find: "textBytesMax = 1024 * 1024",
    replace: "textBytesMax = 64 * 1024",
  },
  {
    name: "a file of 70 kB fills a batch of a mirror",
    file: "lib/features/mirror/act/transfers.ts",
    find: "batchBytesMax = 4 * 1024 * 1024",
    replace: "batchBytesMax = 100 * 1024",
    also: [{ find: "quickBytesMax = 256 * 1024", replace: "quickBytesMax = 32 * 1024" }],
  },
  {
    name: "a mirror hashes few new files before it sends the first",
    file: "lib/features/mirror/wait/turn_budget.ts",
    find: "hashedMin = 1000",
    replace: "hashedMin = 3",
  },
  {
    name: "older versions become differences during the next step",
    file: "lib/storage/deltas/compaction.ts",
    find: "afterChangeMs = 2000",
    replace: "afterChangeMs = 25",
  },
  {
    name: "the small picture of a file is its start, which has its label",
    file: "lib/features/photos/thumbnails/thumbnail_maker.ts",
    find: "    const format = formatOf(",
    replace: "return await readRange(photo, { start: 0, end: 100 }); const format = formatOf(",
  },
  remembering("lib/storage/database/record_row.ts", "decodeRecord", "(row) => row"),
  remembering("lib/protocol/records/facts.ts", "factsOf", "({ more }) => more"),
  remembering("lib/protocol/wire/secret.ts", "hashOf", "(text) => text"),
  remembering("lib/protocol/wire/secret.ts", "hmacOf", "(key, text) => `${key} ${text}`"),
  remembering("lib/runtime/aws_signature.ts", "hmac", "(key, text) => `${key.toHex()} ${text}`"),
  remembering("lib/files/site/basic_auth.ts", "pairIn", "(field) => field"),
  remembering("lib/runtime/public_hosts.ts", "isPublicAddress", "(text) => text"),
  remembering("lib/certificates/certificate.ts", "makeSelfSignedCertificate", "() => 1"),
  remembering("lib/protocol/wire/credentials.ts", "parseKey", "(text) => text"),
  remembering("lib/protocol/wire/credentials.ts", "findOwn", "(chain) => chain.join()"),
];

/** A shortcut with which a function remembers its results (`memory.ts`). `keyOf` is the text of a function. */
function remembering(file: string, name: string, keyOf: string): Mutant {
  const memory = import.meta.resolve("./memory.ts");
  return {
    name: `${name} remembers its results`,
    file,
    find: `function ${name}(`,
    replace: `const ${name} = ${name}Remember(${name}Once, ${keyOf}); ` +
      `import { remember as ${name}Remember } from "${memory}"; function ${name}Once(`,
  };
}
