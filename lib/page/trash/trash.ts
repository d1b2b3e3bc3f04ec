/** "Deleted files": a dialog with the deleted files of a folder, which restores or purges them. */
import type { Replies, Undone } from "../../protocol/http_replies.ts";
import { isFolderName, isWithin } from "../../protocol/records/name.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { isShot } from "../../file_kinds/file_kind.ts";
import { groupByShot } from "../../features/photos/page/shot_files.ts";
import { describeGains } from "../../status/gain_sentences.ts";
import { home, ringUrl } from "../addresses.ts";
import { type Answer, beginCommand, call, changeBack, type Done } from "../command.ts";
import { icon } from "../controls/icon.ts";
import { ask } from "../controls/question.ts";
import { showOnScreen } from "../controls/screen_dialog.ts";
import type { Ring } from "../servers/ring.ts";
import { followChanges, reportChange } from "../changes.ts";
import { button, element, find } from "../shared/element.ts";
import { withEndingDeploys } from "./ending_deploys.ts";
import { TrashList } from "./trash_list.ts";
import { countDeleted, type Deleted } from "./deleted_folders.ts";

/** The parts of the page that the trash uses. */
interface Page {
  readonly ring: Ring;
  readonly files: { readonly folder: string };
  readonly onDone: (done: Done) => void;
}

/** The button among the tools of a folder. It has words, as the icon of a trash reads as "delete this folder". */
export class TrashButton {
  readonly #page: Page;
  readonly #button: HTMLButtonElement;

  constructor(page: Page) {
    this.#page = page;
    const open = () => new TrashDialog(page).open();
    this.#button = button({ id: "bin-open", class: "quiet writers" }, open, icon("bin"), "Deleted files");
    find("tools", HTMLElement).append(this.#button);
    // Guests load the other style sheets, too.
    document.head.append(element("link", { rel: "stylesheet", href: ringUrl(home, "bin.css") }));
  }

  /** Shows the button to users who have logged in. Its class hides it in folders that they cannot change. */
  show(): void {
    const { status } = this.#page.ring;
    this.#button.hidden = status?.undoBytes === undefined || Boolean(status.needsLogin || status.isLink);
  }
}

class TrashDialog {
  readonly #page: Page;
  readonly #folder: string;
  readonly #list: TrashList;
  readonly #dialog = element("dialog", { class: "bin", "aria-labelledby": "bin-title" });
  readonly #state = element("p", { class: "soft", role: "status" });
  readonly #progress = element("progress", { "aria-label": "Progress" });
  readonly #close = button({ class: "primary", autofocus: true }, () => this.#dialog.close(), "Close");
  readonly #empty = button({}, () => this.#work(() => this.#purge()), "Empty");
  readonly #restoreAll = button({}, () => this.#work(() => this.#restore(this.#folder, this.#files)), "Restore all");
  #files: Deleted[] = [];
  /** The name of the folder before its rename. */
  #earlier: string | undefined;

