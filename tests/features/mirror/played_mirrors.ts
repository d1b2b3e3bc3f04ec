/** Two mirrors of a ring in virtual time, with the machines of the histories: a test never waits for them. */
import { assertEquals } from "@std/assert";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import { type Owner } from "../../cli/owner.ts";
import { Machine, type MirroredRing, type RingFiles } from "../../histories/mirrors/machine.ts";
import { MirrorProcess } from "../../histories/mirrors/mirror_process.ts";

/** The texts of files, by their paths in the owner's home; `undefined` for none. */
type Texts = Readonly<Record<string, string | undefined>>;

/** The mirrors of the folders `a` and `b`. */
export class PlayedMirrors implements MirroredRing, AsyncDisposable {
  readonly a: Machine;
  readonly b: Machine;
  files: RingFiles = new Map();
  readonly #stack = new AsyncDisposableStack();

  private constructor(readonly owner: Owner, readonly flags: readonly string[]) {
    this.a = new Machine(owner.path("a"), this);
    this.b = new Machine(owner.path("b"), this);
  }

  /** Starts both mirrors, and waits until they are equal with the owner's ring. */
  static async start(owner: Owner, flags: readonly string[] = ["--to", "/"]): Promise<PlayedMirrors> {
    await using stack = new AsyncDisposableStack();
    stack.use(MirrorProcess.intercept());
    const mirrors = new PlayedMirrors(owner, flags);
    for (const machine of [mirrors.a, mirrors.b]) {
      stack.defer(() => machine.stop());
      await machine.start(0);
    }
    await mirrors.pass(1000);
    mirrors.#stack.use(stack.move());
    return mirrors;
  }

  get addresses(): readonly string[] {
    return [this.owner.address ?? this.owner.ring.server().address];
  }

  get secret() {
    return this.owner.secret;
  }

  /**
   * Reports the changes in the folders, and lets this time pass for each mirror: for `a`, for `b`, and for `a` again.
   */
  async pass(ms: number): Promise<void> {
    for (const machine of [this.a, this.b, this.a]) {
      this.files = new Map();
      machine.disk.report({ now: machine.now, fate: undefined });
      await Array.fromAsync(machine.run({ ms }));
    }
  }

  assertTexts(texts: Texts): void {
    const read = (path: string) => ifFound(() => Deno.readTextFileSync(this.owner.path(path)));
    assertEquals(Object.fromEntries(Object.keys(texts).map((path) => [path, read(path)])), texts);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }
}

/** Some files in a folder, each with another text; or with `isGone`, with none. */
export function manyTexts(folder: string, count: number, { isGone = false } = {}): Texts {
  const textOf = (index: number) => isGone ? undefined : `${index}`;
  return Object.fromEntries(Array.from({ length: count }, (_, index) => [`${folder}/${index}.txt`, textOf(index)]));
}
