/** The lab: shows an experiment at some moment, with controls for it. */
import "../../../runtime/older_runtimes.ts"; // first, as other modules use these functions when they load
import { element, find, onClicks, setAttributes, setText } from "../../../page/shared/element.ts";
import { startTheme } from "../../../page/shared/theme.ts";
import { confirmStart } from "../../../page/shared/too_old.ts";
import type { MemberMessage } from "../../../ring/message.ts";
import { filmPrefix } from "../../grade/film.ts";
import { type Action, action } from "../action.ts";
import { bugs, findBug, isHunted } from "../bugs.ts";
import { Course, lessonPrefix } from "../course.ts";
import { type Experiment, freshRing, LinkError, type Moment, readLink, writeLink } from "../experiment.ts";
import type { Lesson } from "../lesson.ts";
import { decodeLessons, LessonFileError } from "../lesson_file.ts";
import { promiseOf, promises } from "../promises.ts";
import type { Run } from "../run.ts";
import { haveSameFiles, up } from "../observations.ts";
import { Timeline } from "../timeline.ts";
import { ringsOf, viewOf } from "../view.ts";
import { readWorkLink, workPrefix } from "../work.ts";
import { AddressBar } from "./address_bar.ts";
import { Chosen } from "./chosen.ts";
import { copy } from "./clipboard.ts";
import { aheadMs, frameMsMax, openFilm } from "./film.ts";
import { HandIn } from "./hand_in.ts";
import { LessonCard } from "./lesson_card.ts";
import { Progress } from "./progress.ts";
import { closeReview, showReview } from "./review_page.ts";
import { Stage } from "./stage.ts";
import { timeText } from "../../grade/recording.ts";
import { Story } from "./story.ts";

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
  #course;
  #lesson;
  #handIn;
  #address = new AddressBar();
  /** The message that is shown in place of the server, until the moment changes. */
  #message: MemberMessage | undefined;
  /** Whether the time starts with the user's next action. */
  #isWaiting = false;
  /** Whether the user has switched on all controls in a lesson. */
  #wantsAll = false;
  #play = find("play", HTMLButtonElement);
  #seekBar = find("seek", HTMLInputElement);
  #speed = find("speed", HTMLSelectElement);
  #copies = find("copies", HTMLSelectElement);
  #bugList = find("bugs", HTMLSelectElement);

  constructor(course: Course) {
    const progress = new Progress();
    this.#course = course;
    this.#lesson = new LessonCard(course, {
      progress,
      onOpen: (lesson) => this.#openLesson(lesson),
      onAnswer: () => this.#goOn(),
    });
    this.#handIn = new HandIn(course, { progress, onForget: () => this.#openLesson(course.first) });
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

  #listen(): void {
    onClicks({
      play: () => this.#isPlaying ? this.#pause() : this.#start(),
      back: () => this.#step(() => this.#timeline.stepBack()),
      forward: () => this.#step(() => this.#timeline.stepForward()),
      ahead: () => this.#seek(this.#timeline.now + aheadMs),
      add: () => this.#perform(action("add", this.#firstUp())),
      part: () => this.#perform(action("part", this.#half())),
      mend: () => this.#perform(action("mend")),
      link: () => this.#copyLink(),
      "open-hand-in": () => {
        this.#pause();
        this.#handIn.open(this.#timeline.run.moment);
      },
      "show-bug": () => this.#showBug(),
      all: () => {
        this.#wantsAll = !this.#wantsAll;
        this.#showControls();
        this.#refresh();
      },
      step: () => {
        const { lastMessage } = this.#timeline.run.watcher;
        if (lastMessage !== undefined) this.#showMessage(lastMessage);
      },
    });
    this.#seekBar.addEventListener("input", () => this.#seek(Number(this.#seekBar.value), { mayWait: true }));
    this.#seekBar.addEventListener("change", () => this.#showAddress());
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

  #showMessage(message: MemberMessage): void {
    if (!this.#shows("time")) return;
    this.#pause();
    this.#message = message;
    this.#show();
    this.#chosen.reveal();
  }

  /** Opens what the address of the page names: a lesson, an experiment or a student's work. */
  async openLink(): Promise<void> {
    const text = location.hash.slice(1);
    // The page is loading again, for the film.
    if (text.startsWith(filmPrefix)) return;
    try {
      if (text.startsWith(workPrefix)) return await this.#openWork(text);
      if (text.startsWith(lessonPrefix)) this.#openLesson(this.#course.lessonAt(text));
      else if (text === "") this.#openLesson(this.#course.first);
      else this.#openMoment(readLink(text));
    } catch (error) {
      if (!(error instanceof LinkError)) throw error;
      this.#openLesson(this.#course.first);
      notify(`This link cannot be read: ${error.message}.`);
    }
    this.#address.accept(this.#link);
  }

  async #openWork(text: string): Promise<void> {
    const work = await readWorkLink(text);
    if (location.hash.slice(1) !== text) return;
    this.#pause();
    notify("");
    showReview(work, this.#course);
  }

  #openMoment({ experiment, at }: Moment): void {
    const { title, prediction } = this.#address.lesson ?? {};
    const lesson = this.#course.all.find((each) => each.title === title) ?? this.#course.huntFor(experiment);
    this.#begin(lesson, prediction);
    this.open(experiment, at);
    this.#isWaiting = lesson !== undefined;
    if (!this.#shows("time") && this.#awaitsAnswer) this.#start();
  }

  /** Shows an experiment at a moment, and stops time. */
  open(experiment: Experiment, at: number): void {
    this.#pause();
    closeReview();
    this.#timeline = new Timeline(experiment, at);
    this.#bugList.value = experiment.bug;
    const { subject } = experiment;
    const [servers, minCopies] = subject.type === "ring" ? [subject.servers, subject.minCopies] : [1, 1];
    const counts = Array.from({ length: servers }, (_, index) => index + 1);
    this.#copies.replaceChildren(...counts.map((count) => element("option", { value: count }, `${count}`)));
    this.#copies.value = `${minCopies}`;
    this.#copies.disabled = subject.type !== "ring";
    this.#showControls();
    this.#showMoment();
  }

  /** The controls of the open lesson; `undefined` for all. There are none until its question is answered. */
  get #controls() {
    const { lesson, phase } = this.#lesson;
    if (phase === "predict") return [];
    if (this.#wantsAll || lesson === undefined || lesson.controls.includes("all")) return undefined;
    // A student who was wrong needs the journal.
    return phase === "observe" ? [...lesson.controls, "time" as const] : lesson.controls;
  }

  #shows(control: string | null): boolean {
    return this.#controls?.some((one) => one === control) ?? true;
  }

  #showControls(): void {
    for (const part of document.querySelectorAll("[data-control]")) {
      setAttributes(part, { hidden: !this.#shows(part.getAttribute("data-control")) });
    }
    const { lesson, phase } = this.#lesson;
    const all = find("all", HTMLButtonElement);
    all.hidden = lesson === undefined || lesson.controls.includes("all") || phase === "predict";
    setAttributes(all, { "aria-pressed": `${this.#wantsAll}` });
    // The red guarantee would answer the question.
    if (lesson?.asksAfter && phase === "observe") find("guarantees", HTMLElement).hidden = true;
    find("step", HTMLButtonElement).disabled = !this.#shows("time");
    document.body.classList.toggle("plain", !this.#shows("time"));
  }

  /** @param lesson `undefined` for the user's own experiment */
  #openLesson(lesson: Lesson | undefined): void {
    this.#begin(lesson);
    this.open(lesson?.experiment ?? freshRing(), lesson?.at ?? 0);
    this.#goOn();
  }

  /** Shows the texts of a lesson, and forgets the choices of the previous one. */
  #begin(lesson: Lesson | undefined, prediction?: string): void {
    this.#lesson.show(lesson, prediction);
    this.#server = "A";
    if (lesson !== undefined) this.#speed.value = `${lesson.speed}`;
  }

  /** The link of the shown moment. Until the run of a lesson has begun, that is the link of the lesson. */
  get #link(): string {
    const { experiment, now } = this.#timeline;
    const { lesson } = this.#lesson;
    const link = writeLink({ experiment, at: now });
    return lesson !== undefined && link === writeLink(lesson) ? this.#course.linkTo(lesson) : link;
  }

  #showAddress({ mayWait = false } = {}): void {
    const { lesson, prediction } = this.#lesson;
    this.#address.show(this.#link, { lesson: lesson && { title: lesson.title, prediction }, mayWait });
  }

  /** Shows the controls for the next thing to do. Starts the time, if that is an experiment. */
  #goOn(): void {
    const { phase = "experiment" } = this.#lesson;
    this.#showControls();
    this.#refresh();
    this.#isWaiting = phase === "experiment";
    if (this.#isWaiting && this.#shows("time")) this.#start();
  }

  #start(): void {
    if (this.#timeline.run.isOver) return;
    this.#isPlaying = true;
    this.#isWaiting = false;
    this.#message = undefined;
    // Screen readers cannot follow so many steps per second.
    setAttributes(find("told", HTMLElement), { "aria-live": "off" });
    this.#drawnAt = performance.now();
    setText(this.#play, "Pause");
    this.#refresh();
  }

  #pause(): void {
    if (this.#isPlaying) {
      this.#clock = this.#timeline.now;
      this.#showAddress();
      this.#refresh();
    }
    this.#isPlaying = false;
    setAttributes(find("told", HTMLElement), { "aria-live": "polite" });
    setText(this.#play, "Play");
  }

  #step(go: () => void): void {
    this.#pause();
    go();
    this.#showMoment();
  }

  #seek(at: number, { mayWait = false } = {}): void {
    this.#timeline.seek(at);
    this.#showMoment({ mayWait });
  }

  #perform(what: Action): void {
    const { end, now } = this.#timeline;
    const isDone = this.#timeline.perform(what);
    const hasDiscarded = isDone && end > now;
    this.#showMoment();
    notify(
      !isDone
        ? "This action is not possible now."
        : hasDiscarded
        ? `You have changed the past: everything after ${timeText(now)} was discarded.`
        : "",
    );
    if (isDone && (this.#isWaiting || !this.#shows("time"))) this.#start();
  }

  /** Shows the moment that the user has gone to, and nothing that belongs to the previous one. */
  #showMoment({ mayWait = false } = {}): void {
    this.#clock = this.#timeline.now;
    this.#message = undefined;
    notify("");
    this.#showAddress({ mayWait });
    this.#refresh();
  }

  /** Redraws everything. */
  #refresh(): void {
    this.#shownSteps = -1;
    this.#stage.run();
  }

  /** Advances the time, and draws a frame. Returns whether another frame is needed. */
  #draw(now: number): boolean {
    if (this.#isPlaying) {
      const passed = Math.min(frameMsMax, Math.max(0, now - this.#drawnAt));
      this.#clock += passed * Number(this.#speed.value);
      this.#timeline.seek(Math.floor(this.#clock));
      this.#showAddress({ mayWait: true });
      if (this.#timeline.run.isOver) this.#pause();
    }
    this.#drawnAt = now;
    const { run } = this.#timeline;
    if (run.watcher.stepCount !== this.#shownSteps) this.#show();
    this.#stage.drawTravels(run, run.world.now + this.#clock - this.#timeline.now);
    this.#showTime();
    const until = now + tendMs;
    while (this.#timeline.tend() && performance.now() < until);
    return this.#isPlaying;
  }

  #show(): void {
    const timeline = this.#timeline;
    const { run } = timeline;
    this.#shownSteps = run.watcher.stepCount;
    // The chosen server may not have been added yet.
    const server = run.world.servers.find(({ name }) => name === this.#server) ?? run.world.servers[0];
    this.#stage.show(viewOf(run, server?.name ?? ""));
    this.#story.show(timeline);
    if (server !== undefined) this.#chosen.showServer(run, server, this.#controls);
    if (this.#message !== undefined) this.#chosen.showMessage(this.#message);
    this.#showCentre();
    showGuarantees(run);
    const isOver = run.isOver || timeline.experiment.subject.type === "seed";
    for (const id of ["play", "forward", "ahead"]) {
      find(id, HTMLButtonElement).disabled = run.isOver;
    }
    for (const id of ["add", "part", "mend"]) find(id, HTMLButtonElement).disabled = isOver;
    find("ended", HTMLElement).hidden = !run.isOver;
    // Without controls for the time, it passes only while a request waits for its answer.
    if (!this.#shows("time") && !this.#awaitsAnswer) this.#pause();
    if (!this.#lesson.judge(run)) return;
    // Pauses when the task of the lesson is done, so that the user can look at the result.
    this.#pause();
    this.#showControls();
  }

  get #awaitsAnswer(): boolean {
    const { watcher, actionsDone } = this.#timeline.run;
    return watcher.answers.length < actionsDone;
  }

  #showTime(): void {
    const { now, end } = this.#timeline;
    setAttributes(this.#seekBar, { max: Math.max(end, 1), "aria-valuetext": timeText(now) });
    this.#seekBar.value = `${now}`;
    setText(find("time", HTMLElement), timeText(now));
  }

  #showCentre(): void {
    const { run } = this.#timeline;
    const [running, rings] = [up(run).length, ringsOf(run).length];
    const title = rings > 1 ? `${rings} rings` : `${running} of ${run.world.servers.length} run`;
    setText(find("centre-title", HTMLElement), title);
    const text = running < 2 ? "" : haveSameFiles(run) ? "all have the same files" : "not the same files yet";
    setText(find("centre-text", HTMLElement), text);
  }

  /** Plays the actions that reveal the planted bug. */
  #showBug(): void {
    const bug = findBug(this.#timeline.experiment.bug);
    if (bug === undefined) return;
    this.#lesson.show(undefined);
    this.open({ ...freshRing(), bug: bug.key, actions: bug.shownBy }, 0);
    this.#start();
  }

  #chooseServer(id: string): void {
    const server = this.#timeline.run.world.servers.find(({ disk }) => disk.id === id);
    if (server === undefined) return;
    this.#server = server.name;
    this.#message = undefined;
    this.#show();
    // With all controls, the buttons of a server are in its panel.
    if (this.#controls === undefined) this.#chosen.reveal();
  }

  /** The server after which a new one is started: the chosen one, if it runs. */
  #firstUp(): string {
    const { servers } = this.#timeline.run.world;
    const chosen = servers.find(({ name, isUp }) => isUp && name === this.#server);
    return (chosen ?? servers.find(({ isUp }) => isUp))?.name ?? "";
  }

  /** The names of one half of the servers. */
  #half(): string {
    const names = this.#timeline.run.world.servers.map(({ name }) => name);
    return names.slice(0, Math.ceil(names.length / 2)).join("");
  }

  async #copyLink(): Promise<void> {
    const { experiment, now } = this.#timeline;
    this.#showAddress();
    await copy(new URL(`#${writeLink({ experiment, at: now })}`, location.href).href, {
      button: find("link", HTMLButtonElement),
      label: "Copy a link to this moment",
      otherwise: "It is in the address bar",
    });
  }
}

/** @param text the message; empty for none */
function notify(text: string): void {
  find("notice", HTMLElement).hidden = text === "";
  setText(find("notice-text", HTMLElement), text);
}

/** Loads a teacher's lessons, if there are any, and opens the link. */
async function startLab(): Promise<void> {
  const { own, problem } = await loadOwnLessons();
  await new Lab(new Course(own)).openLink();
  if (problem !== "") notify(problem);
}

// A ring server also serves the page of its ring. Elsewhere that page does not exist, so the link is hidden.
find("ring", HTMLAnchorElement).hidden = !location.pathname.endsWith("/_ring/lab/");
startTheme(find("theme", HTMLButtonElement));
if (!openFilm()) startLab();
confirmStart();

/** Shows the guarantees of a run, and its planted bug unless that is hidden. */
function showGuarantees({ broken, experiment: { bug } }: Run): void {
  const found = broken && promiseOf(broken.check);
  const items = promises.map((promise) => {
    if (broken === undefined || promise !== found) return element("li", {}, promise.text);
    const what = `${promise.text}. At ${timeText(broken.at)}: ${broken.message}.`;
    return element("li", { class: "broken" }, what);
  });
  find("promises", HTMLElement).replaceChildren(...items);
  find("planted", HTMLElement).hidden = isHunted(bug);
  find("show-bug", HTMLButtonElement).hidden = bug === "";
}

/** Loads a teacher's lessons from the file that the address names, `?lessons=week3.txt`, or says why it cannot. */
async function loadOwnLessons(): Promise<{ own: readonly Lesson[]; problem: string }> {
  const path = new URLSearchParams(location.search).get("lessons");
  try {
    return { own: path === null ? [] : decodeLessons(await download(path)), problem: "" };
  } catch (error) {
    if (!(error instanceof LessonFileError)) throw error;
    return { own: [], problem: `The lessons in "${path}" cannot be read: ${error.message}.` };
  }
}

async function download(path: string): Promise<Uint8Array<ArrayBuffer>> {
  if (location.protocol === "file:") {
    throw new LessonFileError("the lab has to come from a web server, such as ring lab --lessons");
  }
  try {
    // Only from the lab's own site: a link must not show the text of a stranger under its address.
    const url = path.replace(/[%#?]/g, encodeURIComponent);
    const response = await fetch(url, { mode: "same-origin", cache: "no-cache" });
    if (!response.ok) throw new LessonFileError(`the web server answers ${response.status}`);
    return new Uint8Array(await response.arrayBuffer());
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new LessonFileError("the download failed; the file has to be on the same site as the lab");
  }
}
