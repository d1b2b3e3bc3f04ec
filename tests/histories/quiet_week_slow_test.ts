/** A healthy ring sends nothing: a week with reboots, nightly backups, and laptops that sleep. */
import { assertEquals, assertMatch } from "@std/assert";
import { needs } from "../support/permission.ts";
import { assertComplete, assertHolds } from "./assert_holds.ts";
import { Player } from "./players.ts";
import type { Script } from "./script.ts";

type Steps = readonly { readonly do: string; readonly [field: string]: unknown }[];

/** The reboot of each day. Each server has its turn, so the sender has one, too. */
const reboots = [
  { seconds: 180, at: 0 },
  { seconds: 180, at: 1 },
  { seconds: 180, at: 2 },
  { seconds: 180, isAll: true },
  { seconds: 5, at: 0 },
  { seconds: 45, at: 1 },
  { seconds: 45, isAll: true },
];

/** A mirror gets no turn while the hours pass: its connections stay open and silent, as when its laptop sleeps. */
function dayWith(reboot: object, day: number): Steps {
  const work = (on: string): Steps => [
    { do: "save", on, name: `${on}.txt`, content: `${on === "laptop" ? "draft" : "text"}${day}` },
    { do: "run", on, ms: 40_000 },
  ];
  return [
    ...work("laptop"),
    { do: "idle", minutes: 4 * 60 },
    ...work("desktop"),
    { do: "idle", minutes: 14 * 60 },
    { do: "backup" },
    { do: "reboot", ...reboot },
    { do: "idle", minutes: 6 * 60 },
  ];
}

Deno.test(
  "a healthy ring sends nothing for a week, until a server stays off",
  needs("read", "env", "run"),
  async () => {
    const steps: Steps = [
      { do: "start", on: "laptop" },
      { do: "start", on: "desktop" },
      ...reboots.flatMap(dayWith),
      { do: "leave", via: "signal" },
      { do: "idle", minutes: 15 },
    ];
    const script: Script = {
      setup: { servers: 3, mirrors: "private", hasWebhook: true },
      // Each backup has a new folder, so none may have --nightly (`isNightly`).
      steps: steps.map((step, index) => ({ id: 2 * index + 1, ...step })),
    };
    await using player = new Player();
    const { played, played: { transcript } } = await player.run({ type: "replay", script });
    assertHolds(played);
    assertComplete(played, script);
    const isMessage = (line: string) => line.startsWith("# message");
    const end = transcript.lastIndexOf("# stop server 1");
    assertEquals(transcript.slice(0, end).filter(isMessage), []);
    assertMatch(transcript.slice(end).filter(isMessage).join("\n"), /^# message from server [23]: .*$/);
  },
);
