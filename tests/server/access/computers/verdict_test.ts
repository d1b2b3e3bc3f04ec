/** The verdicts that depend on addresses and dates. `tests/cli/access/forget_slow_test.ts` has all others. */
import { assertEquals } from "@std/assert";
import type { Computer } from "../../../../lib/protocol/internal_files/computer.ts";
import type { StoredLogin } from "../../../../lib/protocol/internal_files/login_files.ts";
import { type Evidence, judgeForgotten } from "../../../../lib/server/access/computers/verdict.ts";

function computer(name: string, fields: Partial<Computer>): Evidence["computers"][number] {
  const times = { joinedAt: 10, usedAt: 10, invitation: 0 };
  return { id: name, name, machine: name, host: "", hadSecret: false, replaces: [], servers: [], ...times, ...fields };
}

const laptop = computer("laptop", { host: "10.0.0.7", endedAt: 20 });
const desk = (host: string) => [laptop, computer("desk", { host, invitation: -1 })];
const login = (client: string) => [{ id: "a", browser: "Firefox", client, since: 15, computer: "desk" } as StoredLogin];
const server = (address: string) => [{ id: "a", incarnation: 1, status: "forgotten", address, position: "0" } as const];
const use = (client: string) => [{ client, program: "ring", at: 15, secretMark: "" }];

const cases: readonly (readonly [string, string, Partial<Evidence>])[] = [
  ["unknown", "a former server at its address", { former: server("10.0.0.7:4043") }],
  ["enough", "a former server elsewhere", { former: server("10.0.0.2:4043") }],
  ["unknown", "another computer's login at its address", { computers: desk("10.0.0.8"), logins: login("10.0.0.7") }],
  ["enough", "another computer's login on a phone", { computers: desk("10.0.0.8"), logins: login("10.0.0.9") }],
  ["enough", "another computer's login behind one router", { computers: desk("10.0.0.7"), logins: login("10.0.0.7") }],
  ["change", "a command with the secret at its address", { uses: use("10.0.0.7") }],
  ["unknown", "a command with the secret elsewhere", { uses: use("10.0.0.8") }],
  ["enough", "an upgrade before its join", { notedSince: 5 }],
  ["enough", "an upgrade 32 days before its end", {
    notedSince: 15,
    computers: [{ ...laptop, endedAt: 32 * 86_400_000 }],
  }],
  ["unknown", "an upgrade just before its end", { notedSince: 15 }],
  ["unknown", "an upgrade after its end", { notedSince: 25 }],
];

for (const [verdict, name, facts] of cases) {
  Deno.test(`the verdict about a computer is ${verdict} with ${name}`, () => {
    const nothing = {
      witnesses: [],
      uses: [],
      former: [],
      gaps: [],
      logins: [],
      keys: [],
      grants: [],
      passwordFiles: [],
    };
    const evidence = { ...nothing, settled: new Set<string>(), invitations: new Map(), notedSince: 0, now: 30 };
    assertEquals(judgeForgotten("laptop", { ...evidence, computers: [laptop], ...facts }).verdict, verdict);
  });
}
