/**
 * The requests of clients, and the answers of a server. `REQUESTS.md` has examples.
 *
 * A request and its answer have the same `type`; the answer has a `status` with HTTP's numbers. Each message is
 * declared once, by its reader in a table of `wire/`, and its type is derived from that. This file joins the tables,
 * and exports all their types.
 */
import type { FileAnswer } from "../ring/answer.ts";
import type { Message } from "./field.ts";
import { trashAnswers, trashRequests } from "./wire/trash_messages.ts";
import { computerAnswers, computerRequests } from "./wire/computer_messages.ts";
import { controlAnswers, controlRequests } from "./wire/control_messages.ts";
import { deployAnswers, deployRequests } from "./wire/deploy_messages.ts";
import { fileAnswers, fileRequests, packAnswers } from "./wire/file_messages.ts";
import { historyAnswers, historyRequests } from "./wire/history_messages.ts";
import { judgeAnswers, judgeRequests } from "./wire/judge_messages.ts";
import { listAnswers, listRequests } from "./wire/list_messages.ts";
import { chunkAnswers, chunkRequests } from "./wire/chunk_messages.ts";
import { statusAnswers, statusRequests } from "./wire/status_messages.ts";

export type * from "../ring/answer.ts";
export type { ListedFile, Readers } from "./change_list.ts";
export type {
  BackupReport,
  InstalledBackup,
  MirrorEvent,
  MirrorReport,
  MissingFolder,
} from "./internal_files/mirror_list.ts";
export type { StoreHabits } from "./internal_files/store_habits.ts";
export type { Series } from "./records/facts.ts";
export type * from "./wire/trash_messages.ts";
export type * from "./wire/computer_messages.ts";
export type * from "./wire/control_messages.ts";
export type * from "./wire/deploy_messages.ts";
export type * from "./wire/file_messages.ts";
export type * from "./wire/health_messages.ts";
export type * from "./wire/history_messages.ts";
export type * from "./wire/judge_messages.ts";
export type * from "./wire/list_messages.ts";
export type * from "./wire/chunk_messages.ts";
export type * from "./wire/status_messages.ts";

/** The readers of all requests, by their types. */
export const requestReaders = {
  ...fileRequests,
  ...listRequests,
  ...statusRequests,
  ...controlRequests,
  ...historyRequests,
  ...trashRequests,
  ...chunkRequests,
  ...judgeRequests,
  ...deployRequests,
  ...computerRequests,
};

const otherAnswers = {
  ...packAnswers,
  ...listAnswers,
  ...statusAnswers,
  ...controlAnswers,
  ...historyAnswers,
  ...trashAnswers,
  ...chunkAnswers,
  ...judgeAnswers,
  ...deployAnswers,
  ...computerAnswers,
};

/** The readers of all answers, by their types. */
export const answerReaders = { ...fileAnswers, ...otherAnswers };

/** Every request of a client. */
export type ClientRequest = Message<typeof requestReaders>;

/** Every answer to a client. */
export type ClientAnswer = FileAnswer | Message<typeof otherAnswers>;

/** A request about older versions of files, and the commands that made them. */
export type HistoryRequest = Message<typeof historyRequests & typeof trashRequests>;
