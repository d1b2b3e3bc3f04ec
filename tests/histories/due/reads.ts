/** Reads and lists all files at one server in every way, and compares the answers with the model. */
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import type { Actor } from "../actor.ts";
import { hurry } from "../clock.ts";
import type { HttpAnswer } from "../http_connection.ts";
import { encodePath, foldersOf, isWithin, leafOf, parentOf } from "../names.ts";
import { type Person, visitors } from "../people.ts";
import { resticFields, type Server } from "../servers.ts";
import { type DueFinding, type DueModel, type DueRule, labelsIn, type Outcome } from "./model.ts";

/** The private folders at the top of the ring. */
export const topFolders = ["docs/", "photos/"] as const;

/** The exit code of a command for a file that does not exist. */
const missingExitCode = 3;

/** The ways to read one file. A HEAD sends no content. */
const fileWays: Readonly<Record<string, (server: Server, name: string, guest: Person) => Promise<HttpAnswer>>> = {
  "GET": (server, name) => server.get(server.owner, encodePath(name)),
  "GET of S3": (server, name) => server.sendS3(server.owner, { method: "GET", name }),
  "GET of restic": (server, name) => server.get(server.owner, encodePath(name), resticFields),
  "GET of a guest": (server, name, guest) => server.get(guest, encodePath(name)),
  "HEAD": (server, name) => server.send(server.owner, { method: "HEAD", path: encodePath(name) }),
  "HEAD of S3": (server, name) => server.sendS3(server.owner, { method: "HEAD", name }),
  "HEAD of rclone": async (server, name) => {
    const answer = await server.sendS3(server.owner, { method: "HEAD", name });
    if (answer.status !== 503) return answer;
    // After any error, rclone takes the name for a folder. An empty list tells it that the file does not exist.
    const list = await listObjects(server, { folder: `${name}/`, delimiter: "/" });
    return list.status === 200 ? { ...answer, status: 404 } : answer;
  },
  "HEAD of restic": (server, name) =>
    server.send(server.owner, { method: "HEAD", path: encodePath(name), fields: resticFields }),
  "PROPFIND": (server, name) =>
    server.send(server.owner, { method: "PROPFIND", path: encodePath(name), fields: { depth: "0" } }),
};

/** A way to list a folder. */
interface ListWay {
  /** Whether the list has the files in subfolders, too. */
  readonly isDeep?: true;
  /** Whether people read the list. Then it has the due files, too. */
  readonly isForPeople?: true;
  readonly list: (server: Server, folder: string) => Promise<HttpAnswer>;
  /** The name that a file has in the list. */
  readonly nameOf: (name: string) => string;
}

const listWays: Readonly<Record<string, ListWay>> = {
  "WebDAV": {
    nameOf: (name) => name,
    list: (server, path) => server.send(server.owner, { method: "PROPFIND", path, fields: { depth: "1" } }),
  },
  "S3": { isDeep: true, nameOf: keyOf, list: (server, folder) => listObjects(server, { folder }) },
  "S3 with a delimiter": { nameOf: keyOf, list: (server, folder) => listObjects(server, { folder, delimiter: "/" }) },
  "restic": { isDeep: true, nameOf: leafOf, list: (server, folder) => server.get(server.owner, folder, resticFields) },
  "the web UI": {
    isForPeople: true,
    nameOf: leafOf,
    list: (server, folder) => server.get(server.owner, `_ring/folder.json?name=${folder}`),
  },
};

/** Asks the server of the actor for everything. With `isStalled`, a read of a due file would wait for a live server. */
export async function readAll(
  actor: Actor,
  { model, isStalled, guestOf }: { model: DueModel; isStalled: boolean; guestOf: (name: string) => Person },
): Promise<DueFinding[]> {
  const { server } = actor;
  const isRead = (place: string) =>
    !model.isGivenUp(place) &&
    (!isStalled || model.isAlone || model.filesAt(place).every(([, { copy }]) => copy !== "due"));
  const names = [...model.files.keys(), ...model.gone.keys(), "docs/none.txt"].filter(isRead);
  const folders = foldersOf(model.files.keys());
  const checks = [
    ...names.flatMap((name) =>
      Object.keys(fileWays).map((way) => readFile(server, { model, name, way, guest: guestOf(name) }))
    ),
    ...folders.flatMap((folder) =>
      Object.entries(listWays).map(([reader, way]) => listFolder(server, { model, folder, reader, way }))
    ),
    ...folders.filter(isRead).map((folder) => readArchive(server, { model, folder })),
    readPublicPlaces(server),
  ];
  const found = (await hurry("all reads end", Promise.all(checks))).flat();
  for (const folder of topFolders.filter(isRead)) found.push(...await download(actor, { model, folder }));
  const due = names.find((name) => model.files.get(name)?.copy === "due");
  if (due !== undefined) found.push(...await getDue(actor, { model, name: due }));
  return found.map(([rule, text]) => [rule, `at ${server.name}, ${text}`]);
}

async function readFile(
  server: Server,
  { model, name, way, guest }: { model: DueModel; name: string; way: string; guest: Person },
): Promise<DueFinding[]> {
  const { status = 0, text = "" } = await fileWays[way]?.(server, name, guest) ?? {};
  const [file, what] = [model.files.get(name), `${way} of ${name} gets ${status}`];
  if (file === undefined) {
    return status === 404 ? [] : [[status < 300 ? "current" : "unaffected", `${what}, and there is no such file`]];
  }
  // A server may send the newest content of a due file, if that is left on its disk.
  if (status < 300 && way.startsWith("GET")) {
    return text === file.text ? [] : [["current", `${what} with ${labelsIn(text)} instead of ${labelsIn(file.text)}`]];
  }
  if (status === 404) return [["current", what]];
  return judge(status, { outcome: model.outcomeFor([[name, file]]), rule: "dueCopies", what });
}

