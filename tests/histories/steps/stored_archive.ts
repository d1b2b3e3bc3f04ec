/** A step in which a folder with secrets is uploaded to a new ring, and then shared, or moved or copied into its site. */
import { dirname } from "node:path";
import type { Actor } from "../actor.ts";
import { waitUntil } from "../clock.ts";
import { cookiesIn } from "../http_connection.ts";
import { visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";

const privateKey = `-----BEGIN PRIVATE KEY-----\n${"A".repeat(64)}\n-----END PRIVATE KEY-----\n`;
const keyBytes = 16_000;
const secrets = [".env", "keys/pass.kdbx", "id_rsa"];
const repository = ".git/HEAD";
const allPaths = ["letter.txt", "node_modules/a.js", ...secrets, repository];

/** The destinations, by who can read them. */
const folders = { nobody: "Archive/", guests: "Album/old/", visitors: "www/old/" };

interface StoredArchive {
  readonly command: "put" | "sync";
  readonly readers: keyof typeof folders;
  /** How a private folder gets into the site afterwards. */
  readonly next: "move" | "MOVE" | "COPY";
  /** Whether it lacks a private key, with which no move succeeds. */
  readonly lacksKey?: boolean;
}

/** The ring of the history stays as it is. */
export const storedArchive: StepKind<StoredArchive> = {
  weight: 1,
  choose: (dice) => ({
    command: dice.pick(["put", "sync"] as const),
    readers: dice.pick(["nobody", "nobody", "guests", "visitors"] as const),
    next: dice.pick(["move", "MOVE", "COPY"] as const),
    lacksKey: dice.chance(0.5),
  }),
  plan: (step, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say("# in a new ring with a share link to Album/:");
        await using ring = await Ring.start({ servers: 1, site: "www/" });
        const server = ring.at(0);
        const owner = actor.with({ server, person: server.owner });
        const wrongExclusions = await Array.fromAsync(play(owner, { ...step, ring, local: `archive${step.id}/` }));
        actor.server.crashes.push(...server.crashes);
        return { isOk: true, text: "", wrongExclusions };
      },
    },
};

async function* play(
  owner: Actor,
  { command, readers, next, lacksKey, ring, local }: StoredArchive & { readonly ring: Ring; readonly local: string },
): AsyncGenerator<string> {
  const [{ server }, folder] = [owner, folders[readers]];
  const paths = allPaths.filter((path) => !lacksKey || path !== "id_rsa");
  for (const path of paths) {
    Deno.mkdirSync(dirname(local + path), { recursive: true });
    Deno.writeTextFileSync(local + path, path === "id_rsa" ? privateKey : path);
  }
  await owner.http({ method: "PUT", path: "Album/a.jpg", body: "a" });
  await owner.ring("key", "add", "guest", "--link", "--read", "Album/");
  const { text } = await owner.http({ method: "GET", path: `_ring/audiences.json?folder=${folder}` });
  if (JSON.parse(text).audiences[0]?.audience !== readers) {
    yield `the web UI is not told that ${readers} read ${folder}`;
  }
  const { isOk } = await owner.ring(command, local, "--to", folder);
  const stored = await findStored(server, folder);
  if (readers !== "visitors") yield* findShared(owner, { ring, folder });
  if (readers !== "nobody") {
    const unwanted = readers === "guests" ? ["node_modules/a.js"] : [...secrets, repository];
    for (const path of unwanted) if (stored.includes(path)) yield `${folder} gets ${path}, although it has ${readers}`;
    const lacks = readers === "guests" ? secrets.filter((path) => paths.includes(path) && !stored.includes(path)) : [];
    for (const path of lacks) yield `${command} leaves out ${path}, which the link hides anyway`;
    if (isOk && command === "put" && readers === "guests") yield "put succeeds, although it has left out files";
    return;
  }
  if (!isOk) yield `${command} into a private folder fails`;
  for (const path of paths) {
    if (!stored.includes(path) && (command === "put" || path !== repository)) yield `${command} leaves out ${path}`;
  }
  if (next === "move") await owner.ring("move", folder, folders.visitors);
  else await owner.http({ method: next, path: folder, fields: { destination: `/${folders.visitors}` } });
  for (const path of await findStored(server, folders.visitors)) {
    if ([...secrets, repository].includes(path)) yield `${next} has published ${path}`;
  }
}

/** Shares a folder for a moment, and names the secrets that a guest gets. */
async function* findShared(owner: Actor, { ring, folder }: { ring: Ring; folder: string }): AsyncGenerator<string> {
  for (const kind of ["read", "write"]) {
    const { text } = await owner.http({
      method: "POST",
      path: `_ring/share?name=${kind}&folder=${folder}&kind=${kind}`,
    });
    const { link, name } = JSON.parse(text);
    const cookie = cookiesIn(await owner.server.get(visitors.stranger, link));
    for (const path of ["letter.txt", ...secrets, repository]) {
      const { status } = await owner.server.get(visitors.stranger, folder + path, { cookie });
      if ((status === 200) !== (path === "letter.txt")) yield `a link to ${kind} gets ${status} for ${folder}${path}`;
    }
    yield* findSharedKeys(owner, { ring, name: `${folder}${kind}_key`, cookie, isWriter: kind === "write" });
    await owner.http({ method: "POST", path: `_ring/unshare?name=${name}` });
  }
}

/** Stores a private key for a moment. Asks for it at a server that has no room, and then for its older version. */
async function* findSharedKeys(
  owner: Actor,
  { ring, name, cookie, isWriter }: { ring: Ring; name: string; cookie: string; isWriter: boolean },
): AsyncGenerator<string> {
  // The servers of one process share their results of the search, so each key has another content.
  await owner.http({ method: "PUT", path: name, body: (privateKey + crypto.randomUUID()).padEnd(keyBytes) });
  if (isWriter) {
    await owner.http({ method: "PUT", path: name, body: "replaced" });
    const { text } = await owner.server.get(visitors.stranger, `_ring/versions.json?name=${name}`, { cookie });
    if (JSON.parse(text).versions.length !== 1) yield `a link gets the older version of ${name}`;
  } else {
    const full = await ring.startNewcomer({ bytesMax: keyBytes - 1 });
    const ask = async () => (await full.get(visitors.stranger, name, { cookie })).status;
    await waitUntil(`${full.name} answers a guest`, async () => ![401, 503].includes(await ask()));
    if (await ask() !== 403) yield `a link gets ${name} at a full server`;
    await ring.remove(full);
  }
  await owner.http({ method: "DELETE", path: name });
}

/** The paths that the ring has in a folder. */
async function findStored(server: Server, folder: string): Promise<readonly string[]> {
  const records = await server.ask(server.owner, (client) => Array.fromAsync(client.list(folder)));
  return (records ?? []).map(({ name }) => name.slice(folder.length));
}
