import { assertEquals } from "@std/assert";
import plugin from "./plugin.ts";

interface Case {
  readonly rule: string;
  /** Source text that the rule refuses in `file`, by default a file of the core. */
  readonly refused: readonly string[];
  /** Source text that the rule allows there. */
  readonly allowed: readonly string[];
  readonly file?: string;
}

const cases: readonly Case[] = [
  {
    rule: "no-ambient",
    refused: [
      "Date.now();",
      "new Date();",
      "type At = Date;",
      "Math.random();",
      'Math["random"]();',
      "const { random } = Math;",
      "performance.now();",
      "crypto.getRandomValues(bytes);",
      "globalThis.x;",
      'eval("1");',
      'new Function("return 1");',
      "setTimeout(f, 1);",
      "setInterval(f, 1);",
      "queueMicrotask(f);",
      'console.log("x");',
      "Deno.args;",
      "new Intl.Collator();",
      "a.localeCompare(b);",
      "n.toLocaleString();",
      "import.meta.url;",
      "const o = { Date };",
      "o[crypto];",
    ],
    allowed: [
      "Math.max(1, 2);",
      "member.performance;",
      "const o = { console: 1 };",
      "interface A { self: string; fetch(): void }",
      "class A { crypto = 1; eval() {} }",
      "now.wall;",
      "const { self } = options;",
      '"Date";',
      "// Date",
    ],
  },
  {
    rule: "no-spread-arguments",
    file: "lib/cli/files/put.ts",
    refused: ["list.push(...files);", "Math.max(0, ...sizes);"],
    allowed: ["list.push(file);", "const all = [...list, ...files];", "f(...args);"],
  },
  {
    rule: "no-literal-spread",
    refused: ["f({ ...{ a, b }, c });", "f({ ...{ a: 1 } as const });"],
    allowed: ["f({ ...options, c });", "f({ ...(isOn && { a }) });", 'f([...["--flag", value], ...more]);'],
  },
  {
    rule: "plain-english",
    refused: [
      "// Whoever asks gets an answer.",
      "/** Who is alive. */",
      "/** What the server sends. */",
      "/** Deletes files. What is younger stays. */",
      "/** After how many CHECKs a neighbour is asked. */",
      "/**\n * Has the next server\n * keep nothing. */",
      "/** Tells the client to begin\n * anew. */",
      'const message = "Tried in vain";',
      "const message = `At the most ${count} files`;",
    ],
    allowed: [
      "/** Says who is alive. */",
      "// Has room for one more.",
      "/** Sends at most 16 messages, and tries again. */",
      'const question = "Who is alive?";',
    ],
  },
  {
    rule: "plain-english",
    file: "tests/ring/x_test.ts",
    refused: ["// Whoever asks gets an answer.", "/** What the server sends. */"],
    allowed: ["/** Says who is alive. */", 'Deno.test("whoever asks gets an answer", f);'],
  },
  {
    rule: "no-async",
    refused: [
      "async function f() {}",
      "const f = async () => {};",
      "const f = async function () {};",
      "class A { async f() {} }",
      "const o = { async f() {} };",
      "await f();",
      "for await (const x of xs) {}",
      "Promise.resolve();",
      "type P = Promise<void>;",
      "type P = PromiseLike<void>;",
      "function f(xs: AsyncIterable<number>) {}",
    ],
    allowed: ["function* f() { yield 1; }", "for (const x of xs) {}", "o.Promise;"],
  },
  {
    rule: "no-module-state",
    refused: ["let count = 0;", "var count = 0;", "export let count = 0;"],
    allowed: ["const sizeMax = 1;", "export const sizeMax = 1;", "function f() { let i = 0; }"],
  },
  {
    rule: "import-direction",
    refused: [
      'import { join } from "node:path";',
      'import { assert } from "@std/assert";',
      'import type { Store } from "../storage/store.ts";',
      'import { x } from "../ring_extra/x.ts";',
      'import "../../main.ts";',
      'import json from "../../../deno.json" with { type: "json" };',
      'export { x } from "../protocol/frame.ts";',
      'export * from "../runtime/log.ts";',
      'type L = import("../runtime/log.ts").Logger;',
      'import("../runtime/log.ts");',
      "import(name);",
    ],
    allowed: [
      'import { x } from "./member.ts";',
      'import type { Member } from "../ring/member.ts";',
      'export * from "./member.ts";',
      "export const x = 1;",
    ],
  },
  {
    rule: "import-direction",
    file: "lib/protocol/field.ts",
    refused: [
      'import type { Store } from "../storage/store.ts";',
      'import { getLogger } from "@logtape/logtape";',
      'import { log } from "../runtime/log.ts";',
      'import { serve } from "../server/server.ts";',
      'import { x } from "../../tests/x.ts";',
    ],
    allowed: [
      'import { Buffer } from "node:buffer";',
      'import { x } from "../ring/member.ts";',
      'import { x } from "./name.ts";',
    ],
  },
  {
    rule: "import-direction",
    file: "lib/web/http/reply.ts",
    refused: ['import { x } from "../files/x.ts";', 'import { x } from "../../server/x.ts";'],
    allowed: ['import { x } from "./connection.ts";', 'import { x } from "../web_options.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/web/site.ts",
    refused: ['import type { S3 } from "../features/s3/s3.ts";', 'import("../features/photos/page/gallery.ts");'],
    allowed: ['import { x } from "../features/features.ts";', 'import { x } from "./routing/routes.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/web/api/control.ts",
    refused: ['import { x } from "../../features/features.ts";', 'import type { X } from "../routing/routes.ts";'],
    allowed: ['import { x } from "../files/reads.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/features/photos/photos.ts",
    refused: [
      'import { x } from "../s3/s3.ts";',
      'import { x } from "../features.ts";',
      'import type { X } from "../../web/site.ts";',
      'import type { X } from "../../server/backend/backend.ts";',
    ],
    allowed: [
      'import { x } from "./page/arrangement.ts";',
      'import { x } from "../../web/api/route.ts";',
      'import type { Job } from "../../server/jobs.ts";',
    ],
  },
  {
    rule: "import-direction",
    file: "lib/cli/history/purge.ts",
    refused: [
      'import { x } from "../files/delete.ts";',
      'import { x } from "../commands.ts";',
      'import { x } from "../../features/mirror/mirror.ts";',
    ],
    allowed: ['import { x } from "../steps/tally.ts";', 'import { x } from "../context.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/storage/store.ts",
    refused: ['import { x } from "../files/x.ts";', 'import { x } from "../client/x.ts";'],
    allowed: ['import { x } from "../ring/member.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/server/server.ts",
    refused: [
      'import { x } from "../client/client.ts";',
      'import { x } from "../cli/flags.ts";',
      'import { x } from "../build/compile.ts";',
    ],
    allowed: ['import { log } from "../runtime/log.ts";', 'import { x } from "../storage/store.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/server/access/computers/verdict.ts",
    refused: [
      'import type { X } from "../../backend/backend.ts";',
      'import { x } from "../../repair/scrub.ts";',
      'import { x } from "../../server.ts";',
      'import { x } from "../../new_folder/x.ts";',
    ],
    allowed: [
      'import { x } from "../gains.ts";',
      'import { x } from "../../driver/driver.ts";',
      'import { x } from "../../options.ts";',
    ],
  },
  {
    rule: "import-direction",
    file: "lib/storage/database/schema.ts",
    refused: ['import { x } from "../disk/disk_store.ts";'],
    allowed: ['import { x } from "../system/disk_error.ts";', 'import { x } from "../store.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/client/client.ts",
    refused: ['import { x } from "../server/options.ts";', 'import { x } from "../storage/store.ts";'],
    allowed: ['import { log } from "../runtime/client_log.ts";', 'import { x } from "../protocol/frame.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/cli/server.ts",
    refused: ['import { getLogger } from "@logtape/logtape";'],
    allowed: [
      'import { x } from "../server/server.ts";',
      'import { x } from "../client/client.ts";',
      'import settings from "../../../deno.json" with { type: "json" };',
    ],
  },
  {
    rule: "import-direction",
    file: "tests/ring/member_test.ts",
    refused: ['import fc from "fast-check";'],
    allowed: ['import fc from "../../support/property.ts";', 'import { getLogger } from "@logtape/logtape";'],
  },
  {
    rule: "import-direction",
    file: "lib/sync/plan.ts",
    refused: ['import { x } from "../cli/errors.ts";', 'import { x } from "../web/site.ts";'],
    allowed: ['import { x } from "../client/remote.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/files/versions/versions.ts",
    refused: ['import type { x } from "../history/history.ts";', 'import { x } from "../site/redirects.ts";'],
    allowed: ['import { x } from "../change.ts";', 'import type { x } from "../backend.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/files/change.ts",
    refused: ['import type { X } from "../web/http/reply.ts";'],
    allowed: ['import { x } from "../status/traffic/activity.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/page/page.ts",
    refused: ['import { x } from "../files/walk.ts";'],
    allowed: ['import { x } from "../protocol/records/command_id.ts";'],
  },
  {
    rule: "import-direction",
    file: "lib/runtime/log.ts",
    refused: ['import { x } from "../cli/flags.ts";'],
    allowed: ['import { getLogger } from "@logtape/logtape";'],
  },
  {
    rule: "import-direction",
    file: "lib/utils/x.ts",
    refused: ['import { x } from "../ring/member.ts";'],
    allowed: [],
  },
  { rule: "no-ambient", file: "lib/server/server.ts", refused: [], allowed: ["Date.now();", "setTimeout(f, 1);"] },
  { rule: "no-async", file: "tests/ring/x_test.ts", refused: [], allowed: ["await f();"] },
  {
    rule: "import-direction",
    file: "tests/ring/x_test.ts",
    refused: [],
    allowed: ['import { x } from "../../lib/cli/flags.ts";'],
  },
];

for (const { rule, refused, allowed, file = "lib/ring/x.ts" } of cases) {
  for (const source of refused) {
    Deno.test(`ring/${rule} refuses ${source} in ${file}`, () => {
      assertEquals(lint(file, source), [`ring/${rule}`]);
    });
  }
  for (const source of allowed) {
    Deno.test(`ring/${rule} allows ${source} in ${file}`, () => {
      assertEquals(lint(file, source).includes(`ring/${rule}`), false);
    });
  }
}

/** The rules that a text breaks, each once. */
function lint(file: string, source: string): readonly string[] {
  return [...new Set(Deno.lint.runPlugin(plugin, file, source).map(({ id }) => id))];
}
