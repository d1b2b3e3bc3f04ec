/** How a server learns which commands run at another one. */
import { assertEquals } from "@std/assert";
import { withFacts } from "../../../../lib/protocol/records/facts.ts";
import { stampZero } from "../../../../lib/ring/stamp.ts";
import { RunningCommands, silentMs } from "../../../../lib/server/backend/changes/running_commands.ts";
import { inline } from "../../../storage/sample.ts";
import { membersWith } from "../../peers/fake_members.ts";

const command = "0000000001";
const [firstId, secondId] = ["0".repeat(32), "1".repeat(32)];

/** Two servers. A command at the first has staged a file. */
class Pair {
  link: "up" | "silent" | "dead" | "older" = "up";
  questions = 0;
  #now = 0;
  readonly first = this.start(firstId);
  second = this.start(secondId);
  readonly connection = this.first.hold(command);

  constructor() {
    this.first.noteProgress(command, { isDone: false });
    const more = withFacts(undefined, { command, isContent: true });
    this.second.noteStaged({ ...inline("", { body: Uint8Array.of(1) }).record, stamp: stampZero, more });
  }

  start(self: string, { hasStaged = false } = {}): RunningCommands {
    const id = self === firstId ? secondId : firstId;
    const status = { type: "STATUS", status: 200, id, version: "", address: "", members: [], digest: "" } as const;
    return new RunningCommands({
      self,
      hasStaged,
      jobs: { wake: () => Promise.resolve() },
      members: membersWith(() => this.link === "dead" ? [] : [{ id, address: "" }]),
      onChange() {},
      now: () => this.#now,
      dialler: {
        ask: (_, request) => {
          this.questions++;
          if (this.link === "silent" || request.type !== "STATUS") return Promise.reject(new Error("No answer"));
          const known = this.link !== "older" && (id === firstId ? this.first : this.second).answer(request);
          return Promise.resolve({ ...status, files: 0, bytes: 0, ...known });
        },
      },
    });
  }

  /** Whether the second server counts the command as running after some time. */
  async runsAfter(ms: number): Promise<boolean> {
    this.#now += ms;
    await this.first.run();
    await this.second.run();
    return this.second.isRunning(command);
  }
}

Deno.test("a command runs for as long as it has a connection, and again when it returns", async () => {
  const pair = new Pair();
  assertEquals(await pair.runsAfter(86_400_000), true);
  pair.connection[Symbol.dispose]();
  assertEquals(await pair.runsAfter(0), false);
  using _ = pair.first.hold(command);
  assertEquals(await pair.runsAfter(0), true);
});

Deno.test("a command that succeeds costs one question", async () => {
  const pair = new Pair();
  pair.first.noteProgress(command, { isDone: true });
  pair.connection[Symbol.dispose]();
  assertEquals([await pair.runsAfter(silentMs), await pair.runsAfter(silentMs), pair.questions], [false, false, 1]);
});

Deno.test("the command of a silent server runs, except while that server is dead", async () => {
  const pair = new Pair();
  for (const link of ["silent", "dead", "up"] as const) {
    pair.link = link;
    assertEquals(await pair.runsAfter(30 * silentMs), link !== "dead");
  }
});

Deno.test("a server asks for the commands after its start, until it has an answer", async () => {
  const pair = new Pair();
  pair.second = pair.start(secondId, { hasStaged: true });
  pair.link = "silent";
  await pair.runsAfter(0);
  pair.link = "up";
  assertEquals(await pair.runsAfter(silentMs), true);
});
