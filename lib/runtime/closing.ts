/** Closes something at the end of a block, like Python's `contextlib.closing`: `using _ = closing(body)`. */
export function closing(resource: { close(): void } | undefined): Disposable | undefined {
  return resource && { [Symbol.dispose]: () => resource.close() };
}
