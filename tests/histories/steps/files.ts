/** Steps that upload, delete, move and copy files, through every door that can do it. */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { hmac, signatureDate, signingKeyOf } from "../../../lib/runtime/aws_signature.ts";
import type { Actor, Result } from "../actor.ts";
import { type Fields, fieldsIn } from "../http_connection.ts";
import type { Files, Write } from "../model.ts";
import {
  buckets,
  type Content,
  encodePath,
  foldersOf,
  isFolder,
  isWithin,
  leafOf,
  mountedFolder,
  parentOf,
  site,
  textOf,
} from "../names.ts";
import { isWriterOf } from "../people.ts";
import { exists, findObstacle } from "../obstacles.ts";
import { checkSpellings, keyListed } from "../spellings.ts";
import type { ByGuest, Dice, Scene, StepKind } from "./step.ts";

/** The file of an upload. */
interface Upload {
  readonly name: string;
  readonly content: Content;
  /** The ACL for S3. */
  readonly acl?: "public-read" | undefined;
  /** The name that the log shows for the command. It must have no other effect. */
  readonly what?: string | undefined;
}

/** The ways to upload one file. */
const uploads = {
  cli(actor: Actor, { name, content }: Upload) {
    actor.save("file", content);
    return actor.ring("put", "file", "--as", name);
  },
  cliTo(actor: Actor, { name, content }: Upload) {
    actor.save(`upload/${leafOf(name)}`, content);
    return actor.ring("put", `upload/${leafOf(name)}`, "--to", parentOf(name) || "/");
  },
  http: (actor: Actor, { name, content, what }: Upload) =>
    actor.http({
      method: "PUT",
      path: encodePath(name),
      body: textOf(content),
      fields: what === undefined ? {} : commandNamed(what),
    }),
  /** As Terraform stores its state. */
  post: (actor: Actor, { name, content }: Upload) =>
    actor.http({
      method: "POST",
      path: encodePath(name),
      body: textOf(content),
      fields: { "content-type": "application/json" },
    }),
  site: (actor: Actor, { name, content }: Upload) =>
    actor.http({
      method: "PUT",
      path: encodePath(name.slice(site.folder.length)),
      body: textOf(content),
      fields: { host: site.name },
    }),
  async page(actor: Actor, { name, content }: Upload): Promise<Result> {
    const text = textOf(content);
    const body = `${JSON.stringify([{ name, size: text.length }])}\n${text}`;
    const answer = await actor.http({ method: "POST", path: "_ring/put", body });
    return { ...answer, isOk: answer.isOk && /"status": ?20/.test(answer.text) };
  },
  s3: (actor: Actor, { name, content, acl }: Upload) =>
    actor.s3("put-object", { method: "PUT", name, body: textOf(content), fields: aclField(acl) }),
  parts: (actor: Actor, { name, content }: Upload) => uploadInParts(actor, { name, part: { body: textOf(content) } }),
  form: postForm,
};

interface Put extends Upload, ByGuest {
  readonly via: keyof typeof uploads;
}

