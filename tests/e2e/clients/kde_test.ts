/** KDE's file manager, tested with the command `kioclient5`, which uses the same library. */
import { assertEquals } from "@std/assert";
import { needsProgram, webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, readFolder, runProgram } from "./program.ts";

testOnMachine("KDE can fill a folder, rename files in it, and delete it", async (machine) => {
  const { directory: cwd } = machine;
  const [first = "", second = ""] = (await machine.startRing(2)).map((server) =>
    webOrigin(server).replace("http:", "webdav:")
  );
  const env = {
    QT_QPA_PLATFORM: "offscreen",
    XDG_RUNTIME_DIR: cwd,
    // Without this, KDE would start a daemon that outlives the test.
    DBUS_SESSION_BUS_ADDRESS: "disabled:",
  };
  const kde = (...args: string[]) => runProgram(["kioclient5", "--noninteractive", ...args], { cwd, env });
  await makeFiles(`${cwd}/docs`, { "a.txt": "old", "ä/b c.txt": "text" });
  await kde("copy", `file://${cwd}/docs`, `${first}/docs`);
  await makeFiles(`${cwd}/docs`, { "a.txt": "new" });
  await kde("--overwrite", "copy", `file://${cwd}/docs/a.txt`, `${first}/docs/a.txt`);
  await kde("move", `${first}/docs/a.txt`, `${first}/docs/é 1.txt`);
  await kde("move", `${first}/docs`, `${first}/moved`);
  await kde("copy", `${second}/moved`, `file://${cwd}/back`);
  assertEquals(await readFolder(`${cwd}/back`), { "é 1.txt": "new", "ä/b c.txt": "text" });
  await kde("remove", `${first}/moved`);
  assertEquals(/moved|docs/.test(await kde("ls", `${second}/`)), false);
}, needsProgram("kioclient5"));
