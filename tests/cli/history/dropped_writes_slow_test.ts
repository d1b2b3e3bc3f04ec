/** Photos are overwritten several times with `--keep-at-least`, and the versions in between are dropped. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { replaceMethod } from "../../server/double.ts";
import { assertRefused } from "../../support/refusals.ts";
import { contents } from "./trash/household.ts";
import { type Owner, testAsOwner } from "../owner.ts";

const photoBytes = 20_000;
const options = { server: { bytesMax: 10 * photoBytes, keepAtLeastMs: 7 * 86_400_000 } };

function photos(text: string): Record<string, string> {
  return Object.fromEntries([1, 2, 3].map((n) => [`Pictures/${n}.jpg`, `${text} ${n}`.padEnd(photoBytes)]));
}

/** Returns the ID of the command. */
async function put(owner: Owner, text: string): Promise<string> {
  owner.save(photos(text));
  return String((await owner.run("put ~/Pictures")).json.undo);
}

async function overwrite(owner: Owner, headers: Record<string, string> = {}): Promise<string> {
  for (const [name, body] of ["a", "b", "c", "d"].flatMap((text) => Object.entries(photos(text)))) {
    assertEquals(await owner.send({ method: "PUT", target: `/${name}`, body, headers }), 204);
  }
  return (await owner.run("log")).output.slice(0, 10);
}

/** The command that a message offers. */
function offeredIn(text: string): string {
  return /the time at which the command ran: ring (.*)/.exec(text)?.[1] ?? text;
}

testAsOwner("a restore goes back before a program whose first writes were dropped", async (owner) => {
  await put(owner, "photo");
  assertEquals((await owner.run(`restore Pictures/ --at ${await overwrite(owner)}`)).exitCode, 0);
  assertEquals(await contents(owner), photos("photo"));
}, options);

testAsOwner("a restore only offers the time in an ID that a client's clock has made", async (owner) => {
  await put(owner, "photo");
  const id = await overwrite(owner, { "Ring-Command": `${commandId(Date.now())} put%20Pictures` });
  const { output } = await owner.run(`restore Pictures/ --at ${id} --dry-run`);
  assertStringIncludes(output, "cannot be restored");
  await owner.run(offeredIn(output).replace(" --dry-run", ""));
  assertEquals(await contents(owner), photos("photo"));
}, options);

testAsOwner("the error for the ID of a dropped command prints a dry run with its time", async (owner) => {
  await put(owner, "photo");
  const id = await put(owner, "junk");
  const inGap = new Date().toISOString();
  await owner.run("log");
  await overwrite(owner);
  const fail = async (line: string) => {
    const error = await assertRejects(() => owner.run(line), RingError, "no command");
    assert(error instanceof RingError && error.kind === "notFound");
    return error.message;
  };
  for (const line of ["restore Pictures/ --at", "undo", "get Pictures/ -o ~/old --at", "get Pictures/1.jpg --at"]) {
    assertStringIncludes((await owner.run(offeredIn(await fail(`${line} ${id}`)))).output, "would ");
  }
  for (const other of [Date.now(), Date.now() - 40 * 86_400_000].map(commandId)) {
    assert(!(await fail(`restore Pictures/ --at ${other}`)).includes("dropped"));
  }
  assertStringIncludes((await owner.run(`restore Pictures/ --at ${inGap}`)).output, "cannot be restored");
  assertEquals(await contents(owner), photos("d"));
}, options);

for (const onDisk of [false, true]) {
  testAsOwner(
    `saves by renames keep the first content, and fill no bin, ${onDisk ? "on disk" : "in memory"}`,
    async (owner) => {
      await owner.send({ method: "PUT", target: "/d/talk", body: "first".padEnd(2 * photoBytes) });
      const before = new Date().toISOString();
      await owner.run("log");
      for (let n = 0; n < 16; n++) {
        // Each program has a command of its own.
        const headers = { "User-Agent": `office${n}` };
        const move = (target: string, Destination: string) =>
          owner.send({ method: "MOVE", target, headers: { ...headers, Destination } });
        const body = `${n}`.padEnd(2 * photoBytes);
        assert(await owner.send({ method: "PUT", target: n < 12 ? `/d/A${n}` : "/d/talk", body, headers }) < 300);
        if (n >= 12) continue;
        await move("/d/talk", `/d/B${n}`);
        await move(`/d/A${n}`, "/d/talk");
        await owner.send({ method: "DELETE", target: `/d/B${n}`, headers });
      }
      assertStringIncludes((await owner.run("list --deleted")).output, "no deleted files");
      await owner.run(`restore d/talk --at ${before}`);
      assertEquals((await contents(owner))["d/talk"]?.trim(), "first");
    },
    { ...options, onDisk },
  );
}

testAsOwner("a version under an earlier name comes back although the new name has a gap", async (owner) => {
  owner.save({ "new.jpg": "photo" });
  await put(owner, "other");
  await owner.run("purge Pictures/1.jpg --yes");
  await owner.run("put ~/new.jpg");
  const before = new Date().toISOString();
  await owner.run("log");
  await owner.run("move new.jpg Pictures/1.jpg");
  await overwrite(owner);
  await owner.run(`restore Pictures/1.jpg --at ${before}`);
  assertEquals((await contents(owner))["Pictures/1.jpg"], "photo");
}, options);

testAsOwner("an ID from before the ring gets no advice to restore", async (owner) => {
  const id = commandId(Date.now() - 86_400_000);
  await assertRefused(() => owner.run(`undo ${id}`), "unknownCommand", { id });
}, { onDisk: true });

testAsOwner("a command offers no undo if the server refuses to plan it for good", async (owner) => {
  for (const [index, kind] of (["unavailable", "unavailable", "notFound"] as const).entries()) {
    using _ = replaceMethod(RingClient.prototype, "findLost", () => () => Promise.reject(new RingError(kind, "No")));
    owner.save({ a: `${index}` });
    assertEquals((await owner.run("put ~/a")).output.includes("to undo this"), index === 1);
  }
});
