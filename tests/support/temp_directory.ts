/** A new, empty directory, which is removed when it is disposed of. */
export class TempDirectory implements Disposable {
  readonly path: string;

  constructor(options: Deno.MakeTempOptions = {}) {
    this.path = Deno.makeTempDirSync(options);
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.path, { recursive: true });
  }
}
