/** `ring lab` on the command line. */
import { assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/free_port.ts";
import { readExampleLessons } from "../../teaching/lab/manual.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine("ring lab serves the lab until it receives a signal", async (machine) => {
  const port = freePort("127.0.0.1");
  const interruption = Promise.withResolvers<void>();
  const running = machine.run(["lab", "--port", `${port}`], { until: interruption.promise });
  const page = await eventually(() => read(`http://127.0.0.1:${port}/`), { what: "the page" });
  assertMatch(page, /<title>ring lab/);
  const taken = await machine.run(["lab", "--port", `${port}`]);
  assertEquals([taken.code, taken.stdout], [1, ""]);
  assertMatch(taken.stderr, new RegExp(`^ring: Cannot serve the lab on port ${port}: .+\n$`));
  interruption.resolve();
  const { code, stdout } = await running;
  assertEquals([code, stdout], [0, `lab http://127.0.0.1:${port}/\n`]);
});

testOnMachine("ring lab --lessons serves the file as it is at each request", async (machine) => {
  const lessons = await readExampleLessons();
  await Deno.writeTextFile(machine.path("week3.txt"), lessons);
  const origin = `http://127.0.0.1:${freePort("127.0.0.1")}`;
  const interruption = Promise.withResolvers<void>();
  const args = ["lab", "--port", new URL(origin).port, "--lessons", "week3.txt"];
  const running = machine.run(args, { until: interruption.promise });
  assertEquals(await eventually(() => read(`${origin}/lessons.txt`)), lessons);
  await Deno.writeTextFile(machine.path("week3.txt"), "changed");
  assertEquals(await read(`${origin}/lessons.txt`), "changed");
  interruption.resolve();
  assertEquals((await running).stdout, `lab ${origin}/?lessons=lessons.txt\n`);
  const { code, stderr } = await machine.run(args);
  assertEquals(code, 1);
  assertMatch(stderr, /^ring: Cannot read the lessons in "week3.txt": line 1: "changed" .*\n$/);
});

testOnMachine("ring lab --out writes the lab and the lessons, but over no other page", async (machine) => {
  await Deno.writeTextFile(machine.path("week3.txt"), await readExampleLessons());
  const { code, stdout } = await machine.run(["lab", "--out", "www/lab", "--lessons", "week3.txt"]);
  assertEquals(code, 0);
  assertMatch(stdout, / index\.html\?lessons=week3\.txt /);
  const names = [...Deno.readDirSync(machine.path("www", "lab"))].map(({ name }) => name);
  assertEquals(names.sort(), ["index.html", "lab.css", "lab.js", "week3.txt"]);
  assertEquals((await machine.run(["lab", "--out", "www/lab"])).code, 0);
  await Deno.writeTextFile(machine.path("www", "index.html"), "our course");
  const refused = await machine.run(["lab", "--out", "www"]);
  assertMatch(refused.stderr, /has an index.html that is not the lab/);
  assertEquals(await Deno.readTextFile(machine.path("www", "index.html")), "our course");
});

async function read(url: string): Promise<string | undefined> {
  try {
    return await (await fetch(url)).text();
  } catch (error) {
    // The lab does not listen yet.
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}
