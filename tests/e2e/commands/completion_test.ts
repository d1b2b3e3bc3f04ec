/** The scripts of `ring completion` work in real shells. */
import { assertEquals } from "@std/assert";
import { system } from "../../../lib/runtime/system/system.ts";
import { ringCommand, withCodeCache } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine("bash completes a command, and quotes the name of a file", async (machine) => {
  const server = await machine.startServer();
  await server.runClient(["--put", "-", "--as", "a b$(x).txt"], { stdin: "a" });
  // The bundle of the server has all commands.
  const script = `
    ring() { ${withCodeCache(ringCommand("server")).map(system.shellWord).join(" ")} "$@"; }
    source <(ring completion bash)
    tab() { COMP_WORDS=(ring "$@") COMP_CWORD=$#; _ring; printf '%s\\n' "\${COMPREPLY[@]}"; }
    tab server --prev-p
    tab get ${server.clientFlags.join(" ")} 'a\\ '`;
  const bash = new Deno.Command("bash", { args: ["-c", script], env: { HOME: machine.directory } });
  const { stdout } = await bash.output();
  assertEquals(new TextDecoder().decode(stdout), "--prev-port\na\\ b\\$\\(x\\).txt\n");
});