/** Uploads one file. */
export const put: StepKind<Put> = {
  weight: 28,
  choose(dice) {
    const redirects = `${dice.model.privacy.site ?? ""}_redirects`;
    const name = dice.chance(0.03) ? redirects : dice.anyName();
    const content = name === redirects ? "rewrite" : dice.content();
    const via = dice.chance(0.25) ? "http" : dice.oneOf("http", "page", "cli", "s3", "s3", ...rareUploads(dice));
    return {
      name,
      content,
      via,
      ...dice.guest(),
      ...(via === "s3" && dice.chance(0.25) && { acl: "public-read" }),
      ...(via === "http" && dice.chance(0.3) && { what: dice.pick(misleadingNames) }),
    };
  },
  plan(step, scene) {
    const { via, content, acl } = step;
    const { actor, setup, files } = scene;
    const name = step.name.normalize();
    const isS3 = via === "s3" || via === "parts" || via === "form";
    if (isS3 ? !canUseS3(scene, name) : via.startsWith("cli") && !actor.person.login) {
      return undefined;
    }
    if (via === "site" && !(setup.hasDomain && isWithin(name, site.folder))) return undefined;
    if (via === "page" && content.startsWith("large")) return undefined;
    const isInTheWay = name.endsWith("sub") || foldersOf(files.keys()).includes(`${name}/`) ||
      foldersOf([name]).some((folder) => files.has(folder.slice(0, -1)));
    const isFirst = scene.model.versionsOf(name).length === 0;
    return {
      writes: [{ name, content, isOverS3: isS3 }],
      // An object in a mounted bucket has no ACL of its own.
      ...(acl !== undefined && !name.startsWith(mountedFolder) && { opens: name }),
      mustSucceed: isWriterOf(actor.person, name) && actor.person.grant?.bytes === undefined &&
        !isInTheWay && !setup.hasLittleRoom && (via !== "site" || scene.model.privacy.site === undefined) &&
        acl === undefined && !name.startsWith(mountedFolder),
      run: () => checkSpellings(actor, { name: step.name, isS3, isFirst, upload: () => uploads[via](actor, step) }),
    };
  },
};

/** Names of commands that begin as those of the ring itself. */
const misleadingNames = ["restore from tape", "undo my typo", "sync now", "public holiday"];

function rareUploads(dice: Dice): (keyof typeof uploads)[] {
  return dice.chance(0.5) ? ["parts", "form", "post", "site", "cliTo"] : [];
}

interface Delete extends ByGuest {
  readonly place: string;
  readonly via: "cli" | "dav" | "s3";
  readonly what?: string | undefined;
}

/** Deletes a file or a folder. */
export const remove: StepKind<Delete> = {
  weight: 18,
  choose(dice) {
    const via = dice.oneOf("cli", "dav", "dav", "s3");
    const what = via === "dav" && dice.chance(0.3) && { what: dice.pick(misleadingNames) };
    return { place: dice.applyChange(), via, ...what, ...dice.guest() };
  },
  plan({ place, via, what }, scene) {
    const { actor, files } = scene;
    // For a key, the name of its folder means that folder: a file of that name is beyond it.
    const isOwnFolder = via === "dav" && actor.person.grant?.place === `${place}/`;
    const writes = deletionsAt(files, isOwnFolder ? `${place}/` : place);
    if (writes.length === 0 || (via !== "dav" && !actor.person.login)) return undefined;
    if (via === "s3" && !canUseS3(scene, place)) return undefined;
    const run = async () => {
      if (via === "cli") return actor.ring("delete", place, "--yes");
      if (via === "dav") {
        const fields = what === undefined ? {} : commandNamed(what);
        return actor.http({ method: "DELETE", path: encodePath(place), fields });
      }
      if (!isFolder(place)) return actor.s3("delete-object", { method: "DELETE", name: await keyListed(actor, place) });
      const keys: string[] = [];
      for (const { name } of writes) keys.push(await keyListed(actor, name));
      return deleteObjects(actor, keys);
    };
    // S3 knows no folders.
    const removes = via === "s3" ? undefined : isOwnFolder ? `${place}/` : place;
    return { writes, removes, run, mustSucceed: actor.person === actor.server.owner };
  },
};

/** Deletes objects of one bucket in one request. The answer names each that is gone. */
export async function deleteObjects(actor: Actor, names: readonly string[]): Promise<Result> {
  const [bucket = ""] = names[0]?.split("/") ?? [];
  const objects = names.map((name) => `<Object><Key>${name.slice(bucket.length + 1)}</Key></Object>`);
  const body = `<Delete>${objects.join("")}</Delete>`;
  const { isOk, text } = await actor.s3("delete-objects", {
    method: "POST",
    name: bucket,
    query: { delete: "" },
    body,
    fields: { "content-md5": hash("md5", body, "base64") },
  });
  return { isOk, text: text.replaceAll("<Deleted><Key>", `${bucket}/`) };
}

