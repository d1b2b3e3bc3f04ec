/**
 * The words and the JSON of the commands that upload local files: `ring put`, `ring sync` and the restore of a backup.
 */
import { ChangedError, NoSpaceError } from "../../client/ring_error.ts";
import type { PreviewFacts } from "../../protocol/change_list.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { type ExclusionReason, isForNewFiles } from "../../file_kinds/excluded_names.ts";
import type { StatusAnswer, Verdict } from "../../protocol/requests.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import {
  type ExcludedFile,
  exclusionLines,
  exclusionSentence,
  findPublished,
  isExcludedFor,
} from "../../sync/folder/excluded_files.ts";
import type { LocalFiles } from "../../sync/folder/local_files.ts";
import { findIgnoredLines } from "../../sync/folder/site_rule_files.ts";
import { sendWhereSpace } from "../../sync/other_server.ts";
import { judge } from "../../sync/send/judge.ts";
import { closeFolders, findUnmatched, planPrivate, withPasswords } from "../../sync/send/private_paths.ts";
import {
  canChange,
  type Changed,
  isGone,
  isOfRing,
  type Result,
  send,
  type SendOptions,
  sendPreview,
} from "../../sync/send/send.ts";
import { isDeletion, isUpload, type Step, type Upload } from "../../sync/send/step.ts";
import { joined, only } from "../../sync/shared_lists.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { describeFailure, exitCodeFor, type Failure, failureJson } from "../failure.ts";
import { Tally } from "./tally.ts";
import { isSiteMark } from "../../protocol/internal_files/privacy.ts";

/** Options of `send`, and the local `path` for the report of an error. */
type UploadOptions = Pick<SendOptions, "status" | "deploy" | "isBack" | "tags" | "needsAllFiles"> & {
  readonly path: string;
};

type JudgeOptions = Pick<SendOptions, "mode" | "tags"> & {
  readonly status: StatusAnswer;
  /** The sizes of the protected files, if the command has listed them. */
  readonly protectedSizes?: ReadonlySet<number>;
};

type ListedFiles = Pick<LocalFiles, "files" | "places" | "moved">;

/** Reports the files of one upload. */
export class Uploads {
  /** The names of the files that were uploaded, and of those that were deleted. */
  readonly putNames: string[] = [];
  readonly deleted: string[] = [];
  readonly #context: CommandContext;
  readonly #tally: Tally;
  readonly #isComplete: boolean;
  /** The local files, and the private paths among them. */
  #listed: ListedFiles = { files: [], places: [] };
  readonly #skipped: string[] = [];
  #warnings: readonly string[] = [];
  #excluded: readonly ExcludedFile[] = [];
  /** The excluded files that the ring has already. */
  #published: readonly string[] = [];
  #putBytes = 0;
  #hasReplaced = false;
  #hasRingFailed = false;
  #lacksSpace = false;
  #isRefused = false;
  /** Set when no server can be reached, or the server forbids a file of a whole change. Other files are not tried. */
  #unreachable: Failure | undefined;

  /** @param options `isComplete` if the upload fails when it leaves out a file of the user's because of guests */
  constructor(context: CommandContext, { isComplete = false } = {}) {
    this.#isComplete = isComplete;
    this.#context = context;
    this.#tally = new Tally(context);
  }

  /** Whether a file was not uploaded because of the ring: it may be uploaded later. */
  get canRetry(): boolean {
    return this.#unreachable !== undefined || this.#hasRingFailed;
  }

  /** Whether the server has refused a change as a whole. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** The files and folders that a private list names. */
  get privatePaths(): readonly string[] {
    return this.#listed.places;
  }

  /** Whether a file of the ring was replaced or deleted. */
  get hasReplaced(): boolean {
    return this.#hasReplaced || this.deleted.length > 0;
  }

