/**
 * Simulated clients that change several files at one moment, as `ring sync` does.
 *
 * Each reads all files of a small set from one server. Then it changes some of them at another one: mostly at one
 * moment, sometimes only one file.
 */
import { encodeList } from "../protocol/change_list.ts";
import type { FileAnswer, ListedFile } from "../protocol/requests.ts";
import { changeName, packType, stagingFolder } from "../ring/file_record.ts";
import { encodePack, type PackedFile } from "../ring/pack.ts";
import type { FileRequest } from "../ring/step.ts";
import { askAny, type Asker } from "./conditional_clients.ts";
import { fileOf } from "./disk.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

/** How many clients change files, and how many files there are. */
const clientsMin = 2;
const clientsMax = 4;
const itemsMin = 2;
const itemsMax = 4;
/** The longest pause between two changes, in milliseconds, and how often there is none. */
const thinkMsMax = 600;
const hasteChance = 0.5;
/** How often only one file is changed, how often a change leaves a file out, and how often it deletes one. */
const singleChance = 0.2;
const omissionChance = 0.2;
const deletionChance = 0.2;
/** How often the files of a pack are larger, and by how many bytes: two of them are too large for any other message. */
const largeChance = 0.1;
const largeBytes = 40_000;

const contentType = "text/plain";

/** The names of these files begin with this. */
const listed = "set-";

/** All files that clients may change together. */
export const listedItems: readonly string[] = Array.from({ length: itemsMax }, (_, item) => `${listed}${item}.html`);

/** Whether clients change a file together with others. */
export function isListed(item: string): boolean {
  return item.startsWith(listed);
}

/** Starts clients that change files until a certain time. With `hasPacks`, they upload the files in packs. */
export function startChanges(world: World, { until, hasPacks }: { until: number; hasPacks: boolean }): void {
  const random = world.random.fork("changes");
  const count = random.between(itemsMin, itemsMax);
  const items = listedItems.slice(0, count);
  for (let index = random.between(clientsMin, clientsMax); index > 0; index--) {
    const name = `s${index}`;
    new ChangingClient(world, { name, random: random.fork(name), items, until, hasPacks }).start();
  }
}

interface ChangingClientOptions extends Asker {
  readonly items: readonly string[];
  readonly until: number;
  readonly hasPacks: boolean;
}

class ChangingClient {
  readonly #world: World;
  readonly #options: ChangingClientOptions;
  #bodies = 0;

  constructor(world: World, options: ChangingClientOptions) {
    this.#world = world;
    this.#options = options;
  }

  /** Makes one change after the other until its time is over. */
  start(): void {
    const { random, until } = this.#options;
    const think = random.chance(hasteChance) ? 0 : random.integer(thinkMsMax);
    this.#world.schedule(think, () => {
      if (this.#world.now < until) this.#readAll(this.#pick(), (files) => this.#change(files));
    });
  }

  #pick(): Server | undefined {
    return this.#options.random.pick(this.#world.upServers);
  }

  /** Gets all files from one server, one after the other; begins again if one cannot be read. */
  #readAll(server: Server | undefined, then: (files: ReadonlyMap<string, string>) => void): void {
    const files = new Map<string, string>();
    const next = (index: number): void => {
      const item = this.#options.items[index];
      if (item === undefined) return then(files);
      this.#ask(server, { type: "GET", item }, (answer) => {
        if (answer?.status !== 200 && answer?.status !== 404) return this.start();
        files.set(item, answer.status === 200 ? answer.stamp ?? "" : "");
        next(index + 1);
      });
    };
    next(0);
  }

  #change(files: ReadonlyMap<string, string>): void {
    const { random, name } = this.#options;
    const server = this.#pick();
    const text = `${name} ${++this.#bodies}`;
    const whole = fileOf(text);
    const [first] = random.shuffle([...files]);
    if (first !== undefined && random.chance(singleChance)) {
      const [item, replaces] = first;
      const put = { type: "PUT", item, replaces, ...whole, contentType } as const;
      return this.#ask(server, put, () => this.start());
    }
    const pack = this.#packFor(files.size, text);
    const lines = [...files].flatMap(([name, replaces], index): ListedFile[] => {
      if (random.chance(omissionChance)) return [];
      const { sha256, size } = pack?.[index] ?? whole;
      return replaces !== "" && random.chance(deletionChance)
        ? [{ name, replaces }]
        : [{ name, replaces, sha256, size, contentType }];
    });
    const upload = pack === undefined
      ? { ...whole, contentType }
      : { ...fileOf(encodePack(pack)), contentType: packType };
    const list = fileOf(encodeList(lines));
    this.#putStaged(server, upload, () =>
      this.#putStaged(server, { ...list, contentType: "" }, () => {
        const { sha256, size } = list;
        const change = { type: "CHANGE", item: changeName, list: { sha256, size } } as const;
        this.#ask(server, change, () => this.start());
      }));
  }

  /**
   * Makes a body for each file of a change, if clients upload them in packs. Otherwise all files have the same body.
   */
  #packFor(count: number, text: string): readonly PackedFile[] | undefined {
    const { random, hasPacks } = this.#options;
    if (!hasPacks) return undefined;
    const end = random.chance(largeChance) ? " ".repeat(largeBytes) : "";
    return Array.from({ length: count }, (_, index) => fileOf(`${text} ${index}${end}`));
  }

  #putStaged(server: Server | undefined, file: PackedFile & { readonly contentType: string }, then: () => void): void {
    this.#ask(server, { type: "PUT", item: stagingFolder + file.sha256, ...file }, (answer) => {
      if (answer !== undefined && answer.status < 300) then();
      else this.start();
    });
  }

  #ask(server: Server | undefined, ask: FileRequest, then: (answer: FileAnswer | undefined) => void): void {
    askAny(this.#world, this.#options, { server, ask, then: (heard) => then(heard?.answer) });
  }
}