/** A file or a folder, and its new name. */
export interface Route {
  readonly place: string;
  readonly to: string;
}

/** Chooses a file or a folder, and a new name for it. */
export function chooseRoute(dice: Dice, place = dice.applyChange()): Route {
  if (isFolder(place)) return { place, to: dice.chance(0.15) ? "ddd/" : dice.anyFolder() };
  const leaf = dice.chance(0.75) ? leafOf(place) : "x.txt";
  return { place, to: (dice.chance(0.1) ? "" : dice.anyFolder()) + leaf };
}

/** The writes that copy a file or a folder; none if one of the two places is in the other. */
export function copiesOf(files: Files, { place, to }: Route): Write[] {
  if (isWithin(place, to) || isWithin(to, place)) return [];
  return [...files.values()].filter(({ name }) => isWithin(name, place)).map((source) => ({
    name: to + source.name.slice(place.length),
    content: source.content,
    source,
  }));
}

/** The writes that delete a file or a folder. */
export function deletionsAt(files: Files, place: string): Write[] {
  return [...files.keys()].filter((name) => isWithin(name, place)).map((name) => ({ name }));
}

/** Moves a file or a folder. The page does it over WebDAV, and replaces nothing. */
export const move: StepKind<Route & ByGuest & { readonly via: "dav" | "page" | "cli" }> = {
  weight: 24,
  choose(dice) {
    const route = chooseRoute(dice);
    const via = dice.oneOf("dav", "page", "cli");
    return { ...route, via, ...dice.guest() };
  },
  plan({ place, to, via }, scene) {
    const { actor, files } = scene;
    // If an object of S3 has the name of a folder, the command means the folder. The model knows no folder `x.txt/`.
    const meansFolder = via === "cli" && files.has(place) && deletionsAt(files, `${place}/`).length > 0;
    if (meansFolder && leafOf(to) !== leafOf(place)) return undefined;
    const route = meansFolder ? { place: `${place}/`, to: `${to}/` } : { place, to };
    const copies = copiesOf(files, route);
    if (copies.length === 0 || (via === "cli" && !actor.person.login)) return undefined;
    const writes = [...via === "dav" ? overwritten(files, to) : [], ...deletionsAt(files, route.place), ...copies];
    return {
      writes,
      route,
      removes: route.place,
      mustSucceed: !findObstacle(writes, { scene, places: [place, to] }) && (via === "dav" || !exists(scene, to)),
      run: () =>
        via === "cli"
          ? actor.ring("move", place, to)
          : sendToDav(scene, { method: "MOVE", place, to, overwrites: via === "dav" }),
    };
  },
};

/** Copies a file or a folder. */
export const copy: StepKind<Route & ByGuest & { readonly via: "dav" | "page" | "s3" | "parts" }> = {
  weight: 16,
  choose(dice) {
    const route = chooseRoute(dice);
    const via = dice.oneOf("dav", "page", ...isFolder(route.place) ? [] : ["s3", "parts"] as const);
    return { ...route, via, ...dice.guest() };
  },
  plan({ place, to, via }, scene) {
    const { actor, files } = scene;
    const route = { place, to };
    const copies = copiesOf(files, route).map((copy) => ({ ...copy, isOverS3: via === "s3" || via === "parts" }));
    if (copies.length === 0) return undefined;
    const writes = [...via === "dav" ? overwritten(files, to) : [], ...copies];
    // The part of an upload counts as a file until the upload is complete.
    const parts = via === "parts" ? copies.map((copy) => ({ ...copy, name: `${to}.part` })) : [];
    const mustSucceed = !findObstacle([...writes, ...parts], { scene, places: [place, to] }) &&
      (via !== "page" || !exists(scene, to));
    if (via === "dav" || via === "page") {
      return {
        writes,
        route,
        mustSucceed,
        run: () => sendToDav(scene, { method: "COPY", place, to, overwrites: via === "dav" }),
      };
    }
    if (!canUseS3(scene, place) || !canUseS3(scene, to)) return undefined;
    const fields = { "x-amz-copy-source": encodePath(place) };
    return {
      writes,
      mustSucceed,
      run: () =>
        via === "s3"
          ? actor.s3("copy-object", { method: "PUT", name: to, fields })
          : uploadInParts(actor, { name: to, part: { fields } }),
    };
  },
};

