/**
 * The entry point of the page: connects the events of the servers and the actions of the user with the parts of the
 * page.
 */
import type { Version } from "../protocol/http_replies.ts";
import { firstList } from "./files/first_list.ts"; // first, as it sends a request
import { folderAbove } from "../protocol/records/name.ts";
import { countText } from "../runtime/counts.ts";
import { home, lacksFiles, publicUrl, ringUrl } from "./addresses.ts";
import { Actions, type OnProgress } from "./controls/actions.ts";
import { Circle } from "./servers/circle.ts";
import { type Done, noteClock, takeLinkNews } from "./command.ts";
import { startDropZone } from "./uploads/drop_zone.ts";
import type { NamedFile } from "./uploads/dropped.ts";
import { followChanges, reportChange } from "./changes.ts";
import { find, setAttributes, setText } from "./shared/element.ts";
import { factsOf } from "./servers/facts.ts";
import { FileList } from "./files/file_list.ts";
import type { FilePanel } from "./files/file_panel.ts";
import { Hops } from "./servers/hops.ts";
import { hasInbox, openInbox } from "./uploads/inbox.ts";
import { loadOnDemand, loadOwnerParts } from "./load_on_demand.ts";
import type { HistoryParts, ServerParts } from "./owner.ts";
import { mayWrite } from "./login/log_in.ts";
import { link } from "./login/link.ts";
import { LoginMenu } from "./login/login_menu.ts";
import { isIp, type Member, stateOf } from "../status/members.ts";
import { askNewFolder, askNewName, askTarget } from "./files/name_questions.ts";
import { describeNames, lastPart, overlap } from "./files/names.ts";
import { ask } from "./controls/question.ts";
import { Panel } from "./controls/panel.ts";
import { dropRepeatedPresses, hasText, isUndoKey, onPress } from "./controls/presses.ts";
import type { Context } from "./files/renaming.ts";
import {
  enterLink,
  followLink,
  isAdder,
  isGuest,
  isOutsideLink,
  leaveIfEnded,
  mayChange,
  showRights,
} from "./login/rights.ts";
import { Ring } from "./servers/ring.ts";
import { fileRoute, followRename, parts, readRoute } from "./route.ts";
import { Selection } from "./files/selection.ts";
import { describeState, type PageState } from "../status/state.ts";
import { StateView } from "./servers/state_view.ts";
import { showUpgrade } from "./servers/upgrade_notice.ts";
import { startTheme } from "./shared/theme.ts";
import { confirmStart } from "./shared/too_old.ts";
import { Toast } from "./controls/toast.ts";
import type { Uploads } from "./uploads/uploads.ts";
import { localAddressOf } from "./servers/local_address.ts";

/** How often parts that depend on the time are refreshed, in milliseconds. */
const refreshMs = 1000;

/**
 * How long the picture shows a message on its way from one server to the next, in milliseconds. A file takes `roundMs`
 * for the whole circle.
 */
const checkMs = 800;
const roundMs = 2600;
const hopMs = { min: 260, max: 850 };

/**
 * Servers send CHECKs all the time, and drawing them costs battery power. So they are drawn only for `checksShownMs` in
 * each period of `checksPauseMs`, in milliseconds.
 */
const checksShownMs = 900;
const checksPauseMs = 12_000;

let checksShownFrom = -Infinity;

