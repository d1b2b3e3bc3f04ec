/**
 * Uploads files, a few at a time, and shows each in a list. No file replaces another one unless the user says so.
 *
 * Small files are sent with one request, many of them together. All others, and the small ones whose request has
 * failed, are resumable uploads (`resumable_upload.ts`): these wait when the line breaks.
 */
import type { OwnStatus, Replies } from "../../protocol/http_replies.ts";
import { encodeReference, isFolderName, toName } from "../../protocol/records/name.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { fileUrl, home, isOutsideSite, ringUrl } from "../addresses.ts";
import { type Answer, beginCommand, call, type Done, parallelMax, reasonIn, send } from "../command.ts";
import { sendNewFolder } from "../files/renaming.ts";
import type { NamedFile } from "./dropped.ts";
import { find, setText } from "../shared/element.ts";
import { link } from "../login/link.ts";
import { mayWrite } from "../login/log_in.ts";
import { isLive } from "../../status/members.ts";
import { lastPart, listNames } from "../files/names.ts";
import { ask, choose, whenFree } from "../controls/question.ts";
import { type Outcome, Route, uploadResumably } from "./resumable_upload.ts";
import { isAdder, mayChange, pathOfLink } from "../login/rights.ts";
import { readJson } from "../read_json.ts";
import type { Ring } from "../servers/ring.ts";
import { withEndingDeploys } from "../trash/ending_deploys.ts";
import { chooseFiles, hasExcluded, type LeftOut } from "./left_out.ts";
import { dateField, encodePack, mayRetry, sendRequest, takePack, type UploadRequest } from "./upload_request.ts";
import { leftOutRow, UploadRow } from "./upload_row.ts";
import { UploadTotal } from "./upload_total.ts";

/** The most successful uploads in the list, and how long each stays there, in milliseconds. Failed ones all stay. */
const shownMax = 40;
const doneMs = 4000;

/** How long the system files that were left out are shown, in milliseconds. */
const litterMs = 10_000;

/** The largest file that is sent with one request, in bytes. */
const smallBytesMax = 256 * 1024;

/**
 * How often a guest's upload is tried again. While a link follows its folder, it refuses the old name, and seems ended.
 */
const retriesMax = { forbidden: 2, ended: 5 };

/** The header fields for a name that is taken, by what the user wants. */
const takenFields = { ask: { "If-None-Match": "*" }, keep: {}, replace: { "Overwrite": "T" } };

/** The files that were chosen together have one answer for names that are taken. `answer` resolves when it is given. */
type Choice = { ifTaken: keyof typeof takenFields; answer?: Promise<boolean> };

/** `isAlone` if it has to be a resumable upload. */
type Job = NamedFile & { choice: Choice; isAlone: boolean };

/** Chooses the files to upload into a folder. Asks the server who can read them, if that matters. */
export async function chooseFilesIn(
  files: readonly NamedFile[],
  { folder, status }: { folder: string; status: OwnStatus | undefined },
): ReturnType<typeof chooseFiles> {
  const found = hasExcluded(files) ? await readJson("audiences.json", { folder }) : { audiences: [] };
  return await chooseFiles(files, {
    audiences: found?.audiences ?? [{ place: folder, audience: "unknown" }],
    obeysPasswords: (name) => !isOutsideSite(name, status),
  });
}

