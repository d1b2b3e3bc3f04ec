/** The dialog in which a student collects experiments, and gets the link that hands all work in. */
import { element, find, setText } from "../../page/element.js";
import { readLink, writeLink } from "../experiment.ts";
import { experimentsMax, nameLengthMax, noteLengthMax, noWork, writeWorkLink } from "../work.ts";
import { copy } from "./clipboard.js";
import { formatTime } from "./story.js";

/** @typedef {import("../experiment.ts").Moment} Moment */
/** @typedef {import("../work.ts").Work} Work */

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

  /**
   * @param {import("../course.ts").Course} course
   * @param {{ progress: import("./progress.js").Progress, onForget: () => void }} options
   */
  constructor(course, { progress, onForget }) {
    this.#course = course;
    this.#progress = progress;
    this.#name.maxLength = nameLengthMax;
    this.#note.maxLength = noteLengthMax;
    this.#name.addEventListener("input", () => this.#change({ name: this.#name.value.trim() }));
    this.#note.addEventListener("keydown", ({ key, isComposing }) => {
      if (key === "Enter" && !isComposing) find("keep", HTMLButtonElement).click();
    });
    this.#link.addEventListener("focus", () => this.#link.select());
    /** @type {Record<string, () => void>} */
    const clicks = {
      keep: () => this.#keep(),
      "copy-work": () => this.#copy(),
      "close-hand-in": () => this.#dialog.close(),
      forget: () => {
        if (!confirm("Remove your name, answers and experiments from this browser?")) return;
        this.#change(noWork);
        this.#dialog.close();
        onForget();
      },
    };
    for (const [id, act] of Object.entries(clicks)) {
      find(id, HTMLButtonElement).addEventListener("click", act);
    }
  }

  /** @param {Moment} moment the one that the lab shows */
  open(moment) {
    this.#shown = writeLink(moment);
    this.#name.value = this.#progress.work.name;
    this.#show();
    this.#dialog.showModal();
  }

  /** Adds the experiment behind the dialog. If it is there already, replaces its note. */
  #keep() {
    const others = this.#progress.work.experiments.filter(({ link }) => link !== this.#shown);
    const kept = { note: this.#note.value.trim(), link: this.#shown };
    this.#note.value = "";
    this.#change({ experiments: [...others, kept] });
  }

  /** @param {Partial<Work>} changes */
  #change(changes) {
    this.#progress.work = { ...this.#progress.work, ...changes };
    this.#show();
  }

  #show() {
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

  /** @param {import("../work.ts").NotedExperiment} experiment */
  #entry({ note, link }) {
    const text = note || describeMoment(readLink(link));
    const remove = element("button", { type: "button", class: "quiet", "aria-label": `Remove ${text}` }, "Remove");
    remove.addEventListener("click", () => {
      const experiments = this.#progress.work.experiments.filter((each) => each.link !== link);
      this.#change({ experiments });
      this.#note.focus();
    });
    return element("li", {}, element("span", {}, text), remove);
  }

  async #showLink() {
    const { work } = this.#progress;
    const link = new URL(`#${await writeWorkLink(work)}`, location.href).href;
    // The student may have typed on in the meantime.
    if (work === this.#progress.work) this.#link.value = link;
  }

  async #copy() {
    await this.#showLink();
    this.#link.select();
    const button = find("copy-work", HTMLButtonElement);
    await copy(this.#link.value, { button, label: "Copy the link", otherwise: "Copy it by hand" });
  }
}

/**
 * For example `3 actions in 4.00 s`.
 *
 * @param {Moment} moment
 */
export function describeMoment({ experiment: { actions }, at }) {
  return `${actions.length} ${actions.length === 1 ? "action" : "actions"} in ${formatTime(at)}`;
}