dropRepeatedPresses();
startTheme(find("theme", HTMLButtonElement));
const toast = new Toast();
const actions = new Actions(toast);
const selection = new Selection();
const files: FileList = new FileList(selection, {
  firstList,
  running: actions,
  onDelete: remove,
  onBringBack: bringBack,
  onUndo: undo,
  onMove: (names, folder) => {
    if (files.past === undefined && mayChange(ring.status, folder)) move(names, { folder, isCopy: false });
  },
  onShow: showFolder,
  viewer: {
    onDownload: download,
    onSend: async (photo) => {
      if (document.body.classList.contains("owner")) return share({ isPrivate: false, ...photo });
      await (await loadParts())?.sendPhoto(photo, publicUrl(photo.name, ring.status));
    },
    mayDelete: (names) => files.past === undefined && mayDelete(names),
    onDelete: remove,
  },
});
const ring = new Ring({
  onMembers: handleMembers,
  onNumbers: (id, numbers, previous) => {
    if (id === ring.ownId) noteClock(numbers.clock);
    serverParts?.numbers.handle(numbers, previous);
    // Shows the number of files as soon as a server reports it.
    if (previous === undefined) showRing();
  },
  onHop: (hop) => {
    if (!document.hidden && (hop.message !== "CHECK" || isCheckShown())) hops.handle(hop);
  },
  onFile: (id, change) => {
    uploads?.handleStored(id, change.record.name);
    if (id !== ring.ownId) return;
    files.apply(change.record);
    history?.refresh();
    reportChange("file");
    if (readRoute().rest === change.record.name) refreshPanel();
  },
  onLock: () => files.locks.load(),
  onMove: followRename,
  onOwn: handleOwn,
  onHealth: showRing,
  onLostLogin: () =>
    loadOwnerParts().then(
      ({ clearPage }) => clearPage(ring, () => preparing > 0 || Boolean(uploads?.left)),
      () => location.replace(ringUrl(home, "login")),
    ),
});
/** How many choices of files wait for a login, an answer or the server, before their uploads begin. */
let preparing = 0;
/** Absent until files are added. */
let uploads: Uploads | undefined;
/** Both are absent until {@linkcode startOwnerParts} is done, and for a guest with a link. */
let history: HistoryParts | undefined;
let serverParts: ServerParts | undefined;
const panel = new Panel();
/** Absent until a file is opened. */
let filePanel: FilePanel | undefined;
const loginMenu = new LoginMenu(() => {
  ring.handleLogin();
  ring.loadStatus();
  files.load();
  history?.load();
});
const state = new StateView(find("state", HTMLElement), { save: () => download([""]) });
const picture = new Circle(find("picture", HTMLElement), {
  width: 348,
  radius: 104,
  radiusMany: 126,
  size: 15,
  labelsMax: 8,
  isTerse: true,
});
const circles = [picture, state.circle];
const hops = new Hops((travel) => {
  for (const circle of circles) circle.add(travel);
}, (message) => {
  const share = roundMs / Math.max(1, ring.circle.length);
  return message === "CHECK" ? checkMs : Math.max(hopMs.min, Math.min(hopMs.max, share));
});

