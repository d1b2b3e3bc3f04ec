/** Steps with large files, of which only the missing pieces travel, and with keys that name the hash of a file. */
import type { RingClient } from "../../../lib/client/client.ts";
import { encodeList } from "../../../lib/protocol/change_list.ts";
import { PatchError } from "../../../lib/protocol/chunks.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import type { Result } from "../actor.ts";
import { areSimilar, type Content, hashOf, isLarge, mountedFolder, textOf } from "../names.ts";
import { isReaderOf } from "../people.ts";
import { Transfers } from "../transfers.ts";
import { put } from "./files.ts";
import type { ByGuest, Dice, StepKind } from "./step.ts";

interface Transfer {
  readonly name: string;
  /** The content of the local file. */
  readonly content: Content;
  readonly breaks?: true;
}

function chooseTransfer(dice: Dice, others: readonly string[] = []): Transfer {
  const large = dice.model.files.values().filter(({ content }) => isLarge(content));
  const name = dice.pickRecent([...large.map(({ name }) => name), ...others]);
  return { name, content: dice.largeContent(), ...(dice.chance(0.5) && { breaks: true }) };
}

/** The most bytes that may travel to a receiver that has `base`. */
function bytesMaxOf(content: Content, base: Content = ""): number {
  return textOf(content).length / (areSimilar(content, base) ? 2 : 1);
}

/** Puts a large file, mostly over an earlier version. */
export const putLarge: StepKind<Transfer & ByGuest> = {
  weight: 4,
  choose: (dice) => ({ ...chooseTransfer(dice, [dice.anyName()]), ...dice.guest() }),
  plan(step, scene) {
    const plan = put.plan({ ...step, via: "cli" }, scene);
    if (plan === undefined || step.name.startsWith(mountedFolder)) return undefined;
    const bytesMax = bytesMaxOf(step.content, scene.files.get(step.name.normalize())?.content);
    const run = async () => {
      using transfers = new Transfers({ breaks: step.breaks === true });
      if (step.breaks) scene.actor.say("# the line breaks again and again");
      return { ...await plan.run(), travelled: { bytes: transfers.bytes.up, bytesMax } };
    };
    return { ...plan, run };
  },
};

/** Gets a large file over a local one. */
export const getLarge: StepKind<Transfer> = {
  weight: 3,
  choose: (dice) => chooseTransfer(dice),
  plan({ id, name, content, breaks }, { actor, files }) {
    const wanted = files.get(name)?.content;
    if (wanted === undefined || name.startsWith(mountedFolder)) return undefined;
    const run = async (): Promise<Result> => {
      actor.save(`large${id}`, content);
      using transfers = new Transfers({ breaks: breaks === true });
      if (breaks) actor.say("# the line breaks again and again");
      const { isOk, text } = await actor.ring("get", name, "-o", `large${id}`);
      if (isOk && Deno.readTextFileSync(`large${id}`) !== textOf(wanted)) {
        return { isOk: false, text: "the local file has other bytes" };
      }
      const travelled = { bytes: transfers.bytes.down, bytesMax: bytesMaxOf(wanted, content) };
      return { isOk, text, travelled };
    };
    return { mustSucceed: true, run };
  },
};

/** A content, under a name in the folder of a key. */
interface Guess {
  readonly item: string;
  readonly sha256: string;
  readonly size: number;
}

function lineOf({ item: name, ...content }: Guess) {
  return { name, ...content, contentType: "a/b", modified: 0 };
}

/**
 * The requests that name a hash. Each returns something true if the server has used the content, or has shown that it
 * exists.
 */
const guesses: Record<string, (client: RingClient, guess: Guess) => Promise<unknown>> = {
  KEEP: (client, { item, sha256 }) => client.keep(item, sha256),
  CHANGE: (client, guess) => client.change([lineOf(guess)]),
  async PUBLISH(client, guess) {
    const body = encodeList([lineOf(guess)], { key: "0".repeat(32), until: Date.now() + 60_000 });
    await client.put(guess.item, { size: body.length, body, beside: true });
    return await client.publish(sha256Of(body));
  },
  async OFFER(client, { item, sha256, size }) {
    const { base } = await client.offer(item, { length: size, transfer: sha256, sha256 });
    return base?.sha256 === sha256;
  },
  PIECES: (client, guess) => client.pieces(guess),
  READ: (client, guess) => Array.fromAsync(client.read(guess, [{ start: 0, end: 10 }])),
  PUT(client, base) {
    const { item, sha256, size } = base;
    const patch = { size, sha256, base, offset: 0, copies: [{ at: 0, from: 0, length: size }] };
    return client.put(item, { size: 0, body: new Uint8Array(0), transfer: sha256, patch });
  },
};

interface Guessing {
  /** The ID of the step that has made the key. */
  readonly guest: number;
  readonly name: string;
  /** A content that no other step has. */
  readonly content: Content;
}

/**
 * The owner stages and puts a file beyond the folder of a key. Then the key names its hash in every request that has
 * one.
 */
export const guess: StepKind<Guessing> = {
  weight: 8,
  choose: (dice) => ({
    guest: dice.pick([...dice.model.guests].filter(([, { login }]) => login))[0],
    name: dice.anyName(),
    content: `${dice.pick(["text", "large"])}${1000 + dice.id}`,
  }),
  plan(step, scene) {
    const { actor, actor: { server }, model } = scene;
    const { name, content } = step;
    const [key, plan] = [model.guests.get(step.guest), put.plan({ ...step, via: "http" }, scene)];
    if (key?.grant === undefined || plan === undefined || isReaderOf(key, name)) return undefined;
    const body = new TextEncoder().encode(textOf(content));
    const named = { item: `${key.grant.place}guess`, sha256: hashOf(content), size: body.length };
    const run = async () => {
      await server.ask<unknown>(
        server.owner,
        (client) =>
          isLarge(content)
            ? client.put(name, { size: body.length, body, beside: true })
            : client.putPack([{ name, body }]),
      );
      const result = await plan.run();
      actor.say(`# ${key.name} names the hash of ${content} for ${named.item}`);
      const guessed: string[] = [];
      for (const [request, ask] of Object.entries(guesses)) {
        if (await server.ask(key, (client) => ask(client, named).catch(unlessPatchError))) {
          guessed.push(`${key.name} finds ${content} with ${request}`);
        }
      }
      return { ...result, guessed };
    };
    return { ...plan, run };
  },
};

function unlessPatchError(error: unknown): void {
  if (!(error instanceof PatchError)) throw error;
}