/** WebDAV deletes the destination first, with or without a slash at its end (RFC 4918, section 9.8.4). */
function overwritten(files: Files, to: string): Write[] {
  const other = isFolder(to) ? to.slice(0, -1) : `${to}/`;
  const optional = deletionsAt(files, to).length > 0 ? "fileAndFolder" : undefined;
  return [...deletionsAt(files, to), ...deletionsAt(files, other).map((write): Write => ({ ...write, optional }))];
}

/** Sends a MOVE or a COPY, after it has made the folders that the destination needs. */
async function sendToDav(
  { actor, files }: Scene,
  { method, place, to, overwrites }: Route & { method: string; overwrites: boolean },
): Promise<Result> {
  const existing = foldersOf(files.keys());
  for (const path of foldersOf([parentOf(to)])) {
    if (!existing.includes(path)) await actor.http({ method: "MKCOL", path });
  }
  if (!overwrites && !isFolder(place)) {
    // The page sends a list of files, and falls back to WebDAV if that is refused.
    const body = JSON.stringify([{ from: place, to }]);
    const answer = await actor.http({ method: "POST", path: `_ring/move${method === "COPY" ? "?copy" : ""}`, body });
    if (answer.isOk) return answer;
  }
  const fields = { destination: `/${encodePath(to)}`, ...(!overwrites && { overwrite: "F" }) };
  return await actor.http({ method, path: encodePath(place), fields });
}

/** Makes a folder over WebDAV, or a bucket over S3, which is private. */
export const mkdir: StepKind<{ readonly place: string; readonly via: "dav" | "s3" }> = {
  weight: 3,
  choose: (dice) => ({ place: dice.pick(buckets), via: dice.oneOf("dav", "s3", "s3") }),
  plan({ place, via }, { actor }) {
    if (via === "dav") return { run: () => actor.http({ method: "MKCOL", path: place }) };
    const name = place.slice(0, -1);
    return {
      closes: place,
      keepsOpened: true,
      async run() {
        // S3 answers 200 for a bucket that exists, and leaves it as it is.
        const { isOk: exists } = await actor.s3("head-bucket", { method: "HEAD", name });
        const made = await actor.s3("create-bucket", { method: "PUT", name });
        return { ...made, isOk: made.isOk && !exists };
      },
    };
  },
};

/** Deletes a bucket, which S3 does only if it is empty. */
export const rmdir: StepKind<{ readonly place: string }> = {
  weight: 2,
  choose: (dice) => ({ place: dice.pick(buckets) }),
  plan: ({ place }, { actor }) => ({
    run: () => actor.s3("delete-bucket", { method: "DELETE", name: place.slice(0, -1) }),
  }),
};

/** Locks a file over WebDAV, sets a property, and replaces the file with the token of the lock, as Office does. */
export const edit: StepKind<ByGuest & { readonly name: string; readonly content: Content }> = {
  weight: 3,
  choose: (dice) => ({ ...dice.upload(dice.file()), ...dice.guest() }),
  plan({ name, content }, { actor, files }) {
    if (!files.has(name)) return undefined;
    const path = encodePath(name);
    const run = async () => {
      const locked = await actor.http({ method: "LOCK", path, body: lockXml });
      if (!locked.isOk) return locked;
      const [token = ""] = fieldsIn(locked, "lock-token");
      const fields = { if: `(${token})` };
      await actor.http({ method: "PROPPATCH", path, fields, body: propertyXml });
      const stored = await actor.http({ method: "PUT", path, fields, body: textOf(content) });
      await actor.http({ method: "UNLOCK", path, fields: { "lock-token": token } });
      return stored;
    };
    return { writes: [{ name, content }], run };
  },
};

