/** A start that lacks lasting flags of the last one. */
import { assert, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { resolve } from "node:path";
import { UsageError } from "../../../lib/cli/errors.ts";
import { parseFlags } from "../../../lib/cli/flags/parse_flags.ts";
import { describeRemembered, explainRemembered, readWithRemembered } from "../../../lib/cli/server/remembered_flags.ts";
import { parseServerCommand, serverFlags } from "../../../lib/cli/server/server_flags.ts";
import { mergeSettings, parseSettings } from "../../../lib/cli/service/install_service.ts";
import { reachOf } from "../../../lib/cli/start/reach.ts";
import { ServerError } from "../../../lib/server/options.ts";
import { describeFlags, flagsPathIn, LastingFlags } from "../../../lib/server/start/lasting_flags.ts";
import { testInDirectory } from "../../storage/in_directory.ts";

const dayMs = 86_400_000;
const all = "--append-only --domain a.example b.example=b/ --agree --max-bytes 1GB --keep-versions 365d " +
  "--notify https://hook.example/TOKEN";

/** Starts with these flags, and gets into a ring. `has` describes the flags that it remembers. */
function start(folder: string, line = "", { isComplete = false, environment = new Map<string, string>() } = {}) {
  Deno.writeTextFileSync(`${folder}/ring.lock`, "");
  const variables = (name: string) => environment.get(name);
  const given = parseFlags(["--data", folder, ...line.split(" ").filter(Boolean)], serverFlags, variables);
  const command = readWithRemembered(given, { variables, isComplete });
  new LastingFlags(folder, { ...command.options, lastingFlags: command.lastingFlags }).noteRing();
  return { ...command, has: describeFlags(command.remembered) };
}

testInDirectory("each start without flags has the options of the first, and prints no webhook", (folder) => {
  const { options, authority } = start(folder, all);
  for (const again of [start(folder), start(folder)]) {
    assertEquals([again.options, again.authority, again.isPublic], [options, authority, true]);
    assertStringIncludes(describeRemembered(again.remembered), "--keep-versions 365d --notify from its last start");
  }
});

for (
  const [line, now, later = now] of [
    ["--no-append-only", "--domain a.example --agree"],
    ["-no-domain", "--append-only"],
    ["--tls-cert c --tls-key k", "--append-only"],
    ["--domain c.example", "--append-only --agree", "--domain a.example c.example --append-only --agree"],
    ["--http2", "--append-only --domain a.example --agree", "--http2 --append-only --domain a.example --agree"],
    ["--no-http", "", "--append-only --domain a.example --agree"],
  ]
) {
  testInDirectory(`after ${line}, a server remembers ${later}`, (folder) => {
    start(folder, "--append-only --domain a.example --agree");
    assertEquals([start(folder, line).has, start(folder).has], [now, later]);
  });
}

testInDirectory("a new --domain keeps the former names, also in a service, until --no-domain", (folder) => {
  for (const isComplete of [false, true]) {
    const domainsAfter = (line: string) =>
      start(folder, line, { isComplete }).options.web?.domains?.map(({ name, folder }) => `${name}=${folder}`).join(
        " ",
      );
    assertEquals(domainsAfter("--domain a.example b.example=b/ --agree"), "a.example= b.example=b/");
    assertEquals(domainsAfter("--domain c.example a.example=a/ --agree"), "a.example=a/ b.example=b/ c.example=");
    assertEquals(domainsAfter(""), "a.example=a/ b.example=b/ c.example=");
    assertEquals([domainsAfter("--no-domain"), domainsAfter("")], [undefined, undefined]);
  }
});

testInDirectory(
  "a service whose --domain is tidied away keeps its names and their authority, but no address",
  (folder) => {
    const line = "--domain 192.0.2.1 a.example --agree --acme https://ca.example/ --email ada@a.example";
    const { authority } = start(folder, line, { isComplete: true });
    for (let starts = 0; starts < 2; starts++) {
      const again = start(folder, "", { isComplete: true });
      assertEquals([again.options.web?.domains, again.authority], [[{ name: "a.example", folder: "" }], authority]);
    }
  },
);

testInDirectory("a restart keeps the routes, the limits and the readers of a site", (folder) => {
  const kept = "--max-file 1MB --listing --spa --no-clean-urls --cache-control max-age=60 --cors * --no-dav";
  start(folder, kept);
  assertEquals(start(folder).has, kept);
  const { remembered, options } = start(
    folder,
    "--no-max-file --no-listing --no-spa --clean-urls --no-cache-control --no-cors",
  );
  assertEquals(options.endedFlags, ["max-file", "listing", "spa", "no-clean-urls", "cache-control", "cors"]);
  assertStringIncludes(describeRemembered(remembered), "--no-dav from its last start. To drop it, add --dav");
  assertEquals(start(folder, "--dav").options.web, {});
});

testInDirectory("a restart keeps the logs, with the absolute path of their file", (folder) => {
  for (const [file, path] of [["-", "-"], ["access.log", resolve("access.log")]]) {
    start(folder, `--log-format json --access-log=${file} --access-log-format combined`);
    assertEquals(start(folder).has, `--log-format json --access-log ${path} --access-log-format combined`);
  }
  assertEquals(start(folder, "--no-access-log").has, "--log-format json");
});

testInDirectory("--listing, --cors and --access-log end with their line in a service", (folder) => {
  start(folder, "--listing --cors * --access-log=-", { isComplete: true });
  assertEquals([start(folder, "", { isComplete: true }).lastingFlags, start(folder).has], [[], ""]);
});

testInDirectory("the flags for one start are not revived", (folder) => {
  const { options } = start(folder);
  for (const line of ["--prev-ip 127.0.0.1 --merge", "--insecure", "--private", "--no-http", "--verbose"]) {
    start(folder, line);
    const again = start(folder);
    assertEquals([again.has, again.options], ["", options], line);
  }
});

testInDirectory("a variable ends a flag with false, and --no-… overrides a variable", (folder) => {
  start(folder, "--append-only --min-copies 2");
  const environment = new Map([["RING_APPEND_ONLY", "false"], ["RING_MIN_COPIES", "3"]]);
  assertEquals(start(folder, "--no-min-copies", { environment }).lastingFlags, []);
  assertEquals(start(folder).has, "");
});

testInDirectory("flags are checked together with the remembered ones", (folder) => {
  assertThrows(() => start(folder, "--agree"), UsageError, "only be given together with --domain");
  assertThrows(() => start(folder, "--hsts 1d --no-hsts"), UsageError, "cannot be given together");
  start(folder, "--domain 10.0.0.1 --agree --acme https://ca.example/ --keep-at-least 7d");
  assertThrows(() => start(folder, "--no-acme"), UsageError, "To drop it, add --no-domain");
  assertEquals(start(folder, "--keep-versions 1d").options.keepAtLeastMs, 7 * dayMs);
});

testInDirectory("a taken port is put down to its remembered flag, or else to the domain", (folder) => {
  start(folder, "--domain a.example --agree --http-port 8443");
  const { remembered } = start(folder);
  for (const [flag, ending] of [["http-port", "no-http-port"], ["plain-port", "no-domain"], ["port", "port"]]) {
    const error = new ServerError("address", `The port is taken; choose another with --${flag}`);
    assert(String(explainRemembered(error, remembered)).endsWith(` --${ending}`), error.message);
  }
});

testInDirectory("a service or a container remembers a long retention, until its settings end that", (folder) => {
  start(folder, all.replace(/--domain .*--agree/, ""));
  assertEquals(start(folder, "--min-copies 2", { isComplete: true }).has, "--keep-versions 365d");
  assertEquals(start(folder, "", { isComplete: true }).options.keepVersionsMs, 365 * dayMs);
  const ended = mergeSettings("", { args: ["--no-keep-versions"], folder: "/", variables: () => undefined });
  const environment = new Map(
    parseSettings(mergeSettings(ended, { args: [], folder: "/", variables: () => undefined })),
  );
  assertEquals([start(folder, "", { isComplete: true, environment }).has, start(folder).has], ["", ""]);
  start(folder, "--keep-versions 0");
  assertEquals(start(folder, "", { isComplete: true }).has, "");
});

Deno.test("--no-… removes a flag from the settings of a service, with those that need it", () => {
  const settings = 'RING_APPEND_ONLY="true"\nRING_DOMAIN="a.example"\nRING_AGREE="true"\n';
  const merged = mergeSettings(settings, { args: ["--no-domain"], folder: "/", variables: () => undefined });
  // The server would remember its domains without that line.
  assertEquals(merged, 'RING_APPEND_ONLY="true"\nRING_DOMAIN="false"\n');
});

for (
  const [days, atLeastDays, has] of [
    [365, 7, "--keep-versions 365d --keep-at-least 7d"],
    [1, 0, ""],
  ] as const
) {
  testInDirectory(`of the flags that 1.4.0 has missed, only a retention in effect stays: ${days} d`, (folder) => {
    const texts = { "append-only": [], "keep-versions": [`${days}d`], "keep-at-least": [`${atLeastDays}d`] };
    const flags = Object.entries(texts).map(([name, texts]) => ({ name, texts, missingSince: 1 }));
    const times = { keepVersionsMs: days * dayMs, keepAtLeastMs: atLeastDays * dayMs };
    Deno.writeTextFileSync(flagsPathIn(folder), JSON.stringify({ flags, ...times }));
    for (const isComplete of [true, true, false]) assertEquals(start(folder, "", { isComplete }).has, has);
    assertEquals(start(folder, "--keep-versions 30d --no-keep-at-least", { isComplete: true }).has, "");
  });
}

testInDirectory("a remembered domain that was the server's address follows that", (folder) => {
  start(folder, "--ip 192.0.2.1 --domain 192.0.2.1 a.example --agree --acme https://ca.example/");
  Deno.writeTextFileSync(`${folder}/ip`, "192.0.2.1\n");
  const { options } = start(folder, "--ip 192.0.2.2");
  assertEquals(options.web?.domains?.map(({ name }) => name), ["192.0.2.2", "a.example"]);
});

testInDirectory("a start that fails changes nothing", (folder) => {
  start(folder, "--append-only");
  assert(!new LastingFlags(folder, parseServerCommand(all.split(" "))).isDue());
  assertEquals(start(folder).has, "--append-only");
});

const assumedRetention = "--keep-versions 3650d --keep-at-least 3650d";

const fileWith = (name: string, ...texts: string[]) => JSON.stringify({ flags: [{ name, texts }] });

for (
  const text of ["", "null", '{"flags":[1]}', "\0\0\0", fileWith("keep-versions", "3?5d"), fileWith("append-onlz")]
) {
  testInDirectory(`the damaged file ${JSON.stringify(text)} stops only a bare start, and is kept`, (folder) => {
    Deno.writeTextFileSync(flagsPathIn(folder), text);
    for (const line of ["", "--verbose"]) {
      assertThrows(() => start(folder, line), ServerError, "Start the server with --ip and all its other flags");
    }
    for (const line of ["--ip 127.0.0.1", "", "--ip 127.0.0.1"]) {
      const { options, has } = start(folder, line);
      assertEquals([options.web?.isAppendOnly, has], [true, `--append-only ${assumedRetention}`]);
    }
    const kept = [...Deno.readDirSync(folder)].filter(({ name }) => name.startsWith("flags.json.damaged-"));
    assertEquals(kept.map(({ name }) => Deno.readTextFileSync(`${folder}/${name}`)), [text]);
  });
}

for (
  const [line, assumed, later] of [
    ["--no-append-only", ["keep-versions", "keep-at-least"], assumedRetention],
    ["--append-only", ["keep-versions", "keep-at-least"], `--append-only ${assumedRetention}`],
    ["--keep-versions 90d", ["append-only", "keep-at-least"], "--keep-versions 90d --append-only --keep-at-least 90d"],
    ["--no-append-only --no-keep-versions --no-keep-at-least", [], ""],
  ] as const
) {
  testInDirectory(`after damage, ${line} decides only the flags that it names`, (folder) => {
    for (const earlier of [[], ["--ip 127.0.0.1"]]) {
      Deno.writeTextFileSync(flagsPathIn(folder), "");
      for (const one of [...earlier, line]) start(folder, one);
      const again = start(folder);
      assertEquals([new LastingFlags(folder, again).assumedNames, again.has], [assumed, later]);
    }
  });
}

testInDirectory("after damage, the settings of a service decide --append-only, but shorten no retention", (folder) => {
  Deno.writeTextFileSync(flagsPathIn(folder), "");
  for (let starts = 0; starts < 2; starts++) {
    assertEquals(start(folder, "", { isComplete: true }).has, assumedRetention);
  }
  const args = ["--no-keep-versions", "--no-keep-at-least"];
  const environment = new Map(parseSettings(mergeSettings("", { args, folder: "/", variables: () => undefined })));
  assertEquals(start(folder, "", { isComplete: true, environment }).has, "");
});

testInDirectory("a server may reach its remembered webhook, whose URL only its user can read", (folder) => {
  start(folder, "--notify https://hook.example/TOKEN");
  const readText = (path: string) => path === flagsPathIn(folder) ? Deno.readTextFileSync(path) : undefined;
  const machine = { readText, variable: () => undefined, namesIn: () => [] };
  const { hosts } = reachOf(["server", "--data", folder], { built: { hosts: [], isFixed: false }, machine });
  assert(hosts.includes("hook.example"));
  assertEquals((Deno.statSync(flagsPathIn(folder)).mode ?? 0) & 0o077, 0);
});
