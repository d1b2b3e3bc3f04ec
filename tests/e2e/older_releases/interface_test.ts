/**
 * Flags, exit codes, routes and metrics of the last release still work. This test has no list of them: it runs the
 * released program, and today's program has to offer at least the same.
 */
import { assert, assertEquals } from "@std/assert";
import { constantFields } from "../old_scripts/differences.ts";
import { type Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { putOverWeb, webUrl } from "../web_front.ts";
import { testReleases } from "./release.ts";

const removedFields = new Set(constantFields.map((name) => `.${name} boolean`));

testReleases("every flag and exit code of a release still exists", async (machine, { program }) => {
  for (const topic of [[], ["server"], ["client"]]) {
    const args = [...topic, "--help"];
    const [then, now] = await Promise.all([machine.run(args, { program }), machine.run(args)]);
    assertEquals([then.code, now.code], [0, 0]);
    assertHolds(flagsIn(now.stdout), flagsIn(then.stdout));
    assertHolds(exitCodesIn(now.stdout), exitCodesIn(then.stdout));
  }
});

testReleases(
  "every command has the same exit code as in a release, and its JSON has at least the same fields",
  async (machine, { program }) => {
    await startPair(machine, program);
    for (const name of ["then", "now"]) await Deno.writeTextFile(machine.path(name), name);
    const commands: readonly ((own: string) => readonly string[])[] = [
      (own) => ["--put", own],
      (own) => ["--get", own, "-o", `${own}.got`],
      () => ["--list"],
      () => ["--status"],
      () => ["--verify"],
      (own) => ["--delete", own],
      () => ["--get", "missing", "-o", "missing"],
      () => ["--put", "missing"],
      () => ["--forget", "missing"],
      () => ["--delete"],
      () => ["--status", "--port", "1"],
    ];
    for (const args of commands) {
      const [then, now] = await Promise.all([
        machine.runClient([...args("then"), "--json"], { program }),
        machine.runClient([...args("now"), "--json"]),
      ]);
      assertEquals(now.code, then.code, `${args("now").join(" ")}: ${now.stderr}`);
      assertHolds(shapeOf(JSON.parse(now.stdout)), shapeOf(JSON.parse(then.stdout)).difference(removedFields));
    }
  },
);

testReleases("every HTTP route, JSON field and metric of a release still exists", async (machine, released) => {
  const servers = await startPair(machine, released.program);
  const source = await Deno.readTextFile(released.source);
  // Ignores the scripts and styles of the page, which are not a public interface.
  const routes = new Set(
    [...source.matchAll(/"\/?(_ring\/[a-z.]*)"/g)].map(([, route = ""]) => route).filter((route) =>
      !/\.(js|css)$/.test(route)
    ),
  );
  assert(routes.size >= 7, `${[...routes]}`);
  for (const route of routes) {
    const [then, now] = await Promise.all(servers.map((server) => fetchRoute(server, route)));
    assert(then && now);
    assertEquals([now.status, now.type], [then.status, then.type], route);
    assertHolds(now.content, then.content);
  }
});

/** Starts a ring of a released server and today's server. Each has answered a PUT, so all metrics exist. */
async function startPair(
  machine: Machine,
  program: readonly string[],
): Promise<readonly [then: ServerProcess, now: ServerProcess]> {
  const then = await machine.startServer([], { program });
  const now = await machine.startServer(["--prev-port", "4043"]);
  await waitForRing([then, now]);
  for (const server of [then, now]) {
    await putOverWeb(server, `file-${server.port}`, new TextEncoder().encode("text"));
  }
  return [then, now];
}

/** Reads the status, the type and the fields of an answer. */
async function fetchRoute(server: ServerProcess, route: string) {
  const response = await fetch(webUrl(server, route), { redirect: "manual" });
  const type = response.headers.get("content-type");
  const { status } = response;
  if (type === "text/event-stream") {
    await response.body?.cancel();
    return { status, type, content: new Set<string>() };
  }
  const text = await response.text();
  if (type === "application/json") return { status, type, content: shapeOf(JSON.parse(text)) };
  return { status, type, content: new Set(text.match(/^# TYPE .*$/gm)) };
}

/** The flags in a help text: each with its short name, whether it takes a value, and its default. */
function flagsIn(help: string): ReadonlySet<string> {
  const rows = help.matchAll(/^ {2}(?:-(\w), | {4})--([a-z\d-]+)(?: (\S+))? {2,}(.*)$/gm);
  return new Set([...rows].flatMap(([, short, name, value, text = ""]) => {
    // The words around a default may change, but not its number, address or name.
    const byDefault = /\((?:[^()]*?([\d.,]*\d\w*)[^()]*|(?!--)(\S+))\)(?=;|$)/.exec(text)?.slice(1).join("");
    return [
      `--${name} ${value === undefined ? "" : "VALUE"}`,
      ...(short === undefined ? [] : [`--${name} is -${short}`]),
      ...(byDefault === undefined ? [] : [`--${name} ${byDefault}`]),
    ];
  }));
}

/** The exit codes in a help text: the numbers in its last part. */
function exitCodesIn(help: string): ReadonlySet<string> {
  const [, text = ""] = help.split("Exit codes\n");
  return new Set(text.match(/\b\d\b/g));
}

/** The paths of all fields in a JSON value with their types, for example `.members[].id string`. */
function shapeOf(value: unknown, path = ""): ReadonlySet<string> {
  if (typeof value !== "object" || value === null) return new Set([`${path} ${typeof value}`]);
  const children = Array.isArray(value)
    ? value.map((item) => [`${path}[]`, item])
    : Object.entries(value).map(([key, item]) => [`${path}.${key}`, item]);
  return new Set(children.flatMap(([path, item]) => [...shapeOf(item, path)]));
}

function assertHolds(now: ReadonlySet<string>, then: ReadonlySet<string>): void {
  assertEquals([...then].filter((item) => !now.has(item)), [], `of ${[...now].join(", ")}`);
}
