/** The cache of compiled code (`lib/cli/start/script.ts`), with scripts that print one word. */
import { assertEquals, assertNotEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { runtimeFlags } from "../../../lib/build/permissions.ts";
import { fillScript } from "../../../lib/build/start_script.ts";
import { wrapScript } from "../../../lib/cli/start/script.ts";
import { ringProgram } from "../ring_bundle.ts";
import { testOnMachine } from "../test_on_machine.ts";

const otherUser = 65534;

function scriptOf(word: string): string {
  return wrapScript(`module.exports = { runProcess() { console.log("${word}"); Deno.exit(Deno.args.length - 1); } };`);
}

testOnMachine("compiled code", async (machine, t) => {
  const [folder, file] = [machine.path("cache/ring_code"), machine.path("cache/ring_code/get")];
  await Deno.copyFile(`${ringProgram()}/start.js`, machine.path("start.js"));
  const program = [Deno.execPath(), "run", "--no-config", ...runtimeFlags(), "start.js"];
  const run = async (words = ["get"]) => {
    const { stdout, stderr } = await machine.run(words, { program, env: { DENO_DIR: machine.path("cache") } });
    return (stdout + stderr).trim();
  };
  await Deno.writeTextFile(machine.path("client.js"), scriptOf("wrong"));
  await run();
  const wrongCode = Deno.readFileSync(file).subarray(32);

  await t.step("of another program is not used, even if that has the same length", async () => {
    await Deno.writeTextFile(machine.path("client.js"), scriptOf("right"));
    assertEquals(await run(), "right");
  });

  await t.step("is replaced if it is damaged", async () => {
    const sound = Deno.readFileSync(file);
    const changed = Buffer.from(Buffer.from(sound).toString("latin1").replace("right", "rigid"), "latin1");
    for (const damaged of [new Uint8Array(changed), sound.slice(0, -20), sound.slice(0, 9), sound.map(() => 0)]) {
      Deno.writeFileSync(file, damaged);
      assertEquals(await run(), "right");
      assertNotEquals(Deno.readFileSync(file), damaged);
    }
  });

  await t.step("is not kept for a command that fails", async () => {
    await run(["misspelt", "fails"]);
    assertEquals([...Deno.readDirSync(folder)].map(({ name }) => name), ["get"]);
  });

  /** Stores the code of the other program with a valid hash. */
  const forge = () => {
    const digest = createHash("sha256").update(scriptOf("right")).update(wrongCode).digest();
    Deno.removeSync(folder, { recursive: true });
    Deno.mkdirSync(folder, { mode: 0o700 });
    Deno.writeFileSync(file, Buffer.concat([digest, wrongCode]), { mode: 0o600 });
  };

  await t.step("runs if only this user can have written it", async () => {
    forge();
    assertEquals(await run(), "wrong");
  });

  const openings = {
    "the group can write the file": () => Deno.chmodSync(file, 0o660),
    "all can write the folder": () => Deno.chmodSync(folder, 0o777),
    ...Deno.uid() === 0 && {
      "another user owns the file": () => Deno.chownSync(file, otherUser, null),
      "another user owns the folder": () => Deno.chownSync(folder, otherUser, null),
    },
  };
  for (const [opening, open] of Object.entries(openings)) {
    await t.step(`does not run if ${opening}`, async () => {
      forge();
      open();
      assertEquals(await run(), "right");
    });
  }
});

testOnMachine("an installed package uses a folder for caches only if the user has one", async (machine) => {
  await Deno.writeTextFile(machine.path("deno"), '#!/bin/sh\necho "$DENO_DIR"\n', { mode: 0o755 });
  const program = ["sh", "-c", `${await fillScript("run.sh")}\nrun ./deno /usr/lib/ring`];
  const cacheWith = async (XDG_CACHE_HOME: string) =>
    (await machine.run([], { program, env: { HOME: machine.directory, XDG_CACHE_HOME } })).stdout.trim();
  assertEquals(await cacheWith(""), "/dev/null/deno");
  await Deno.mkdir(machine.path(".cache"));
  assertEquals(await cacheWith(""), machine.path(".cache/ring/deno_dir"));
  assertEquals(await cacheWith(machine.directory), machine.path("ring/deno_dir"));
  if (Deno.uid() !== 0) return;
  await Deno.chown(machine.path(".cache"), otherUser, null);
  assertEquals(await cacheWith(""), "/dev/null/deno");
  await Deno.chown(machine.directory, otherUser, null);
  const ofRoot = existsSync("/root/.cache") ? "/root/.cache/ring/deno_dir" : "/dev/null/deno";
  assertEquals(await cacheWith(""), ofRoot, "under sudo, with the HOME of the user");
});
