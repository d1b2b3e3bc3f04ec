/** The panel of a file: its preview, its address, and buttons for actions. */
import type { Version } from "../../protocol/http_replies.ts";
import { sizeText } from "../../runtime/counts.ts";
import { downloadAttributes, fileUrl, lacksFiles, publicUrl, tabUrl } from "../addresses.ts";
import { copyLine } from "../controls/copy_line.ts";
import { pressButton } from "../controls/presses.ts";
import { button, element } from "../shared/element.ts";
import { describeReaders } from "./destination.ts";
import { showPreview } from "./preview.ts";
import { describeKind } from "../../file_kinds/file_kind.ts";
import { type Entry, ReadError, readFiles } from "./folder.ts";
import { icon } from "../controls/icon.ts";
import { lastPart } from "./names.ts";
import type { Panel } from "../controls/panel.ts";
import { contentQuery, type Source } from "../../features/photos/page/thumbnail_urls.ts";
import { mayChange } from "../login/rights.ts";
import type { Ring } from "../servers/ring.ts";
import { fileRoute, readRoute } from "../route.ts";
import { formatMoment } from "../../status/units.ts";
import { readVersions, versionList, versionUrl } from "../history/versions.ts";

/** Shows the current or an older version of one file. */
export class FilePanel {
  #panel;
  #ring;
  #files;
  #actions;
  #name = "";
  /** The current file; absent if it was deleted. */
  #file: Entry | undefined;
  /** The newest first. */
  #versions: readonly Version[] = [];
  /** The older version that is shown. */
  #seen: Version | undefined;
  #versionsPlace = element("div");
  #readers = element("dd");
  #shown = "";

  constructor(
    panel: Panel,
    { ring, files }: { ring: Ring; files: { readonly folder: string } },
    actions: {
      onRename: (name: string) => void;
      onShare: (file: Entry) => Promise<void>;
      onDelete: (names: readonly string[]) => void;
      onBringBack: (name: string, version: Version) => void;
    },
  ) {
    this.#panel = panel;
    this.#ring = ring;
    this.#files = files;
    this.#actions = actions;
  }

