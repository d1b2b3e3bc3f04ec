/**
 * The built page and the lab use only what Safari 16.4 has. `tests/e2e/three_browsers/` also runs them without the
 * later functions.
 */
import { assertEquals } from "@std/assert";
import { stop, transform } from "esbuild";
import browserFile from "../../lib/build/browser_files.ts";
import { needs } from "../support/permission.ts";
import { laterClasses, laterMembers, laterStyles, olderNames, oldestSafari } from "./later_features.ts";

const scripts = [
  "page.js",
  "on_demand.js",
  "owner.js",
  "thumbnail_worker.js",
  "inbox_worker.js",
  "lab/lab.js",
] as const;
const sheets = ["page.css", "on_demand.css", "bin.css", "lab/lab.css"] as const;

/** The later styles that only refine the look. */
const optionalStyles = ["accent-color", "scrollbar-width", "text-wrap"];

/** Our own methods that have the name of a later one. */
const ownMethods = [".handle(", ".take("];

/** The uses that `lib/runtime/older_runtimes.ts` makes possible. */
const inLab = /^(?:Map\.groupBy|Uint8Array\.|URL\.canParse|\.(?:toHex|fromHex|groupBy|canParse|toArray|drop)\()/;

/** The texts with which a script uses later functions and classes. */
function laterUses(): string[] {
  const calls = laterMembers.flatMap(({ owner, name }) => [
    `${owner}.${name}(`,
    ...olderNames.has(name) ? [] : [`.${name}(`],
    ...owner === "Iterator" ? ["keys", "values", "entries"].map((source) => `.${source}().${name}(`) : [],
  ]);
  return [...new Set([...laterClasses.map((name) => `new ${name}(`), ...calls])];
}

Deno.test({
  name: "the scripts have no syntax and no function that Safari 16.4 lacks",
  ...needs("read", "write", "run", "env"),
  // The process of the bundler ends a moment after `stop()`.
  sanitizeOps: false,
  sanitizeResources: false,
  async fn() {
    const uses = laterUses().filter((use) => !ownMethods.includes(use));
    // The bundler rewrites these for every browser, as new characters are added to Unicode.
    const supported = { "regexp-unicode-property-escapes": true };
    const found: string[] = [];
    for (const name of scripts) {
      const script = await browserFile(name);
      const [lowered, plain] = await Promise.all(
        [`ios${oldestSafari}`, "esnext"].map(async (target) =>
          (await transform(script, { target, supported })).code.split("\n")
        ),
      );
      const changed = plain?.find((line, index) => line !== lowered?.[index]);
      if (changed !== undefined) found.push(`${name}: ${changed}`);
      const isAdded = (use: string) => name === "lab/lab.js" && (inLab.test(use) || use.includes("()."));
      found.push(...uses.filter((use) => script.includes(use) && !isAdded(use)).map((use) => `${name}: ${use}`));
    }
    await stop();
    assertEquals(found, []);
  },
});

Deno.test({
  name: "the style sheets have no property, selector or function that Safari 16.4 lacks",
  ...needs("read"),
  async fn() {
    const { properties, selectors, functions } = laterStyles;
    const uses = [
      ...properties.filter((name) => !optionalStyles.includes(name)).map((name) => `[{;\\s]${name}:`),
      ...selectors.map((name) => `:${name}[^\\w-]`),
      ...functions.map((name) => `[^\\w-]${name}\\(`),
    ];
    const all = (await Promise.all(sheets.map(browserFile))).join();
    assertEquals(uses.filter((use) => new RegExp(use).test(all)), []);
  },
});
