/**
 * Puts together all parts that show or change the past: the tabs "History" and "Deploys", "Lately", and the time
 * slider.
 */
import { formatBriefly } from "../../status/units.ts";
import { TrashButton } from "../trash/trash.ts";
import type { Done } from "../command.ts";
import type { Actions } from "../controls/actions.ts";
import type { Toast } from "../controls/toast.ts";
import type { FileList } from "../files/file_list.ts";
import { readRoute } from "../route.ts";
import type { Ring } from "../servers/ring.ts";
import { button, element, find, replaceContent } from "../shared/element.ts";
import { Deploys } from "./deploys.ts";
import { type Deed, History } from "./history.ts";
import { HistoryView, undoLabel } from "./history_view.ts";
import { TimeSlider } from "./time_slider.ts";
import { Undoing } from "./undoing.ts";

/** How many entries of the history the right column shows. */
const latelyMax = 5;

/** The parts of the page's first script. */
interface Page {
  readonly ring: Ring;
  readonly files: FileList;
  readonly toast: Toast;
  readonly actions: Actions;
  readonly onDone: (done: Done) => void;
  /** Called when the list shows another time. */
  readonly onLook: () => void;
}

export class HistoryParts {
  readonly #page: Page;
  readonly #history: History;
  readonly #undoing: Undoing;
  readonly #view: HistoryView;
  readonly #deploys: Deploys;
  readonly #trash: TrashButton;
  readonly timeSlider: TimeSlider;

  constructor(page: Page) {
    const { ring, files, toast, actions, onDone, onLook } = this.#page = page;
    const history = this.#history = new History(ring, () => this.show());
    const undoing = this.#undoing = new Undoing({ actions, onDone });
    const onUndo = (command: string) => undoing.askAndUndo(command);
    this.#view = new HistoryView(history, { onUndo, onRestore: (at) => undoing.restoreTo(at) });
    this.#deploys = new Deploys(ring, { onDone, onUndo });
    this.#trash = new TrashButton(page);
    this.timeSlider = new TimeSlider({
      onLook: (at) => {
        files.lookBack(at);
        onLook();
      },
      onBringBack: async (at) => {
        // The restore would only delete the files.
        if (files.earlierFolder) toast.show(`Not brought back: these files were in ${files.earlierFolder} then`);
        else if (await undoing.restoreTo(at, files.folder)) this.timeSlider.close();
      },
    });
    // The user may come back from a terminal, and have made a preview there.
    addEventListener("focus", () => this.#showDeploys());
  }

  /** Reads the history now. */
  load(): Promise<void> {
    return this.#history.load();
  }

  /** Reads the history soon, once for all changes until then. */
  refresh(): void {
    this.#history.refresh();
  }

  /** Undoes a command without a question. Returns whether that has worked. */
  undo(done: { command: string; isUndo?: boolean }): Promise<boolean> {
    return this.#undoing.undo(done);
  }

  show(): void {
    const { ring, files } = this.#page;
    const { deeds, isReader, keptFrom } = this.#history;
    const isOpen = readRoute().part === "history";
    this.timeSlider.offer(ring.status?.undoBytes !== undefined && !isReader ? keptFrom : 0);
    this.#trash.show();
    if (isOpen) this.#view.show();
    this.#showDeploys();
    files.noteLast(deeds.find(({ kind }) => kind === "files"));
    const list = find("lately", HTMLElement);
    replaceContent(list, ...deeds.slice(0, latelyMax).map((deed) => this.#latelyItem(deed)));
    if (list.parentElement !== null) list.parentElement.hidden = deeds.length === 0 || isOpen;
  }

  #latelyItem(deed: Deed): HTMLLIElement {
    const { at, by, text, tone, isUndone, undo } = deed;
    const undoer = undo !== undefined &&
      button({ class: "link", "aria-label": undoLabel(deed) }, () => this.#undoing.askAndUndo(undo), "Undo");
    const undone = isUndone && element("span", { class: "soft" }, "(undone)");
    const words = element("p", {}, `${by === undefined ? "" : `${by} `}${text} `, undone, undoer);
    const time = element("time", { datetime: new Date(at).toISOString() }, formatBriefly(at));
    return element("li", { class: tone }, time, words);
  }

  /** Shows the tab with deploys as soon as there is one. The server shows previews only to users who may write. */
  async #showDeploys(): Promise<void> {
    const maySee = this.#page.ring.status !== undefined && !this.#history.isReader;
    const isOpen = readRoute().part === "deploys";
    if (maySee && (isOpen || !this.#deploys.isUsed)) await this.#deploys.load();
    find("deploys-tab", HTMLElement).hidden = !maySee || (!isOpen && !this.#deploys.isUsed);
  }
}
