/** Bugs in files: stamps, storing, answering and catching up. */
import type { Mutant } from "./mutant.ts";

/** Bugs that affect files and answers. */
export const fileMutants: readonly Mutant[] = [
  {
    name: "a write is acknowledged before it is on disk",
    file: "lib/ring/replication/local_store.ts",
    find: 'if (outcome.outcome !== "bodyMissing") return then(resultOf(outcome));',
    replace: 'if (body) return; if (outcome.outcome !== "bodyMissing") return then(resultOf(outcome));',
    also: [{
      find: "const { record, body, sources, isSpare } = job;",
      replace: `const { record, body, sources, isSpare } = job;
        if (body) then({ status: "stored", previous: undefined, changed: true });`,
    }],
  },
  {
    name: "a body that could not be fetched counts as stored",
    file: "lib/ring/replication/local_store.ts",
    find: 'else then({ status: "failed", reason: lacksRoom ? "full" : "bodyMissing" });',
    replace: 'else then({ status: "stored", previous: undefined, changed: true });',
  },
  {
    name: "a full disk counts as stored",
    file: "lib/ring/replication/local_store.ts",
    find: '    case "full":\n    case "bodyMissing":\n',
    replace: '    case "full":\n' +
      '      return { status: "stored", previous: undefined, changed: true };\n' +
      '    case "bodyMissing":\n',
  },
  {
    name: "a COMPARE does not bring the record of its sender",
    file: "lib/ring/repair/repair.ts",
    find: "    if (member.id === from) membership.handleList([member], from);\n",
    replace: "",
  },
  {
    name: "a server that is alive claims to have everything",
    file: "lib/ring/repair/completeness.ts",
    find: "isComplete: isCurrent && uncompared.length === 0",
    replace: "isComplete: isCurrent",
  },
  {
    name: "the clock does not follow the stamps of others",
    file: "lib/ring/replication/local_store.ts",
    find: "    clock.observe(stamp);\n",
    replace: "",
  },
  {
    name: "the counter of the clock does not rise",
    file: "lib/ring/stamp.ts",
    find: "      this.#counter++;\n",
    replace: "",
  },
  {
    name: "the clock ignores the counters of others",
    file: "lib/ring/stamp.ts",
    find: "millis < this.#millis || (millis === this.#millis && counter <= this.#counter)",
    replace: "millis <= this.#millis",
  },
  {
    name: "the clock goes back after a restart",
    file: "lib/ring/stamp.ts",
    find: "    this.#millis = stampMillis(highest);\n",
    replace: "    this.#millis = 0;\n",
  },
  {
    name: "a stamp is sent before the ceiling above it is saved",
    file: "lib/ring/node.ts",
    find: " &&\n      ceiling === saved.ceiling",
    replace: "",
  },
  {
    name: "the clock goes back with the wall clock",
    file: "lib/ring/stamp.ts",
    find: "    if (wall > this.#millis) {",
    replace: "    if (wall !== this.#millis) {",
  },
  {
    name: "two servers make the same stamp",
    file: "lib/ring/stamp.ts",
    find: "`${time}-${counter}-${this.id}`",
    replace: '`${time}-${counter}-${"0".repeat(32)}`',
  },
  {
    name: "a write is sent again with a new stamp",
    file: "lib/ring/circulation/broadcasts.ts",
    find: "    broadcast.attempt++;\n",
    replace: "    broadcast.attempt++;\n" +
      "    const { errand } = broadcast.payload;\n" +
      '    if (errand.type === "WRITE") {\n' +
      "      const records = errand.records.map((record) => (\n" +
      '        { ...record, stamp: record.stamp.replace(/-[0-9a-f]{4}-/, "-ffff-") }\n' +
      "      ));\n" +
      "      Object.assign(broadcast.payload, { errand: { ...errand, records } });\n" +
      "    }\n",
  },
  {
    name: "a FIND ignores a newer record",
    file: "lib/ring/replication/reads.ts",
    find: "own.stamp > command.found.record.stamp",
    replace: "own.stamp < command.found.record.stamp",
  },
  {
    name: "404 is answered although a member was skipped",
    file: "lib/ring/circulation/broadcasts.ts",
    find: 'returned.circle.visited.filter(({ deed }) => deed !== "skipped")',
    replace: "returned.circle.visited",
  },
  {
    name: "a server that missed a write stays alive",
    file: "lib/ring/replication/received_writes.ts",
    find: "repair.noteUnstored({ ...failure, holders, settledAt: this.#settledAt(circle, command) });",
    replace: "",
  },
  {
    name: "a server that missed a write catches up before the write is settled",
    file: "lib/ring/replication/received_writes.ts",
    find: ", settledAt: this.#settledAt(circle, command) });",
    replace: "});",
  },
  {
    name: "a creator that has no room for its own write stays alive",
    file: "lib/ring/replication/writes.ts",
    find: "if (!hasFailed) this.#noteIfMissed(write, broadcast);",
    replace: "",
  },
  {
    name: "a DELETE leaves no tombstone",
    file: "lib/ring/replication/client_writes.ts",
    find: "        return this.#observeNewest(item, answer, () => this.#parts.writes.begin(tombstone, then));",
    replace: "        return answer(200, { copies: 1 });",
  },
  {
    name: "a write is reported before it is stored",
    file: "lib/ring/replication/received_writes.ts",
    find: "    let open = writes.length;\n",
    replace: "    let open = writes.length;\n" +
      '    this.#report(circle, command, { ...received, status: "stored" });\n',
  },
  {
    name: "a file that was deleted is found",
    file: "lib/ring/replication/reads.ts",
    find: "      if (record === undefined || record.deleted === true) return answerNotFound(answer);\n",
    replace: "      if (record === undefined) return answerNotFound(answer);\n",
  },
  {
    name: "a write is acknowledged with fewer copies than minCopies",
    file: "lib/ring/replication/writes.ts",
    find: "    if (copies < least) {",
    replace: "    if (copies < 0) {",
  },
  {
    name: "a server that has stored one of several writes reports all as stored",
    file: "lib/ring/replication/received_writes.ts",
    find: "isCutOff ? [] : result.records });\n        }",
    replace: "isCutOff ? [] : result.records });\n        } else failures.length = 0;",
  },
  {
    name: "a creator that has stored one of several writes counts all as stored",
    file: "lib/ring/replication/writes.ts",
    find: 'writes.every(({ own }) => own?.status === "stored")',
    replace: 'writes.some(({ own }) => own?.status === "stored")',
  },
  {
    name: "writes are not sent again alone if a server could not store all of them",
    file: "lib/ring/replication/writes.ts",
    find: "isComplete && writes.length > 1 && !broadcast.isEverywhere",
    replace: "isComplete && writes.length > writesMax && !broadcast.isEverywhere",
  },
  {
    name: "each write of several has the body of the first",
    file: "lib/ring/file_record.ts",
    find: "    at += record.size;\n    return",
    replace: "    return",
  },
  {
    name: "writes are accepted while too few servers are live",
    file: "lib/ring/replication/writes.ts",
    find: "    if (live < minCopies) {\n",
    replace: "    if (live < 0) {\n",
  },
  {
    name: "writes are accepted with a wrong clock",
    file: "lib/ring/replication/writes.ts",
    find: "if (Math.abs(difference) <= clockDifferenceMaxMs) return",
    replace: "if (Math.abs(difference) >= 0) return",
  },
  {
    name: "a page leaves tombstones out",
    file: "lib/ring/repair/repair.ts",
    find: "reply({ records, ...(next",
    replace: "reply({ records: records.filter((record) => record.deleted !== true), ...(next",
  },
  {
    name: "a server is alive after the first page",
    file: "lib/ring/repair/pull.ts",
    find: "    if (this.#after === undefined) {\n",
    replace: '    if (this.#after !== "") {\n',
  },
  {
    name: "a server is alive before the records of its pages are stored",
    file: "lib/ring/repair/pull.ts",
    find: '      if (this.#open === 0) this.#end("complete");\n',
    replace: '      this.#end("complete");\n',
  },
  {
    name: "an interrupted pull continues when its records are stored",
    file: "lib/ring/repair/pull.ts",
    find: "(result) => { if (this.#isOver) return;",
    replace: "(result) => {",
    also: [{ find: "#noteApplied(): void { if (this.#isOver) return;", replace: "#noteApplied(): void {" }],
  },
  {
    name: "a record that could not be stored does not fail a pull",
    file: "lib/ring/repair/pull.ts",
    find: 'if (result.status === "failed" && !this.#round.isFirst) this.#noteFailure(result.reason);',
    replace: "",
  },
  {
    name: "a server answers the COMPARE of a member that is gone in its list",
    file: "lib/ring/repair/repair.ts",
    find: "const counts = isThere && ",
    replace: "const counts = ",
  },
  {
    name: "neighbours that differ do not compare",
    file: "lib/ring/repair/repair.ts",
    find: "same >= differencesMin || any >= busyDifferencesMin",
    replace: "same >= 1e9",
  },
  {
    name: "a member that returns gets no MISSED",
    file: "lib/ring/repair/repair.ts",
    find: "      this.#sendMissed(notice.to);\n",
    replace: "",
  },
  {
    name: "a server does not pull from all senders of MISSED",
    file: "lib/ring/repair/repair.ts",
    find: "    peer.syncRequiredUntil = effects.now.monotonic + awaitMs;\n",
    replace: "",
  },
  {
    name: "a partial source counts as complete",
    file: "lib/ring/repair/pull.ts",
    find: "    this.#isPartial ||= message.partial === true;\n",
    replace: "",
  },
  {
    name: "the pages of a server that may have missed writes are not marked as partial",
    file: "lib/ring/repair/repair.ts",
    find: "...page, ...partial",
    replace: "...page",
  },
  {
    name: "a server that misses a write during a pull does not start over",
    file: "lib/ring/repair/round.ts",
    find: "      if (this.#mustStartOver) this.#startOver();\n",
    replace: "",
  },
  {
    name: "a pull that was given up counts as complete",
    file: "lib/ring/repair/round.ts",
    find: 'this.#results.set(source, "silent");',
    replace: 'this.#results.set(source, "complete");',
  },
  {
    name: "damaged files are not recovered",
    file: "lib/ring/repair/file_recovery.ts",
    find: "      if (name === undefined) {\n",
    replace: "      if (name === undefined || request >= 0) {\n",
  },
  {
    name: "a lost body is not noticed by a GET",
    file: "lib/ring/replication/reads.ts",
    find: "      if (isCurrent && bodyLost !== true && asksAll !== true) return",
    replace: "      if (isCurrent && asksAll !== true) return",
  },
  {
    name: "tombstones are dropped while a member is away",
    file: "lib/ring/repair/tombstone_gc.ts",
    find: 'return member.status !== "alive" && member.status !== "joining" &&',
    replace: 'return member.status === "suspect" &&',
  },
  {
    name: "tombstones are dropped while servers differ",
    file: "lib/ring/repair/tombstone_gc.ts",
    find: "survey.list === membership.digest && survey.files === first.files",
    replace: "survey.list === membership.digest",
  },
  {
    name: "tombstones are dropped while older writes are under way",
    file: "lib/ring/repair/tombstone_gc.ts",
    find: "      survey.isSettled && survey.list",
    replace: "      survey.list",
  },
  {
    name: "tombstones of later deletions are dropped",
    file: "lib/ring/repair/tombstone_gc.ts",
    find: "effects.collect({ upTo, limit",
    replace: "effects.collect({ upTo: `f${upTo.slice(1)}`, limit",
  },
  {
    name: "a newcomer may make stamps below those of dropped tombstones",
    file: "lib/ring/membership/join_and_leave.ts",
    find: "    clock.forgo(message.stamp, effects.now.wall);\n",
    replace: "",
  },
  {
    name: "a newcomer that joins by an UPDATE may make stamps below those of dropped tombstones",
    file: "lib/ring/membership/join_and_leave.ts",
    find: "    clock.forgo(message.stamp, effects.now.wall);\n",
    replace: '    if (message.type === "INSERTED") clock.forgo(message.stamp, effects.now.wall);\n',
  },
  {
    name: "a page that was not requested is accepted",
    file: "lib/ring/repair/pull.ts",
    find: "this.#isOver || this.#sequence !== message.sequence",
    replace: "this.#isOver",
  },
  {
    name: "a pull waits for a source that has died",
    file: "lib/ring/repair/round.ts",
    find: "(isLost && pull.isPartial) || !live.has(pull.source)",
    replace: "isLost && pull.isPartial",
  },
  {
    name: "the stamp of a write that could not be stored is forgotten",
    file: "lib/ring/replication/local_store.ts",
    find: 'if (result.status === "failed") clock.forgo',
    replace: 'if (result.status === "failed") clock.observe',
  },
  {
    name: "a joining server is alive after it has pulled from a single member",
    file: "lib/ring/repair/round.ts",
    find: '!(this.#hasAll && pull === "silent")',
    replace: "!this.#hasAll",
  },
  {
    name: "a sender of MISSED is not pulled from if it was silent before",
    file: "lib/ring/repair/round.ts",
    find: 'else if (result === "silent") this.#results.set(id, "failed");',
    replace: "",
  },
  {
    name: "a member that was silent, and then died, is not pulled from when it returns",
    file: "lib/ring/repair/round.ts",
    find: 'this.#results.set(source, "silent");',
    replace: 'this.#results.set(source, "silent"); peers.of(source).syncRequiredUntil = undefined;',
  },
  {
    name: "a server that missed a write is alive at once if all others are gone",
    file: "lib/ring/repair/round.ts",
    find: "if (settledAt > now) {",
    replace: "if (settledAt > now && this.#missingSources().length > 0) {",
  },
  {
    name: "a server that was alone does not pull from members that return",
    file: "lib/ring/repair/round.ts",
    find: "if (this.#hasAll) return [];",
    replace: "return [];",
  },
  {
    name: "a store accepts an older record",
    file: "lib/storage/store_rules.ts",
    find: "previous !== undefined && previous.stamp >= record.stamp",
    replace: "previous !== undefined && previous.stamp === record.stamp",
  },
  {
    name: "a store accepts a record without its body",
    file: "lib/storage/store_rules.ts",
    find: "return !record.deleted && record.size > 0 && body === undefined;",
    replace: 'return !record.deleted && record.name === "" && body === undefined;',
  },
  {
    name: "a store does not accept a record again whose body it has lost",
    file: "lib/storage/store_rules.ts",
    find: "if (!isBodyLost) return",
    replace: "return",
  },
  {
    name: "a record that was replaced still counts in the digest",
    file: "lib/storage/store_rules.ts",
    find: "const hashes = this.#count(previous, -1) ^ this.#count(record, +1);",
    replace: "const hashes = this.#count(record, +1);",
  },
  {
    name: "a comparison leaves out the buckets after the first one that differs",
    file: "lib/storage/store_rules.ts",
    find: "bucket < bucketCount && found.length < limit;",
    replace: "bucket < bucketCount && found.length === 0;",
  },
  {
    name: "the author of another server's write is lost",
    file: "lib/ring/replication/received_writes.ts",
    find: "localStore.store({ record, body, sources, upload, kind, isSpare, onMoving }",
    replace:
      "const { more: _, ...rest } = record;\n      localStore.store({ record: rest, body, sources, upload, kind, isSpare, onMoving }",
  },
];