onPress(find("selection-download", HTMLButtonElement), () => download(selection.names));
find("selection-delete", HTMLButtonElement).addEventListener("click", () => remove(selection.names));
find("selection-move", HTMLButtonElement).addEventListener("click", async () => {
  const { names } = selection;
  const target = await askTarget(names, ring.status);
  if (target !== undefined) await move(names, target);
});
find("new-folder", HTMLButtonElement).addEventListener("click", makeFolder);
find("rename-folder", HTMLButtonElement).addEventListener("click", () => rename(files.folder));
// On a phone, a button opens the rarer tools, and any click closes them.
document.addEventListener("click", ({ target }) => {
  const opener = find("tools-open", HTMLElement);
  const opens = target instanceof Node && opener.contains(target) && opener.getAttribute("aria-expanded") === "false";
  setAttributes(opener, { "aria-expanded": `${opens}` });
});
onPress(find("log-out", HTMLButtonElement), async () => {
  const parts = await loadOwnerParts().catch(() => toast.show("Not logged out: the server did not answer."));
  await parts?.logOut(ring);
});
onPress(find("use-phone", HTMLButtonElement), async () => (await loadOwnerParts()).showPhoneCode());
for (const id of ["who-access", "access-open"]) {
  onPress(find(id, HTMLButtonElement), async () => (await loadOwnerParts()).showAccess());
}
onPress(find("share", HTMLButtonElement), () => share({ name: files.folder }));
onPress(find("download-all", HTMLButtonElement), () => download(files.wholeList));
// A browser does not say why a download has failed.
document.addEventListener("click", async ({ target }) => {
  const anchor = target instanceof Element ? target.closest("a[download]") : null;
  const said = anchor instanceof HTMLAnchorElement && await loadOnDemand()
    .then(({ refusalOf }) => refusalOf(anchor.href), () => "Not downloaded: the server did not answer.");
  if (said) toast.show(said);
});
followChanges(["folder"], showReaders);
followChanges(["share"], handleShare);
followChanges(["past"], refreshPanel);
followChanges(["folder", "past"], () => history?.refresh());
followChanges(["status"], () => ring.loadStatus({ isFresh: true }));
openInbox(ringUrl(home));
addEventListener("hashchange", showRoute);
find("skip", HTMLElement).addEventListener("click", (event) => {
  // Sets the focus here, because following the link would replace the route, and leave the folder.
  event.preventDefault();
  find("main", HTMLElement).focus();
});
document.addEventListener("keydown", (event) => {
  const { key, target } = event;
  const isIn = (selector: string) => target instanceof Element && target.closest(selector) !== null;
  if (key === "/" && !isIn("input:not([type=checkbox]), dialog")) {
    event.preventDefault();
    find("files-search", HTMLElement).focus();
  }
  // Undo also works in an empty search field, which gets the focus after the last file of a folder was deleted.
  if (isUndoKey(event) && !hasText(target) && !isIn("#question, #login-dialog")) {
    actions.whenIdle(() => toast.press("Undo"));
  }
});
setInterval(() => {
  showRing();
  serverParts?.notify();
}, refreshMs);
showRing();
showRoute();
showForGuest();
ring.start();
// After the route, as files that are chosen already go into its folder.
startDropZone((chosen) => ring.hasLostLogin || addFiles(chosen, files.folder));
confirmStart();
receiveShared();
startOwnerParts();

/** Loads and shows the history and the servers, unless this is the page of a link. */
async function startOwnerParts(): Promise<void> {
  if (link !== undefined) return;
  try {
    const { HistoryParts, ServerParts, watchLogin } = await loadOwnerParts();
    if (history !== undefined) return;
    watchLogin(ring);
    history = new HistoryParts({ ring, files, toast, actions, onDone: showDone, onLook: showRing });
    serverParts = new ServerParts({ ring, panel, toast });
    circles.push(serverParts.circle);
    history.show();
    showRing();
    serverParts.followRoute();
  } catch (error) {
    // The server did not answer, which the top of the page says.
    if (!(error instanceof TypeError)) throw error;
  }
}

/** Loads the parts for an action of the user. Says so if the server does not answer. */
function loadParts(): Promise<Awaited<ReturnType<typeof loadOnDemand>> | undefined> {
  return loadOnDemand().catch(() => void toast.show("Nothing was changed: the server did not answer."));
}

/** @param names of files and folders; empty for the folder with all files */
async function download(names: readonly string[]): Promise<void> {
  const parts = await loadOnDemand().catch(() => undefined);
  if (parts === undefined) return toast.show("Not downloaded: the server did not answer.");
  const said = await parts.startDownload(names);
  if (said !== undefined) toast.show(said);
}

/** Opens the dialog that shares a folder or a file. */
async function share(
  { name, isPrivate = files.access === "private" }: { name: string; isPrivate?: boolean | undefined },
): Promise<void> {
  const { openSharing } = await loadOwnerParts();
  await openSharing(name, {
    isPrivate,
    site: ring.status?.site,
    onAccess: showReaders,
    onLinks: handleShare,
  });
}

function addFiles(chosen: readonly NamedFile[], folder: string): Promise<void> {
  preparing++;
  return beginUploads(chosen, folder).finally(() => preparing--);
}

