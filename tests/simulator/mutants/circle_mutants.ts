/** Bugs in how messages go round the ring, and when a broadcast is complete. */
import type { Mutant } from "./mutant.ts";

/** Bugs in circles and broadcasts. */
export const circleMutants: readonly Mutant[] = [
  {
    name: "a repeated message is passed on again",
    file: "lib/ring/circulation/circles.ts",
    find: "if (circle.attempt <= received.attempt && ",
    replace: "if (circle.attempt < received.attempt && ",
  },
  {
    name: "a repeated circle counts as a new one",
    file: "lib/ring/circulation/circles.ts",
    find: "if (circle.attempt <= received.attempt && ",
    replace: 'if (received.attempt >= 0) return { arrival: "new", received };\n    if (key === "" && ',
  },
  {
    name: "a member that was skipped is tried for ever",
    file: "lib/ring/circulation/circles.ts",
    find: "visited: [...hop.circle.visited, skipped] }",
    replace: "visited: hop.circle.visited }",
  },
  {
    name: "a silent member is not skipped",
    file: "lib/ring/circulation/circles.ts",
    find: "        this.#parts.peers.of(hop.to).isSilent = true;\n        this.#skip(hop);\n",
    replace: "        this.#end(hop);\n",
  },
  {
    name: "a hop without an acknowledgement is not sent again",
    file: "lib/ring/circulation/circles.ts",
    find: "else if (this.#mayRetry(hop)) this.#retry(hop);",
    replace: "else if (this.#mayRetry(hop)) this.#end(hop);",
  },
  {
    name: "hops to members that are gone are not sent to others",
    file: "lib/ring/circulation/circles.ts",
    find: "if (member === undefined || !isLive(member)) this.#skip(hop);",
    replace: "if (member === undefined) this.#skip(hop);",
  },
  {
    name: "a circle does not return to its creator",
    file: "lib/ring/circulation/circles.ts",
    find: '    this.#return(circle, payload.type === "UPDATE" ? payload : withoutBody(payload));',
    replace: "    if (circle.visited.length === 0) this.#return(circle, payload);",
  },
  {
    name: "a member that one server has skipped is not tried by another",
    file: "lib/ring/circulation/circles.ts",
    find: "id !== circle.creator && isWorthATry(circle, id, self)",
    replace: 'id === "" && isWorthATry(circle, id, self)',
  },
  {
    name: "a circle is not returned through another member if the creator cannot be reached",
    file: "lib/ring/circulation/circles.ts",
    find: "    if (relay !== undefined) this.#send",
    replace: "    if (relay?.id === self) this.#send",
  },
  {
    name: "all circles of a server have the same number",
    file: "lib/ring/circulation/circles.ts",
    find: "sequence: ++this.#lastSequence",
    replace: "sequence: this.#lastSequence",
  },
  {
    name: "acknowledgements of hops are ignored",
    file: "lib/ring/circulation/circles.ts",
    find: "if (number > peer.lastHopSent) return false;",
    replace: "if (number > 0) return false;",
  },
  {
    name: "a server that was skipped counts as finished",
    file: "lib/ring/circulation/broadcasts.ts",
    find: 'return status === "stored" || status === "failed";',
    replace: 'return status === "stored" || status === "failed" || status === "skipped";',
  },
  {
    name: "a server that has only passed a write on counts as finished",
    file: "lib/ring/circulation/broadcasts.ts",
    find: 'return status === "stored" || status === "failed";',
    replace: 'return status !== undefined && status !== "skipped";',
  },
  {
    name: "dead servers are counted as copies",
    file: "lib/ring/circulation/broadcasts.ts",
    find: "const ids = [self, ...membership.others.map((member) => member.id)];",
    replace: "const ids = new Set([self, ...membership.all.map((m) => m.id), ...this.statuses.keys()]);\n" +
      '    return [...ids].filter((id) => this.statuses.get(id) === "stored").length;',
  },
  {
    name: "servers that could not store a write are counted as copies",
    file: "lib/ring/circulation/broadcasts.ts",
    find: 'ids.filter((id) => this.statuses.get(id) === "stored").length',
    replace: "ids.filter((id) => isFinal(this.statuses.get(id))).length",
  },
  {
    name: "a broadcast waits only for the first other member",
    file: "lib/ring/circulation/broadcasts.ts",
    find: "return [self, ...membership.expected].every(",
    replace: "return [self, ...membership.expected.slice(0, 1)].every(",
  },
  {
    name: "a circle that was lost is not sent again",
    file: "lib/ring/circulation/broadcasts.ts",
    find: "    this.#open.set(sequence, broadcast);\n    this.send(broadcast);",
    replace: "    this.#open.set(sequence, broadcast);",
  },
  {
    name: "a circle is sent again as if it were the first time",
    file: "lib/ring/circulation/broadcasts.ts",
    find: "    broadcast.attempt++;\n",
    replace: "",
  },
  {
    name: "a server whose list differs from the creator's does not add the list to its REPORT",
    file: "lib/ring/replication/received_writes.ts",
    find: "...(command.list !== membership.digest && { members: membership.all }),",
    replace: "",
  },
  {
    name: "a server whose list differs from the creator's does not add the list to the envelope",
    file: "lib/ring/replication/received_writes.ts",
    find: "const hasOtherList = isReported && command.list !== membership.digest;",
    replace: "const hasOtherList = false;",
  },
  {
    name: "a server whose list differs from the creator's does not report in the envelope",
    file: "lib/ring/replication/received_writes.ts",
    find: 'isReported ? status : "passed"',
    replace: 'isReported && command.list === membership.digest ? status : "passed"',
  },
];
