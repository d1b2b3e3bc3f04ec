/** Terraform stores its state in a ring, and locks it at all servers. */
import { assertStringIncludes } from "@std/assert";
import { needsProgram, webUrl } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, runProgram } from "./program.ts";

testOnMachine(
  "Terraform respects a lock that was set at another server, and reads its state from any server",
  async (machine) => {
    const { directory } = machine;
    const env = { CHECKPOINT_DISABLE: "1", TF_IN_AUTOMATION: "1" };
    const urls = (await machine.startRing(2)).map((server) => webUrl(server, "infra/state"));
    const [first = "", second = ""] = urls;
    const terraform = (cwd: string, args: readonly string[], code = 0) =>
      runProgram(["terraform", ...args, "-no-color"], { cwd: `${directory}/${cwd}`, env, code });
    for (const [folder, url] of [["a", first], ["b", second]] as const) {
      const settings = ["address", "lock_address", "unlock_address"].map((name) => `${name} = "${url}"`);
      const text = `terraform {\n  backend "http" {\n${settings.join("\n")}\n  }\n}\n` +
        'resource "terraform_data" "a" {\n  input = "one"\n}\n';
      await makeFiles(directory, { [`${folder}/main.tf`]: text });
      await terraform(folder, ["init"]);
    }
    await terraform("a", ["apply", "-auto-approve"]);
    const lock = (method: string, url: string) =>
      fetch(url, {
        method,
        body: JSON.stringify({ ID: "1", Who: "somebody else" }),
        headers: { "Content-Type": "application/json" },
      }).then((response) => response.text());
    await lock("LOCK", first);
    assertStringIncludes(await terraform("b", ["apply", "-auto-approve"], 1), "already locked: ID=1");
    await lock("UNLOCK", second);
    assertStringIncludes(await terraform("b", ["plan"]), "No changes");
  },
  needsProgram("terraform"),
);
