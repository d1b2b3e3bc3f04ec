/** A start that lacks lasting flags of the last one: in a script, and at a terminal. */
import { assert, assertEquals, assertThrows } from "@std/assert";
import { askForFormerFlags } from "../../../lib/cli/server/former_flags.ts";
import { parseServerCommand, type ServeCommand } from "../../../lib/cli/server/server_flags.ts";
import { reachOf } from "../../../lib/cli/start/reach.ts";
import { flagsPathIn, LastingFlags } from "../../../lib/server/health/lasting_flags.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { replaceMethod } from "../../server/double.ts";
import { testInDirectory } from "../../storage/in_directory.ts";

const dayMs = 86_400_000;
const all =
  "--domain a.example b.example=b/ --agree --notify https://hook.example/TOKEN --keep-versions 365d --max-bytes 1GB";

/** Starts with these flags. With `answer`, a person is at the terminal. */
function start(folder: string, { line = "", answer }: { line?: string; answer?: string | null } = {}) {
  Deno.writeTextFileSync(`${folder}/ring.lock`, "");
  const args = ["--data", folder, ...line.split(" ").filter(Boolean)];
  let question = "";
  using _ = replaceMethod(globalThis, "prompt", () => (text = "") => {
    question = text;
    return answer ?? null;
  });
  const typed = { ...parseServerCommand(args), args, variables: () => undefined };
  const { options, lastingFlags }: ServeCommand = answer === undefined ? typed : askForFormerFlags(typed);
  const flags = new LastingFlags(folder, { ...options, lastingFlags });
  flags.noteRing();
  return { flags, options, question, missing: flags.condition.missingFlags.map(({ name }) => name) };
}

testInDirectory(
  "a missing flag stays missing over restarts, and versions keep their time, until it is dismissed",
  (folder) => {
    start(folder, { line: all });
    const [first, second] = [start(folder), start(folder)];
    assertEquals([second.missing, second.flags.keepVersionsMs], [["domain", "keep-versions", "notify"], 365 * dayMs]);
    assertEquals(second.flags.condition, first.flags.condition);
    second.flags.endDismissed(({ name }) => name !== "notify");
    const third = start(folder);
    assertEquals([third.missing, third.flags.keepVersionsMs], [["notify"], undefined]);
    assertEquals(
      start(folder, { answer: "" }).question,
      "This server had --max-bytes 1GB --notify. Use these flags again? [Y/n]",
    );
  },
);

testInDirectory("a lost --keep-at-least is a problem, and stays in force until it is dismissed", (folder) => {
  start(folder, { line: "--keep-at-least 7d" });
  start(folder);
  const { flags, missing } = start(folder);
  assertEquals([missing, flags.keepAtLeastMs], [["keep-at-least"], 7 * dayMs]);
  flags.endDismissed(() => true);
  assertEquals([flags.keepAtLeastMs, start(folder).flags.keepAtLeastMs], [undefined, undefined]);
});

testInDirectory("at a terminal, a former domain that was the server's address is offered as the new one", (folder) => {
  start(folder, { line: "--ip 192.0.2.1 --domain 192.0.2.1 a.example --agree" });
  Deno.writeTextFileSync(`${folder}/ip`, "192.0.2.1\n");
  const { options, question } = start(folder, { line: "--ip 192.0.2.2", answer: "" });
  assertEquals(options.web?.domains?.map(({ name }) => name), ["192.0.2.2", "a.example"], question);
});

testInDirectory("without a short --keep-versions, the default time counts", (folder) => {
  start(folder, { line: "--keep-versions 0" });
  assertEquals(start(folder).flags.keepVersionsMs, 30 * dayMs);
});

testInDirectory("at a terminal, Enter brings the flags back, Ctrl-C changes nothing, and no ends them", (folder) => {
  const { options } = start(folder, { line: all });
  start(folder);
  assertThrows(() => start(folder, { answer: null }), LocalError, "not started");
  const again = start(folder, { answer: "" });
  assertEquals([again.options, again.missing, again.question.includes("TOKEN")], [options, [], false]);
  assertEquals([start(folder, { answer: "n" }).missing, start(folder, { answer: "" }).question], [[], ""]);
});

testInDirectory(
  "another value, or a flag that excludes the former one, raises no question and no problem",
  (folder) => {
    for (const line of ["--domain c.example --agree", "--tls-cert c --tls-key k", "--no-http"]) {
      start(folder, { line: "--domain a.example --agree" });
      const { question, missing } = start(folder, { line, answer: "" });
      assertEquals([question, missing], ["", []]);
    }
  },
);

testInDirectory("a start that fails, or a damaged note, leaves no flag to miss", (folder) => {
  new LastingFlags(folder, parseServerCommand(all.split(" "))).endDismissed(() => true);
  assertEquals(start(folder).missing, []);
  for (const text of ["", "null", '{"flags":[1]}']) {
    Deno.writeTextFileSync(flagsPathIn(folder), text);
    assertEquals(start(folder).missing, []);
  }
});

testInDirectory("a server may reach its former webhook, whose URL only its user can read", (folder) => {
  start(folder, { line: "--notify https://hook.example/TOKEN" });
  const readText = (path: string) => path === flagsPathIn(folder) ? Deno.readTextFileSync(path) : undefined;
  const machine = { readText, variable: () => undefined, namesIn: () => [] };
  const { hosts } = reachOf(["server", "--data", folder], { built: { hosts: [], isFixed: false }, machine });
  assert(hosts.includes("hook.example"));
  assertEquals((Deno.statSync(flagsPathIn(folder)).mode ?? 0) & 0o077, 0);
});
