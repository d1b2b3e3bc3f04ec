/**
 * `ring key`: makes, lists and removes keys, which give access to some folders
 * (`lib/protocol/internal_files/access_key.ts`).
 */
import pMap from "p-map";
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import {
  type AccessKey,
  decodeKey,
  keptPastOf,
  keyFileOf,
  keyNameError,
} from "../../protocol/internal_files/access_key.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { foldersAbove, quotePath, quoteText, toName } from "../../protocol/records/name.ts";
import { entranceOf } from "../../protocol/wire/entrances.ts";
import { computerIn } from "../../protocol/wire/secret.ts";
import { isHidden, isLoopback } from "../../ring/address.ts";
import { type FileRecord, modifiedAt } from "../../ring/file_record.ts";
import { sizeText } from "../../runtime/counts.ts";
import { findMeantAmong, sampleNames } from "../../sync/access/meant_path.ts";
import { LocalError } from "../../sync/local_error.ts";
import { findPublic } from "../../sync/public_paths.ts";
import { findRecord, hasFiles, readText, unlessMissing } from "../../sync/ring_files.ts";
import { dateText } from "../../sync/words.ts";
import type { Command } from "../command.ts";
import { assertNoKey } from "../connection/credential_files.ts";
import type { CommandContext, JsonFields } from "../context.ts";
import { UsageError } from "../errors.ts";
import { flagsWithDefaults } from "../connection/common_flags.ts";
import { type Flag, type GivenFlags, nearest, nearestFlag } from "../flags/parse_flags.ts";
import { readRingFolders } from "../flags/ring_names.ts";
import { noteLastCommand } from "../steps/last_command.ts";
import { addLink, describePublic, linkIn, readKeyNow, storeKey } from "./links.ts";
import { warnIfPlain } from "./plain_http.ts";

const folderFlags: readonly Flag[] = [
  {
    name: "write",
    value: "FOLDER/",
    repeated: true,
    isInRing: true,
    help: "the key may read and write this folder; / is everything",
  },
  {
    name: "read",
    value: "FOLDER/",
    repeated: true,
    isInRing: true,
    help: "the key may read this folder; repeat both flags for more folders",
  },
  { name: "link", help: "create a share link to one folder, and print its URL" },
  {
    name: "add-to",
    value: "FOLDER/",
    isInRing: true,
    help: "with --link: guests may upload to this folder; with --read, they see it",
  },
  { name: "days", value: "N", help: "with --link: the link expires after this many days" },
  { name: "keep-places", help: "with --link: send the originals, with their GPS locations" },
  {
    name: "hide-places",
    help: "with --link: also hold back documents, which may name a location",
    excludes: ["keep-places"],
  },
];

/** The reason in the list why a link does not work. */
const lostPath = "ended: renamed or deleted";

/** The words that can follow `ring key`. */
const words = [
  {
    name: "add",
    synonyms: ["create", "new", "make"],
    example: "ring key add ada --write photos/ --read docs/",
    help: "create a key, and print its password",
  },
  { name: "list", synonyms: ["ls", "show"], example: "ring key list", help: "list all keys, and what they may do" },
  {
    name: "remove",
    synonyms: ["delete", "rm", "revoke"],
    example: "ring key remove ada",
    help: "revoke a key or a share link",
  },
];

const addCommand: Command = {
  ...subcommand("add", addKey),
  argument: { value: "NAME" },
  groups: () => [{ title: "Options", flags: folderFlags }],
  read(given) {
    // Reports errors in the arguments before it connects.
    keyIn(given);
    return given;
  },
};

/** `ring key`. Its help is that of `ring key add`, which has all flags. */
export const keyCommand: Command = {
  ...addCommand,
  subcommands: {
    add: addCommand,
    list: subcommand("list", listKeys),
    remove: { ...subcommand("remove", removeKey), argument: { value: "NAME" } },
  },
  ownArgs([word = ""]) {
    if (["--help", "-help", "-h", "help"].includes(word)) return ["--help"];
    const meant = word === "" ? undefined : nearestFlag(word, words);
    const examples = words.map(({ example }) => example).join(", or ");
    const hint = meant === undefined ? `run ${examples}` : `did you mean ring key ${meant}?`;
    const what = word === "" ? "A subcommand is missing" : `There is no command ring key ${word}`;
    throw new UsageError(`${what}; ${hint}`, "ring key");
  },
};

