/** Asks what to do with the files that other apps have sent to the page: see `inbox.ts`. */
import { home, ringUrl } from "../addresses.ts";
import { send } from "../command.ts";
import { inboxName, readInbox } from "./inbox.ts";
import { ask } from "../controls/question.ts";
import { readJson } from "../read_json.ts";
import type { Ring } from "../servers/ring.ts";
import { readStored, store } from "../../browser/stored.ts";
import { formatCount } from "../../reports/units.ts";

/** The stored folder that the user has chosen last. */
const folderKey = "ring-inbox-folder";

/** The most names in the question. */
const namesMax = 3;

/**
 * Asks for a folder, and empties the inbox.
 *
 * @returns `undefined` if the user has cancelled
 */
export async function takeInbox(
  { status: { rights } = {}, hasSecret }: Ring,
): Promise<{ folder: string; files: File[] } | undefined> {
  const files = await readInbox();
  const names = files.slice(0, namesMax).map(({ name }) => name).join(", ");
  const what = `${names}${files.length > namesMax ? " …" : "."}`;
  const arePhotos = files.every(({ type }) => type.startsWith("image/"));
  // People who were asked for files have only one folder.
  const hasChoice = rights === undefined || rights.add.length === 0;
  const answer = files.length === 0 ? undefined : await ask({
    title: `Add ${formatCount(files.length, arePhotos ? "photo" : "file")}?`,
    text: hasChoice ? `${what} To this folder, which is made if there is none:` : what,
    confirm: "Add",
    ...(hasChoice && { input: readStored(folderKey) ?? rights?.write[0] ?? "photos/" }),
  });
  // The files stay readable as long as the page has them.
  await caches.delete(inboxName);
  if (answer === undefined) return undefined;
  const name = answer.replace(/^\/+|\/+$/g, "");
  const folder = name === "" ? "" : `${name}/`;
  if (hasChoice && hasSecret && !await closeIfNew(folder) && !await confirmPublic(folder)) {
    return undefined;
  }
  if (hasChoice) store(folderKey, folder);
  return { folder, files };
}

/**
 * Makes a folder private if it has no files yet: photos from a phone are no part of a site. Returns whether the folder
 * is private now. With a key, the server refuses the change.
 */
async function closeIfNew(folder: string): Promise<boolean> {
  const found = await readJson(`folder.json?${new URLSearchParams({ name: folder, quick: "" })}`);
  if (found?.isPrivate) return true;
  if (folder === "" || found?.entries.length !== 0) return false;
  const query = new URLSearchParams({ folder, acl: "private" });
  return !("error" in await send(ringUrl(home, `access?${query}`), { method: "POST" }));
}

async function confirmPublic(folder: string): Promise<boolean> {
  return undefined !==
    await ask({
      title: `${folder || "The top folder"} is public`,
      text: "Everybody who knows the address of a file there can read it.",
      confirm: "Add anyway",
    });
}
