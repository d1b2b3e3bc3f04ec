/**
 * Missed revocations: a server that returns serves the files of the others at once, but knows keys, links and logins
 * only from its own disk. One of them may have been revoked while the server was away. So until it has caught up, the
 * server asks all others before it lets such a client in.
 */
import { linkNoteOf, moveNotesOf } from "../../protocol/internal_files/link_note.ts";
import type { Problem } from "../problem.ts";
import type { Files } from "../backend.ts";
import type { Key } from "./key.ts";
import { lookUp } from "./newest_records.ts";
import { isProblem, RecentAnswers } from "./recent_answers.ts";

const catchingUp: Problem = { status: 503, detail: "This server is catching up; try again" };

/** Finds the revocations of keys, links and logins that one server has missed. */
export class MissedRevocations {
  readonly #backend: Files;
  readonly #asked: RecentAnswers<undefined>;

  constructor(backend: Files) {
    this.#backend = backend;
    this.#asked = new RecentAnswers(backend);
  }

  /**
   * Refuses a client if another server has a newer record of its key, of the notes of its link, or of one of the
   * `loginFiles`. Returns no promise if this server has every file.
   */
  find(key: Key | undefined, loginFiles: readonly string[] = []): Promise<Problem | undefined> | undefined {
    if (this.#backend.server.isCurrent) return undefined;
    const names = [...loginFiles];
    if (key !== undefined) names.push(key.record.name);
    if (key?.isLink) names.push(linkNoteOf(key.name), moveNotesOf(key.name));
    if (names.length === 0) return undefined;
    return Promise.all(names.map((name) => this.#findIn(name))).then((all) => all.find(Boolean));
  }

  #findIn(name: string): Promise<Problem | undefined> {
    // The client was let in with this record. A newer one may arrive here before the others answer.
    const known = this.#backend.look(name)?.stamp ?? "";
    return this.#asked.get(name, async () => {
      const newest = await lookUp(this.#backend, name);
      return isProblem(newest) || (newest?.stamp ?? "") > known ? catchingUp : undefined;
    });
  }
}