async function beginUploads(chosen: readonly NamedFile[], folder: string): Promise<void> {
  // The link may follow its folder while this waits.
  const place = link?.place;
  const exists = folder === files.folder && files.shown.length > 0 && files.past === undefined;
  // Returns to the present, because past files cannot be changed.
  history?.timeSlider.close();
  let parts: Awaited<ReturnType<typeof loadOnDemand>> | void;
  while (!(parts = await loadOnDemand().catch(waitForLine)));
  // A browser that is refused during an upload sends the rest of the file before it reads the answer.
  if (chosen.length === 0 || !await mayWrite()) return;
  // The page may have no status yet, or that of a visitor from before the login.
  while (ring.status === undefined || ring.status.needsLogin) {
    await ring.loadStatus();
    if (ring.status !== undefined) break;
    await waitForLine();
  }
  const placed = parts.placeFiles(chosen, folder, { mayBeSite: parts.isSiteRoot(folder, ring.status) });
  for (const named of placed) {
    if (place !== undefined && named.name.startsWith(place)) named.pathInLink = named.name.slice(place.length);
  }
  const names = placed.map(({ name }) => name);
  const prepared = await parts.prepareUpload(names, { ring, folder, exists, onWait: waitForLine });
  if (prepared === undefined) return;
  if ("error" in prepared) return toast.show(`Not added: ${prepared.error}`);
  uploads ??= new parts.Uploads(ring, { onDone: showDone });
  const { wanted, leftOut } = await parts.chooseFilesIn(placed, { folder, status: ring.status });
  if (leftOut !== undefined) uploads.offer(leftOut);
  await uploads.add(await parts.withDates(wanted), prepared.note);
}

function waitForLine(): Promise<void> {
  toast.show("No connection. The uploads wait, and begin by themselves.");
  return new Promise((resolve) => setTimeout(resolve, refreshMs));
}

/** Adds the files that another app has sent with the share menu of the phone, if there are any. */
async function receiveShared(): Promise<void> {
  // These files are not meant for the album of a link. They wait for the next login.
  if (link !== undefined || !await hasInbox() || !await mayWrite()) return;
  const [{ takeInbox }] = await Promise.all([loadOnDemand(), ring.loadStatus()]);
  const taken = await takeInbox(ring);
  if (taken === undefined) return;
  const { folder } = taken;
  location.hash = fileRoute(folder);
  await addFiles(taken.files.map((file) => ({ name: file.name, file })), folder);
}

/** Whether CHECKs are drawn at the moment. */
function isCheckShown(): boolean {
  const now = performance.now();
  if (now - checksShownFrom > checksPauseMs) checksShownFrom = now;
  return now - checksShownFrom < checksShownMs;
}

/** Shows the part of the page, and the file or server, that the route points to. */
function showRoute(): Promise<void> | undefined {
  if (ring.hasLostLogin) return;
  if (isOutsideLink()) enterLink();
  const { part, rest, photo } = readRoute();
  for (const tab of find("tabs", HTMLElement).querySelectorAll("a")) {
    setAttributes(tab, { "aria-current": tab.hash === `#/${part}` && "page" });
  }
  for (const id of parts) {
    find(id, HTMLElement).hidden = part !== id;
  }
  find("add", HTMLElement).hidden = part !== "servers";
  document.body.classList.toggle("servers-here", part === "servers");
  if (part === "files") {
    files.show(rest, photo);
    if (rest !== "" && !rest.endsWith("/")) return showFile(rest);
  }
  history?.show();
  if (rest === "" || part !== "servers") panel.close();
  showRing();
  serverParts?.followRoute();
}

/** Shows the panel of a file. */
async function showFile(name: string): Promise<void> {
  const parts = await loadOnDemand().catch(() => undefined);
  if (parts === undefined) return toast.show("Not opened: the server did not answer.");
  filePanel ??= new parts.FilePanel(panel, { ring, files }, {
    onRename: rename,
    onShare: ({ name, isPrivate = false }) => share({ name, isPrivate }),
    onDelete: remove,
    onBringBack: bringBack,
  });
  await filePanel.show(name, files.entryOf(name));
}

