import { assertEquals } from "@std/assert";
import { parseCall } from "../../lib/cli/command.ts";
import { commands } from "../../lib/cli/commands.ts";
import { needs } from "../support/permission.ts";
import { TempDirectory } from "../support/temp_directory.ts";

/** The folder of the ring that `ring mirror` reads from these arguments, or its error. */
async function placeOf(args: readonly string[], home: string): Promise<unknown> {
  const row = commands.find(({ name }) => name === "mirror")!;
  const variables = (name: string) => name === "HOME" ? home : undefined;
  return await parseCall(row, args, { commands, variables }).then(
    (call) => call.type === "run" && JSON.stringify(call.options).includes('"photos/"') && "photos/",
    (error) => error.message,
  );
}

for (const unit of [".config/systemd/user/ring-mirror.service", "Library/LaunchAgents/ring.mirror.plist"]) {
  Deno.test(`the mirror of a stored ${unit} with --from goes on`, needs("read", "write", "env"), async () => {
    using home = new TempDirectory();
    const [path, refusal] = [`${home.path}/${unit}`, "There is no flag --from; did you mean --to?"];
    const args = [`${home.path}/p`, "--from", "photos/"];
    Deno.mkdirSync(path.slice(0, path.lastIndexOf("/")), { recursive: true });
    Deno.writeTextFileSync(path, "made by `ring service mirror`: ring mirror /p --to photos/");
    assertEquals(await placeOf(args, home.path), refusal);
    Deno.writeTextFileSync(path, "made by `ring service mirror`: ring mirror /p --from photos/");
    assertEquals(await placeOf(args, home.path), "photos/");
    assertEquals(await placeOf(["p", "--from", "photos/"], home.path), refusal);
  });
}