async function listFolder(
  server: Server,
  { model, folder, reader, way }: { model: DueModel; folder: string; reader: string; way: ListWay },
): Promise<DueFinding[]> {
  const { list, isDeep, isForPeople } = way;
  const { status, text } = await list(server, folder);
  const isListed = (name: string) => isDeep ? isWithin(name, folder) : parentOf(name) === folder;
  const files = model.filesAt(folder).filter(([name]) => isListed(name) && !model.isGivenUp(name));
  const what = `the list of ${folder} for ${reader} gets ${status}`;
  if (status === 404 && model.isGivenUp(folder)) return [];
  const found = judge(status, { outcome: isForPeople ? "works" : model.outcomeFor(files), rule: "dueCopies", what });
  if (status >= 300) return found;
  const listed = Array.from(text.matchAll(/(?:"name": ?"|href>\/|<Key>)([^<"]*\.txt)[<"]/g), ([, name]) => name ?? "");
  const [got, right] = [listed.map(decodeURIComponent), files.map(([name]) => way.nameOf(name))];
  const isRight = model.isGivenUp(folder)
    ? right.every((name) => got.includes(name))
    : got.sort().join() === right.sort().join();
  return isRight ? found : [...found, ["wholeFolders", `${what} with ${got} instead of ${right}`]];
}

async function readArchive(
  server: Server,
  { model, folder }: { readonly model: DueModel; readonly folder: string },
): Promise<DueFinding[]> {
  const { status, text } = await server.get(server.owner, `_ring/zip?name=${folder}`);
  const [files, what] = [model.filesAt(folder), `the ZIP of ${folder} gets ${status}`];
  const [sent, right] = [labelsIn(text).sort().join(), files.flatMap(([, { text }]) => labelsIn(text)).sort().join()];
  if (status === 200 && sent !== right) return [["wholeFolders", `${what} with ${sent} instead of ${right}`]];
  return judge(status, { outcome: model.outcomeFor(files), rule: "wholeFolders", what });
}

/** Visits the site, and lists the top of the ring, which has only folders. */
async function readPublicPlaces(server: Server): Promise<DueFinding[]> {
  const answers = {
    "a visitor": await server.get(visitors.stranger, "www/index.html"),
    "the list of the top folder": await server.send(server.owner, {
      method: "PROPFIND",
      path: "",
      fields: { depth: "1" },
    }),
  };
  return Object.entries(answers).flatMap(([what, { status }]) =>
    status < 300 ? [] : [["unaffected", `${what} gets ${status}`] as const]
  );
}

/** Downloads a folder with `ring get`. It has to save the stored files, and to fail if another one is missing. */
async function download(
  actor: Actor,
  { model, folder }: { readonly model: DueModel; readonly folder: string },
): Promise<DueFinding[]> {
  const local = Deno.makeTempDirSync({ dir: Deno.cwd() });
  const { isOk, text } = await hurry("ring get ends", actor.ring("get", folder, "-o", `${local}/`));
  const found = model.filesAt(folder).flatMap(([name, file]): DueFinding[] => {
    const saved = ifFound(() => Deno.readTextFileSync(`${local}/${name.slice(folder.length)}`));
    if (saved === file.text) return [];
    if (saved !== undefined) return [["current", `ring get saves ${labelsIn(saved)} as ${name}`]];
    if (isOk) return [["wholeFolders", `ring get ${folder} succeeds without ${name}`]];
    return model.outcomeFor([[name, file]]) === "works" ? [["unaffected", `ring get leaves out ${name}: ${text}`]] : [];
  });
  Deno.removeSync(local, { recursive: true });
  return found;
}

/** `ring get` must not deny a due file, and a write must not take its name for a free one. */
async function getDue(
  actor: Actor,
  { model, name }: { readonly model: DueModel; readonly name: string },
): Promise<DueFinding[]> {
  const { server } = actor;
  const exitCode = await hurry("ring get ends", actor.start(["get", name, "-o", "-"]).exitCode);
  if (exitCode === missingExitCode) return [["current", `ring get says that ${name} does not exist`]];
  if (!model.isAlone) return [];
  const request = { method: "PUT", path: encodePath(name), body: "new", fields: { "if-none-match": "*" } };
  const { status } = await hurry("a write ends", server.send(server.owner, request));
  return status < 300 ? [["current", `a write that expects no file replaces ${name}`]] : [];
}

/** Compares a status with the outcome. `rule` forbids a success. */
function judge(
  status: number,
  { outcome, rule, what }: { readonly outcome: Outcome; readonly rule: DueRule; readonly what: string },
): DueFinding[] {
  if (status < 300) return outcome === "fails" ? [[rule, `${what}, although a file is due`]] : [];
  if (outcome === "works") return [["unaffected", what]];
  return status === 503 ? [] : [[rule, `${what} instead of 503`]];
}

function keyOf(name: string): string {
  return name.slice(bucketOf(name).length);
}

function bucketOf(folder: string): string {
  return folder.slice(0, folder.indexOf("/") + 1);
}

function listObjects(
  server: Server,
  { folder, ...query }: { readonly folder: string; readonly delimiter?: string },
): Promise<HttpAnswer> {
  const bucket = bucketOf(folder);
  const request = {
    name: bucket.slice(0, -1),
    query: { "list-type": "2", prefix: folder.slice(bucket.length), ...query },
  };
  return server.sendS3(server.owner, { method: "GET", ...request });
}
