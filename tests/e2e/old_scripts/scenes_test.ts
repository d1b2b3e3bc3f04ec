/** Plays the scenes with today's program, and compares their facts with those that the last release gave. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { readPage } from "../../support/manual_pages.ts";
import { needsOwnNetwork } from "../../support/own_network.ts";
import { needs } from "../../support/permission.ts";
import { Reader } from "../manual/reader.ts";
import { testReleases } from "../older_releases/release.ts";
import { ringCommand, withCodeCache } from "../ring_process.ts";
import { needsProgram } from "../web_front.ts";
import { differences, lastRelease } from "./differences.ts";
import { compareFacts, type Facts, factsOfJson } from "./facts.ts";
import { scenes } from "./scenes.ts";
import { Script } from "./script.ts";

/** With `--record`, the released program plays the scenes, and its facts are saved. */
const isRecording = Deno.args.includes("--record");
const ignore = (await needsOwnNetwork()).ignore || needsProgram("curl").ignore;

const file = new URL(`${lastRelease}.json`, import.meta.url);
const recorded: Record<string, Record<string, Facts>> = JSON.parse(Deno.readTextFileSync(file));
for (const [name, play] of Object.entries(scenes)) {
  testReleases(`the results stay the same for ${name}`, async (machine, { program }) => {
    await using reader = await Reader.open(machine);
    const released = { server: program, client: program };
    const today = { server: withCodeCache(ringCommand()), client: withCodeCache(ringCommand("client")) };
    const script = new Script(reader, { released, tested: isRecording ? released : today });
    await play(script);
    if (isRecording) {
      recorded[name] = script.facts;
      return Deno.writeTextFileSync(file, `${JSON.stringify(recorded, undefined, 2)}\n`);
    }
    assertEquals(Object.keys(script.facts), Object.keys(recorded[name] ?? {}), "Record this scene again");
    const faults = Object.entries(script.facts).flatMap(([command, facts]) => {
      const allowed = differences.find((row) => row.command === command)?.now;
      return compareFacts({ ...recorded[name]?.[command], ...allowed }, facts).map((line) => `${command}: ${line}`);
    });
    assertEquals(faults, []);
  }, { ignore });
}

Deno.test(`the changelog has every difference that can break a script (${lastRelease})`, needs("read"), () => {
  const notes = readPage("docs/changelog.md").replaceAll(/\s+/g, " ");
  for (const { what, reason } of differences) if (reason !== "now a success") assertStringIncludes(notes, what);
});

Deno.test("new fields, other sentences and another order are no difference, and all else is one", () => {
  const then = { id: "1", size: 1, names: ["a", "b"], failed: [], notes: ["Done"] };
  const differs = (changes: object) => compareFacts(factsOfJson(then), factsOfJson({ ...then, ...changes })).length > 0;
  assertEquals([{ id: "2" }, { more: 1 }, { names: ["b", "a"] }, { notes: [] }].filter(differs), []);
  const breaks = [{ id: 1 }, { size: 2 }, { size: "1" }, { size: undefined }, { names: ["a"] }, { failed: [{}] }];
  assertEquals(breaks.filter(differs), breaks);
});