  /**
   * Carries out the steps, and reports each. If one fails, goes on; but if the ring fails, leaves the rest to the next
   * run.
   *
   * @throws {ChangedError} if all files change at one moment, and somebody else has changed one of them, or the folder
   * that is deployed. Then nothing was changed.
   */
  async change(
    steps: readonly Step[],
    { path, mode, ...options }: UploadOptions & Pick<SendOptions, "mode">,
  ): Promise<void> {
    const context = this.#context;
    const { status, tags } = options;
    const privateParts = await planPrivate(context, this.#listed);
    await closeFolders(context, privateParts);
    const planned = withPasswords(steps, { files: this.#listed.files, isInBucket: tags !== undefined });
    using _ = context.outlastRestarts();
    const results = sendWhereSpace(context, {
      steps: uploadsLast(planned),
      send: (steps) => send(context, steps, { ...options, mode, privateParts, report: context, showsProgress: true }),
    });
    const isWhole = mode === "whole" && status !== undefined && canChange(status, steps);
    for await (const { step, answer } of this.#succeeded(results, { path, isWhole })) {
      if (isUpload(step)) this.#handlePut(step, answer);
      else if (isDeletion(step) && !isSiteMark(step.name)) {
        this.deleted.push(step.name);
        context.print(`deleted ${step.name}`);
      }
    }
  }

  /** The server's verdict on the steps. */
  judge(steps: readonly Step[], options: JudgeOptions): Promise<Verdict> {
    return judgeUploads(this.#context, steps, { ...options, found: this.#listed });
  }

  /** Keeps the steps as a preview. Returns the hash of its list, unless that has failed; and how many files it puts. */
  async keepPreview(
    steps: readonly Step[],
    { path, ...options }: UploadOptions & { readonly facts: PreviewFacts },
  ): Promise<{ readonly sha256: string | undefined; readonly putCount: number }> {
    const context = this.#context;
    const privateParts = await planPrivate(context, this.#listed);
    let [sha256, putCount]: [string | undefined, number] = [undefined, 0];
    using _ = context.outlastRestarts();
    const results = sendWhereSpace(context, {
      steps: uploadsLast(steps),
      async *send(steps) {
        sha256 = yield* sendPreview(context, steps, { ...options, privateParts, report: context, showsProgress: true });
      },
    });
    for await (const { step, answer } of this.#succeeded(results, { path, isWhole: true })) {
      if (!isUpload(step)) continue;
      putCount++;
      this.#tally.files.push({ name: step.name, path: step.path, size: answer.size });
    }
    return { sha256, putCount };
  }

  /** Passes on the steps that were done. Reports the others, and what is left to do. */
  async *#succeeded(
    results: AsyncIterable<Result>,
    { path, isWhole }: { readonly path: string; readonly isWhole: boolean },
  ): AsyncGenerator<Result & { type: "done" }, void, void> {
    const left: Step[] = [];
    let doneCount = 0;
    try {
      for await (const result of results) {
        const { step, step: { name } } = result;
        if (result.type === "done") {
          doneCount++;
          yield result;
        } else if (result.type === "left") left.push(step);
        else if (!isGone(result)) {
          this.fail(result.error, { name, path: isUpload(step) ? step.path : name });
        }
      }
    } catch (error) {
      if (error instanceof ChangedError) throw error;
      // If no step is left, the server has refused the list of the change.
      if (isWhole && left.length === 0) {
        this.fail(error, { path });
        this.#isRefused = doneCount === 0 && !this.canRetry;
      } else this.#unreachable = describeFailure(error);
    }
    const advice = this.#unreachable?.kind === "forbidden"
      ? "Name a folder that the key may write with --to, or use another key"
      : `Run the command again${this.#lacksSpace ? " when there is disk space" : ""}`;
    this.#tally.reportRepeated();
    if (isWhole && (this.canRetry || left.length > 0)) {
      const changed = doneCount === 0 ? "Nothing was changed" : `Only ${countText(doneCount, "file")} changed`;
      this.#context.warn(`${changed} because of these errors. ${advice}`);
    } else if (left.length > 0) {
      this.#context.warn(`Not done yet because of these errors: ${leftText(left)}. ${advice}`);
    }
  }

  #handlePut({ name, path }: Upload, { size = 0, status, copies, sha256, stamp, hasReplaced }: Changed): void {
    this.#hasReplaced ||= hasReplaced === true;
    this.putNames.push(name);
    this.#putBytes += size;
    this.#tally.files.push({ name, path, size, status, copies, sha256, stamp });
    const servers = copies === undefined ? "" : `, ${countText(copies, ["copy", "copies"])}`;
    this.#context.printFile(`put ${name} ${sizeText(size)}${servers}`);
  }

  /** Reports the problems that were found in folders, and the rules of a site that will not work. */
  reportFound({ files, failures, skipped, excluded, places, moved = [] }: Omit<LocalFiles, "unreadable">): void {
    this.#listed = { files, places, moved };
    this.warn([...findIgnoredLines(files), ...findUnmatched({ files, places })]);
    for (const sentence of skipped) {
      this.#skipped.push(sentence);
      this.#context.warn(sentence);
    }
    for (const { path, error } of failures) this.fail(error, { path });
    this.#excluded = excluded;
    for (const file of excluded) this.#skipped.push(exclusionSentence(file));
  }

  /** Prints warnings, and adds them to the result. */
  warn(sentences: readonly string[]): void {
    this.#warnings = [...this.#warnings, ...sentences];
    for (const sentence of sentences) this.#context.warn(sentence);
  }

  /** Reports that a file was not uploaded. */
  fail(error: unknown, file: { readonly name?: string; readonly path: string }): void {
    this.#lacksSpace ||= error instanceof NoSpaceError;
    this.#hasRingFailed ||= isOfRing(error);
    this.#tally.failUpload(file, error);
  }

  /**
   * Reports the files that were excluded, and which of them the ring has already: the user should delete those. Says
   * nothing if the ring has none, and all were excluded for `expected` reasons.
   */
  async reportExcluded(expected: readonly ExclusionReason[] = []): Promise<void> {
    // The ring has none of the others, or they would be updated.
    const unwanted = this.#excluded.filter(({ reason }) => !isForNewFiles(reason));
    if (unwanted.length > 0 && this.#unreachable === undefined) {
      let isReached = false;
      try {
        this.#published = await this.#context.ask((client) => {
          isReached = true;
          return findPublished(client, unwanted);
        });
      } catch (error) {
        if (isReached) this.#context.warn(describeFailure(error).message);
        else this.#unreachable = describeFailure(error);
      }
    }
    const isExpected = this.#published.length === 0 && this.#excluded.every((file) => isExcludedFor(file, expected));
    const fails = exitCodeFor(this.#excluded, { isComplete: this.#isComplete }) !== 0;
    if (isExpected && !fails && !this.#context.isVerbose) return;
    for (const line of exclusionLines(this.#excluded, this.#published)) this.#context.warn(line);
  }

  /** Prints the last line, and returns the result. `summary` makes that line from the number of uploaded files. */
  conclude(taskCount: number, { summary }: { summary?: (putCount: number) => string } = {}): Outcome {
    const unreachable = this.#unreachable;
    const published = this.#published.length === 0 ? {} : { published: this.#published };
    const warnings = this.#warnings.length === 0 ? {} : { warnings: this.#warnings };
    const json = { files: this.#tally.files, skipped: this.#skipped, ...published, ...warnings };
    const { length: putCount } = this.putNames;
    const put = countText(putCount, "file");
    const last = summary?.(putCount) ?? (putCount > 1 ? `${put}, ${sizeText(this.#putBytes)}` : undefined);
    if (this.#isRefused) this.#context.warn("Nothing was changed");
    else if (last !== undefined) this.#context.print(last);
    if (unreachable !== undefined) {
      this.#context.warn(unreachable.message);
      const { exitCode } = unreachable;
      return { exitCode, json: { ...json, error: failureJson(unreachable) }, canRetry: true };
    }
    const { canRetry } = this;
    const code = this.#tally.exitCodeFor(taskCount);
    return { exitCode: code || exitCodeFor(this.#excluded, { isComplete: this.#isComplete }), json, canRetry };
  }
}

/** Asks the server what {@linkcode Uploads.change} would do with these steps. `found` are the local files. */
export async function judgeUploads(
  context: CommandContext,
  steps: readonly Step[],
  { found, tags, protectedSizes, ...options }: JudgeOptions & { readonly found: ListedFiles },
): Promise<Verdict> {
  const privateParts = await planPrivate(context, found);
  const planned = withPasswords(steps, { files: found.files, isInBucket: tags !== undefined });
  const needsHash = ({ name, size }: Upload) => protectedSizes?.has(size) ?? isPublished(options.status, name);
  return await judge(context, uploadsLast(planned), { ...options, privateParts, needsHash });
}

/** The order in which the files of a list are reported. */
function uploadsLast(steps: readonly Step[]): readonly Step[] {
  return joined<Step>(only(steps, (step) => !isUpload(step)), only(steps, isUpload));
}

/** Counts the steps that are left: `2 files to upload and 1 file to delete`. */
function leftText(left: readonly Step[]): string {
  const { length: gone } = left.filter(isDeletion);
  return [
    ...(gone === left.length ? [] : [`${countText(left.length - gone, "file")} to upload`]),
    ...(gone === 0 ? [] : [`${countText(gone, "file")} to delete`]),
  ].join(" and ");
}
