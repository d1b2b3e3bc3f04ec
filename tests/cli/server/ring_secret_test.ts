import { assertEquals, assertMatch, assertNotEquals, assertRejects, assertThrows } from "@std/assert";
import { parseServerCommand, type ServeCommand } from "../../../lib/cli/server/server_flags.ts";
import { findRingSecret, type RingSecret } from "../../../lib/cli/server/ring_secret.ts";
import { readSettings } from "../../../lib/cli/connection/server_folder.ts";
import { SettingsOnTrial } from "../../../lib/cli/server/settings_on_trial.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { makeDirectory } from "../../../lib/storage/system/data_directory.ts";
import { ServerError } from "../../../lib/server/options.ts";
import { testInDirectory } from "../../storage/in_directory.ts";

testInDirectory("a server gets a new secret only if no other server of its ring would lack it", async (directory) => {
  const command = parse(["--ip", "10.0.0.1", "--data", directory]);
  const { secretIn } = await findAccepted(command);
  const others = ["127.0.1.1:4044", "10.0.0.2:4043"];
  const { message } = assertThrows(() => secretIn(directory, others), ServerError);
  assertMatch(message, /10\.0\.0\.2:4043 .* do not have it: add --insecure or --secret-file/);
  assertNotEquals(secretIn(directory, ["127.0.1.1:4044"]), undefined);
});

testInDirectory("a server that is restarted without flags has the same addresses", async (directory) => {
  const data = ["--data", directory];
  const find = (args: readonly string[]) => findAccepted(parse([...args, ...data]));
  const first = await find(["--ip", "0.0.0.0", "--advertise", "a.example:5000"]);
  makeDirectory(directory);
  first.secretIn(directory, []);
  const { ip, advertise } = await find([]);
  assertEquals([ip, advertise], ["0.0.0.0", "a.example:5000"]);
  assertEquals((await find(["--ip", "10.0.0.1"])).advertise, undefined);

  // Older versions did not save the address of --advertise.
  await Deno.remove(`${directory}/advertise`);
  const { message } = await assertRejects(() => find([]), ServerError);
  assertMatch(message, /all addresses of its machine \(0\.0\.0\.0\): add --advertise HOST/);
});

testInDirectory(
  "a server remembers its flags at every start, and says which one it cannot do without",
  async (directory) => {
    const [folder, file] = [`${directory}/data`, `${directory}/ring.secret`];
    const text = Secret.generate();
    makeDirectory(folder);
    await Deno.writeTextFile(file, text);
    const start = async (...args: string[]) => {
      const command = parse([...args, "--data", folder]);
      const given = command.secretFile === undefined ? undefined : new Secret(text);
      const { ip, advertise, secretIn } = await findAccepted(command, given);
      return [ip, advertise, secretIn(folder, [])?.reveal(), readSettings(folder).isPublic];
    };
    const flags = ["--ip", "10.0.0.1", "--secret-file", file];
    assertEquals(await start(...flags), ["10.0.0.1", undefined, text, undefined]);
    const all = ["10.0.0.1", "203.0.113.7", text, true as const];
    assertEquals(await start("--advertise", "203.0.113.7", "--public"), all);
    assertEquals([await start(), await start(...flags), await start("--ip", "10.0.0.1")], [...[all, all, all]]);
    assertEquals(await start("--hidden"), ["10.0.0.1", undefined, text, true]);

    await Deno.remove(file);
    await assertRejects(() => start(), ServerError, "from --secret-file before: give that flag");
    assertEquals(await start("--insecure"), ["10.0.0.1", undefined, undefined, true]);
    // Without a secret, only a flag opens a server to other machines.
    assertEquals(await start(), [undefined, undefined, undefined, undefined]);
  },
);

/** Finds the secret of a server whose settings work. */
async function findAccepted(command: ServeCommand, given?: Secret): Promise<RingSecret> {
  const trial = new SettingsOnTrial();
  const found = await findRingSecret(command, { given, trial, onNewSecret: () => {} });
  return {
    ...found,
    secretIn: (folder, others) => {
      const secret = found.secretIn(folder, others);
      trial.noteAccepted();
      return secret;
    },
  };
}

function parse(args: readonly string[]): ServeCommand {
  return parseServerCommand(args);
}
