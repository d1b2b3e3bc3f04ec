/** Patches the product while its modules are loaded. No file is changed. */
import { readFileSync } from "node:fs";
import { registerHooks, stripTypeScriptTypes } from "node:module";

/** The patched texts, by the URLs of their files. */
const texts = new Map<string, string>();

/** Changes the text of a module that is not loaded yet. `file` is its path from the root of the project. */
export function patchModule(file: string, change: (text: string) => string): void {
  const url = new URL(`../../../${file}`, import.meta.url);
  texts.set(url.href, change(texts.get(url.href) ?? readFileSync(url, "utf8")));
}

registerHooks({
  load(url, context, load) {
    const text = texts.get(url);
    if (text === undefined) return load(url, context);
    return { source: stripTypeScriptTypes(text, { mode: "transform" }), format: "module", shortCircuit: true };
  },
});
