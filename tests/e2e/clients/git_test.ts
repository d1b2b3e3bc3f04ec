/** git pushes to a bare repository in a ring, and clones it from any server. */
import { assertEquals } from "@std/assert";
import { needsProgram, webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, runProgram } from "./program.ts";

testOnMachine("git can push to one server, and clone from another", async (machine) => {
  const [first, second] = await machine.startRing(2);
  if (first === undefined || second === undefined) throw new Error("There is no server");
  const { directory } = machine;
  const git = (cwd: string, ...args: string[]) => {
    const author = ["-c", "user.name=a", "-c", "user.email=a@ring.test"];
    return runProgram(["git", ...author, ...args], { cwd: `${directory}/${cwd}` });
  };
  await git("", "init", "--bare", "empty.git");
  await git("empty.git", "update-server-info");
  await putFolder(`${directory}/empty.git`, `${webOrigin(first)}/project.git`);
  await git("", "init", "--initial-branch", "main", "work");
  for (const text of ["one", "two"]) {
    await makeFiles(`${directory}/work`, { "a.txt": text });
    await git("work", "add", "a.txt");
    await git("work", "commit", "--message", text);
  }
  await git("work", "push", `${webOrigin(second)}/project.git`, "main");
  await git("", "clone", "--branch", "main", `${webOrigin(first)}/project.git`, "back");
  assertEquals(await Deno.readTextFile(`${directory}/back/a.txt`), "two");
}, needsProgram("git"));

/** Uploads all files of a folder, and creates its subfolders. */
async function putFolder(folder: string, url: string): Promise<void> {
  await ask(url, { method: "MKCOL" });
  for (const { name, isDirectory } of Deno.readDirSync(folder)) {
    if (isDirectory) await putFolder(`${folder}/${name}`, `${url}/${name}`);
    else await ask(`${url}/${name}`, { method: "PUT", body: Deno.readFileSync(`${folder}/${name}`) });
  }
}

async function ask(url: string, init: RequestInit): Promise<void> {
  const response = await fetch(url, init);
  await response.body?.cancel();
  assertEquals(response.status, 201, `${init.method} ${url}`);
}
