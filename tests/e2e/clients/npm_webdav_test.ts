/** The npm package `webdav`, which Obsidian's Remotely Save and many other programs use. */
import { assertEquals } from "@std/assert";
import { webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { denoWithPackages, makeFiles, runProgram } from "./program.ts";

const script = `
import { createClient } from "webdav";
const [first, second] = Deno.args.map((url) => createClient(url));
if (await first.exists("/docs")) throw new Error("There is a folder already");
await first.createDirectory("/docs");
await first.putFileContents("/docs/ä.txt", "old");
await first.putFileContents("/docs/ä.txt", "new");
await first.putFileContents("/docs/ä.txt", "none", { overwrite: false });
await first.moveFile("/docs/ä.txt", "/docs/é & 1.txt");
await first.copyFile("/docs/é & 1.txt", "/docs/2.txt");
await first.moveFile("/docs", "/moved");
const { token } = await first.lock("/moved/2.txt");
await second.unlock("/moved/2.txt", token);
for (const { filename, etag, lastmod } of await second.getDirectoryContents("/moved")) {
  const text = await second.getFileContents(filename, { format: "text" });
  console.log(filename, text, etag.length, lastmod !== "");
}
await first.deleteFile("/moved");
console.log((await second.getDirectoryContents("/")).length);
`;

testOnMachine("npm's webdav can put, list, lock, move, get and delete files", async (machine) => {
  const { directory: cwd } = machine;
  const servers = await machine.startRing(2);
  await makeFiles(cwd, { "use.js": script });
  const text = await runProgram(
    [...denoWithPackages, "use.js", ...servers.map(webOrigin)],
    // Deno finds its cache by these variables.
    { cwd, env: Deno.env.toObject() },
  );
  assertEquals(text.trim().split("\n"), ["/moved/2.txt new 64 true", "/moved/é & 1.txt new 64 true", "0"]);
});
