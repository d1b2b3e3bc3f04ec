import { assertEquals, assertThrows } from "@std/assert";
import { UsageError } from "../../../lib/cli/errors.ts";
import { isContainerProgram } from "../../../lib/cli/server/container.ts";

function judge({ pid = 70, parentPid = 60, variable = "", files = [""] }): boolean {
  const variables = (name: string) => name === "RING_CONTAINER" ? variable : undefined;
  return isContainerProgram({ pid, parentPid, variables, exists: (path) => files.includes(path) });
}

Deno.test("a server knows whether a container ends with it", () => {
  const cases: readonly [string, Parameters<typeof judge>[0], boolean][] = [
    ["our image", { variable: "true" }, true],
    ["another image", { pid: 1, parentPid: 0 }, true],
    ["docker run --init", { parentPid: 1, files: ["/.dockerenv"] }, true],
    ["a container with a longer grace period", { pid: 1, variable: "false" }, false],
    ["a service of launchd", { parentPid: 1 }, false],
    ["systemd in a container", { parentPid: 1, files: ["/run/.containerenv", "/run/systemd/system"] }, false],
    ["a terminal of a machine that was made from an image", { files: ["/.dockerenv"] }, false],
  ];
  for (const [name, facts, expected] of cases) assertEquals(judge(facts), expected, name);
  assertThrows(() => judge({ variable: "docker" }), UsageError, "RING_CONTAINER must be true or false");
});
