/**
 * The inbox: files that other apps of a phone have sent to the page with their share menu (Web Share Target). They wait
 * in the browser's cache storage until the user has chosen a folder.
 *
 * 1. The phone sends the files as a form to `/_ring/inbox`, as the manifest says.
 * 2. The service worker (`inbox_worker.ts`) gets this request in place of the server, stores the files, and opens the
 *    page.
 * 3. The page asks for a folder, and uploads the files like any others (`inbox_dialog.ts`).
 *
 * Every site can send such a form. So nothing is uploaded before the user agrees.
 */

/** The name of the cache. It exists only while files wait. */
export const inboxName = "ring-inbox";

/**
 * Lets the installed page receive files. Browsers allow this only over HTTPS. The worker gets no other requests than
 * those for the inbox.
 *
 * @param folder the URL of `/_ring/`
 */
export function openInbox(folder: string): void {
  const register = () =>
    navigator.serviceWorker?.register(`${folder}inbox_worker.js`, { scope: `${folder}inbox` }).catch((error) =>
      console.warn("Cannot join the share menu:", error.message)
    );
  if (matchMedia("(display-mode: standalone)").matches) register();
  addEventListener("appinstalled", register);
}

/** Whether files wait in the inbox. */
export function hasInbox(): Promise<boolean> {
  // Some browsers refuse all storage in private windows.
  return globalThis.caches?.has(inboxName).catch(() => false) ?? Promise.resolve(false);
}

/** Puts files into the inbox, after those that are there. */
export async function putIntoInbox(files: readonly File[]): Promise<void> {
  const cache = await caches.open(inboxName);
  for (const file of files) {
    const query = new URLSearchParams({ name: file.name, id: crypto.randomUUID() });
    await cache.put(`inbox?${query}`, new Response(file));
  }
}

/** The files in the inbox. */
export async function readInbox(): Promise<File[]> {
  const cache = await caches.open(inboxName);
  const files: File[] = [];
  for (const request of await cache.keys()) {
    const content = await (await cache.match(request))?.blob();
    const name = new URL(request.url).searchParams.get("name") ?? "";
    if (content !== undefined) files.push(new File([content], name, { type: content.type }));
  }
  return files;
}
