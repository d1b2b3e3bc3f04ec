/** The environment of the tests: the same for every user, and without the user's ring. */
import { existsSync } from "node:fs";
import { join } from "node:path";

/** The variables that change what ring does, or a program that the tests run. */
const personal =
  /^(RING_|AWS_|XDG_|GIT_|SUDO_|LC_|LANGUAGE$|FORCE_COLOR$|RUST_BACKTRACE$|NOTIFY_SOCKET$|JOURNAL_STREAM$|INVOCATION_ID$)/;

/** Deno still needs the proxy for its downloads. Not every program understands a subnet. */
const withoutProxy = "localhost,127.0.0.1,127.0.1.1,127.0.0.0/8,::1";

/** The folder of Deno's cache, which would otherwise move with the home folder. */
export function findDenoDir(): string {
  const { stdout } = new Deno.Command(Deno.execPath(), { args: ["info", "--json", "--no-config"] }).outputSync();
  return JSON.parse(new TextDecoder().decode(stdout)).denoDir;
}

/** Makes an empty home folder, which is also for temporary files. Returns all variables of a process that uses it. */
export function makeEnvironment(home: string, denoDir: string): Record<string, string> {
  Deno.mkdirSync(join(home, "t"), { recursive: true });
  // It names the registry of npm, by which Deno finds the packages in its cache.
  const npmSettings = join(Deno.env.get("HOME") ?? home, ".npmrc");
  if (existsSync(npmSettings)) Deno.symlinkSync(npmSettings, join(home, ".npmrc"));
  const noProxy = [withoutProxy, Deno.env.get("NO_PROXY"), Deno.env.get("no_proxy")].filter(Boolean).join();
  return {
    ...Object.fromEntries(Object.entries(Deno.env.toObject()).filter(([name]) => !personal.test(name))),
    HOME: home,
    TMPDIR: join(home, "t"),
    DENO_DIR: denoDir,
    NO_PROXY: noProxy,
    no_proxy: noProxy,
    NO_COLOR: "1",
    LANG: "C.UTF-8",
    TZ: "UTC",
    // Lets glibc return freed buffers to the system.
    MALLOC_ARENA_MAX: "2",
    MALLOC_MMAP_THRESHOLD_: "1000000",
  };
}
