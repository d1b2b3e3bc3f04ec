/** The requests and connections that a rename needs. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { testAsOwner } from "../../cli/owner.ts";
import { replaceMethod } from "../../server/double.ts";
import { manyTexts, PlayedMirrors } from "./played_mirrors.ts";
import { type } from "./renames.ts";

testAsOwner("a large folder is renamed with as many requests and connections as a small one", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner, ["--to", "docs/", "--private"]);
  owner.save({ ...manyTexts("a/small", 10), ...manyTexts("a/large", 30), ...manyTexts("a/large/in", 30) });
  await mirrors.pass(3000);
  const measure = async (commands: string) => {
    const costs: string[] = [];
    mirrors.a.handleAnswer = mirrors.b.handleAnswer = ({ type }) => costs.push(type);
    using _ = replaceMethod(RingClient, "connect", (connect) => (address, options) => {
      costs.push("connection");
      return connect(address, options);
    });
    type(owner, commands);
    await mirrors.pass(12_000);
    return costs.filter((cost) => cost !== "WATCH" && cost !== "STATUS").sort();
  };
  assertEquals(await measure("mv large new"), await measure("mv small other"));
  mirrors.assertTexts(manyTexts("b/new/in", 30));
});
