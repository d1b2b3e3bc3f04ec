/** Commands that run until they are stopped print the object of `--json` when they are ready. */
import { assertEquals, assertMatch } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { ringCommand } from "../ring_process.ts";

const cases = [
  ["server --ip 127.0.0.1 --port 0 --http-port 0 --memory", "web"],
  ["lab --port 0", "url"],
] as const;

for (const [line, field] of cases) {
  Deno.test(
    `ring ${line} --json prints its address, and nothing else`,
    needs("run", "read", "write", "env"),
    async () => {
      const words = line.split(" ");
      const [program = "", ...args] = [...ringCommand(words[0]), ...words, "--json"];
      await using child = new Deno.Command(program, { args, stdout: "piped", stderr: "null" }).spawn();
      let output = "";
      for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
        const wasReady = output.includes("\n");
        output += text;
        if (!wasReady && output.includes("\n")) child.kill("SIGTERM");
      }
      const object = JSON.parse(output);
      assertEquals([object.ok, object.command, (await child.status).code], [true, words[0], 0]);
      assertMatch(object[field], /^http:\/\/127\.0\.0\.1:\d+\/$/);
    },
  );
}