/** Shows the servers as they are now. */
function showRing(): void {
  if (ring.hasLostLogin) return;
  if (ring.isAsleep) return showTitle();
  const past = readRoute().part === "files" ? files.past : undefined;
  const facts = factsOf(ring, { uploads: uploads?.left ?? 0, ...(past === undefined ? {} : { past }) });
  const { servers, files: count } = facts;
  const described = describeState(facts);
  state.show(described, servers);
  showTitle(described);
  // Uploads wait for the line, so people on a train can go on adding files.
  const isStopped = facts.silentSince !== undefined && !facts.isGuest && !uploads?.left;
  document.body.classList.toggle("stopped", isStopped);
  for (const id of ["view", "rail"]) find(id, HTMLElement).inert = isStopped;
  setText(find("server-count", HTMLElement), countText(servers.length, "server"));
  serverParts?.show(servers);
  const isEqual = facts.health?.problems.length === 0 &&
    servers.every(({ state, equality }) => state === "alive" && equality === "equal");
  picture.show(servers, {
    title: count === undefined ? "" : count.toLocaleString("en"),
    text: count === undefined
      ? ""
      : (count === 1 ? "file" : "files") + (isEqual && servers.length > 1 ? " on each" : ""),
  });
}

/** Names the tab after its folder, and the state of the ring if that is known. An alarm comes first. */
function showTitle({ title, tone }: Partial<PageState> = {}): void {
  const folder = readRoute().part === "files" && link === undefined ? lastPart(files.folder).slice(0, -1) : "";
  const words = tone === "alarm" ? [`⚠ ${title}`, folder] : [folder, title];
  document.title = document.body.dataset.title ?? [...words, "ring"].filter(Boolean).join(" – ");
}

function handleMembers(members: readonly Member[], previous: readonly Member[]): void {
  const states = [members, previous].map((list) => JSON.stringify(list.map(stateOf)));
  if (previous.length > 0 && states[0] !== states[1]) history?.refresh();
  // Files may have become unavailable, or available again.
  if (previous.some(({ status }, index) => status !== members[index]?.status)) files.load();
  showRing();
  showElsewhere();
  showUpgrade(ring.status?.version);
  if (followLink(ring.status)) showRoute();
  const { rights } = ring.status ?? {};
  files.readable = rights && [...rights.read, ...rights.write];
  files.areReadable = !lacksFiles(ring.status);
  files.site = ring.status?.site;
  files.needsLogin = ring.status?.needsLogin === true;
  showForGuest();
  showFolder();
  loginMenu.show(ring);
  showWhere();
}

function showForGuest(): void {
  const { status = link?.status } = ring;
  files.isForAdding = isAdder(status);
  if (status?.isLink) files.showForGuest({ root: status.rights?.read[0], owner: status.from ?? "" });
}

/** Shows the controls for the open folder, and its links. */
function showFolder(): void {
  const wasOwner = document.body.classList.contains("owner");
  const { folder, links } = files;
  showRights(ring, files);
  if (!wasOwner) loadLinks();
  setText(find("folder-links", HTMLElement), links.describe(folder, { isOpenFolder: true }));
  find("rename-folder", HTMLElement).hidden = folder === "" || !mayChange(ring.status, folderAbove(folder));
}

/** Reads again who can read the files. The status has the public folders, which decide about their addresses. */
async function showReaders(): Promise<void> {
  await Promise.all([ring.loadStatus({ isFresh: true }), files.load()]);
  await refreshPanel();
}

/** Updates the panel of a file, if one is open. */
function refreshPanel(): Promise<void> | undefined {
  const { part, rest } = readRoute();
  if (part === "files" && /[^/]$/.test(rest)) return showFile(rest);
}

function handleShare(): void {
  loadLinks();
  history?.refresh();
}

function loadLinks(): void {
  if (document.body.classList.contains("owner")) files.links.load();
}