  constructor(page: Page) {
    [this.#page, this.#folder] = [page, page.files.folder];
    const onRestore = (place: string, files?: readonly Deleted[]) => this.#work(() => this.#restore(place, files));
    this.#list = new TrashList({ ring: page.ring, folder: this.#folder, onRestore });
    this.#empty.hidden = page.ring.status?.rights !== undefined;
    followChanges(["file", "folder", "past"], () => this.#follow(), this.#dialog);
  }

  open(): Promise<void> {
    this.#dialog.append(
      element("h2", { id: "bin-title" }, `Deleted files${this.#folder && ` in ${this.#folder}`}`),
      ...[this.#state, this.#progress, this.#list.root],
      element("div", { class: "buttons" }, this.#empty, this.#restoreAll, this.#close),
    );
    showOnScreen(this.#dialog);
    return this.#work(() => this.#load(this.#folder));
  }

  /** Lists the files again if another device has changed them. Never during a task: Empty purges what is listed. */
  async #follow(): Promise<void> {
    const answer = await call("deleted.json", { name: this.#folder });
    if (this.#list.root.inert) return reportChange("file");
    if ("error" in answer) return;
    const { files, others, folders } = answer.json;
    const listed = [...files, ...others, ...folders.filter(({ name }) => name !== this.#folder)];
    const known = new Set(this.#files.map(({ name, deletion }) => deletion + name));
    const isSame = listed.every(({ name, deletion }) => known.has(deletion + name)) &&
      (answer.json.next !== undefined || listed.length === this.#files.length);
    if (!isSame) await this.#work(() => this.#load(this.#folder));
  }

  /** Shows progress during a task, and then its sentence with the totals. */
  async #work(task: () => Promise<string>): Promise<void> {
    this.#setBusy(true);
    const sentence = await task();
    this.#setBusy(false);
    const bytes = this.#files.reduce((sum, { size }) => sum + size, 0);
    const totals = this.#files.length === 0 ? "" : `${countDeleted(this.#files, "deleted file")}, ${sizeText(bytes)}`;
    const hint = this.#earlier ? `. Those from before its rename are in All files, under ${this.#earlier}` : "";
    this.#state.textContent = `${
      [sentence, totals].filter(Boolean).join(". ") || `There are no deleted files here${hint}`
    }.`;
    this.#list.show(this.#files);
    this.#close.focus();
  }

  #setBusy(isBusy: boolean): void {
    // It keeps its space, so that the list does not move.
    this.#progress.style.visibility = isBusy ? "" : "hidden";
    this.#progress.removeAttribute("value");
    this.#list.root.inert = isBusy;
    this.#empty.disabled = this.#restoreAll.disabled = isBusy || this.#files.every(({ isOther }) => isOther);
  }

  /** Reads the files of a path again. Returns an error, or an empty text. */
  async #load(name: string): Promise<string> {
    this.#files = this.#files.filter((file) => !isWithin(file.name, name));
    for (let after: string | undefined = ""; after !== undefined && this.#dialog.open;) {
      const answer = await call("deleted.json", { name, after });
      if ("error" in answer) return `Cannot list the deleted files: ${answer.error}`;
      const page: Replies["deleted.json"] = answer.json;
      this.#files.push(...page.others.map((file) => ({ ...file, isOther: true })));
      this.#files.push(...page.folders.filter((folder) => folder.name !== this.#folder));
      this.#state.textContent = `${countText(this.#files.push(...page.files), "file")} so far…`;
      if (name === this.#folder) this.#earlier = page.earlier;
      after = page.next;
    }
    return "";
  }

  /**
   * Asks first for all files, and if files become public or return to a shared folder: they may have been deleted to hide
   * them. `rows` limits a folder to these files.
   */
  async #restore(name: string, rows?: readonly Deleted[]): Promise<string> {
    this.#state.textContent = "Checking who could read the files…";
    const { body = null, ...span } = rows === undefined ? {} : this.#limitTo(name, rows);
    const options = { what: `restore ${name || "/"} --deleted`, body };
    const requests = this.#withCompanions(name).map((name) => ({ name, ...span }));
    const plan = await changeBack("undelete", requests.map((request) => ({ ...request, "dry-run": "" })), options);
    if ("error" in plan) return `Not restored: ${plan.error}`;
    const [count, { opened, gains }] = [countRestored(plan.done), plan.done];
    const text = [
      ...name === this.#folder ? ["This also brings back the files that were deleted on purpose."] : [],
      ...opened ? [`Everybody can then read ${countText(opened, "file")}.`] : [],
      ...describeGains(gains).map((line) => `${line}.`),
    ].join(" ");
    if (text && await ask({ title: `Restore ${count}?`, text, confirm: "Restore" }) === undefined) return "";
    this.#state.textContent = `Restoring ${count}…`;
    const result = await changeBack("undelete", requests, options);
    if ("error" in result) return `Not restored: ${result.error}`;
    const { kept, restoredFolders = 0 } = result.done;
    const restored = result.done.restored + restoredFolders;
    const done = `${countRestored(result.done)} restored${kept ? `, ${kept} could not come back` : ""}`;
    if (restored > 0) this.#page.onDone({ text: done, command: result.id });
    // A database brings its logs along, and a photo its companions.
    const error = await this.#load(restored > 1 ? this.#folder : name);
    if (restored > 0 && this.#files.length === 0 && error === "") this.#dialog.close();
    return error || done;
  }

  /** The time in which these rows were deleted, and a body with the folder's other files of that time. */
  #limitTo(folder: string, rows: readonly Deleted[]): Record<string, string> {
    const [at = ""] = rows.map(({ deleted }) => deleted).sort();
    const [upTo, chosen] = [lastDeletion(rows), new Set(rows)];
    const others = this.#files.filter((file) =>
      !chosen.has(file) && !file.isOther && isWithin(file.name, folder) && file.deleted >= at && file.deletion <= upTo
    );
    return { at, "up-to": upTo, except: "", body: others.map(({ name }) => name).join("\n") };
  }

  /** Adds the video, the raw file and the edits of a photo, if the same command has deleted them. */
  #withCompanions(name: string): string[] {
    const files = this.#files.filter((file) => !file.isOther);
    const shot = files.find((file) => file.name === name && isShot(file));
    if (shot?.id === undefined) return [name];
    const group = groupByShot(files.filter(({ id }) => id === shot.id)).find((group) => group.includes(shot));
    return group?.map((file) => file.name) ?? [name];
  }

  /** Purges the files that the dialog has listed. */
  async #purge(): Promise<string> {
    const free = new Set(this.#files.flatMap(({ name, isOther }) => isOther ? [] : [name]));
    const [name, listed] = [this.#folder, this.#files.filter(({ name }) => free.has(name))];
    const title = `Delete ${countDeleted(listed)} for good?`;
    const query = { name, "up-to": lastDeletion(this.#files) };
    const warning = "Their older versions go, too. This cannot be undone. Files that are not deleted stay.";
    const text = await withEndingDeploys(warning, query);
    if (await ask({ title, text, confirm: "Delete for good" }) === undefined) return "";
    const { headers } = beginCommand(`purge ${name || "/"} --deleted`, { type: "purge" });
    let [count, error] = [0, ""];
    for (let after: string | undefined = ""; after !== undefined;) {
      this.#state.textContent = `${countText(count, "file")} deleted for good…`;
      this.#progress.value = count / listed.length;
      const answer: Answer<"empty"> = await call("empty", { ...query, after }, { headers });
      if ("error" in answer) error = `Not emptied: ${answer.error}`;
      [count, after] = "error" in answer ? [count, undefined] : [count + answer.json.purged, answer.json.next];
    }
    const rest = count < this.#files.filter(({ name }) => !isFolderName(name)).length
      ? ". The others stay, as their names also hold older versions of another file"
      : "";
    return await this.#load(name) || error ||
      `${count > 0 || rest ? `${countText(count, "file")} deleted` : "Deleted"} for good${rest}`;
  }
}

/** The server counts folders only if no file comes back. */
function countRestored({ restored, restoredFolders }: Undone): string {
  return restored === 0 && restoredFolders ? countText(restoredFolders, "folder") : countText(restored, "file");
}

function lastDeletion(files: readonly Deleted[]): string {
  return files.map(({ deletion }) => deletion).sort().at(-1) ?? "";
}
