/** Measures `ring grade`: the time until a student has a story, and until a teacher has the table of a class. */
import { assertEquals } from "@std/assert";
import { languages } from "../../../lib/teaching/grade/languages.ts";
import { ringCommand } from "../../e2e/ring_process.ts";
import { bugs } from "../../teaching/grade/bugs.ts";
import type { Figures } from "./main.ts";

/** Needs all four languages. Fails if a verdict of the class is wrong. */
export async function measureGrade(): Promise<Figures> {
  const cwd = await Deno.makeTempDir({ prefix: "ring-bench-" });
  const [command = "", ...words] = ringCommand("grade");
  const figures = new Map<string, number>();
  const measure = async (name: string, args: readonly string[]) => {
    const startedAt = performance.now();
    const ring = new Deno.Command(command, { args: [...words, "grade", ...args], cwd });
    const { stdout } = await ring.output();
    figures.set(`grade: ${name}, s`, (performance.now() - startedAt) / 1000);
    return new TextDecoder().decode(stdout);
  };
  try {
    for (const { name, file, template } of languages) {
      await Deno.writeTextFile(`${cwd}/${file}`, template);
      await measure(`the story of the ${name} template`, [file]);
    }
    const files = bugs.map((_, index) => `${index}.js`);
    for (const [index, { source }] of bugs.entries()) {
      await Deno.writeTextFile(`${cwd}/${files[index]}`, source);
    }
    for (const number of [6, 10]) {
      const file = files[bugs.findIndex(({ task }) => task === number)] ?? "";
      await measure(`the story of a bug in task ${number}`, [file]);
    }
    const seed = crypto.randomUUID();
    const table = await measure(`a class of ${bugs.length}`, [...files, "--seed", seed]);
    const firstBroken = [...table.matchAll(/\/10 {2}(\d+):/g)].map(([, task]) => Number(task));
    assertEquals(firstBroken, bugs.map(({ task }) => task), `--seed ${seed}`);
    return figures;
  } finally {
    await Deno.remove(cwd, { recursive: true });
  }
}
