/** Catches the signals of the process. */

/** Calls `handle` for each of these signals, in place of their default effect, until the result is disposed of. */
export function onSignals(signals: readonly Deno.Signal[], handle: (signal: Deno.Signal) => void): Disposable {
  const listeners = new Map(signals.map((signal) => [signal, () => handle(signal)]));
  listeners.forEach((listener, signal) => Deno.addSignalListener(signal, listener));
  return {
    [Symbol.dispose]: () => listeners.forEach((listener, signal) => Deno.removeSignalListener(signal, listener)),
  };
}
