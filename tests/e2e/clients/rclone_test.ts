/** rclone syncs a folder to a ring, and a ring to a folder. */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { Nginx } from "../nginx.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, webOrigin } from "../web_front.ts";
import { makeFiles, putText, runProgram } from "./program.ts";

for (const vendor of ["other", "owncloud"]) {
  testOnMachine(`rclone can sync, check and move files, with vendor ${vendor}`, async (machine) => {
    const [first, second] = await machine.startRing(2);
    if (first === undefined || second === undefined) throw new Error("There is no server");
    const { directory: cwd } = machine;
    const rclone = (...args: string[]) => runProgram(["rclone", ...args], { cwd });
    const remote = (server: typeof first, path: string) =>
      `:webdav,url="${webOrigin(server)}",vendor=${vendor}:${path}`;
    await makeFiles(`${cwd}/site`, { "index.html": "home", "ä/b c.txt": "text", "ä/d.txt": "" });
    await rclone("sync", "site", remote(first, "site"));
    await rclone("check", "site", remote(second, "site"));
    await Deno.remove(`${cwd}/site/index.html`);
    await rclone("sync", "site", remote(second, "site"));
    await rclone("move", remote(first, "site"), remote(first, "moved"));
    await rclone("copy", remote(second, "moved"), "back");
    const names = [...Deno.readDirSync(`${cwd}/back/ä`)].map(({ name }) => name).sort();
    assertEquals(names, ["b c.txt", "d.txt"]);
  }, needsProgram("rclone"));
}

testOnMachine("rclone can list and move files under the path of a proxy", async (machine) => {
  const { directory: cwd } = machine;
  const servers = await machine.startRing(2);
  await using nginx = await Nginx.start(machine, servers);
  const rclone = (...args: string[]) => runProgram(["rclone", ...args], { cwd });
  const remote = `:webdav,url="${nginx.url}files",vendor=owncloud:`;
  await makeFiles(`${cwd}/site`, { "index.html": "home", "ä/b c.txt": "text" });
  await rclone("sync", "site", `${remote}site`);
  await rclone("moveto", `${remote}site/ä/b c.txt`, `${remote}site/ä/d.txt`);
  await rclone("moveto", `${remote}site`, `${remote}moved`);
  const text = await rclone("-q", "lsf", "-R", "--files-only", remote);
  assertEquals(text.trim().split("\n").toSorted(), ["moved/index.html", "moved/ä/d.txt"]);
}, { ignore: needsProgram("rclone").ignore || needsProgram("nginx").ignore });

testOnMachine("rclone can mount a ring as a folder", async (machine) => {
  const { directory: cwd } = machine;
  const [first, second] = await machine.startRing(2);
  if (first === undefined || second === undefined) throw new Error("There is no server");
  await putText(`${webOrigin(first)}/docs/a.txt`, "text");
  await Deno.mkdir(`${cwd}/ring`);
  const remote = `:webdav,url="${webOrigin(first)}",vendor=other:`;
  const flags = ["--vfs-cache-mode", "writes", "--vfs-write-back", "0s", "--daemon"];
  await runProgram(["rclone", "mount", remote, "ring", ...flags], { cwd });
  try {
    assertEquals(await Deno.readTextFile(`${cwd}/ring/docs/a.txt`), "text");
    await Deno.writeTextFile(`${cwd}/ring/docs/b.txt`, "more");
    await eventually(async () => {
      const response = await fetch(`${webOrigin(second)}/docs/b.txt`);
      return await response.text() === "more";
    }, { what: "the file at the other server" });
    await Deno.rename(`${cwd}/ring/docs`, `${cwd}/ring/moved`);
  } finally {
    await runProgram(["fusermount3", "-u", "ring"], { cwd });
  }
  const response = await fetch(`${webOrigin(second)}/moved/b.txt`);
  assertEquals(await response.text(), "more");
}, needsProgram("rclone", "fusermount3"));
