import { assertEquals } from "@std/assert";
import { expandNames } from "../../../lib/cli/files/list.ts";
import { answering } from "../../client/fake_server.ts";
import { withClient } from "../../client/scripted_client.ts";
import { testWithNet } from "../../support/permission.ts";

testWithNet("single files of a private folder are noted as private, too", async () => {
  const script = answering(({ prefix }) => ({
    type: "LIST",
    status: 200,
    files: [],
    private: prefix === "payroll/may" ? ["payroll/"] : ["open/b.txt"],
  }));
  await withClient(script, async (client) => {
    const places = new Set<string>();
    await expandNames(client, ["payroll/may", "open/b"], { places });
    assertEquals([...places], ["may"]);
  });
});
