/**
 * The writes of other servers. This server passes the message on first, stores the write meanwhile, and then reports to
 * its creator (`writes.ts`).
 */
import { resendMs } from "../circulation/broadcasts.ts";
import type { ReceivedCircle } from "../circulation/circles.ts";
import { type FileRecord, hasLargeBody, internalFolder, isLargePart, unpackBodies } from "../file_record.ts";
import type { MemberId } from "../membership/member.ts";
import { Estimate } from "../membership/peer.ts";
import type { Circle, Forward } from "../message.ts";
import type { Parts } from "../parts.ts";
import type { Unstored } from "../repair/repair.ts";
import { isRuleFile } from "../repair/urgency.ts";
import { stampMillis } from "../stamp.ts";
import type { RecordWrite } from "../step.ts";
import { timeoutMsOf, type WriteCommand, writeTimeoutMs } from "./writes.ts";

/** How many claims fit into one message. */
export const claimsToldMax = 64;
/**
 * How long, at most, a server that could not store a write waits before it catches up, in milliseconds. The time
 * depends on the size of the file, which another server states: so it needs a limit.
 */
export const settleMsMax = 60_000;

/** A write of another server, as it has arrived. */
interface ReceivedWrite {
  readonly command: WriteCommand;
  /** Whether it is here for the first time. */
  readonly isNew: boolean;
  readonly received: ReceivedCircle;
}

/** This server's part in the writes of the others. */
export class ReceivedWrites {
  readonly #parts: Parts;
  /** How old writes of other servers are when they arrive. */
  readonly #arrivalMs = new Estimate();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /**
   * Whether a write is so new that its own circle will still bring it, if this server has missed nothing. Pulling it,
   * too, would send it twice over a slow link.
   */
  mayBeOnItsWay({ stamp }: FileRecord): boolean {
    const { localStore, effects } = this.#parts;
    const age = effects.now.wall - stampMillis(stamp);
    // A large body that is arriving delays the writes behind it, and a lost packet those on a quick link.
    const ageMax = localStore.isIdle ? Math.min(writeTimeoutMs, this.#arrivalMs.mostMs + resendMs) : writeTimeoutMs;
    return age >= 0 && age < ageMax;
  }

  /** Handles the write of another server: passes it on, stores it, and reports that to its creator. */
  handleWrite(message: Forward, { command, isNew, received }: ReceivedWrite): void {
    const { claims } = this.#parts;
    const { circle, from } = message;
    const writes = unpackBodies(command.records, message.body);
    if (isNew && command.claims !== undefined) {
      received.claims = writes.flatMap(({ record }) => claims.above(record.name, record.stamp));
    }
    if (received.status !== "passed") this.#report(circle, command, received);
    this.#passOn(message, command, received);
    // Ignores repeated messages: a client that got the answer "no room" must not find the file stored after all.
    if (isNew) this.#storeAndReport(circle, command, { writes, from, received });
  }

  /**
   * Passes a write on. If this server has reported it already, it adds the report to the envelope, too: with the claims
   * that it knows, and with its list of members if the creator has another one.
   */
  #passOn(message: Forward, command: WriteCommand, { status, claims }: ReceivedCircle): void {
    const { membership, circles } = this.#parts;
    const { circle, body, members } = message;
    const allClaims = command.claims && [...new Set([...command.claims, ...claims])];
    const isReported = status !== "passed" && (allClaims?.length ?? 0) <= claimsToldMax;
    const hasOtherList = isReported && command.list !== membership.digest;
    const errand = isReported && allClaims ? { ...command, claims: allClaims } : command;
    circles.visitAndPass(circle, {
      type: "FORWARD",
      errand,
      ...(body && { body }),
      ...((hasOtherList || members !== undefined) && { members: membership.all }),
    }, isReported ? status : "passed");
  }

  #storeAndReport(
    circle: Circle,
    command: WriteCommand,
    { writes, from, received }: { writes: readonly RecordWrite[]; from: MemberId; received: ReceivedCircle },
  ): void {
    const { membership, repair, localStore, effects } = this.#parts;
    const [{ upload }, live] = [command, membership.others];
    const sources = [command.holder, from].flatMap((id) => membership.get(id)?.address ?? []);
    // The creator waits while it receives reports that a large body is arriving.
    const onMoving = () => this.#report(circle, command, { ...received, status: "passed" });
    let open = writes.length;
    const failures: Pick<Unstored, "write" | "records">[] = [];
    for (const { record, body } of writes) {
      this.#arrivalMs.observe(Math.max(0, effects.now.wall - stampMillis(record.stamp)));
      const isSpare = command.isSpare && this.#parts.writes.isSpare(record);
      const kind = upload === undefined && isLargePart(record) ? "background" : "write";
      localStore.store({ record, body, sources, upload, kind, isSpare, onMoving }, (result) => {
        if (result.status === "failed") {
          const isCutOff = result.reason === "bodyMissing" && this.#isCutOff(record, circle);
          failures.push({ write: record, records: isCutOff ? [] : result.records });
        }
        if (--open > 0) return;
        received.status = failures.length > 0 ? "failed" : "stored";
        // A staged body is no missed write: its change fetches it, or is refused itself.
        for (const failure of failures.filter(({ write }) => !write.isStagedSpare)) {
          const holders = [...new Set([circle.creator, ...[...live, ...membership.others].map(({ id }) => id)])];
          repair.noteUnstored({ ...failure, holders, settledAt: this.#settledAt(circle, command) });
        }
        this.#report(circle, command, received);
      });
    }
  }

  /**
   * Whether the creator of a large file has gone before the body arrived. It cannot have acknowledged the write while it
   * counted on this server. So the write counts as never received, and visitors keep getting the older file.
   */
  #isCutOff(record: FileRecord, { creator }: Circle): boolean {
    const isLive = this.#parts.membership.others.some(({ id }) => id === creator);
    return !isLive && hasLargeBody(record) && !record.name.startsWith(internalFolder) && !isRuleFile(record.name);
  }

  /**
   * When no other server can get a write any longer. If its creator is gone, only messages that are on their way can
   * still arrive.
   */
  #settledAt({ creator }: Circle, { records }: WriteCommand): number {
    const { membership, effects } = this.#parts;
    const isLive = membership.others.some(({ id }) => id === creator);
    const timeoutMs = Math.min(settleMsMax, Math.max(...records.map(timeoutMsOf)));
    return effects.now.monotonic + (isLive ? timeoutMs : writeTimeoutMs);
  }

  /** Tells the creator of a write whether this server has stored it. */
  #report(circle: Circle, command: WriteCommand, { status, claims }: ReceivedCircle): void {
    const { self, membership, effects } = this.#parts;
    const creator = membership.get(circle.creator);
    if (creator === undefined) return;
    const { boot, sequence } = circle;
    effects.send(creator.address, {
      type: "REPORT",
      from: self,
      to: creator.id,
      circle: { creator: creator.id, boot, sequence },
      deed: status,
      ...(command.list !== membership.digest && { members: membership.all }),
      ...(command.claims && { claims }),
    });
  }
}
