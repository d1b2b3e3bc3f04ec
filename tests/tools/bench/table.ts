/** Formats the findings as a Markdown table. */
import type { Finding } from "./comparison.ts";
import { median, round } from "./statistics.ts";

const head = ["work", "ring", "peer", "ratio"];

/** Returns a table of the medians and their ratios. Successive peers of the same figure of ring share a line. */
export function formatTable(findings: readonly Finding[]): string {
  const lines: Cells[] = [];
  for (const [work, own, peer, ratio] of findings.map(formatRow)) {
    const last = lines.at(-1);
    if (last?.[0] !== work || last[1] !== own) lines.push([work, own, peer, ratio]);
    else [last[2], last[3]] = [`${last[2]}; ${peer}`, `${last[3]}; ${ratio}`];
  }
  return [head, head.map(() => "---"), ...lines].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

type Cells = [work: string, own: string, peer: string, ratio: string];

function formatRow({ row, ours, theirs, missing }: Finding): Cells {
  const { work, peer, unit } = row;
  if (missing !== undefined) return [work, "", peer ?? "", missing];
  const own = `${round(median(ours))} ${unit}`;
  if (peer === undefined) return [work, own, "", ""];
  const other = `${peer}: ${round(median(theirs))} ${unit}`;
  return [work, own, other, `${formatRatio(median(ours) / median(theirs))}×`];
}

/** Formats a ratio with two significant digits: 0.92, 13, 0.0041. */
function formatRatio(ratio: number): string {
  return ratio >= 10 ? `${Math.round(ratio)}` : ratio.toPrecision(ratio >= 1 ? 3 : 2);
}