  /**
   * Shows a file, or reads its readers and its versions again.
   *
   * @param entry the entry of the file in the list; absent if the list does not have it
   */
  async show(name: string, entry?: Entry): Promise<void> {
    // The status has the address of the site, and says whether this user may see older versions.
    if (this.#ring.status === undefined) await this.#ring.loadStatus();
    const file = entry ?? await findFile(name);
    // The user may have chosen another file meanwhile. This also happens when a file is renamed.
    if (!isChosen(name)) return;
    const { status } = this.#ring;
    const content = file && [file.sha256 ?? file.etag, file.modified, file.contentType, file.isUnavailable];
    const shown = JSON.stringify([name, content, publicUrl(name, status)]);
    const isSame = this.#panel.isOpen && shown === this.#shown;
    this.#shown = shown;
    if (name !== this.#name) this.#versions = [];
    this.#name = name;
    this.#file = file;
    if (!isSame) this.#seen = undefined;
    if (file !== undefined && !isSame) this.#render();
    const versions = status?.needsLogin || !mayChange(status, name) ? [] : await readVersions(name);
    if (this.#shown !== shown || !isChosen(name)) return;
    // The list may still have a file that was just renamed.
    if (isSame && !versions[0]?.deleted) this.showReaders();
    if (isSame && this.#panel.isOpen && JSON.stringify(versions) === JSON.stringify(this.#versions)) return;
    this.#versions = versions;
    // A purge may have removed the version that is shown.
    const wasSeen = this.#seen;
    this.#seen = versions.find(({ stamp }) => stamp === wasSeen?.stamp);
    // Keeps the preview: rendering it again would reload a page in it.
    if (file === undefined || (wasSeen && !this.#seen)) this.#render();
    else this.#showVersions();
  }

  #render(): void {
    const name = this.#name;
    const { status } = this.#ring;
    const title = lastPart(name);
    this.#readers = element("dd");
    this.#panel.open({
      title,
      closeTo: fileRoute(this.#files.folder),
      content: [
        ...(this.#seen === undefined ? this.#present() : this.#past(this.#seen)),
        // The address does not contain the share link, so it is of no use to a guest.
        ...(this.#file === undefined || status?.isLink ? [] : [copyLine(publicUrl(name, status))]),
        ...this.#facts(),
        this.#versionsPlace,
      ],
    });
    this.#showVersions();
    this.showReaders();
  }

  /** Asks the server who can read the file. */
  async showReaders(): Promise<void> {
    const [name, readers] = [this.#name, this.#readers];
    if (readers.isConnected) readers.textContent = await describeReaders(name) ?? "Unknown";
  }

  #showVersions(): void {
    const [latest] = this.#versions;
    const list = versionList(this.#versions, {
      seen: this.#seen?.stamp ?? (this.#file === undefined ? "" : latest?.stamp ?? ""),
      ring: this.#ring,
      onView: (version) => {
        this.#seen = version === latest ? undefined : version;
        this.#render();
      },
    });
    this.#versionsPlace.replaceChildren(...(latest === undefined ? [] : [list]));
  }

  /** Renders the current file, with buttons for actions. */
  #present(): HTMLParagraphElement[] {
    const name = this.#name;
    if (this.#file === undefined) {
      const { deleted, written = "", movedTo } = this.#versions[0] ?? {};
      if (movedTo) return [element("p", {}, "It was moved to ", element("a", { href: fileRoute(movedTo) }, movedTo))];
      const text = deleted
        ? `It was deleted: ${formatMoment(Date.parse(written))}. View a version to bring it back.`
        : "There is no such file.";
      return [element("p", { class: "soft" }, text)];
    }
    const buttons = this.#buttons(this.#file);
    if (lacksFiles(this.#ring.status)) return [buttons];
    return [previewOf({ ...this.#file, name, url: fileUrl(name, contentQuery(this.#file)) }), buttons];
  }

  /** Renders an older version of the file. */
  #past(version: Version): HTMLDivElement[] {
    const bringBack = () => this.#actions.onBringBack(this.#name, version);
    const back = button({ class: "primary" }, bringBack, icon("back"), "Bring this one back");
    const url = versionUrl(this.#name, version);
    return [
      previewOf({ ...version, name: version.name ?? this.#name, url }),
      element("div", { class: "buttons" }, openButton(url), back),
    ];
  }

  #facts(): HTMLDListElement[] {
    const { size, modified, contentType = "" } = this.#seen === undefined
      ? this.#file ?? { size: undefined, modified: 0 }
      : { ...this.#seen, modified: Date.parse(this.#seen.written) };
    if (size === undefined) return [];
    const list = facts([
      ["Size", sizeText(size)],
      ["Changed", formatMoment(modified)],
      ["Type", describeKind({ name: this.#name, contentType })],
    ]);
    // Visitors read no older versions.
    if (this.#ring.hasLogin && this.#seen === undefined) list.append(element("dt", {}, "Readers"), this.#readers);
    return [list];
  }

  #buttons(file: Entry): HTMLDivElement {
    const { name } = file;
    return element(
      "div",
      { class: "buttons" },
      openButton(tabUrl(name, this.#ring.status)),
      element("a", { class: "button", ...downloadAttributes(name) }, icon("down"), "Download"),
      actionButton({ label: "Share this file", name: "share", users: "owners" }, () => this.#actions.onShare(file)),
      actionButton({ label: "Rename or move", name: "pen" }, () => this.#actions.onRename(name)),
      actionButton({ label: "Delete", name: "bin" }, () => this.#actions.onDelete([name])),
    );
  }
}

function openButton(href: string): HTMLAnchorElement {
  return element("a", { class: "button", href, target: "_blank", rel: "noopener" }, icon("out"), "Open");
}

/** @param button it shows the first word of its label; `name` is that of its icon, and `users` are those who see it */
function actionButton(
  { label, name, users = "writers" }: { label: string; name: string; users?: "owners" | "writers" },
  act: () => unknown,
): HTMLButtonElement {
  return pressButton({ class: users, "aria-label": label }, act, icon(name), label.replace(/ .*/, ""));
}

/** A list of facts, each with a label. */
function facts(all: readonly (readonly [string, string])[]): HTMLDListElement {
  const items = all.flatMap(([term, value]) => [element("dt", {}, term), element("dd", {}, value)]);
  return element("dl", { class: "facts" }, ...items);
}

/** Whether the route of the page points to this file. */
function isChosen(name: string): boolean {
  const { part, rest } = readRoute();
  return part === "files" && rest === name;
}

async function findFile(name: string): Promise<Entry | undefined> {
  try {
    for await (const file of readFiles({ prefix: name, limit: "1" })) {
      return file === "pause" || file.name !== name ? undefined : file;
    }
  } catch (error) {
    // Ignores the error, because the top of the page already shows that the server does not answer.
    if (!(error instanceof ReadError)) throw error;
  }
  return undefined;
}

function previewOf(file: Source): HTMLDivElement {
  const host = element("div", { class: "preview" });
  showPreview(host, file);
  return host;
}
