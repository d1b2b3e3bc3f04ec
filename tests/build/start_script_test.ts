/** The shell scripts that start the program. */
import { assertEquals } from "@std/assert";
import { fillScript } from "../../lib/build/start_script.ts";
import { needs } from "../support/permission.ts";

const canRun = needs("read", "write", "run").ignore ? { ignore: true } : { ignore: Deno.build.os === "windows" };

/** Runs a program with this input, and returns what it prints. */
async function run(command: string, options: Deno.CommandOptions & { input: string }) {
  const { input, ...others } = options;
  const child = new Deno.Command(command, { stdin: "piped", stdout: "piped", stderr: "piped", ...others }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(input));
  await writer.close();
  const { code, stdout, stderr } = await child.output();
  return { code, text: new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr) };
}

for (const name of ["launcher.sh", "self_extracting.sh", "install.sh"]) {
  Deno.test({
    name: `shellcheck finds nothing in ${name}`,
    ...canRun,
    fn: async () => {
      const names = ["CONTENT", "HEAD_BYTES", "PACKED_BYTES", "RUNTIME_BYTES", "RUNTIME_CRC", "DENO_VERSION"];
      const values = Object.fromEntries([...names, "NAMES", "FILES"].map((key) => [key, "1"]));
      const input = await fillScript(name, values);
      try {
        // `read` needs variables for columns that are not used.
        const found = await run("shellcheck", { args: ["--exclude=SC2034", "-"], input });
        assertEquals(found, { code: 0, text: "" });
      } catch (error) {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
        console.info("The shell scripts are not checked: shellcheck is not installed");
      }
    },
  });
}
