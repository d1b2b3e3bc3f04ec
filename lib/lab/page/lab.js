/** The lab: shows an experiment at some moment, with controls for it. */
import { element, find, setAttributes, setText } from "../../web/page/element.js";
import { startTheme } from "../../web/page/theme.js";
import { bugs } from "../bugs.ts";
import { action } from "../action.ts";
import { freshRing, LinkError, readLink, writeLink } from "../experiment.ts";
import { promiseOf, promises } from "../promises.ts";
import { Timeline } from "../timeline.ts";
import { ringsOf, viewOf } from "../view.ts";
import { Chosen } from "./chosen.js";
import { openFilm } from "./film.js";
import { free, LessonCard } from "./lesson_card.js";
import { Stage } from "./stage.js";
import { formatTime, Story } from "./story.js";

/** @typedef {import("../experiment.ts").Experiment} Experiment */
/** @typedef {import("../action.ts").Action} Action */

/** How far the button "+5 s" goes, in virtual milliseconds. */
const aheadMs = 5_000;

/** The most time that passes between two frames, in milliseconds. So time stands still while the page is hidden. */
const frameMsMax = 100;

/** The label of the button that copies a link, and how long it then says "Copied", in milliseconds. */
const linkLabel = "Copy a link to this moment";
const copiedMs = 3_000;

/** How long the timeline may work on snapshots between two frames, in milliseconds. */
const tendMs = 6;

/** One lab in one page. */
class Lab {
  #timeline = new Timeline(freshRing());
  /** The shown moment, in milliseconds with fractions. */
  #clock = 0;
  #isPlaying = false;
  #drawnAt = 0;
  /** The name of the server that is chosen. */
  #server = "A";
  #shownSteps = -1;
  #stage;
  #chosen = new Chosen((what) => this.#perform(what));
  #story = new Story((at) => this.#seek(at));
  #lesson = new LessonCard((number) => this.#openLesson(number));
  #isMessageShown = false;
  /** Whether the time starts only with the user's first action. */
  #isWaiting = false;
  /** Whether the user has switched on all controls in a lesson. */
  #wantsAll = false;
  #play = find("play", HTMLButtonElement);
  #seekBar = find("seek", HTMLInputElement);
  #speed = find("speed", HTMLSelectElement);
  #copies = find("copies", HTMLSelectElement);
  #bugList = find("bugs", HTMLSelectElement);

