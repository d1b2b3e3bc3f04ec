/** Asks what to do with the files that other apps have sent to the page: see `inbox.js`. */
import { inboxName, readInbox } from "./inbox.js";
import { ask } from "./question.js";
import { readStored, store } from "./stored.js";
import { formatCount } from "./units.js";

/** The stored folder that the user has chosen last. */
const folderKey = "ring-inbox-folder";

/** The most names in the question. */
const namesMax = 3;

/**
 * Asks for a folder, and empties the inbox.
 *
 * @param {import("./ring.js").OwnStatus} status
 * @returns {Promise<{ folder: string, files: File[] } | undefined>} `undefined` if the user has cancelled
 */
export async function takeInbox({ rights }) {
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
  if (hasChoice) store(folderKey, folder);
  return { folder, files };
}