/** Shows the first domain of the server in the header, or else its address, and when its certificate expires. */
function showWhere(): void {
  const { status, members, ownId } = ring;
  const site = status?.sites?.find(({ url }) => !isIp(new URL(url).hostname));
  const own = members.find(({ id }) => id === ownId);
  const name = site === undefined ? own?.name ?? localAddressOf(own?.address ?? "") : new URL(site.url).host;
  const { certifiedUntil } = status ?? {};
  const until = certifiedUntil === undefined
    ? ""
    : `Certificate valid to ${new Date(certifiedUntil).toISOString().slice(0, 10)}`;
  const where = find("where", HTMLElement);
  setText(where, name);
  where.title = until;
}

/** @param isHeard whether the stream of events from the server that the page came from is open */
async function handleOwn(isHeard: boolean): Promise<undefined> {
  // The files are read again when the server answers again, as the page has missed events meanwhile.
  if (!isHeard) {
    files.stopLoading();
    return void await leaveIfEnded(() => Boolean(uploads?.left));
  }
  const loaded = files.load();
  loadLinks();
  // Reads the history after the files, because the history of a large ring keeps the server busy for a while.
  if (readRoute().part === "files") await loaded;
  refreshPanel();
  for (const change of ["file", "share"] as const) reportChange(change);
  await startOwnerParts();
  await history?.load();
}

/** If the page cannot connect to all servers from its present address, shows a link to the address where it can. */
function showElsewhere(): void {
  const { properHref } = ring;
  const link = find("elsewhere-link", HTMLAnchorElement);
  find("elsewhere", HTMLElement).hidden = properHref === "";
  setText(link, properHref);
  link.href = properHref;
}

/** Whether the user can delete these files, or take them back as a guest who has added them. */
function mayDelete(names: readonly string[]): boolean {
  return names.every((name) => mayChange(ring.status, name) || uploads?.canTakeBack(name));
}

/** @param names of the files and folders to delete */
function remove(names: readonly string[]): void {
  if (names.length === 0 || !mayDelete(names)) return;
  const act = names.every((name) => mayChange(ring.status, name)) ? deleteChosen : takeBack;
  actions.run({ text: `Deleting ${describeNames(names)}`, subjects: names }, (onProgress) => act(names, onProgress));
}

/** The parts for an action on the files that the list shows now. */
function contextNow(): Context {
  return { ring, files: files.snapshot() };
}

/** Deletes a photo that this page has added for a guest, with those of its files that came from here, too. */
async function takeBack(chosen: readonly string[]): Promise<void> {
  const context = contextNow();
  const found = await (await loadParts())?.findBundles(chosen, context);
  if (found === undefined) return;
  if ("error" in found) return toast.show(`Not undone: ${found.error}`);
  await uploads?.takeBack(found.bundles.flat());
}

/** Asks before a deletion with a link, which has neither Undo nor deleted files. */
async function confirmAsGuest(names: readonly string[]): Promise<boolean> {
  const title = `Delete ${describeNames(names)} for everybody?`;
  return link === undefined || await ask({ title, text: "You cannot undo this.", confirm: "Delete" }) !== undefined;
}

async function deleteChosen(chosen: readonly string[], onProgress: OnProgress): Promise<void> {
  const context = contextNow();
  const parts = await loadParts();
  if (parts === undefined || !await parts.confirmLostPasswords(chosen, { verb: "Delete", ring })) return;
  const found = await parts.findBundles(chosen, context);
  if ("error" in found) return toast.show(`Not deleted: ${found.error}`);
  const names = found.bundles.flat();
  const { undoBytes, mounts = [] } = ring.status ?? {};
  const inBucket = overlap(names, mounts) ? "The ring keeps no older versions of files in a bucket" : "";
  const loss = undoBytes === undefined ? "The servers keep no older versions" : inBucket;
  if (loss === "" && !await confirmAsGuest(chosen)) return;
  const done = await parts.deleteFiles(found, {
    bytes: names.reduce((sum, name) => sum + (context.files.entryOf(name)?.size ?? 0), 0),
    loss,
    ring,
    onProgress,
  });
  if (done === undefined) return;
  selection.release(chosen);
  files.remove(done.gone);
  const { part, rest } = readRoute();
  if (part === "files" && done.gone.includes(rest)) location.replace(fileRoute(files.folder));
  showDone(done);
}