  constructor() {
    this.#stage = new Stage(find("picture", HTMLElement), {
      onFrame: (now) => this.#draw(now),
      onServer: (id) => this.#chooseServer(id),
      onMessage: (message) => this.#showMessage(message),
    });
    this.#bugList.append(
      element("option", { value: "" }, "none"),
      ...bugs.map(({ key, name }) => element("option", { value: key }, name)),
    );
    this.#listen();
  }

  #listen() {
    /** @type {Record<string, () => void>} */
    const clicks = {
      play: () => this.#isPlaying ? this.#pause() : this.#start(),
      back: () => this.#step(() => this.#timeline.stepBack()),
      forward: () => this.#step(() => this.#timeline.stepForward()),
      ahead: () => this.#seek(this.#timeline.now + aheadMs),
      add: () => this.#perform(action("add", this.#firstUp())),
      part: () => this.#perform(action("part", this.#half())),
      mend: () => this.#perform(action("mend")),
      link: () => this.#copyLink(),
      "show-bug": () => this.#showBug(),
      all: () => {
        this.#wantsAll = !this.#wantsAll;
        this.#showControls();
        this.#refresh();
      },
      step: () => {
        const { lastMessage } = this.#timeline.run;
        if (lastMessage !== undefined) this.#showMessage(lastMessage);
      },
    };
    for (const [id, act] of Object.entries(clicks)) {
      find(id, HTMLButtonElement).addEventListener("click", act);
    }
    this.#seekBar.addEventListener("input", () => this.#seek(Number(this.#seekBar.value)));
    this.#bugList.addEventListener("change", () => {
      const { experiment, now } = this.#timeline;
      this.open({ ...experiment, bug: this.#bugList.value }, now);
      this.#start();
    });
    this.#copies.addEventListener("change", () => {
      const { experiment, now } = this.#timeline;
      if (experiment.subject.type !== "ring") return;
      const subject = { ...experiment.subject, minCopies: Number(this.#copies.value) };
      this.open({ ...experiment, subject }, now);
      this.#start();
    });
    addEventListener("hashchange", () => this.openLink());
  }

  /** @param {import("../../ring/message.ts").MemberMessage} message */
  #showMessage(message) {
    if (!this.#shows("time")) return;
    this.#pause();
    this.#chosen.showMessage(message);
    this.#isMessageShown = true;
  }

  /** Opens the experiment in the address of the page, or the first lesson. */
  openLink() {
    const text = location.hash.slice(1);
    if (text === "") return this.#openLesson(0);
    try {
      const { experiment, at } = readLink(text);
      this.#lesson.show(free);
      this.open(experiment, at);
    } catch (error) {
      if (!(error instanceof LinkError)) throw error;
      this.#openLesson(0);
      this.#notify(`This link cannot be read: ${error.message}.`);
    }
  }

  /**
   * Shows an experiment at a moment, and stops time.
   *
   * @param {Experiment} experiment
   * @param {number} at
   */
  open(experiment, at) {
    this.#pause();
    this.#timeline = new Timeline(experiment, at);
    this.#clock = this.#timeline.now;
    this.#bugList.value = experiment.bug;
    const { subject } = experiment;
    const [servers, minCopies] = subject.type === "ring"
      ? [subject.servers, subject.minCopies]
      : [1, 1];
    const counts = Array.from({ length: servers }, (_, index) => index + 1);
    this.#copies.replaceChildren(
      ...counts.map((count) => element("option", { value: count }, `${count}`)),
    );
    this.#copies.value = `${minCopies}`;
    this.#copies.disabled = subject.type !== "ring";
    this.#isMessageShown = false;
    this.#notify("");
    this.#showControls();
    this.#refresh();
  }

  /**
   * Whether a control is shown. A lesson shows those that it needs.
   *
   * @param {string | null} control
   */
  #shows(control) {
    const { lesson } = this.#lesson;
    return this.#wantsAll || lesson === undefined || lesson.controls.some((one) => one === control);
  }

  #showControls() {
    for (const part of document.querySelectorAll("[data-control]")) {
      setAttributes(part, { hidden: !this.#shows(part.getAttribute("data-control")) });
    }
    const all = find("all", HTMLButtonElement);
    all.hidden = this.#lesson.lesson === undefined;
    setAttributes(all, { "aria-pressed": `${this.#wantsAll}` });
    find("step", HTMLButtonElement).disabled = !this.#shows("time");
    document.body.classList.toggle("plain", !this.#shows("time"));
  }

  /** @param {number} number of a lesson, or {@linkcode free} */
  #openLesson(number) {
    // The address still contains the previous experiment.
    history.replaceState(null, "", location.pathname + location.search);
    this.#lesson.show(number);
    const { lesson } = this.#lesson;
    this.open(lesson?.experiment ?? freshRing(), lesson?.at ?? 0);
    if (lesson !== undefined) this.#speed.value = `${lesson.speed}`;
    this.#isWaiting = lesson?.waits === true;
    if (!this.#isWaiting) this.#start();
  }

  #start() {
    if (this.#timeline.run.isOver) return;
    this.#isPlaying = true;
    this.#isWaiting = false;
    // Screen readers cannot follow so many steps per second.
    setAttributes(find("told", HTMLElement), { "aria-live": "off" });
    this.#drawnAt = performance.now();
    setText(this.#play, "Pause");
    this.#stage.run();
  }

  #pause() {
    this.#isPlaying = false;
    setAttributes(find("told", HTMLElement), { "aria-live": "polite" });
    setText(this.#play, "Play");
  }

  /** @param {() => void} go */
  #step(go) {
    this.#pause();
    go();
    this.#clock = this.#timeline.now;
    this.#refresh();
  }

  /** @param {number} at */
  #seek(at) {
    this.#timeline.seek(at);
    this.#clock = this.#timeline.now;
    this.#refresh();
  }

  /** @param {Action} what */
  #perform(what) {
    const { end, now } = this.#timeline;
    const isDone = this.#timeline.perform(what);
    const hasDiscarded = isDone && end > now;
    this.#notify(
      !isDone
        ? "This action is not possible now."
        : hasDiscarded
        ? `You have changed the past: everything after ${formatTime(now)} was discarded.`
        : "",
    );
    this.#clock = this.#timeline.now;
    if (isDone && this.#isWaiting) this.#start();
    this.#refresh();
  }

  /** @param {string} text the message; empty for none */
  #notify(text) {
    find("notice", HTMLElement).hidden = text === "";
    setText(find("notice-text", HTMLElement), text);
  }

  /** Redraws everything. */
  #refresh() {
    this.#shownSteps = -1;
    this.#stage.run();
  }

  /**
   * Advances the time, and draws a frame. Returns whether another frame is needed.
   *
   * @param {number} now
   */
  #draw(now) {
    if (this.#isPlaying) {
      const passed = Math.min(frameMsMax, Math.max(0, now - this.#drawnAt));
      this.#clock += passed * Number(this.#speed.value);
      this.#timeline.seek(Math.floor(this.#clock));
      if (this.#timeline.run.isOver) this.#pause();
    }
    this.#drawnAt = now;
    const { run } = this.#timeline;
    if (run.stepCount !== this.#shownSteps) this.#show();
    this.#stage.drawTravels(run, run.world.now + this.#clock - this.#timeline.now);
    this.#showTime();
    const until = now + tendMs;
    while (this.#timeline.tend() && performance.now() < until);
    return this.#isPlaying;
  }

  #show() {
    const timeline = this.#timeline;
    const { run } = timeline;
    this.#shownSteps = run.stepCount;
    this.#stage.show(viewOf(run, this.#server));
    this.#story.show(timeline);
    const server = run.world.servers.find(({ name }) => name === this.#server) ??
      run.world.servers[0];
    if (server !== undefined && !this.#isMessageShown) {
      const { lesson } = this.#lesson;
      this.#chosen.showServer(run, server, this.#wantsAll ? undefined : lesson?.controls);
    }
    this.#showCentre();
    this.#showPromises();
    const isOver = run.isOver || timeline.experiment.subject.type === "seed";
    for (const id of ["play", "forward", "ahead"]) {
      find(id, HTMLButtonElement).disabled = run.isOver;
    }
    for (const id of ["add", "part", "mend"]) find(id, HTMLButtonElement).disabled = isOver;
    find("ended", HTMLElement).hidden = !run.isOver;
    // Pauses when the task of the lesson is done, so that the user can look at the result.
    if (this.#lesson.judge(timeline)) this.#pause();
  }

  #showTime() {
    const { now, end } = this.#timeline;
    setAttributes(this.#seekBar, { max: Math.max(end, 1), "aria-valuetext": formatTime(now) });
    this.#seekBar.value = `${now}`;
    setText(find("time", HTMLElement), formatTime(now));
  }

  #showCentre() {
    const { run } = this.#timeline;
    const { servers } = run.world;
    const running = servers.filter(({ running }) => running !== undefined);
    const rings = ringsOf(run).length;
    const title = rings > 1 ? `${rings} rings` : `${running.length} of ${servers.length} run`;
    setText(find("centre-title", HTMLElement), title);
    const digests = new Set(running.map(({ disk }) => disk.digest));
    const text = running.length < 2
      ? ""
      : digests.size === 1
      ? "all have the same files"
      : "not the same files yet";
    setText(find("centre-text", HTMLElement), text);
  }

  #showPromises() {
    const { broken } = this.#timeline.run;
    const found = broken && promiseOf(broken.check);
    const items = promises.map((promise) => {
      if (broken === undefined || promise !== found) return element("li", {}, promise.text);
      const what = `${promise.text}. At ${formatTime(broken.at)}: ${broken.message}.`;
      return element("li", { class: "broken" }, what);
    });
    find("promises", HTMLElement).replaceChildren(...items);
    const bug = bugs.find(({ key }) => key === this.#timeline.experiment.bug);
    find("show-bug", HTMLButtonElement).hidden = bug === undefined;
  }

  /** Plays the actions that reveal the planted bug. */
  #showBug() {
    const bug = bugs.find(({ key }) => key === this.#timeline.experiment.bug);
    if (bug === undefined) return;
    this.#lesson.show(free);
    this.open({ ...freshRing(), bug: bug.key, actions: bug.shownBy }, 0);
    this.#start();
  }

  /** @param {string} id */
  #chooseServer(id) {
    const server = this.#timeline.run.world.servers.find(({ disk }) => disk.id === id);
    if (server === undefined) return;
    this.#server = server.name;
    this.#isMessageShown = false;
    this.#refresh();
  }

  /** The server after which a new one is started: the chosen one, if it runs. */
  #firstUp() {
    const { servers } = this.#timeline.run.world;
    const chosen = servers.find(({ name, isUp }) => isUp && name === this.#server);
    return (chosen ?? servers.find(({ isUp }) => isUp))?.name ?? "";
  }

  /** The names of one half of the servers. */
  #half() {
    const names = this.#timeline.run.world.servers.map(({ name }) => name);
    return names.slice(0, Math.ceil(names.length / 2)).join("");
  }

  async #copyLink() {
    const { experiment, now } = this.#timeline;
    const text = writeLink({ experiment, at: now });
    history.replaceState(null, "", `#${text}`);
    const button = find("link", HTMLButtonElement);
    try {
      await navigator.clipboard.writeText(location.href);
      setText(button, "Copied");
    } catch {
      // Some browsers deny access to the clipboard.
      setText(button, "It is in the address bar");
    }
    setTimeout(() => setText(button, linkLabel), copiedMs);
  }
}

// A ring server also serves the page of its ring. Elsewhere that page does not exist, so the link is hidden.
find("ring", HTMLAnchorElement).hidden = !location.pathname.endsWith("/_ring/lab/");
startTheme(find("theme", HTMLButtonElement));
if (!openFilm()) new Lab().openLink();