/** A command that needs the ring's secret. */
function subcommand(
  name: "add" | "list" | "remove",
  act: (client: RingClient, context: CommandContext, given: GivenFlags) => Promise<JsonFields>,
): Command {
  return {
    headline: "ring key: give people and programs access to some folders only, without the ring's secret",
    usage: words.map(({ example, help }) => `  ${example.padEnd(47)}${help}\n`).join(""),
    flagsTitle: flagsWithDefaults,
    notes: `\
Log in with the name and the password over HTTP, WebDAV and S3. The web UI asks only for
the password. For commands such as \`ring sync\`, put it into the variable RING_SECRET.
To change what a key may do, add it again with the same name: it gets a new password.
To share an album: ring key add Oma --link --read Holiday/ --days 30
`,
    async run(context, given) {
      assertNoKey((await context.connectOptions()).secret, `${name} keys`);
      const json = await context.ask((client) => act(client, context, given));
      if (name !== "list") {
        const names = given.argument.text;
        await noteLastCommand(context, `key ${name} ${names}`, { type: `${name}Key`, names });
      }
      return { json };
    },
  };
}

function keyNameIn({ argument: { text } }: GivenFlags): string {
  const error = keyNameError(text);
  if (error === undefined) return text;
  throw new UsageError(error, "ring key");
}

/** Reads the name and the folders of the new key from the flags. */
function keyIn(given: GivenFlags): Omit<AccessKey, "nonce"> {
  const name = keyNameIn(given);
  if (computerIn(name) !== undefined) {
    throw new UsageError("This name is reserved for the key of a computer: choose another one", "ring key");
  }
  const write = readRingFolders(given.value("write"));
  const read = readRingFolders(given.value("read"));
  if (given.has("link")) return linkIn(given, { name, write, read });
  const forLinks = ["add-to", "days", "keep-places", "hide-places"].find((flag) => given.has(flag));
  if (forLinks !== undefined) throw new UsageError(`--${forLinks} is only for share links: add --link`, "ring key");
  if (write.length + read.length === 0) {
    throw new UsageError(
      `Say what the key may do: --write photos/ for a folder, --write / for everything, or --read docs/`,
      "ring key",
    );
  }
  return { name, write, read };
}

async function addKey(client: RingClient, context: CommandContext, given: GivenFlags): Promise<JsonFields> {
  const { secret } = client;
  if (secret === undefined) {
    throw new LocalError(
      "Cannot make a key, as this ring has no secret: everybody has full access. Start its servers " +
        "with the machine's own address (ring server --ip 10.0.0.1), or with --secret-file FILE",
    );
  }
  if (given.has("link")) return await addLink(client, context, { link: keyIn(given), secret });
  const key = keyIn(given);
  const item = keyFileOf(key.name);
  const former = await findRecord(client, item);
  const replaced = former && decodeKey(key.name, await readText(client, item));
  if (replaced?.isLink) {
    throw new LocalError(
      `There is a share link with the name ${key.name}, which this key would revoke: choose another name, or first ` +
        `run \`ring key remove ${key.name}\``,
    );
  }
  const pastFrom = former && replaced && keptPastOf(key.write.map(toName), { former: replaced, made: former.stamp });
  const rights = { ...key, ...optional("pastFrom", pastFrom) };
  const password = await storeKey(client, { rights, secret, replaces: former?.stamp ?? "" });
  if (former !== undefined) context.warn(`The old password of ${key.name} no longer works`);
  context.printAnswer(`name ${key.name}\npassword ${password}`);
  const status = await client.status();
  for (const folder of await findPublic(client, key.read)) {
    context.warn(describePublic(folder, { ...status, kind: "key" }));
  }
  for (const folder of [...key.write, ...key.read]) await reportIfMistyped(client, { context, folder });
  const urls = (status.outerSites ?? status.sites ?? []).map(({ url }) => url);
  warnIfPlain(context, { what: "From a browser or over WebDAV, this password", urls });
  if (!context.json && Deno.stdout.isTerminal()) {
    context.remark("The password is not shown again: to get another one, add the key again");
    const address = isHidden(client.address) ? entranceOf(status) : client.address;
    const where = isLoopback(address) ? "this machine" : "another machine";
    context.remark(`For commands such as ring sync, run on ${where}: ring join ${address}/${password}`);
  }
  return { name: key.name, password };
}

