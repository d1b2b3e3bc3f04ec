/**
 * `ring mount` and `ring unmount`: keep the files of a folder in a bucket of another store
 * (`lib/protocol/internal_files/mount.ts`).
 *
 * The bucket's key, region and authority come from the environment variables that other programs for S3 read, or from
 * the terminal.
 */

import type { RingClient } from "../../../client/client.ts";
import { RingError, unlessKind } from "../../../client/ring_error.ts";
import { hasCode } from "../../../protocol/codes.ts";
import {
  type BucketLocation,
  BucketLocationError,
  decodeMount,
  encodeMount,
  formatBucketLocation,
  type MountCredentials,
  mountedFolderOf,
  mountFileOf,
  parseBucketLocation,
} from "../../../protocol/internal_files/mount.ts";
import { internalNames } from "../../../protocol/internal_files/names.ts";
import { toName } from "../../../protocol/records/name.ts";
import type { StoreHabits } from "../../../protocol/requests.ts";
import type { Secret } from "../../../protocol/wire/secret.ts";
import { mountsMax } from "../../../protocol/wire/status_messages.ts";
import { readVariable } from "../../../runtime/permissions.ts";
import { askLine, mayAsk } from "../../../runtime/question.ts";
import { onSignals } from "../../../runtime/signals.ts";
import { readTextFile } from "../../../sync/folder/read_file.ts";
import { interruptedExitCode, LocalError } from "../../../sync/local_error.ts";
import { hasFiles, putText, readText, unlessMissing } from "../../../sync/ring_files.ts";
import type { Command } from "../../../cli/command.ts";
import type { CommandContext, JsonFields } from "../../../cli/context.ts";
import { flagsWithDefaults } from "../../../cli/connection/common_flags.ts";
import { FlagValue } from "../../../cli/flags/flag_value.ts";
import { GivenFlags } from "../../../cli/flags/parse_flags.ts";
import { readRingFolder } from "../../../cli/flags/ring_names.ts";
import { noteLastCommand } from "../../../cli/steps/last_command.ts";
import { printNote } from "../../../cli/output.ts";

const accessKeyVariable = "AWS_ACCESS_KEY_ID";
const secretKeyVariable = "AWS_SECRET_ACCESS_KEY";
const sessionTokenVariable = "AWS_SESSION_TOKEN";
const regionVariables = ["AWS_REGION", "AWS_DEFAULT_REGION"];
/** The path of a file with certificates of authorities. */
const authorityVariable = "AWS_CA_BUNDLE";

/** How many characters of certificates a mount can have. Every server reads it as a small file. */
const authorityLengthMax = 32 * 1024;

export const mountCommand: Command<Wanted | undefined> = {
  headline: `\
ring mount: store a folder in an external S3 bucket, for example in Ceph, Garage,
SeaweedFS or Amazon S3. Every server of the ring shows them`,
  argument: { value: "FOLDER/", many: true, optional: true },
  usage: `\
  ring mount films/ s3://s3.example.com/my-bucket
  ring mount                          list the mounted folders
  ring unmount films/                 the files stay in the bucket
`,
  flagsTitle: flagsWithDefaults,
  notes: `\
The key of the bucket comes from $${accessKeyVariable} and $${secretKeyVariable}; without
them, the command asks for it. The ring stores it encrypted with the ring's secret.
s3:// uses HTTPS. For a store without HTTPS, write http://HOST/BUCKET. If the store's
certificate is from an authority of your own, name the file with the authority's
certificate in $${authorityVariable}.
`,
  read: wantedIn,
  async run(context, wanted) {
    if (wanted === undefined) return { json: await listMounts(context) };
    await mount(context, wanted);
    await noteLastCommand(context, `mount ${wanted.folder}`, { type: "mount", names: wanted.folder });
    return { json: { folder: wanted.folder, bucket: formatBucketLocation(wanted.location) } };
  },
};

export const unmountCommand: Command<string> = {
  headline: "ring unmount: remove a mounted folder from the ring. Its files stay in the bucket",
  argument: { value: "FOLDER/", isInRing: true },
  usage: `\
  ring unmount films/
`,
  flagsTitle: flagsWithDefaults,
  read: (given) => readRingFolder(given.argument),
  async run(context, folder) {
    if (await context.ask((client) => unlessMissing(client.delete(mountFileOf(folder)))) === undefined) {
      throw new RingError("notFound", `${folder} is not mounted; \`ring mount\` shows the folders that are`);
    }
    await noteLastCommand(context, `unmount ${folder}`, { type: "unmount", names: folder });
    context.print(`unmounted ${folder}: its files stay in the bucket`);
    return { json: { folder } };
  },
};

