/** Passes the errors that nothing has caught, and unhandled rejections, to one handler at a time. */

const handlers: ((error: unknown) => void)[] = [];

/** Begins to catch these errors. `handle` gets them unless a command has another handler. */
export function catchUncaught(handle: (error: unknown) => void): void {
  handlers.unshift(handle);
  const pass = (event: Event, error: unknown) => {
    event.preventDefault();
    handlers.at(-1)?.(error);
  };
  addEventListener("error", (event) => pass(event, event.error));
  addEventListener("unhandledrejection", (event) => pass(event, event.reason));
}

/** Uses another handler until the result is disposed of. */
export function redirectUncaught(handle: (error: unknown) => void): Disposable {
  handlers.push(handle);
  return { [Symbol.dispose]: () => void handlers.splice(handlers.indexOf(handle), 1) };
}