const lockXml = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope>' +
  "<locktype><write/></locktype></lockinfo>";

const propertyXml = '<propertyupdate xmlns="DAV:"><set><prop>' +
  '<colour xmlns="urn:test">red</colour></prop></set></propertyupdate>';

/** Whether the person has a key for S3, and a file is in a bucket that exists. */
export function canUseS3({ actor, files, setup }: Scene, name: string): boolean {
  const bucket = name.slice(0, name.indexOf("/") + 1);
  const exists = bucket === mountedFolder
    ? setup.hasMount === true
    : files.keys().some((file) => file.startsWith(bucket));
  return actor.person.login !== undefined && bucket !== "" && exists;
}

/** The field with which the page gives its name to a command. */
function commandNamed(what: string): Fields {
  return { "ring-command": `${commandId(Date.now())} ${encodeURIComponent(what)}` };
}

function aclField(acl: string | undefined): Fields {
  return acl === undefined ? {} : { "x-amz-acl": acl };
}

/** Uploads an object in one part, which has a body or is a copy. Aborts the upload if it fails. */
async function uploadInParts(
  actor: Actor,
  { name, part }: { name: string; part: { body: string } | { fields: Fields } },
): Promise<Result> {
  const begun = await actor.s3("create-multipart-upload", { method: "POST", name, query: { uploads: "" } });
  if (!begun.isOk) return begun;
  const query = { uploadId: /<UploadId>(.*?)</.exec(begun.text)?.[1] ?? "" };
  const operation = "body" in part ? "upload-part" : "upload-part-copy";
  let last = await actor.s3(operation, { method: "PUT", name, query: { partNumber: "1", ...query }, ...part });
  if (last.isOk) {
    const parts = await actor.s3("list-parts", { method: "GET", name, query });
    const etag = /<ETag>.*?<\/ETag>/.exec(parts.text)?.[0];
    const body = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>${etag}</Part></CompleteMultipartUpload>`;
    last = await actor.s3("complete-multipart-upload", { method: "POST", name, query, body });
  }
  if (!last.isOk) await actor.s3("abort-multipart-upload", { method: "DELETE", name, query });
  return last;
}

/** Uploads an object as a browser does, with a form whose policy the person has signed. */
function postForm(actor: Actor, { name, content }: Upload): Promise<Result> {
  const { user = "", password = "" } = actor.person.login ?? {};
  const [bucket = ""] = name.split("/");
  const date = signatureDate(Date.now());
  const scope = [date.slice(0, 8), "us-east-1", "s3", "aws4_request"];
  const signed = {
    key: name.slice(bucket.length + 1),
    "x-amz-algorithm": "AWS4-HMAC-SHA256",
    "x-amz-credential": [user, ...scope].join("/"),
    "x-amz-date": date,
  };
  const conditions = Object.entries({ bucket, ...signed }).map(([key, text]) => ({ [key]: text }));
  const expiration = new Date(Date.now() + 60_000);
  const policy = Buffer.from(JSON.stringify({ expiration, conditions })).toString("base64");
  const signature = hmac(signingKeyOf(password, scope), policy).toString("hex");
  const parts = { ...signed, policy, "x-amz-signature": signature, file: textOf(content) };
  const body = Object.entries(parts).map(([field, text]) =>
    `--part\r\nContent-Disposition: form-data; name="${field}"\r\n\r\n${text}\r\n`
  );
  return actor.with({ person: { ...actor.person, fields: {} } }).http({
    method: "POST",
    path: bucket,
    origin: "site",
    body: `${body.join("")}--part--\r\n`,
    fields: { "content-type": "multipart/form-data; boundary=part" },
  });
}
