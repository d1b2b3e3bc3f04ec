import { assert, assertEquals } from "@std/assert";
import { clockText, ProgressBar, renderEstimate, renderProgress } from "../../lib/cli/progress.ts";
import { replaceMethod } from "../server/double.ts";
import fc from "../support/property.ts";

const half = { label: "get", doneBytes: 50_000_000, totalBytes: 100_000_000, elapsedMs: 5000 };

for (
  const [name, state, columns, line] of [
    [
      "bar, share, bytes, rate and time left",
      half,
      80,
      "get [==============>             ]  50%  50 MB of 100 MB  10 MB/s  0:05 left",
    ],
    [
      "a full bar at the end",
      { ...half, doneBytes: half.totalBytes },
      80,
      "get [============================] 100%  100 MB of 100 MB  20 MB/s  0:00 left",
    ],
    [
      "no rate before anything has moved",
      { ...half, doneBytes: 0, elapsedMs: 0 },
      80,
      "get [>                           ]   0%  0 B of 100 MB",
    ],
    [
      "how many files, if there are several",
      { ...half, files: { done: 12, total: 3000 } },
      100,
      "get [=========>                  ]  33%  12 of 3,000 files  50 MB of 100 MB  10 MB/s  0:10 left",
    ],
    [
      "only files, if no bytes move",
      { label: "plan", doneBytes: 0, totalBytes: 0, elapsedMs: 5000, files: { done: 1000, total: 4000 } },
      80,
      "plan [=======>                    ]  25%  1,000 of 4,000 files  0:15 left",
    ],
    [
      "the time left rather than the rate",
      { ...half, files: { done: 100_000, total: 200_000 } },
      65,
      "get  50%  100,000 of 200,000 files  50 MB of 100 MB  0:05 left",
    ],
    ["no bar where there is no room", half, 50, "get  50%  50 MB of 100 MB  10 MB/s  0:05 left"],
    ["as much as fits", half, 10, "get  50%  "],
  ] as const
) {
  Deno.test(`renderProgress() shows ${name}`, () => {
    assertEquals(renderProgress(state, columns), line);
  });
}

Deno.test("renderEstimate() counts down, and says when the estimate was too short", () => {
  const lines = [5000, 25_000].map((elapsedMs) => renderEstimate({ label: "undo", expectedMs: 20_000, elapsedMs }, 80));
  assertEquals(lines, [
    "undo [=======>                    ]  about 0:15 left",
    "undo 0:25 so far, longer than expected",
  ]);
});

for (const enabled of [true, false]) {
  Deno.test(`a bar that is ${enabled ? "enabled appears after a second" : "not enabled writes nothing"}`, () => {
    let now = 0;
    const written: string[] = [];
    using _now = replaceMethod(performance, "now", () => () => now);
    using _write = replaceMethod(
      Deno.stderr,
      "writeSync",
      () => (bytes) => written.push(new TextDecoder().decode(bytes)),
    );
    const bar = new ProgressBar({ label: "save", totalBytes: 0, totalFiles: 4 }, { enabled });
    bar.addFile();
    now = 2000;
    bar.addFile();
    bar.clear();
    const texts = written.map((text) => /\d of .* left/.exec(text)?.[0] ?? text);
    assertEquals(texts, enabled ? ["2 of 4 files  0:02 left", "\r\x1b[K"] : []);
  });
}

Deno.test("renderProgress() never returns more than the given number of columns", () => {
  const size = fc.integer({ min: 0, max: 2 ** 50 });
  fc.assert(fc.property(size, size, fc.nat(1e9), fc.nat(200), (doneBytes, totalBytes, elapsedMs, columns) => {
    const line = renderProgress({ label: "put", doneBytes, totalBytes, elapsedMs }, columns);
    assert(line.length <= columns);
  }));
});

for (
  const [milliseconds, text] of [
    [0, "0:00"],
    [-5, "0:00"],
    [12_400, "0:12"],
    [60_000, "1:00"],
    [3_599_000, "59:59"],
    [3_600_000, "1:00:00"],
    [90_061_000, "25:01:01"],
  ] as const
) {
  Deno.test(`clockText() shows ${milliseconds} ms as ${text}`, () => {
    assertEquals(clockText(milliseconds), text);
  });
}
