/** The story: events as sentences, and as marks above the time slider. */
import { button, element, find, setAttributes, setText, shape } from "../../../page/shared/element.ts";
import { timeText } from "../../grade/recording.ts";
import type { Run } from "../run.ts";
import type { Timeline } from "../timeline.ts";
import { colourOf } from "../versions.ts";
import type { Happening } from "../watcher.ts";

/** The most entries that are shown before the moment and after it, and the most marks. */
const entriesMax = 80;
const marksMax = 400;

/** Shows the events. */
export class Story {
  #list = find("journal", HTMLElement);
  #step = find("step", HTMLButtonElement);
  #marks = find("marks", SVGElement);
  #onSeek;
  #shown = "";

  /** @param onSeek called with the moment that the user clicks */
  constructor(onSeek: (at: number) => void) {
    this.#onSeek = onSeek;
  }

  show(timeline: Timeline): void {
    const { run, story, now } = timeline;
    const last = run.watcher.steps.at(-1);
    setText(this.#step, last?.text ?? "Nothing has happened yet.");
    setAttributes(this.#step, { class: last?.tone === "bad" ? "quiet bad" : "quiet" });
    this.#showMarks(timeline, story);
    const past = story.filter(({ at }) => run.sinceBegin(at) <= now).length;
    // After a jump back, the events to come must not push out those of this moment.
    const shown = story.slice(Math.max(0, past - entriesMax), past + entriesMax);
    const key = JSON.stringify([past, run.sinceBegin(0), shown]);
    if (key === this.#shown) return;
    this.#shown = key;
    const focused = document.activeElement?.getAttribute("data-entry");
    const entries = shown.reverse().map((happening) => this.#entry(timeline, happening));
    this.#list.replaceChildren(...entries);
    const again = focused && this.#list.querySelector(`[data-entry="${focused}"]`);
    if (again instanceof HTMLElement) again.focus({ preventScroll: true });
  }

  #entry({ run, now }: Timeline, { at, text, tone, writer }: Happening): HTMLLIElement {
    const when = run.sinceBegin(at);
    const time = element("time", {}, timeText(when));
    const seek = () => this.#onSeek(Math.ceil(when));
    const mark = writer !== undefined && writerMark(run, writer);
    const entry = button({ "data-entry": `${at}` }, seek, time, mark, element("span", {}, text));
    return element("li", { class: `${tone}${when > now ? " to-come" : ""}` }, entry);
  }

  #showMarks({ run, end }: Timeline, kept: readonly Happening[]): void {
    setAttributes(this.#marks, { viewBox: "0 0 1000 12" });
    const marks = kept.slice(-marksMax).map(({ at, kind, writer }) =>
      shape("rect", {
        class: writer === undefined ? kind : `${kind} by-${colourOf(run, writer)}`,
        x: Math.round(997 * run.sinceBegin(at) / Math.max(1, end)),
        y: 0,
      })
    );
    this.#marks.replaceChildren(...marks);
  }
}

/** The letter of a server in the colour of its writes. */
export function writerMark(run: Run, writer: string): HTMLElement {
  const look = `written by-${colourOf(run, writer)}`;
  return element("b", { class: look, "aria-hidden": "true" }, writer);
}
