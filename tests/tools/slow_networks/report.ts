/** Formats the results for people. */
import type { Sent } from "./far_network.ts";
import type { Finding } from "./work.ts";

const nameWidth = 40;

/** Formats the duration and the result of a measurement, and below them how much each server has sent to others. */
export function formatFinding({ name, seconds, outcome, sent }: Finding): string {
  const results = Object.entries(outcome).map(([what, value]) => `${what}: ${value}`).join(", ");
  const traffic = sent.filter(({ packets }) => packets > 0).map(formatSent).join(" | ");
  return `${name.padEnd(nameWidth)} ${seconds.toFixed(2).padStart(7)} s  ${results}\n` +
    `${" ".repeat(nameWidth)} sent ${traffic}`;
}

/** How much was sent since `before`. */
export function sentSince(before: readonly Sent[], now: readonly Sent[]): readonly Sent[] {
  return now.map(({ packets, bytes, dropped }, index) => ({
    packets: packets - (before[index]?.packets ?? 0),
    bytes: bytes - (before[index]?.bytes ?? 0),
    dropped: dropped - (before[index]?.dropped ?? 0),
  }));
}

function formatSent({ packets, bytes, dropped }: Sent): string {
  const lost = dropped === 0 ? "" : `, ${dropped} dropped`;
  return `${(bytes / 1e6).toFixed(2)} MB in ${packets}${lost}`;
}
