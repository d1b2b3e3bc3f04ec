/** `deno task screenshot`, second part: the pictures of the lab in its manual. */
import { buildLab } from "../../../lib/build/lab.ts";
import { writeLink } from "../../../lib/teaching/lab/experiment.ts";
import { lessons } from "../../../lib/teaching/lab/lessons.ts";
import { mergeLesson, noWork, writeWorkLink } from "../../../lib/teaching/lab/work.ts";
import { play, solutions } from "../../teaching/lab/solutions.ts";
import { launchBrowser, needsBrowser } from "./browser.ts";
import { serveFiles } from "./serve_files.ts";
import { WatchedPage } from "./watched_page.ts";

const viewport = { width: 1280, height: 800 };

/**
 * The pictures by name. The value is the part of the lab's link after `#`, which selects the moment to show; it is
 * empty for the first lesson.
 */
const pictures = {
  "lab_first": "",
  "lab_partition": "ring=4&seed=1&do=500.part.AB~9000.put.A.index.html&at=9090",
  "lab_broken":
    "ring=4&seed=1&bug=tombstones&do=1000.put.A.index.html~2500.kill.C~5000.delete.B.index.html~8000.start.C&at=20000",
  "lab_review": await writeWorkLink(exampleWork()),
};

/** Work on the first six lessons, with two wrong predictions. */
function exampleWork() {
  return solutions.slice(0, 6).reduce((work, solution, index) => {
    const lesson = lessons[index];
    if (lesson === undefined) return work;
    const first = index % 3 === 2 ? lesson.choices[0]?.text ?? "" : solution.answer;
    const link = writeLink(play(lesson, solution).timeline.run.moment);
    return mergeLesson(work, { title: lesson.title, answers: [first, solution.answer], link });
  }, { ...noWork, name: "Ada Example" });
}

if (import.meta.main) {
  if (needsBrowser().ignore) Deno.exit(1);
  await using site = serveFiles(await buildLab());
  const browser = await launchBrowser();
  for (const [name, link] of Object.entries(pictures)) {
    await using watched = await WatchedPage.open(browser, `${site.origin}/#${link}`, { viewport });
    // Answers and starts a write, so that the picture shows a file on its way.
    for (const button of link === "" ? ["#choices button", "[data-key=put]"] : []) {
      await watched.page.click(button);
    }
    if (name === "lab_review") await watched.waitForText("#review-summary", "Solved");
    // Waits for animations to end.
    await watched.page.waitForTimeout(1500);
    const output = new URL(`../../../docs/pictures/${name}.png`, import.meta.url);
    await watched.page.screenshot({ path: output.pathname });
  }
  await browser.close();
}
