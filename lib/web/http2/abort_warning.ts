/**
 * Keeps a warning of Deno out of the log. The file of `deno compile` ignores `--unstable-no-legacy-abort`, so its
 * `Deno.serve` also aborts the signal of a request that has succeeded, and prints a warning about that. It does not
 * apply: by then, `completed` has told the stream that its reply was sent (`stream.ts`).
 */

const warningStart = "Deno.serve: request.signal aborts on successful responses";

let isMuted = false;

/** Makes `console.warn` drop this one warning, for the rest of the process. */
export function muteAbortWarning(): void {
  if (isMuted) return;
  isMuted = true;
  const { warn } = console;
  console.warn = (...values: unknown[]) => {
    const [first] = values;
    if (typeof first !== "string" || !first.startsWith(warningStart)) warn(...values);
  };
}