/** Names a similar folder for one that does not exist. The key is made even so: a new folder may be meant. */
async function reportIfMistyped(
  client: RingClient,
  { context, folder }: { context: CommandContext; folder: string },
): Promise<void> {
  if (folder === "" || await findRecord(client, internalNames.markers + folder.slice(0, -1))) return;
  const { mounts = [] } = await client.status();
  if (mounts.some((mount) => folder.startsWith(mount))) return;
  if (await hasFiles(client, folder)) return;
  const folders = [...new Set((await sampleNames(client)).flatMap((name) => [...foldersAbove(name)]))].filter((other) =>
    !folder.startsWith(other)
  );
  const similar = nearest(folder, folders.map((other) => other.toLowerCase()));
  const meant = findMeantAmong(folder, folders) ?? folders.find((other) => other.toLowerCase() === similar);
  const text = `There is no folder ${quotePath(folder)} yet`;
  if (meant !== undefined) context.remark(`${text}. If you meant ${quoteText(meant)}, add the key again`);
  else if (Deno.stdout.isTerminal()) context.remark(text);
}

/** How many keys are read at the same time. */
const keysAtOnce = 32;

async function listKeys(client: RingClient, context: CommandContext): Promise<JsonFields> {
  const stored = await Array.fromAsync(client.list(internalNames.keys));
  const records = stored.filter(({ name }) => !name.startsWith(internalNames.mounts));
  const keys = await pMap(records, async (record) => ({
    name: record.name.slice(internalNames.keys.length),
    made: new Date(modifiedAt(record, Date.now())),
    rights: await describeRights(client, record),
  }), { concurrency: keysAtOnce });
  for (const { name, made, rights } of keys) context.print([dateText(made), name, ...rights].join("  "));
  if (records.length === 0) context.remark("There are no keys; `ring key add` creates one");
  if (keys.some(({ rights }) => rights.includes(lostPath))) {
    context.remark(
      "A share link stops working when its folder is renamed or deleted. " +
        "To give it another folder, open that folder in the web UI, and click Share",
    );
  }
  return { keys };
}

async function describeRights(client: RingClient, record: FileRecord): Promise<readonly string[]> {
  const { key, until, hasLostPlace } = await readKeyNow(client, record);
  const rights = key === undefined ? ["unknown to this version"] : [
    ...key.write.map((folder) => `write /${folder}`),
    ...key.read.map((folder) => `read /${folder}`),
    ...(key.files ?? []).map((name) => `read /${name}`),
    ...(key.add ?? []).map((folder) => `add /${folder}`),
    ...(key.bytes === undefined ? [] : [`up to ${sizeText(key.bytes)}`]),
    ...(until === Infinity ? [] : [`until ${dateText(new Date(until))}`]),
    ...(key.label === undefined ? [] : [`for ${quoteText(key.label)}`]),
  ];
  if (hasLostPlace) rights.push(lostPath);
  return rights;
}

async function removeKey(client: RingClient, context: CommandContext, given: GivenFlags): Promise<JsonFields> {
  const name = keyNameIn(given);
  if (await unlessMissing(client.delete(keyFileOf(name))) === undefined) {
    throw new RingError("notFound", `There is no key ${name}; \`ring key list\` shows them`);
  }
  context.print(`removed ${name}`);
  return { name };
}
