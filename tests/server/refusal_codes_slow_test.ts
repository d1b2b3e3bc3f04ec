/** The code of one refusal reaches every kind of client, and clients without a table of advice get the advice. */
import { assertEquals, assertObjectMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { connect, RingError } from "../../lib/library/library.ts";
import { testAsOwner } from "../cli/owner.ts";
import { atPage } from "./access/site_ring.ts";

testAsOwner("a refusal has its code and arguments in --json, in HTTP's JSON and in the library", async (owner) => {
  const refusal = { code: "noSpace", args: { limit: "quota" } };
  const [advice, body] = ["--max-bytes", "a".repeat(200_000)];

  const problem = JSON.parse((await atPage(owner, "PUT /a", { body })).text);
  assertObjectMatch(problem, refusal);
  assertEquals([problem.detail.includes(advice), problem.summary.includes(advice)], [true, false]);
  assertStringIncludes((await atPage(owner, "PUT /a", { body, headers: { Accept: "text/html" } })).text, advice);

  const ring = await connect({ address: owner.ring.server().address, secret: owner.secret?.reveal() ?? "" });
  const error = await assertRejects(() => ring.put("a", body), RingError, advice).finally(() => ring.close());
  assertObjectMatch(error, refusal);

  owner.save({ a: body });
  const { json, output } = await owner.run("put ~/a");
  assertObjectMatch(json, { files: [{ error: refusal }] });
  assertStringIncludes(output, advice);
}, { server: { bytesMax: 1000 } });
