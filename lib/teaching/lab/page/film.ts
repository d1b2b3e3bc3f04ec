/** Shows a film of `ring grade`: the recorded run of a student's servers, forward, back, and step by step. */
import { decodeFilm, type Film, FilmError, filmPrefix } from "../../grade/film.ts";
import { button, element, find, onClicks, setAttributes, setText } from "../../../page/shared/element.ts";
import { Picture } from "./picture.ts";
import { timeText } from "../../grade/recording.ts";
import { type Travel, Travellers } from "./travellers.ts";

/** How far the button "+5 s" goes, in virtual milliseconds. */
export const aheadMs = 5_000;

/** The most time that passes between two frames, in milliseconds. So time stands still while the page is hidden. */
export const frameMsMax = 100;

/**
 * Shows the film in the address, or else the one that `ring grade` has written into the page. Returns whether there is
 * one. Loads the page again whenever the address changes to a film, or from one.
 */
export function openFilm(): boolean {
  const fragment = location.hash.slice(1) || (document.body.dataset["film"] ?? "");
  const isFilm = fragment.startsWith(filmPrefix);
  addEventListener("hashchange", () => {
    if (isFilm || location.hash.startsWith(`#${filmPrefix}`)) location.reload();
  });
  if (isFilm) decodeFilm(fragment).then((film) => new Player(film), showError);
  return isFilm;
}

function showError(error: unknown): void {
  if (!(error instanceof FilmError)) throw error;
  for (const part of document.querySelectorAll("main > *, #link")) part.remove();
  setText(find("notice-text", HTMLElement), error.message);
  find("notice", HTMLElement).hidden = false;
}

class Player {
  #film;
  #picture = new Picture(find("picture", HTMLElement), (now) => this.#draw(now));
  #travellers = new Travellers(this.#picture);
  #slider = find("seek", HTMLInputElement);
  #travels: readonly Travel[];
  /** The entries of the journal, one for each line. */
  #entries: readonly HTMLElement[];
  #now = 0;
  /** How many lines have happened. Several may have the same time. */
  #count = 0;
  /** The time of the last frame, while the film plays. */
  #drawnAt: number | undefined;

