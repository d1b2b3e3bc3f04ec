/** lftp, a shell for many protocols, reads the lists of folders. */
import { assertEquals } from "@std/assert";
import { needsProgram, webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, readFolder, runProgram } from "./program.ts";

testOnMachine("lftp can create, fill, rename, mirror and delete a folder", async (machine) => {
  const { directory: cwd } = machine;
  const [first = "", second = ""] = (await machine.startRing(2, ["--listing"])).map(webOrigin);
  await makeFiles(cwd, { "a.txt": "old", "new/a.txt": "new" });
  const lftp = (origin: string, ...commands: string[]) => {
    const script = ["set cmd:fail-exit yes", `open ${origin}`, ...commands].join("; ");
    return runProgram(["lftp", "-c", script], { cwd });
  };
  await lftp(first, "mkdir docs", "cd docs", "put a.txt", "put new/a.txt", "mv a.txt 'é 1.txt'");
  await lftp(first, "mv docs moved");
  await lftp(second, "mirror moved back");
  assertEquals(await readFolder(`${cwd}/back`), { "é 1.txt": "new" });
  await lftp(first, "rm -r moved");
  assertEquals(/moved|docs/.test(await lftp(second, "ls")), false);
}, needsProgram("lftp"));

testOnMachine("lftp mirror --delete keeps names with decomposed accents, until they are gone here", async (machine) => {
  const { directory: cwd } = machine;
  const [origin = ""] = (await machine.startRing(1, ["--listing"])).map(webOrigin);
  const files = { "a.txt": "a", "über.txt": "b", "Frühling/1.txt": "c" };
  await makeFiles(
    cwd,
    Object.fromEntries(Object.entries(files).map(([name, text]) => [`site/${name.normalize("NFD")}`, text])),
  );
  const mirror = async (back: string) => {
    await runProgram(["lftp", "-c", `open ${origin}; mirror -R --delete site/ /docs; mirror /docs ${back}`], { cwd });
    return await readFolder(`${cwd}/${back}`);
  };
  for (const back of ["first", "second"]) assertEquals(await mirror(back), files);
  for (const name of ["über.txt", "Frühling"]) {
    Deno.removeSync(`${cwd}/site/${name.normalize("NFD")}`, { recursive: true });
  }
  assertEquals(await mirror("third"), { "a.txt": "a" });
}, needsProgram("lftp"));
