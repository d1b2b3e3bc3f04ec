/**
 * Finds the one proof with which a mirror may destroy a file of its folder: the ring has this content now, as a file or
 * as a version. Without it, the file is set aside (`aside_files.ts`).
 *
 * A record alone is no proof, as the server may have lost its body. So the mirror also reads some bytes of the content.
 */
import type { RingClient } from "../../../client/client.ts";
import { PatchError } from "../../../protocol/chunks.ts";
import type { ByteRange, Content } from "../../../protocol/requests.ts";
import { blockBytes } from "../../../storage/bodies/block_checksums.ts";
import type { Contents, MirrorParts } from "../note/bookkeeping.ts";
import { findFormerVersions } from "../observe/former_names.ts";
import { filterByAsking, findVersion } from "../observe/ring_versions.ts";
import type { FolderStep } from "../plan.ts";

/** How many blocks of a content the server has to read and check. That is all of them up to 1 MiB. */
const blocksMax = 64;

/** The names of those steps whose contents the ring has now. Call this just before their files leave the folder. */
export async function findProven(
  steps: readonly Pick<FolderStep, "name" | "follows">[],
  { contents, parts }: { contents: Contents; parts: MirrorParts },
): Promise<ReadonlySet<string>> {
  const { remote, ring } = parts;
  const files = steps.flatMap(({ name, follows = name }) => {
    const content = contents.get(name);
    return content ? [{ name, item: ring.nameInRing(follows), sha256: content.sha256, size: content.facts.size }] : [];
  });
  if (files.length === 0) return new Set();
  return await remote.ask(async (client) => {
    const isListed = async ({ item, sha256, size }: Content) =>
      size === 0 || await findVersion(client, item, (one) => !one.deleted && one.sha256 === sha256) !== undefined;
    const listed = await filterByAsking(files, isListed);
    const unlisted = [...new Set(files).difference(new Set(listed))];
    for (const [file, item] of await findFormerVersions(unlisted, { client, parts })) listed.push({ ...file, item });
    const proven = await filterByAsking(listed, (file) => isReadable(client, file));
    return new Set(proven.map(({ name }) => name));
  });
}

/**
 * Whether the server can read a content.
 *
 * @throws {RingError} if it finds damage while it answers. It repairs or removes the body then, so the next try
 * decides.
 */
async function isReadable(client: RingClient, content: Content): Promise<boolean> {
  if (content.size === 0) return true;
  try {
    for await (const _ of client.read(content, samplesOf(content.size)));
    return true;
  } catch (error) {
    if (error instanceof PatchError) return false;
    throw error;
  }
}

/** Single bytes in evenly spread blocks, up to the last byte. The server checks the whole block of each. */
function samplesOf(size: number): readonly ByteRange[] {
  const blockCount = Math.ceil(size / blockBytes);
  const length = Math.min(blockCount, blocksMax);
  return Array.from({ length }, (_, index) => {
    const end = Math.min(size, Math.ceil((index + 1) * blockCount / length) * blockBytes);
    return { start: end - 1, end };
  });
}
