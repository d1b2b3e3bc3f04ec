/** Files that cannot be read. Tests may run as root, whom `chmod` does not stop. */
import { replaceMethod } from "../server/double.ts";

/** Refuses to read the files and folders whose paths end with one of these texts, until the result is disposed of. */
export function makeUnreadable(...endings: readonly string[]): Disposable {
  const stack = new DisposableStack();
  const check = (path: string | URL) => {
    if (!endings.some((ending) => `${path}`.endsWith(ending))) return path;
    throw Object.assign(new Deno.errors.PermissionDenied("Permission denied (os error 13)"), { code: "EACCES" });
  };
  stack.use(replaceMethod(Deno, "readFileSync", (read) => (path) => read(check(path))));
  stack.use(replaceMethod(Deno, "readDirSync", (read) => (path) => read(check(path))));
  stack.use(replaceMethod(Deno, "openSync", (open) => (path, options) => open(check(path), options)));
  stack.use(replaceMethod(Deno, "open", (open) => async (path, options) => await open(check(path), options)));
  return stack;
}