/** The uploads of this page. */
export class Uploads {
  #panel = find("uploads", HTMLElement);
  #list = find("uploads-list", HTMLElement);
  #leftOut = find("uploads-left-out", HTMLElement);
  #summary = find("uploads-summary", HTMLElement);
  #note = find("uploads-note", HTMLElement);
  #bar = find("uploads-progress", HTMLProgressElement);
  #close = find("uploads-close", HTMLButtonElement);
  #again = find("uploads-again", HTMLButtonElement);
  #free = find("uploads-free", HTMLButtonElement);
  /** The path with the largest protected copies, after an upload had no space. */
  #largest: Promise<ProtectedPath | undefined> | undefined;
  #ring;
  #onDone;
  #route = new Route(() => {
    const { reachable, status } = this.#ring;
    // The address of a site refuses uploads.
    return { webs: reachable.flatMap(({ web, page = web }) => page ?? []), ticket: status?.uploadTicket };
  });
  #waiting: Job[] = [];
  /** The rows of the running requests, each with the reason why it waits, if it does. */
  #underWay = new Map<UploadRow, string>();
  #failed: Job[] = [];
  /** They are made after the files, whose uploads wait for the line. */
  #emptyFolders: NamedFile[] = [];
  /** The files that a guest can take back, by their names in the ring if the guest may know these. */
  #receipts = new Map<string, { row: UploadRow; job: Job; receipt: string }>();
  #stopper = new AbortController();
  #wakeLock: Promise<WakeLockSentinel | undefined> | undefined;
  // The following are about the files since the list was last done.
  #total = new UploadTotal();
  #command = { id: "", headers: {} };
  #notes = new Set<string>();
  /** How often each name was chosen. */
  #names = new Map<string, number>();
  /** The names of the files that have got a number. */
  #numbered: string[] = [];

  /**
   * @param options `onDone` is called when all uploads are done, with a sentence about the result, the ID of the
   *   command, and its files.
   */
  constructor(ring: Ring, { onDone }: { onDone: (done: Done) => void }) {
    this.#ring = ring;
    this.#onDone = onDone;
    this.#close.addEventListener("click", () => this.#stop());
    this.#again.addEventListener("click", async () => {
      if (!await mayWrite()) return;
      for (const row of this.#list.querySelectorAll(".failed")) row.remove();
      this.#close.focus();
      this.add(this.#failed.splice(0));
    });
    this.#free.addEventListener("click", () => this.#freeSpace());
    // The browser then asks the user whether to leave the page.
    addEventListener("beforeunload", (event) => {
      if (this.left > 0) event.preventDefault();
    });
    // The browser takes the lock away from a page that is hidden.
    document.addEventListener("visibilitychange", () => this.#keepScreenOn());
  }

  /** How many files are still waiting or being uploaded. */
  get left(): number {
    return this.#total.left;
  }

  /**
   * Uploads files, and then makes the empty folders among them. The caller checks that the user is logged in.
   *
   * @param note about the choice of the files, for the end
   */
  async add(chosen: readonly NamedFile[], note: string = ""): Promise<void> {
    const [first] = chosen;
    if (first === undefined) return;
    // The status has the addresses of the other servers, and these may have changed.
    const loading = this.#ring.loadStatus();
    if (this.#ring.status === undefined) await loading;
    if (this.#total.left === 0) {
      this.#total = new UploadTotal();
      this.#command = beginCommand(`put ${first.name}${chosen.length > 1 ? " …" : ""}`, { type: "put" });
      [this.#names, this.#notes, this.#numbered] = [new Map(), new Set(), []];
      this.#route.web = home;
    }
    if (note !== "") this.#notes.add(note);
    const { status } = this.#ring;
    const choice: Choice = { ifTaken: "ask" };
    const files = chosen.filter(({ name }) => !isFolderName(name));
    const folders = chosen.filter(({ name }) => isFolderName(name));
    if (isAdder(status)) {
      if (chosen.some(({ depth }) => depth) || folders.length > 0) {
        this.#notes.add("This link takes files without their folders.");
      }
    } else if (status?.isLink && status.rights?.write.length === 0) {
      if (folders.length > 0) this.#notes.add("This link cannot add empty folders.");
    } else for (const folder of folders) this.#emptyFolders.push(folder);
    for (const { name: given, file, pathInLink: path } of files) {
      // The ring takes the two encodings of an accent for one name.
      const name = toName(isAdder(status) ? lastPart(given) : given);
      this.#names.set(name, (this.#names.get(name) ?? 0) + 1);
      const pathInLink = path && (isAdder(status) ? name : toName(path));
      this.#waiting.push({ name, file, pathInLink, choice, isAlone: file.size > smallBytesMax });
    }
    for (const job of this.#waiting) job.isAlone ||= this.#ifTaken(job) === "keep";
    this.#total.add(files.map(({ file }) => file.size), Date.now());
    this.#keepScreenOn();
    this.#next();
  }

  /** Lists the files that an upload leaves out, with a button that adds them. Only system files go by themselves. */
  offer(leftOut: LeftOut): void {
    const remove = () => {
      row.remove();
      this.#show();
    };
    const row = leftOutRow(leftOut, async () => {
      if (!await mayWrite()) return;
      this.#close.focus();
      await this.add(leftOut.files);
      remove();
    });
    this.#leftOut.append(row);
    if (leftOut.isLitter) setTimeout(remove, litterMs);
    this.#show();
  }

  /** Notes that a server has stored a file. */
  handleStored(id: string, name: string): void {
    for (const row of this.#underWay.keys()) {
      if (row.name === name) row.addHolder(id);
    }
  }

  canTakeBack(name: string): boolean {
    return this.#receipts.has(name);
  }

  /** Deletes files that this page has added for a guest. */
  async takeBack(names: readonly string[]): Promise<void> {
    const { headers } = beginCommand(`delete ${names[0]}`, { type: "other" });
    let text = "";
    for (const name of names) {
      const own = this.#receipts.get(name);
      if (own === undefined) continue;
      const { row, job, receipt } = own;
      const answer = await send(ringUrl(home, `add/${encodeReference(this.#currentName(job))}`), {
        method: "DELETE",
        headers: { ...headers, "Ring-Receipt": receipt },
      });
      if ("error" in answer) {
        text = `${lastPart(row.name)} was not removed: ${answer.error}.`;
        break;
      }
      text ||= `${lastPart(row.name)} was removed.`;
      this.#receipts.delete(name);
      if (row.root.contains(document.activeElement)) this.#close.focus();
      row.root.remove();
    }
    this.#show();
    this.#onDone({ text, command: undefined, names });
  }

  /** Files that are sent together never replace each other. */
  #ifTaken(job: Job): "keep" | "ask" | "replace" {
    const isKept = this.#names.get(job.name) !== 1 || !mayChange(this.#ring.status, this.#currentName(job));
    return isKept ? "keep" : job.choice.ifTaken;
  }

  /** The name of a file in the folder that its link opens now. */
  #currentName({ name, pathInLink }: NamedFile): string {
    const place = pathOfLink(this.#ring.status);
    return place === undefined || pathInLink === undefined ? name : place + pathInLink;
  }

  #next(): void {
    while (this.#underWay.size < parallelMax) {
      const jobs = this.#takeJobs();
      if (jobs.length === 0) break;
      this.#send(jobs);
    }
    this.#show();
    if (this.#total.left > 0) return;
    this.#keepScreenOn();
    this.#finish();
  }

  /** Makes the empty folders, and reports the result of all uploads. */
  async #finish(): Promise<void> {
    const [numbered = "", ...others] = this.#numbered;
    const note = others.length > 0
      ? `${others.length + 1} got a number, as their names were taken.`
      : numbered && `The name was taken, so the new file is ${lastPart(numbered)}.`;
    // Further uploads may begin meanwhile.
    const [{ outcome, hasStored }, { id, headers }] = [this.#total, this.#command];
    const [names, notes] = [[...this.#names.keys()], [note, ...this.#notes]];
    const folders = this.#emptyFolders.splice(0).map((folder) => this.#currentName(folder));
    const { text = "", hasMade = false } = folders.length === 0 ? {} : await makeEmptyFolders(folders, headers);
    this.#onDone({
      text: [(names.length > 0 || text === "") && outcome, text, ...notes].filter(Boolean).join(" "),
      command: hasStored || hasMade ? id : undefined,
      names: [...names, ...folders],
    });
  }

  /**
   * Takes the next file, or a pack. Files of one name are sent one after the other: two uploads of an equal file would
   * cut each other off.
   */
  #takeJobs(): Job[] {
    const pack = this.#route.web === home ? takePack(this.#waiting) : [];
    if (pack.length > 0) return pack;
    const busy = [...this.#underWay.keys()].map(({ name }) => name);
    const index = this.#waiting.findIndex(({ name }) => !busy.includes(name));
    return index < 0 ? [] : this.#waiting.splice(index, 1);
  }

  /** @param jobs one file, or a pack */
  async #send(jobs: Job[]): Promise<void> {
    const [job] = jobs;
    if (job === undefined) return;
    const size = jobs.reduce((sum, { file }) => sum + file.size, 0);
    const servers = this.#ring.status?.isLink ? 0 : this.#ring.members.filter(isLive).length;
    const row = new UploadRow(describe(jobs), size, servers);
    this.#list.prepend(row.root);
    this.#underWay.set(row, "");
    // A pack replaces files only if the user wants that for all of them.
    const [ifTaken = "ask", another] = new Set(jobs.map((job) => this.#ifTaken(job)));
    const isSmall = jobs.length > 1 || (!job.isAlone && this.#route.web === home);
    const fields = takenFields[isSmall && (ifTaken === "keep" || another) ? "ask" : ifTaken];
    const options = {
      headers: { ...this.#command.headers, ...fields },
      signal: this.#stopper.signal,
      onProgress: (bytes: number) => {
        // The list at the beginning of a pack does not count.
        this.#total.handleProgress(Math.min(bytes, size) - row.loaded);
        row.progress(Math.min(bytes, size));
        this.#underWay.set(row, "");
        this.#show();
      },
      onWait: (reason: string) => {
        this.#underWay.set(row, reason);
        this.#show();
      },
      onRefusal: (status: number, count: number) => this.#findObstacle(status, count),
    };
    const outcomes = isSmall
      ? await sendSmall(jobs.map((job) => ({ ...job, name: this.#currentName(job) })), options)
      : [await uploadResumably(job, { ...options, route: this.#route, onCheck: () => row.say("is being checked") })];
    this.#underWay.delete(row);
    this.#total.handleProgress(-row.loaded);
    for (const [index, job] of jobs.entries()) this.#handleOutcome(job, outcomes[index]);
    this.#showOutcome({ row, job }, outcomes.includes(undefined) ? undefined : outcomes[0]);
    this.#next();
  }

  /** The reason why a refused upload waits; `undefined` if it has failed. */
  async #findObstacle(status: number, count: number): Promise<string | undefined> {
    await this.#ring.loadStatus();
    if (link === undefined) return status === 401 ? "You were logged out: log in again" : undefined;
    return count <= (status === 401 ? retriesMax.ended : retriesMax.forbidden)
      ? "The link is being checked"
      : undefined;
  }

  /** @param outcome `undefined` if the file has to be sent again, as a resumable upload */
  #handleOutcome(job: Job, outcome: Outcome | undefined): undefined {
    if (outcome === undefined) return void this.#waiting.unshift({ ...job, isAlone: true });
    if (outcome.type === "taken") return void this.#askAbout(job);
    if (outcome.type === "failed") this.#failed.push(job);
    if (outcome.type === "failed" && outcome.status === 507) this.#offerSpace();
    const name = outcome.type === "stored" && !isAdder(this.#ring.status) && outcome.name;
    if (name && lastPart(name) !== lastPart(job.name)) this.#numbered.push(name);
    // The rest of a failed file will not be sent: it counts as done.
    this.#total.handleProgress(job.file.size);
    this.#total.handleEnd(outcome.type);
  }

  /** Shows the owner a button that purges the protected copies, if these take space. */
  async #offerSpace(): Promise<void> {
    if (!this.#ring.status || this.#ring.status.rights !== undefined) return;
    this.#largest ??= readJson("protected.json").then((answer) => answer?.largest);
    this.#free.hidden = await this.#largest === undefined;
  }

  async #freeSpace(): Promise<void> {
    const largest = await this.#largest;
    const result = largest && await freeSpace(largest);
    if (result === undefined) return;
    if ("error" in result) return this.#onDone({ text: `No space was freed: ${result.error}` });
    this.#again.click();
  }

  #showOutcome({ row, job }: { row: UploadRow; job: Job }, outcome: Outcome | undefined): void {
    if (outcome === undefined || outcome.type === "taken") return row.root.remove();
    if (outcome.type === "failed") return row.fail(outcome.reason);
    row.succeed(outcome.type === "stored" ? outcome.copies : undefined);
    if (outcome.type === "stored" && outcome.receipt !== undefined) {
      const { receipt, name = receipt } = outcome;
      this.#receipts.set(name, { row, job, receipt });
      return row.offerTakeBack(() => this.takeBack([name]));
    }
    this.#list.querySelectorAll(".stored")[shownMax]?.remove();
    setTimeout(() => {
      row.root.remove();
      this.#show();
    }, doneMs);
  }

  /** Asks what to do with a file whose name is taken, once for each choice. The other uploads go on meanwhile. */
  async #askAbout(job: Job): Promise<void> {
    const { choice, name } = job;
    choice.answer ??= whenFree().then(async () => {
      const answer = await choose({
        title: `Another ${lastPart(name)} is here already`,
        text: "If you keep both, yours gets a number. This applies to all files that you chose.",
        confirm: "Keep both",
        other: "Replace",
      });
      if (answer !== undefined) choice.ifTaken = answer.isOther ? "replace" : "keep";
      return answer !== undefined;
    });
    if (await choice.answer) this.#waiting.unshift(job);
    else this.#drop([job], "not added, as another file has this name");
    this.#next();
  }

  /** Lets files fail that are not being sent. They have one row. */
  #drop(jobs: readonly Job[], reason: string): void {
    const row = new UploadRow(describe(jobs), 0, 0);
    row.fail(reason);
    this.#list.prepend(row.root);
    for (const job of jobs) this.#handleOutcome(job, { type: "failed", reason });
  }

  /** Stops all uploads. If none is running, forgets the failed ones. */
  #stop(): void {
    if (this.#total.left === 0) {
      this.#failed = [];
      this.#list.replaceChildren();
      this.#leftOut.replaceChildren();
    }
    this.#emptyFolders = [];
    if (this.#waiting.length > 0) this.#drop(this.#waiting.splice(0), "stopped");
    this.#stopper.abort();
    this.#stopper = new AbortController();
    this.#show();
  }

  /**
   * Keeps the screen on while there are uploads: a phone that sleeps sends nothing. Browsers allow that only with
   * HTTPS.
   */
  #keepScreenOn(): void {
    this.#wakeLock?.then((lock) => lock?.release());
    // The browser refuses if the battery is low. The note then still asks to keep the page open.
    this.#wakeLock = this.left > 0 && !document.hidden
      ? navigator.wakeLock?.request().catch(() => undefined)
      : undefined;
  }

  #show(): void {
    const { left, fraction } = this.#total;
    const reason = [...this.#underWay.values()].find(Boolean);
    const isOwnList = left === 0 && this.#receipts.size > 0 && this.#failed.length === 0;
    setText(this.#summary, isOwnList ? "Added by you" : this.#total.describe(Date.now()));
    setText(
      this.#note,
      reason
        ? `${reason}. The uploads wait, and continue by themselves.`
        : `Keep this page open${this.#wakeLock ? "" : ", and the screen on"}.`,
    );
    setText(this.#close, left > 0 ? "Stop" : "Close");
    this.#bar.value = fraction;
    this.#bar.hidden = this.#note.hidden = left === 0;
    this.#again.hidden = left > 0 || this.#failed.length === 0;
    if (this.#failed.length === 0) [this.#free.hidden, this.#largest] = [true, undefined];
    this.#panel.hidden = left === 0 && this.#list.children.length + this.#leftOut.children.length === 0;
  }
}

function describe([first, ...others]: readonly Job[]): string {
  return `${first?.name}${others.length > 0 ? ` and ${others.length} more` : ""}`;
}

/**
 * Sends a small file, or a pack, with one request. A file without an outcome has to be sent as a resumable upload,
 * which waits for the line, compares it with the file that has its name, and gets a row with its own reason.
 */
async function sendSmall(
  jobs: readonly Job[],
  options: Omit<UploadRequest, "method">,
): Promise<(Outcome | undefined)[]> {
  const [job] = jobs;
  const answer = job !== undefined && jobs.length === 1
    ? await sendRequest(fileUrl(job.name), {
      ...options,
      method: "PUT",
      body: job.file,
      headers: { ...options.headers, ...dateField(job.file) },
    })
    : await sendRequest(ringUrl(home, "put"), { ...options, method: "POST", body: encodePack(jobs) });
  const { status, responseText } = answer;
  if (options.signal?.aborted) return jobs.map(() => ({ type: "failed", reason: "stopped" }));
  if (jobs.length > 1) {
    const results: { copies?: number }[] = status === 200 ? JSON.parse(responseText).files : jobs.map(() => ({}));
    return results.map(({ copies }) => copies === undefined ? copies : { type: "stored", copies });
  }
  if (status === 201 || status === 204) {
    return [{ type: "stored", copies: Number(answer.getResponseHeader("Ring-Copies") ?? 1) }];
  }
  if (status === 401 || status === 412 || (status === 403 && link !== undefined) || mayRetry(answer)) {
    return [undefined];
  }
  return [{ type: "failed", reason: reasonIn(status, responseText), status }];
}

/** Makes the empty folders of a drop. Returns sentences about the result, and whether the ring has changed. */
async function makeEmptyFolders(
  folders: readonly string[],
  headers: Record<string, string>,
): Promise<{ text: string; hasMade: boolean }> {
  const failed: string[] = [];
  let [made, reason] = [0, ""];
  await forEachAtOnce(folders, {
    atOnce: parallelMax,
    async act(folder) {
      const answer = await sendNewFolder(folder, headers);
      if ("error" in answer) {
        failed.push(folder);
        reason = answer.error;
      } else if (answer.isNew) made++;
    },
  });
  const there = folders.length - made - failed.length;
  const sentences = [
    made > 0 && `${countText(made, "empty folder")} added.`,
    there > 0 && `${countText(there, "empty folder")} already there.`,
    failed.length > 0 && `Not added: ${listNames(failed)} (${reason}).`,
  ];
  return { text: sentences.filter(Boolean).join(" "), hasMade: made > 0 };
}

/** The deleted files of a path, or its older versions. */
type ProtectedPath = NonNullable<Replies["protected.json"]["largest"]>;

/** Asks, and purges the protected last copies that have left no space for an upload. Returns `undefined` if the user declines. */
async function freeSpace(
  { place, bytes, areDeleted, upTo }: ProtectedPath,
): Promise<{ isDone: true } | { error: string } | undefined> {
  const title = `Delete the ${areDeleted ? "deleted files" : "older versions"} of ${place} for good?`;
  const query = { name: place, "up-to": upTo, ...(!areDeleted && { older: "" }) };
  const warning = `This frees at least ${sizeText(bytes)}, and cannot be undone. Current files stay.`;
  const text = await withEndingDeploys(warning, query);
  if (await ask({ title, text, confirm: "Delete for good" }) === undefined) return undefined;
  const { headers } = beginCommand(`purge ${place} ${areDeleted ? "--deleted" : "--older"}`, { type: "purge" });
  for (let after: string | undefined = ""; after !== undefined;) {
    const answer: Answer<"empty"> = await call("empty", { ...query, after }, { headers });
    if ("error" in answer) return answer;
    after = answer.json.next;
  }
  return { isDone: true };
}
