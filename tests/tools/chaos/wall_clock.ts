/** An adjustable wall clock for each server, with libfaketime if it is installed. */
import { join } from "node:path";

/** The path of libfaketime in Debian. The dynamic loader replaces `$LIB`. */
const library = "/usr/$LIB/faketime/libfaketime.so.1";

/** The clock change with which {@linkcode canSetClocks} tests libfaketime, and the tolerance of the result. */
const trial = { stepMs: -86_400_000, slackMs: 60_000 };

/** Whether clocks can be set on this machine. Sets one as a test, with a file in `directory`. */
export async function canSetClocks(directory: string): Promise<boolean> {
  const clock = await WallClock.create(directory, "clock-trial");
  await clock.set(trial.stepMs);
  const off = await clock.read() - (Date.now() + trial.stepMs);
  return Math.abs(off) < trial.slackMs;
}

/** The wall clock of one server, which tests can set. The server's monotonic clock stays right. */
export class WallClock {
  readonly #file: string;

  private constructor(file: string) {
    this.#file = file;
  }

  /** Creates a clock with the right time, and a file for its offset in `directory`. */
  static async create(directory: string, name: string): Promise<WallClock> {
    const clock = new WallClock(join(directory, name));
    await clock.set(0);
    return clock;
  }

  /** Environment variables that make a process use this clock. */
  get environment(): Readonly<Record<string, string>> {
    return {
      LD_PRELOAD: library,
      FAKETIME_TIMESTAMP_FILE: this.#file,
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
      FAKETIME_NO_CACHE: "1",
    };
  }

  /** Reads this clock in a new Deno process, in milliseconds since 1970. */
  async read(): Promise<number> {
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["eval", "console.log(Date.now())"],
      env: { ...this.environment, NO_COLOR: "1" },
      stderr: "null",
    }).output();
    return Number(new TextDecoder().decode(stdout));
  }

  /** Sets the difference from the right time, in milliseconds: positive if the clock is ahead. */
  async set(milliseconds: number): Promise<void> {
    const sign = milliseconds < 0 ? "-" : "+";
    const text = `${sign}${Math.abs(milliseconds / 1000)}`;
    // Replaces the file atomically, because processes may read it at any time.
    await Deno.writeTextFile(`${this.#file}.new`, text);
    await Deno.rename(`${this.#file}.new`, this.#file);
  }
}
