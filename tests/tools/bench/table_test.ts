/** Tests the table of the comparisons. */
import { assertEquals } from "@std/assert";
import { type Finding, inTurn } from "./comparison.ts";
import { formatTable } from "./table.ts";

const rate = { work: "PUT", peer: "etcd", unit: "/s" };
const time = { work: "form", peer: "etcd", unit: "ms" };
const memory = { work: "memory", unit: "MiB" };

const lines: { name: string; finding: Finding; line: string }[] = [
  {
    name: "shows medians, and their ratio",
    finding: { row: rate, ours: [100, 900, 500], theirs: [1, 250, 251] },
    line: "| PUT | 500 /s | etcd: 250 /s | 2.00× |",
  },
  {
    name: "shows a small ratio with two digits",
    finding: { row: time, ours: [12], theirs: [2600] },
    line: "| form | 12.0 ms | etcd: 2,600 ms | 0.0046× |",
  },
  {
    name: "shows only the figure of ring if there is no peer",
    finding: { row: memory, ours: [257], theirs: [] },
    line: "| memory | 257 MiB |  |  |",
  },
  {
    name: "shows the reason if there are no figures",
    finding: { row: rate, ours: [], theirs: [], missing: "not installed (apt install etcd-server)" },
    line: "| PUT |  | etcd | not installed (apt install etcd-server) |",
  },
];
for (const { name, finding, line } of lines) {
  Deno.test(`formatTable() ${name}`, () => {
    assertEquals(formatTable([finding]).split("\n").slice(2), [line]);
  });
}

Deno.test("formatTable() shows several peers of one figure in one line", () => {
  const findings = [
    { row: rate, ours: [500], theirs: [250] },
    { row: { ...rate, peer: "redis" }, ours: [500], theirs: [1000] },
  ];
  assertEquals(formatTable(findings).split("\n").slice(2), [
    "| PUT | 500 /s | etcd: 250 /s; redis: 1,000 /s | 2.00×; 0.50× |",
  ]);
});

Deno.test("inTurn() starts with the peer in every second round", async () => {
  const order: string[] = [];
  const note = (name: string) => () => Promise.resolve(order.push(name));
  for (let round = 0; round < 3; round++) await inTurn(round, note("ours"), note("theirs"));
  assertEquals(order, ["ours", "theirs", "theirs", "ours", "ours", "theirs"]);
});
