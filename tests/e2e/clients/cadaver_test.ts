/** cadaver, a shell for folders on a network, locks and changes files of a private ring. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { needsProgram, webOrigin } from "../web_front.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { makeFiles, runProgram } from "./program.ts";

testOnMachine("cadaver can lock, upload, move and download files", async (machine) => {
  const { directory: cwd } = machine;
  const secret = "a-ring-of-many-shells";
  await makeFiles(cwd, { secret, "a.txt": "text" });
  await Deno.chmod(`${cwd}/secret`, 0o600);
  const servers = await machine.startRing(2, ["--private", "--secret-file", "secret"]);
  const [first = "", second = ""] = servers.map(webOrigin);
  const { hostname } = new URL(first);
  await makeFiles(cwd, { ".netrc": `machine ${hostname} login ring password ${secret}\n` });
  const commands = [...["mkcol docs", "cd docs", "put a.txt", "lock a.txt", "put a.txt", "unlock a.txt"], ...[
    "move a.txt b.txt",
    "quit",
  ]];
  const run = (origin: string, lines: readonly string[]) =>
    runProgram(["cadaver", `${origin}/`], { cwd, stdin: `${lines.join("\n")}\n` });
  const text = await run(first, commands);
  assertEquals([text.match(/succeeded/g)?.length, text.match(/failed/g)], [6, null], text);
  assertStringIncludes(await run(second, ["get docs/b.txt got.txt", "quit"]), "succeeded");
  assertEquals(await Deno.readTextFile(`${cwd}/got.txt`), "text");
}, needsProgram("cadaver"));
