/** A siege: attacks a ring while a well-behaved client uses it, and then checks that the ring works normally. */
import { RingClient } from "../../../lib/client/client.ts";
import { answerMsTarget, Bystander, describeTimes, percentile } from "./bystander.ts";
import type { BystanderResult } from "./bystander.ts";
import { describeUsage, Target, type Usage } from "./target.ts";

/** An attack on a ring, and how strictly the answers to a well-behaved client are checked meanwhile. */
export interface Siege {
  readonly seed: string;
  readonly print: (line: string) => void;
  /** How many files each server may have open. */
  readonly openFilesMax?: number;
  /** Whether the answers have to be as fast as without an attack. */
  readonly isTimed: boolean;
  /** Whether answers may be wrong for a while: a server that others wrongly consider dead misses writes. */
  readonly isPatient?: boolean;
  /**
   * Runs the attack, and returns the errors that it found. It is called twice: to warm up the servers, and for the
   * measurement (`isEarnest`).
   */
  readonly attack: (target: Target, isEarnest: boolean) => Promise<readonly string[]>;
}

/** Runs a siege, and returns the errors that it found. */
export async function besiege(siege: Siege): Promise<readonly string[]> {
  const { seed, print, openFilesMax, isPatient = false } = siege;
  await using target = await Target.start(openFilesMax === undefined ? {} : { openFilesMax });
  const before = await warmUp(target, siege);
  describe("before", before, print);
  using bystander = new Bystander(target, { seed, isPatient });
  const found = await siege.attack(target, true);
  const result = await bystander.stop();
  print(`well-behaved client: ${describeTimes(result)}`);
  const failures = [...found, ...result.failures, ...lateness(result, siege)];
  try {
    await target.heal();
    failures.push(...await target.verify(), ...await findLosses(target, result));
    failures.push(...await target.settle(before));
    describe("after", await target.usage(), print);
  } catch (error) {
    failures.push(String(error));
  }
  return failures;
}

/** Runs a short attack first, because a program uses less memory just after its start than later. */
async function warmUp(target: Target, { seed, attack }: Siege): Promise<Usage[]> {
  using bystander = new Bystander(target, { seed: `${seed}/warm`, isPatient: true });
  await attack(target, false);
  await bystander.stop();
  await target.heal();
  return await target.usage();
}

function describe(when: string, usages: readonly Usage[], print: (line: string) => void): void {
  for (const usage of usages) print(`  ${when}: ${describeUsage(usage)}`);
}

function lateness({ times }: BystanderResult, { isTimed }: Siege): string[] {
  const p99 = percentile(times, 0.99);
  if (!isTimed || p99 <= answerMsTarget) return [];
  return [`p99 was ${p99.toFixed(1)} ms, and ${answerMsTarget} ms are allowed`];
}

/** Finds acknowledged files that are missing or different at any server. */
async function findLosses(target: Target, { contents }: BystanderResult): Promise<readonly string[]> {
  const losses: string[] = [];
  for (const { address } of target.servers) {
    const client = await RingClient.connect(address, { timeoutMs: 10_000 });
    for (const [name, content] of contents) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of (await client.get(name)).body) chunks.push(chunk.slice());
      const text = await new Blob(chunks as BlobPart[]).text();
      if (text !== content) losses.push(`${address} has "${text}" as ${name}, not "${content}"`);
    }
    client.close();
  }
  return losses;
}
