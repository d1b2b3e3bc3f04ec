/** The dialog in which a student collects experiments, and gets the link that hands all work in. */
import { button, element, find, onClicks, setText } from "../../../page/shared/element.ts";
import type { Course } from "../course.ts";
import { type Moment, readLink, writeLink } from "../experiment.ts";
import {
  experimentsMax,
  nameLengthMax,
  type NotedExperiment,
  noteLengthMax,
  noWork,
  type Work,
  writeWorkLink,
} from "../work.ts";
import { copy } from "./clipboard.ts";
import type { Progress } from "./progress.ts";
import { timeText } from "../../grade/recording.ts";

/** The dialog "Hand in". */
export class HandIn {
  #dialog = find("hand-in", HTMLDialogElement);
  #name = find("student", HTMLInputElement);
  #note = find("note", HTMLInputElement);
  #link = find("work-link", HTMLInputElement);
  #course;
  #progress;
  /** The link of the experiment behind the dialog. */
  #shown = "";

  constructor(course: Course, { progress, onForget }: { progress: Progress; onForget: () => void }) {
    this.#course = course;
    this.#progress = progress;
    this.#name.maxLength = nameLengthMax;
    this.#note.maxLength = noteLengthMax;
    this.#name.addEventListener("input", () => this.#change({ name: this.#name.value.trim() }));
    this.#note.addEventListener("keydown", ({ key, isComposing }) => {
      if (key === "Enter" && !isComposing) find("keep", HTMLButtonElement).click();
    });
    this.#link.addEventListener("focus", () => this.#link.select());
    onClicks({
      keep: () => this.#keep(),
      "copy-work": () => this.#copy(),
      "close-hand-in": () => this.#dialog.close(),
      forget: () => {
        if (!confirm("Remove your name, answers and experiments from this browser?")) return;
        this.#change(noWork);
        this.#dialog.close();
        onForget();
      },
    });
  }

  /** @param moment the one that the lab shows */
  open(moment: Moment): void {
    this.#shown = writeLink(moment);
    this.#name.value = this.#progress.work.name;
    this.#show();
    this.#dialog.showModal();
  }

  /** Adds the experiment behind the dialog. If it is there already, replaces its note. */
  #keep(): void {
    const others = this.#progress.work.experiments.filter(({ link }) => link !== this.#shown);
    const kept = { note: this.#note.value.trim(), link: this.#shown };
    this.#note.value = "";
    this.#change({ experiments: [...others, kept] });
  }

  #change(changes: Partial<Work>): void {
    this.#progress.work = { ...this.#progress.work, ...changes };
    this.#show();
  }

  #show(): void {
    const { experiments } = this.#progress.work;
    const { all } = this.#course;
    const solved = all.filter(({ title }) => this.#progress.isSolved(title)).length;
    setText(
      find("work-summary", HTMLElement),
      `You have solved ${solved} of ${all.length} lessons and hidden bugs. The link contains ` +
        "your name, all your answers, and your experiments. The lab itself sends nothing.",
    );
    find("kept", HTMLElement).replaceChildren(...experiments.map((each) => this.#entry(each)));
    const keep = find("keep", HTMLButtonElement);
    keep.disabled = experiments.length >= experimentsMax;
    setText(keep, keep.disabled ? `At most ${experimentsMax}` : "Add it");
    this.#showLink();
  }

  #entry({ note, link }: NotedExperiment): HTMLLIElement {
    const text = note || describeMoment(readLink(link));
    const remove = () => {
      this.#change({ experiments: this.#progress.work.experiments.filter((each) => each.link !== link) });
      this.#note.focus();
    };
    const remover = button({ class: "quiet", "aria-label": `Remove ${text}` }, remove, "Remove");
    return element("li", {}, element("span", {}, text), remover);
  }

  async #showLink(): Promise<void> {
    const { work } = this.#progress;
    const link = new URL(`#${await writeWorkLink(work)}`, location.href).href;
    // The student may have typed on in the meantime.
    if (work === this.#progress.work) this.#link.value = link;
  }

  async #copy(): Promise<void> {
    await this.#showLink();
    this.#link.select();
    const copier = find("copy-work", HTMLButtonElement);
    await copy(this.#link.value, { button: copier, label: "Copy the link", otherwise: "Copy it by hand" });
  }
}

/** For example `3 actions in 4.00 s`. */
export function describeMoment({ experiment: { actions }, at }: Moment): string {
  return `${actions.length} ${actions.length === 1 ? "action" : "actions"} in ${timeText(at)}`;
}