  constructor(film: Film) {
    this.#film = film;
    this.#travels = film.messages.map(([from, to, item, startsAt, endsAt]) => (
      { type: "FORWARD", from, to, item, startsAt, endsAt }
    ));
    this.#entries = film.lines.map((line, index) => this.#makeEntry(line, index));
    this.#setUpPage();
    this.#setUpControls();
    this.#seekTime(film.endsAt);
  }

  #setUpPage(): void {
    const { title, goal, verdict } = this.#film;
    const task = element(
      "section",
      { class: "film-task" },
      element("h2", {}, title),
      element("p", { class: "soft" }, goal),
      element("p", { id: "verdict" }, verdict),
    );
    for (const part of document.querySelectorAll(".hero .controls, #link")) part.remove();
    const kept = document.querySelectorAll(".hero, .journal");
    document.querySelector("main")?.replaceChildren(task, ...kept);
    document.title = `${title} · ring lab`;
    setText(find("where", HTMLElement), "A recorded run of your servers, from ring grade.");
    find("journal", HTMLElement).replaceChildren(...this.#entries.toReversed());
    document.body.classList.add("film");
  }

  #setUpControls(): void {
    onClicks({
      play: () => this.#drawnAt === undefined ? this.#play() : this.#pause(),
      back: () => this.#seekLine(this.#count - 2),
      forward: () => this.#seekLine(this.#count),
      ahead: () => this.#seekTime(this.#now + aheadMs),
    });
    find("step", HTMLButtonElement).disabled = true;
    setAttributes(this.#slider, { max: this.#film.endsAt });
    this.#slider.addEventListener("input", () => this.#seekTime(Number(this.#slider.value)));
  }

  #makeEntry([at, text, topic]: Film["lines"][number], index: number): HTMLLIElement {
    const words = element(topic === "" ? "b" : "span", {}, text);
    return element("li", {}, button({}, () => this.#seekLine(index), element("time", {}, timeText(at)), words));
  }

  #play(): void {
    if (this.#now >= this.#film.endsAt) this.#seekTime(0);
    this.#drawnAt = performance.now();
    setText(find("play", HTMLButtonElement), "Pause");
    this.#picture.run();
  }

  #pause(): void {
    this.#drawnAt = undefined;
    setText(find("play", HTMLButtonElement), "Play");
  }

  #seekTime(at: number): void {
    this.#pause();
    this.#moveTo(at);
  }

  #seekLine(index: number): void {
    const line = this.#film.lines[Math.max(0, index)];
    if (line === undefined) return this.#seekTime(this.#film.endsAt);
    this.#pause();
    this.#now = line[0];
    this.#count = Math.max(0, index) + 1;
    this.#show();
  }

  #moveTo(at: number): void {
    this.#now = Math.min(at, this.#film.endsAt);
    this.#count = this.#film.lines.findLastIndex(([at]) => at <= this.#now) + 1;
    this.#show();
  }

  /** Draws one frame. Returns whether another one is needed. */
  #draw(realNow: number): boolean {
    if (this.#drawnAt !== undefined) {
      const realMs = Math.min(frameMsMax, Math.max(0, realNow - this.#drawnAt));
      this.#drawnAt = realNow;
      this.#moveTo(this.#now + realMs * Number(find("speed", HTMLSelectElement).value));
      if (this.#now >= this.#film.endsAt) this.#pause();
    }
    const now = this.#now;
    this.#travellers.set(this.#travels.filter((each) => each.startsAt <= now && now < each.endsAt));
    this.#travellers.draw(now);
    return this.#drawnAt !== undefined;
  }

  #show(): void {
    const { lines, cuts, endsAt } = this.#film;
    const cut = cuts.find(([from, until]) => from <= this.#now && this.#now < until);
    const isOver = this.#now >= endsAt && this.#count === lines.length;
    this.#showServers();
    setText(find("centre-title", HTMLElement), isOver ? "Here it breaks" : "");
    setText(find("centre-text", HTMLElement), cut === undefined ? "" : `Cut off: ${cut[2]}`);
    setText(find("step", HTMLButtonElement), lines[this.#count - 1]?.[1] ?? "");
    setText(find("time", HTMLElement), timeText(this.#now));
    this.#slider.value = `${this.#now}`;
    this.#entries.forEach((entry, index) => entry.classList.toggle("to-come", index >= this.#count));
    this.#scrollJournal();
  }

  /** Keeps the current line in view. `scrollIntoView` would also scroll the page. */
  #scrollJournal(): void {
    const journal = find("journal", HTMLElement);
    const frame = journal.getBoundingClientRect();
    const entry = this.#entries[this.#count - 1]?.getBoundingClientRect() ?? frame;
    if (entry.top >= frame.top && entry.bottom <= frame.bottom) return;
    journal.scrollTop += entry.top - frame.top - frame.height / 2;
  }

  #showServers(): void {
    const now = this.#now;
    const ways = new Map<string, string>();
    const started = this.#film.servers.filter(([, startsAt]) => startsAt <= now);
    const views = started.map(([name, , diesAt]) => {
      const isDead = diesAt <= now;
      const state = this.#film.states.findLast(([at, server]) => server === name && at <= now);
      const [, , next = "", files = ""] = state ?? [];
      const isKnown = next !== name && started.some(([other]) => other === next);
      if (!isDead && isKnown) ways.set(name, next);
      return {
        member: {
          id: name,
          incarnation: 0,
          position: name,
          address: isDead || next === "" ? "" : `next: ${next === name ? "itself" : next}`,
          status: isDead ? "dead" : "alive",
        },
        name,
        isChosen: false,
        files: "",
        equality: "unknown",
        state: isDead ? "dead" : files,
      } as const;
    });
    this.#picture.show(views, ways);
  }
}
