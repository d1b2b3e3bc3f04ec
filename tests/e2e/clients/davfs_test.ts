/** davfs2 mounts a ring as a folder of this machine. */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram, webOrigin } from "../web_front.ts";
import { makeFiles, runProgram } from "./program.ts";

const canMount = Deno.build.os === "linux" && !needs("run", "sys").ignore && Deno.uid() === 0 && hasFuse();

testOnMachine("davfs2 can write, rename and delete files in a folder", async (machine) => {
  const { directory: cwd } = machine;
  const [first = "", second = ""] = (await machine.startRing(2)).map(webOrigin);
  await makeFiles(cwd, { "davfs2.conf": "ask_auth 0\ndelay_upload 0\nread_timeout 3600\n", "mnt/none": "" });
  const options = `conf=${cwd}/davfs2.conf`;
  await runProgram(["mount", "-t", "davfs", "-o", options, `${first}/`, "mnt"], { cwd });
  const get = async (path: string) => {
    const response = await fetch(`${second}/${path}`);
    const text = await response.text();
    return response.ok ? text : undefined;
  };
  try {
    // Does not list folders: with new versions of Linux, davfs2 1.6 cannot list those of any server.
    await Deno.mkdir(`${cwd}/mnt/docs`);
    await makeFiles(`${cwd}/mnt/docs`, { "a.txt": "old" });
    await makeFiles(`${cwd}/mnt/docs`, { "a.txt": "new" });
    await eventually(async () => await get("docs/a.txt") === "new", { what: "the new file" });
    await Deno.rename(`${cwd}/mnt/docs/a.txt`, `${cwd}/mnt/docs/é 1.txt`);
    await Deno.rename(`${cwd}/mnt/docs`, `${cwd}/mnt/moved`);
    assertEquals(await Deno.readTextFile(`${cwd}/mnt/moved/é 1.txt`), "new");
    assertEquals(await get("moved/%C3%A9%201.txt"), "new");
    await Deno.remove(`${cwd}/mnt/moved/é 1.txt`);
    await Deno.remove(`${cwd}/mnt/moved`);
  } finally {
    await runProgram(["umount", "mnt"], { cwd });
  }
  assertEquals(await get("moved/"), undefined);
}, { ignore: !canMount || needsProgram("mount.davfs").ignore });

/** Runs another program to find out, because Deno reads devices only with all permissions. */
function hasFuse(): boolean {
  return new Deno.Command("test", { args: ["-c", "/dev/fuse"] }).outputSync().success;
}