/** The folder to mount, and the bucket for its files. */
interface Wanted {
  readonly folder: string;
  readonly location: BucketLocation;
}

/** Reads the arguments of `ring mount`; `undefined` if there are none. */
function wantedIn(given: GivenFlags): Wanted | undefined {
  const { texts } = given.argument;
  if (texts.length === 0) return undefined;
  const [name = "", address, extra] = texts;
  if (address === undefined || extra !== undefined) {
    throw given.error("Name a folder and a bucket: ring mount films/ s3://HOST/BUCKET");
  }
  if (name.includes("://")) throw given.error("Name the folder first: ring mount films/ s3://HOST/BUCKET");
  const folder = toName(readRingFolder(new FlagValue("the folder", { texts: [name], command: "ring mount" })));
  if (folder === "") throw given.error("Only a folder can be mounted, not all files of the ring");
  try {
    return { folder, location: parseBucketLocation(address) };
  } catch (error) {
    if (!(error instanceof BucketLocationError)) throw error;
    throw given.error(error.message);
  }
}

async function listMounts(context: CommandContext): Promise<JsonFields> {
  const mounts = (await context.ask(readMounts)).map(({ folder, location }) => ({
    folder,
    bucket: location && formatBucketLocation(location),
  }));
  for (const { folder, bucket = "unknown to this version" } of mounts) {
    context.print(`${folder}  ${bucket}`);
  }
  if (mounts.length === 0) {
    context.remark("No folder is mounted. To mount one: ring mount films/ s3://HOST/BUCKET");
  }
  return { mounts };
}

/** The mounts of the ring; without their bucket if a later release has made them. */
async function readMounts(
  client: RingClient,
): Promise<readonly { readonly folder: string; readonly location: BucketLocation | undefined }[]> {
  const records = await Array.fromAsync(client.list(internalNames.mounts));
  return await Promise.all(records.map(async ({ name }) => {
    const folder = mountedFolderOf(name);
    return { folder, location: decodeMount(folder, await readText(client, name), undefined) };
  }));
}

async function mount(context: CommandContext, { folder, location }: Wanted): Promise<void> {
  const habits = await context.ask(async (client) => {
    const { secret } = client;
    if (secret === undefined) {
      throw new LocalError(
        "Cannot mount a folder: the ring stores the key of the bucket encrypted with its secret, and this " +
          "ring has none. Start its servers with the machine's own address (ring server --ip 10.0.0.1), " +
          "or with --secret-file FILE",
      );
    }
    const mounts = await readMounts(client);
    await assertFree(client, { folder, mounts: mounts.map((mount) => mount.folder) });
    const credentials = await readBucketAccess(location);
    return await tryMount(context, client, { folder, location, credentials, secret });
  });
  context.print(`mounted ${folder} at ${formatBucketLocation(location)}`);
  if (habits?.checksConditions === false) {
    context.warn(
      "This store does not support conditional writes. If two people write one file at the same " +
        "moment at different servers, both may be confirmed, and only the last write stays",
    );
  }
  if (Deno.stdout.isTerminal()) {
    context.remark(`Everybody who can read the files of this ring can read ${folder} now`);
  }
}

/** @throws {LocalError} If the ring has files in the folder, or a part of it is mounted. */
async function assertFree(
  client: RingClient,
  { folder, mounts }: { readonly folder: string; readonly mounts: readonly string[] },
): Promise<void> {
  // A folder can be mounted again, for example with another key.
  if (mounts.includes(folder)) return;
  const other = mounts.find((name) => name.startsWith(folder) || folder.startsWith(name));
  if (other !== undefined) {
    throw new LocalError(
      `Cannot mount ${folder}, as ${other} is mounted, and mounts cannot overlap. ` +
        `Choose another folder, or first run: ring unmount ${other}`,
    );
  }
  if (mounts.length >= mountsMax) {
    throw new LocalError(
      `Cannot mount ${folder}: ${mountsMax} folders are mounted already, which is the limit. Unmount one first`,
    );
  }
  if (await hasFiles(client, folder)) {
    throw new LocalError(
      `Cannot mount ${folder}, as the ring has files in it. Mount another folder, and move the files there: ` +
        `ring move ${folder} NEW-FOLDER/`,
    );
  }
}

