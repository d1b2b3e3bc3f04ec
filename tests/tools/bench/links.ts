/**
 * Compares servers that are far apart with one plain TCP connection, which transfers the same amount of data over the
 * same link.
 */
import { canBeFar, doFarWork } from "../slow_networks/far_work.ts";
import type { Finding } from "../slow_networks/work.ts";

/** Kinds of links, all of 10 Mbit/s, as flags of `tests/tools/slow_networks/main.ts`. */
const kinds: ReadonlyMap<string, readonly string[]> = new Map([
  ["20 ms", ["--delay", "20"]],
  ["80 ± 20 ms, 1 % lost", ["--delay", "80", "--jitter", "20", "--loss", "1"]],
  ["200 ms", ["--delay", "200"]],
]);

const works = ["tcp", "put", "get", "folder", "large", "catch-up", "join"];

/**
 * Measurements by their names in `tests/tools/slow_networks/works.ts`, each with the plain TCP transfer of the same
 * size.
 */
const peers: ReadonlyMap<string, string> = new Map([
  ["put 63 KiB, warm", "63 KiB"],
  ["put 200 KiB, warm", "200 KiB"],
  ["get 200 KiB from afar", "200 KiB"],
  ["folder of 100 files of 60 kB", "6 MB"],
  ["file of 20 MB", "20 MB"],
  ["catch up with 100 files of 60 kB", "6 MB"],
  ["join with 2,000 files of 10 kB", "20 MB"],
]);

/** Measures nothing without root, iproute2 and /dev/net/tun. A round takes 10 minutes. */
export async function measureLinks(): Promise<ReadonlyMap<string, number>> {
  if (!canBeFar()) {
    console.log("Links are not measured: they need root, iproute2 and /dev/net/tun.");
    return new Map();
  }
  const figures = new Map<string, number>();
  for (const [kind, links] of kinds) {
    const chosen = works.flatMap((work) => ["--work", work]);
    const findings = await doFarWork(["--source", ...links, ...chosen]);
    for (const { name, outcome: { fault } } of findings) {
      if (fault !== undefined) console.log(`${kind}: ${name}: ${fault}`);
    }
    for (const [name, size] of peers) {
      const seconds = secondsOf(findings, name);
      figures.set(`${kind}: ${name}, s`, seconds);
      const plain = secondsOf(findings, `plain TCP, ${size}`);
      figures.set(`${kind}: ${name}, times plain TCP`, seconds / plain);
    }
  }
  return figures;
}

/** Returns the duration of a measurement: the last one, if there are several. */
function secondsOf(findings: readonly Finding[], name: string): number {
  return findings.findLast((finding) => finding.name === name)?.seconds ?? NaN;
}