async function makeFolder(): Promise<void> {
  const parent = files.folder;
  const folder = await askNewFolder(parent);
  if (folder === undefined) return;
  await actions.run({ text: `Making ${lastPart(folder)}`, subjects: [folder] }, async () => {
    const made = await (await loadParts())?.makeFolder(folder, contextNow());
    if (made === undefined) return;
    if ("error" in made) return toast.show(`No folder was made: ${made.error}`);
    history?.load();
    // The user may have gone elsewhere meanwhile.
    if (readRoute().part === "files" && files.folder === parent) location.hash = fileRoute(folder);
    if (made.note !== "") toast.show(made.note);
  });
}

/** @param name of the open file or folder */
async function rename(name: string): Promise<void> {
  const context = contextNow();
  const wanted = await askNewName(name, ring.status);
  if (wanted === undefined) return;
  await actions.run({ text: `Renaming ${lastPart(name)}`, subjects: [name] }, async () => {
    const renamed = await (await loadParts())?.rename({ from: name, to: wanted }, context);
    if (renamed === undefined) return;
    if ("error" in renamed) return toast.show(`Not renamed: ${renamed.error}`);
    const { command, to, note } = renamed;
    followRename({ from: name, to });
    const onUndo = () => followRename({ from: to, to: name });
    const verb = folderAbove(to) === folderAbove(name) ? "Renamed" : "Moved";
    showDone({ text: `${verb} to ${to}${note && `. ${note}`}`, command, names: [name, to], onUndo });
  });
}

async function move(names: readonly string[], { folder, isCopy }: { folder: string; isCopy: boolean }): Promise<void> {
  const context = contextNow();
  const text = `${isCopy ? "Copying" : "Moving"} ${describeNames(names)}`;
  await actions.run({ text, subjects: names }, async (onProgress) => {
    const moved = await (await loadParts())?.moveTo(folder, { ...context, names, isCopy, onProgress });
    if (moved === undefined) return;
    selection.release(names);
    files.remove(moved.gone ?? []);
    showDone(moved);
  });
}

function bringBack(name: string, version: Pick<Version, "written" | "stamp" | "name">): void {
  actions.run({ text: `Restoring ${lastPart(name)}`, subjects: [name] }, async () => {
    const done = await (await loadParts())?.bringBack(name, version);
    if (done !== undefined) showDone(done);
  });
}

/** Undoes the command of an action without a question. */
function undo(command: string, { isUndo = false, onUndo }: Pick<Done, "isUndo" | "onUndo"> = {}): void {
  actions.run({ text: isUndo ? "Redoing" : "Undoing", subjects: [command] }, async () => {
    await startOwnerParts();
    if (history === undefined) showDone({ text: "Not undone: the server did not answer", command, isUndo });
    else if (await history.undo({ command, isUndo })) onUndo?.();
  });
}

function showDone(done: Done): void {
  const { text, command, names = [], isUndo } = done;
  const { undoBytes, mounts = [] } = ring.status ?? {};
  // The ring keeps no older versions of files in a bucket.
  const canUndo = command !== undefined && undoBytes !== undefined && !overlap(names, mounts) && !isGuest(ring.status);
  const news = takeLinkNews();
  toast.show(
    news ? text.replace(/\.$/, "") + news : text,
    canUndo ? { action: isUndo ? "Redo" : "Undo", act: () => undo(command, done) } : {},
  );
  // Updates the numbers of files in folders at once. The events of the servers only contain single files.
  files.load();
  loadLinks();
  // Without a delay, as the first Undo in the history has to be that of this action.
  history?.load();
}
