/** The spellings of names with accents: a program has to find the name that it has uploaded, or that it has seen. */
import type { Actor, Result } from "./actor.ts";
import { encodePath, mountedFolder, parentOf } from "./names.ts";

/** The name as the owner's list over S3 has it. A program deletes by this key: the other encoding deletes nothing. */
export async function keyListed({ server }: Actor, name: string): Promise<string> {
  if (otherSpellingOf(name) === name) return name;
  const [bucket = ""] = name.split("/");
  const { text } = await server.sendS3(server.owner, { method: "GET", name: bucket, query: { "list-type": "2" } });
  const names = Array.from(text.matchAll(/<Key>([^<]*)</g), ([, key]) => `${bucket}/${key}`);
  return findName(name, names) ?? name;
}

interface Upload {
  readonly name: string;
  readonly isS3: boolean;
  /** Whether the name has never had a file. One that has just been moved away passes its spelling on. */
  readonly isFirst: boolean;
  readonly upload: () => Promise<Result>;
}

/**
 * Makes an upload, and checks the lists afterwards. WebDAV keeps the spelling of an existing file, and takes that of a
 * new one. S3 takes that of each of its uploads, and keeps the file if `aws s3 sync --delete` deletes the other key.
 * Other uploads keep the key.
 */
export async function checkSpellings(
  actor: Actor,
  { name, isS3, isFirst, upload }: Upload,
): Promise<Result> {
  const other = otherSpellingOf(name);
  if (other === name || name.startsWith(mountedFolder)) return await upload();
  const before = await nameListed(actor, name);
  const key = before === undefined || isS3 ? undefined : await keyListed(actor, name);
  const result = await upload();
  if (!result.isOk) return result;
  const wrongSpellings: string[] = [];
  const compare = (door: string, { listed, due }: { listed: string | undefined; due: string | undefined }) => {
    if (listed && due && listed !== due) {
      wrongSpellings.push(`${door} lists ${encodeURI(listed)} for ${encodeURI(due)}`);
    }
  };
  compare("WebDAV", { listed: await nameListed(actor, name), due: before ?? (isFirst ? name : undefined) });
  if (isS3) {
    compare("S3", { listed: await keyListed(actor, name), due: name });
    await actor.s3("delete-object", { method: "DELETE", name: other });
  } else if (key !== undefined) compare("S3", { listed: await keyListed(actor, name), due: key });
  return { ...result, wrongSpellings };
}

/** The name in the owner's list over WebDAV; `undefined` if there is no such file. */
async function nameListed({ server }: Actor, name: string): Promise<string | undefined> {
  const request = { method: "PROPFIND", path: encodePath(parentOf(name)), fields: { depth: "1" } };
  const { text } = await server.send(server.owner, request);
  return findName(name, Array.from(text.matchAll(/href>\/([^<]*)</g), ([, path = ""]) => decodeURIComponent(path)));
}

function findName(name: string, names: readonly string[]): string | undefined {
  return names.find((one) => one.normalize() === name.normalize());
}

function otherSpellingOf(name: string): string {
  return name.normalize(name === name.normalize() ? "NFD" : "NFC");
}