/** Mounts the folder, and lets a server test the store. If it cannot list the bucket, everything is as before. */
async function tryMount(
  context: CommandContext,
  client: RingClient,
  { folder, location, credentials, secret }: Wanted & {
    readonly credentials: MountCredentials;
    readonly secret: Secret;
  },
): Promise<StoreHabits | undefined> {
  const name = mountFileOf(folder);
  const before = await unlessMissing(readText(client, name));
  const put = (to: RingClient, text: string) => putText(to, name, { text });
  const encode = async (habits?: StoreHabits) => {
    const file = encodeMount({ folder, ...location, credentials, habits }, secret);
    return secret.computer === undefined ? file : await client.askToMake({ act: "seal", folder, file });
  };
  await put(client, await encode());
  let habits: StoreHabits | undefined;
  try {
    habits = await client.testStore(folder);
  } catch (error) {
    // The connection may have ended with the error.
    await context.ask(async (next) => {
      if (before === undefined) await next.delete(name);
      else await put(next, before);
    });
    if (!(error instanceof RingError)) throw error;
    // Keeps only the reason that the server gave: the user has not asked for a list.
    const advice = hasCode(error, "unknownAuthority")
      ? `; name a file with only the certificate of its authority in $${authorityVariable}`
      : "";
    throw new RingError(error.kind, error.reason + advice, { cause: error });
  }
  if (habits !== undefined) await put(client, await encode(habits));
  // Marks the folder, so that the lists of the folder above show it.
  await unlessKind(["conflict"], putText(client, internalNames.markers + folder.slice(0, -1), { replaces: "" }));
  return habits;
}

/** Finds what a server needs to connect to a bucket. */
async function readBucketAccess({ endpoint }: BucketLocation): Promise<MountCredentials> {
  const region = regionVariables.map((name) => readVariable(name)).find(Boolean);
  const path = endpoint.startsWith("https:") ? readVariable(authorityVariable) : undefined;
  return { ...readKey() ?? await askForKey(), region, authority: path && await readAuthority(path) };
}

/** The key of the bucket in the environment. */
function readKey(): MountCredentials | undefined {
  const accessKey = readVariable(accessKeyVariable);
  const secretKey = readVariable(secretKeyVariable);
  if (!accessKey || !secretKey) return undefined;
  const sessionToken = readVariable(sessionTokenVariable);
  if (!sessionToken) return { accessKey, secretKey };
  printNote(
    "This key of the bucket is temporary: when it expires, the ring cannot use the folder any more. Then mount " +
      "it again",
  );
  return { accessKey, secretKey, sessionToken };
}

/**
 * Reads the certificates of authorities. Returns `undefined` if there are too many: on some machines, the variable
 * names all public ones, which a server trusts already.
 */
async function readAuthority(path: string): Promise<string | undefined> {
  const text = await readTextFile(path, "certificates");
  return text.length > authorityLengthMax ? undefined : text;
}

async function askForKey(): Promise<MountCredentials> {
  const accessKey = mayAsk() ? askLine("Access key of the bucket:")?.trim() : "";
  const secretKey = accessKey ? await readWithoutEcho("Secret key of the bucket: ") : "";
  if (accessKey && secretKey) return { accessKey, secretKey };
  throw new LocalError(`The key of the bucket is missing: set $${accessKeyVariable} and $${secretKeyVariable}`);
}

/** Reads a line from the terminal without showing it. */
async function readWithoutEcho(question: string): Promise<string> {
  const encoder = new TextEncoder();
  const restore = () => {
    Deno.stdin.setRaw(false);
    Deno.stderr.writeSync(encoder.encode("\n"));
  };
  // Without a listener, Ctrl-C would end the process while the echo is off.
  using _ = onSignals(["SIGINT"], () => {
    restore();
    Deno.exit(interruptedExitCode);
  });
  Deno.stdin.setRaw(true, { cbreak: true });
  try {
    await Deno.stderr.write(encoder.encode(question));
    let text = "";
    for await (const chunk of Deno.stdin.readable.values({ preventCancel: true })) {
      for (const character of new TextDecoder().decode(chunk)) {
        if (character === "\r" || character === "\n") return text.trim();
        text = character === "\x7f" ? text.slice(0, -1) : text + character;
      }
    }
    return text.trim();
  } finally {
    restore();
  }
}
