/** An unexpected error ends one request or one run of a job. `fatal_slow_test.ts` has the errors that end a server. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { InvariantError } from "../../../lib/ring/assert.ts";
import { Node } from "../../../lib/ring/node.ts";
import { ListAnswers } from "../../../lib/server/backend/list_answers.ts";
import { ServerBackend } from "../../../lib/server/backend/backend.ts";
import { Jobs } from "../../../lib/server/jobs.ts";
import { ChangeLists } from "../../../lib/server/driver/change_lists.ts";
import { Activity } from "../../../lib/status/traffic/activity.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { bytesOf } from "../../storage/sample.ts";
import { allowInternalErrors } from "../../support/internal_errors.ts";
import { testWithNet } from "../../support/permission.ts";
import { portOf, textsIn } from "../../features/s3/s3_ring.ts";
import { s3Client } from "../../features/s3/s3_client.ts";
import { replaceMethod } from "../double.ts";
import { recordLog } from "../recorded_log.ts";
import { Ring } from "../ring.ts";

const body = bytesOf(200_000);
const put = { type: "PUT", item: "b", size: body.length };

function throwBug(): never {
  throw new TypeError("a bug");
}

const rejectWithBug = () => Promise.try(throwBug);

/** Asserts that the bug is logged before the result is disposed of. */
function expectBug(): Disposable {
  const held = new DisposableStack();
  held.use(allowInternalErrors());
  const { lines } = held.use(recordLog());
  held.defer(() => assertStringIncludes(lines.join("\n"), "TypeError: a bug"));
  return held;
}

const cases: readonly (readonly [when: string, request: object, plant: () => Disposable])[] = [
  ["before the body of a PUT", put, () => replaceMethod(ServerBackend.prototype, "putRefusal", () => throwBug)],
  ["after the body of a PUT", put, () => replaceMethod(ServerBackend.prototype, "request", () => rejectWithBug)],
  ["in a GET", { type: "GET", item: "a" }, () => replaceMethod(MemoryStore.prototype, "openBody", () => throwBug)],
  [
    "in a LIST",
    { type: "LIST", prefix: "", after: "" },
    () => replaceMethod(ListAnswers.prototype, "answer", () => rejectWithBug),
  ],
];

for (const [when, request, plant] of cases) {
  testWithNet(`an error ${when} gets 500, and the connection answers the next request`, async () => {
    await using ring = await Ring.start();
    using wire = await ring.connect();
    await wire.put("a", body);
    {
      using _log = expectBug();
      using _bug = plant();
      await wire.send(request, ...request === put ? [body] : []);
      await wire.send({ type: "STATUS" });
      assertEquals([(await wire.answer()).status, (await wire.answer()).status], [500, 200]);
    }
    assertEquals((await wire.put("c", body)).status, 201);
  });
}

testAsOwner("an error gets 500 over HTTP, WebDAV and S3", async (owner) => {
  const s3 = s3Client(portOf(owner.ring), { secretKey: owner.secret?.reveal() ?? "" });
  const upload = { method: "PUT", target: "/www/a", body: "a" };
  assertEquals(await owner.send(upload), 201);
  {
    using _log = expectBug();
    using _bug = replaceMethod(ServerBackend.prototype, "putRefusal", () => throwBug);
    assertEquals(await owner.send(upload), 500);
    assertEquals(await owner.send({ method: "COPY", target: "/www/a", headers: { Destination: "/www/b" } }), 500);
    const answer = await s3(upload);
    assertEquals([answer.status, textsIn(answer, "Code")], [500, ["InternalError"]]);
  }
  assertEquals((await s3(upload)).status, 200);
});

testAsOwner("an error in the list of a deploy leaves the server ready for the next one", async (owner) => {
  owner.save({ "site/index.html": "start", "site/a.html": "a" });
  {
    using _log = expectBug();
    using _bug = replaceMethod(ChangeLists.prototype, "prepare", () => rejectWithBug);
    assert((await owner.run("sync ~/site/")).exitCode !== 0);
  }
  await owner.run("sync ~/site/");
  assertEquals(await owner.names(), ["www/a.html", "www/index.html"]);
});

testWithNet("an error in the scrub ends only that pass", async () => {
  await using ring = await Ring.start();
  using wire = await ring.connect();
  {
    using _log = expectBug();
    using _bug = replaceMethod(MemoryStore.prototype, "scrub", () => rejectWithBug);
    assertEquals((await wire.ask({ type: "VERIFY" })).status, 503);
  }
  assertEquals((await wire.ask({ type: "VERIFY" })).status, 200);
});

Deno.test("a job or a listener that throws does not stop the others, and is logged once", async () => {
  using _ = allowInternalErrors();
  using log = recordLog();
  const [jobs, activity, called] = [new Jobs(), new Activity(), new Set<string>()];
  const broken = { purpose: "count", isDue: throwBug, run() {} };
  jobs.start([broken, { purpose: "work", run: () => void called.add("job") }]);
  await jobs.wake(broken);
  await jobs.close();
  activity.subscribe(throwBug);
  activity.subscribe(() => called.add("listener"));
  activity.note({ type: "list", members: [] });
  assertEquals([...called], ["job", "listener"]);
  assertEquals(
    log.lines,
    ["count", "report an event"].map((what) => `Cannot ${what}: internal error: TypeError: a bug`),
  );
});

testWithNet("a broken invariant of the core still ends the server", async () => {
  await using ring = await Ring.start();
  using wire = await ring.connect();
  using _ = replaceMethod(Node.prototype, "step", () => () => {
    throw new InvariantError("broken");
  });
  await wire.send({ type: "GC" });
  await assertRejects(() => ring.server().finished, InvariantError);
});
