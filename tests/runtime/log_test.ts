import { assert, assertEquals } from "@std/assert";
import { configureLog, formatJson, limitedLogger, logger } from "../../lib/runtime/log.ts";
import { TestClock } from "../support/test_clock.ts";

Deno.test("a limited logger writes 20 lines at once, then one a minute, and counts the others", () => {
  using clock = new TestClock();
  const log = limitedLogger("test");
  const flood = () =>
    recordErrors(() => {
      configureLog({ verbose: false, format: "json" });
      for (let count = 0; count < 100; count++) log.warn("Cannot do this");
    }).map((line) => JSON.parse(line).message);
  assertEquals(flood(), Array(20).fill("Cannot do this"));
  clock.advance(60_000);
  assertEquals(flood(), ["Cannot do this (and 80 times before, not logged)"]);
  clock.advance(24 * 3_600_000);
  assertEquals(flood().length, 20);
});

Deno.test("a message below the log level is never formatted", () => {
  configureLog({ verbose: false, format: "text" });
  let made = false;
  logger("test").debug(() => {
    made = true;
    return "";
  });
  assert(!made);
});

for (
  const [format, verbose, expected] of [
    ["text", false, ["[WRN] test: {curly} \\x1b[2J\\nbraces"]],
    ["text", true, ["[DBG] test: later", "[WRN] test: {curly} \\x1b[2J\\nbraces"]],
    ["json", false, ['"level":"warning","category":"test","message":"{curly} \\u001b[2J\\nbraces"}']],
  ] as const
) {
  Deno.test(`logs as ${format}${verbose ? ", all," : ""} are one line each, without control characters`, () => {
    const lines = recordErrors(() => {
      configureLog({ verbose, format });
      const log = logger("test");
      log.debug(() => "later");
      log.warn("{curly} \x1b[2J\nbraces");
    });
    assertEquals(lines.map((line) => expected.find((end) => line.endsWith(end))), [...expected]);
    // deno-lint-ignore no-control-regex -- control characters must not occur
    assert(lines.every((line) => !/[\x00-\x1f\x7f-\x9f]/.test(line)));
  });
}

Deno.test("without -v the log has only warnings and errors", () => {
  const lines = recordErrors(() => {
    configureLog({ verbose: false, format: "json", quiet: true });
    logger("test").info("hello");
    logger("test").error("alas");
  });
  assertEquals(lines.length, 1);
});

Deno.test("the fields of a message are in the JSON log but not in the text log, and are made only once", () => {
  let made = 0;
  const fields = () => ({ count: ++made, target: "/\u009b{a}", isComplete: true });
  for (
    const [format, verbose, expected] of [
      ["json", true, '"message":"b {a}","count":1,"target":"/\\u009b{a}","isComplete":true}'],
      ["text", true, "[DBG] test: b {a}"],
      ["json", false, undefined],
    ] as const
  ) {
    const lines = recordErrors(() => {
      configureLog({ verbose, format });
      logger("test").debug("b {a}", fields);
    });
    assertEquals(lines.map((line) => line.endsWith(expected ?? "")), verbose ? [true] : [], `${lines}`);
  }
  assert(made <= 2);
});

Deno.test("formatJson() escapes control characters that JSON allows but terminals obey", () => {
  const line = formatJson({
    category: ["ring", "test"],
    level: "info",
    message: ["a", "\u009b2J", ""],
    rawMessage: "",
    timestamp: 0,
    properties: {},
  });
  assertEquals(line, '{"time":"1970-01-01T00:00:00.000Z","level":"info","category":"test","message":"a\\u009b2J"}');
});

/** Captures the lines that `body` writes to stderr, without colours. */
function recordErrors(body: () => void): string[] {
  const lines: string[] = [];
  const original = console.error;
  console.error = (line: string) => lines.push(line);
  try {
    body();
  } finally {
    console.error = original;
  }
  // deno-lint-ignore no-control-regex -- colours, if stderr is a terminal, are not what is tested
  return lines.map((line) => line.replace(/\x1b\[\d+m/g, ""));
}
