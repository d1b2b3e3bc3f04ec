/** The backups to one folder, and when they are a problem by docs/reference/backups.md. */

const dayMs = 86_400_000;

/** The runs of one backup. */
export class BackupModel {
  hasFailed = false;
  /** Whether the server of the last run lacked files. The run may have failed for that. */
  isPartial = false;
  /** The ends of the complete ones. */
  readonly #doneAt: number[] = [];
  #triedAt = 0;
  /** When it has failed after a dismissal. */
  #watchedAt = 0;

  constructor(readonly isNightly: boolean) {}

  noteRun({ isOk, isPartial, wasDismissed }: Record<"isOk" | "isPartial" | "wasDismissed", boolean>): void {
    [this.hasFailed, this.isPartial, this.#triedAt] = [!isOk, isPartial, Date.now()];
    if (isOk) this.#doneAt.push(Date.now());
    else if (wasDismissed) this.#watchedAt = Date.now();
  }

  /** The time from the last run of each day to the first one of the next, in milliseconds. */
  get #intervalsMs(): number[] {
    const days = [...Map.groupBy(this.#doneAt, (at) => Math.floor(at / dayMs)).values()];
    return days.slice(1).map((runs, index) => Math.min(...runs) - Math.max(...days[index] ?? []));
  }

  get isExpected(): boolean {
    return this.isNightly || this.#intervalsMs.length >= 2;
  }

  get isLate(): boolean {
    const last = this.#intervalsMs.slice(-5).sort((a, b) => a - b);
    const usualMs = this.isNightly ? dayMs : last[Math.ceil(last.length / 2) - 1] ?? 0;
    const since = Math.max(this.#doneAt.at(-1) ?? this.#triedAt, this.#watchedAt);
    return this.isExpected && Date.now() - since > Math.max(2.5 * dayMs, 1.5 * usualMs);
  }
}
