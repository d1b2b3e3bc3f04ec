/**
 * A client that deploys: it uploads small files in a pack, and then changes all of them at one moment.
 *
 * It may send the change to another server than the pack. The history records a PUT for each file of a change.
 */
import { RingClient, type SmallFile } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import type { ListedFile } from "../../../lib/protocol/requests.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { perform, performChange } from "./client_operation.ts";
import { pause } from "./pause.ts";
import type { ServerProcess } from "./server_process.ts";
import { distinctBytes, timeouts, type WorkloadOptions } from "./workload.ts";

/** The pause before the next deploy, in milliseconds. The bodies stay on the small disks for the whole run. */
const thinkMs = { least: 1_000, most: 5_000 };

const siteNames = Array.from({ length: 24 }, (_, index) => `site/${index}`);

/** Bytes in a body: some packs have more than any other message. */
const fileBytes = { least: 64, most: 8_000 };

/** Deploys until the signal is aborted. Resolves when the last deploy has its answer. */
export async function runDeployWorkload(options: WorkloadOptions): Promise<void> {
  const { seed, servers, history, signal } = options;
  const random = new Random(seed).fork("deploys");
  for (;;) {
    await pause(random.between(thinkMs.least, thinkMs.most), signal);
    const [uploader, changer, reader] = Array.from({ length: 3 }, () => random.pick(servers));
    if (signal.aborted || !uploader || !changer || !reader) return;
    const files = siteNames.slice(random.integer(siteNames.length - 1)).map((name) => ({
      name,
      body: distinctBytes(random, random.between(fileBytes.least, fileBytes.most)),
    }));
    const listed = await withClient(uploader, (connect) => uploadPack(connect, files));
    if (listed === undefined) continue;
    await withClient(changer, (connect) => performChange(listed, { server: changer, connect, history }));
    const name = random.pick(files)?.name ?? "";
    await withClient(reader, (connect) => perform({ type: "GET", name }, { server: reader, connect, history }));
  }
}

/** Uploads files to the staging area. Returns their lines for a change, or `undefined` if the upload has failed. */
async function uploadPack(
  connect: () => Promise<RingClient>,
  files: readonly SmallFile[],
): Promise<readonly ListedFile[] | undefined> {
  try {
    const kept = await (await connect()).putPack(files);
    return files.map(({ name, body }, index) => ({ name, size: body.length, ...kept[index] }));
  } catch (error) {
    if (error instanceof RingError) return undefined;
    throw error;
  }
}

/** Calls `use` with a function that connects to a server, and closes that connection afterwards. */
async function withClient<Result>(
  { address, access }: ServerProcess,
  use: (connect: () => Promise<RingClient>) => Promise<Result>,
): Promise<Result> {
  let client: RingClient | undefined;
  const options = { ...timeouts, ...access };
  try {
    return await use(async () => client ??= await RingClient.connect(address, options));
  } finally {
    client?.close();
  }
}
