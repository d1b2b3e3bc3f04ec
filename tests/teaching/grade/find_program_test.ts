import { assertEquals, assertStringIncludes } from "@std/assert";
import { dirname, relative } from "node:path";
import { findProgram } from "../../../lib/teaching/grade/find_program.ts";
import { languages, SetupError } from "../../../lib/teaching/grade/languages.ts";
import { needs } from "../../support/permission.ts";

/** The program in a folder with these files, or the error. A star marks an executable, and a plus a main function. */
function programAmong(files: string): string {
  const folder = Deno.makeTempDirSync();
  try {
    for (const word of files.split(" ")) {
      const path = `${folder}/${word.replace(/[*+]$/, "")}`;
      Deno.mkdirSync(dirname(path), { recursive: true });
      const text = word.endsWith("+") ? "func main() {}\nvoid main() {}" : "";
      Deno.writeTextFileSync(path, text, { mode: word.endsWith("*") ? 0o755 : 0o644 });
    }
    return relative(folder, findProgram(folder, languages));
  } catch (error) {
    if (error instanceof SetupError) return error.message;
    throw error;
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("a folder's program is found under every usual name", needs("read", "write", "env"), () => {
  for (
    const [files, program] of [
      ["main.py", "main.py"],
      ["Node.py notes.txt", "Node.py"],
      ["ring.JS ._ring.JS", "ring.JS"],
      ["node.py Node.py main.py", "node.py"],
      ["a.py main.py", "main.py"],
      ["node* node.go+", "node"],
      ["Json.java Server.java+", "Server.java"],
      ["a.go b.go+ go.mod", "b.go"],
      ["broken.go", "broken.go"],
      ["server* server.rs", "server"],
      ["ada.py* notes.txt*", "ada.py"],
      ["homework/src/main.py __MACOSX/a.py", "homework/src/main.py"],
    ] as const
  ) {
    assertEquals(programAmong(files), program, files);
  }
  assertStringIncludes(programAmong("a.py b.py"), "both a.py and b.py: name one");
  assertStringIncludes(programAmong("a/node.py b/node.py"), "no program");
});
