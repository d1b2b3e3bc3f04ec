/** Today's program opens the private and public things of a release as they were (`household.ts`). */
import { assertEquals, assertMatch } from "@std/assert";
import { MirroredFolder } from "../mirror/mirrored_folder.ts";
import type { Machine } from "../ring_process.ts";
import { type Answers, Household, type Notes } from "./household.ts";
import { programAt, type Release, releasesWithHousehold, testReleasedData, unpack } from "./release.ts";

const withHousehold = { only: releasesWithHousehold };

/** A new ring for the backup of the household, whose site is `/`. */
const emptyRing = { data: "empty", flags: ["--site", "/"] };

testReleasedData(
  "every private file of a release stays private, and every public one public",
  async (machine, release) => {
    const { home, notes } = await startHousehold(machine, { release });
    assertAnswers(await home.answers(notes), notes.opened);
    await home.server.stop("SIGKILL");
    const { program } = home;
    const again = await Household.start(machine, { data: "household/data", program });
    assertAnswers(await again.answers(notes), notes.opened);
    await again.goOn(notes);
    assertAnswers(await again.answers(notes), withReturnedFileClosed(notes.continued));
  },
  withHousehold,
);

testReleasedData(
  "a backup of a release is restored into a new ring with the same readers",
  async (machine, release) => {
    const { home, notes } = await startHousehold(machine, { release, ...emptyRing });
    await home.run("restore", "/", "--from", "household/backup");
    assertAnswers(await home.answers(notes), notes.restored);
  },
  withHousehold,
);

testReleasedData("a backup of a release is continued, and restored", async (machine, release) => {
  const { home, notes } = await startHousehold(machine, { release });
  await home.put("photos/a.jpg", "changed");
  assertMatch(await home.run("backup", "household/backup"), /: 1 new or changed .* 0 deleted/);
  await home.put("photos/a.jpg");
  await home.run("backup", "household/backup");
  await home.server.stop("SIGKILL");
  const empty = await Household.start(home.machine, { ...emptyRing, program: home.program });
  await empty.run("restore", "/", "--from", "household/backup");
  assertAnswers(await empty.answers(notes), notes.restored);
}, withHousehold);

testReleasedData("an incomplete copy of a release's mirror goes on from its state", async (machine, release) => {
  const { home, notes } = await startHousehold(machine, { release });
  const flags = ["--to", "shared/", "--secret-file", "household/secret"];
  await using mirror = new MirroredFolder(home.machine, "household/mirror", { flags });
  // Without its state, the mirror would bring b.txt back. The unpacked folder is a copy, so a.txt was not deleted.
  mirror.save({ "a.txt": undefined, "own/d.txt": "new" });
  await home.send({ method: "DELETE", target: "/shared/b.txt" });
  await mirror.start(home.server);
  await mirror.gets({ "a.txt": "shared/a.txt", "b.txt": undefined, "own/c.txt": "shared/own/c.txt" });
  await mirror.until(
    async () => await home.run("list", "shared/") === "shared/a.txt\nshared/own/c.txt\nshared/own/d.txt\n",
    "the changes of the folder",
  );
  assertEquals(mirror.output.match(/^put \S+/gm), ["put own/d.txt"]);
  const answers = await home.answers({ ...notes, names: ["shared/own/c.txt", "shared/own/d.txt"] });
  assertEquals(answers["GET /shared/own/c.txt"], notes.opened["GET /shared/own/c.txt"]);
  assertEquals(answers["GET /shared/own/d.txt"]?.stranger, 401);
}, withHousehold);

/** Starts today's server on the data of the household, or on another data folder. */
async function startHousehold(
  machine: Machine,
  { release, ...ring }: { readonly release: Release } & Partial<typeof emptyRing>,
): Promise<{ home: Household; notes: Notes }> {
  await unpack("household", { directory: machine.directory, release });
  const notes: Notes = JSON.parse(await Deno.readTextFile(machine.path("household/notes.json")));
  const program = await programAt(machine, notes.madeAt + 60_000);
  const home = await Household.start(machine, { data: "household/data", ...ring, program });
  const [opened, continued] = [withoutPastOfKey(notes.opened, notes), withoutPastOfKey(notes.continued, notes)];
  return { home, notes: { ...notes, opened, continued } };
}

/** A key no longer reads the versions that had ended before it was made. */
function withoutPastOfKey(answers: Answers, { before }: Notes): Answers {
  const questions = ["old/diary.txt", "members/gone.txt"].map((name) => `GET /_ring/at/${before}/${name}`);
  const hidden = questions.map((question) => [question, { ...answers[question], "key bob": 404 }]);
  return { ...answers, ...Object.fromEntries(hidden) };
}

/**
 * A file that a release has moved out of `members/` has a private mark, and keeps it when it is moved back: only
 * `ring public` ends a mark.
 */
function withReturnedFileClosed(answers: Answers): Answers {
  const forPassword = (question: string, answer: string | number) => ({
    [question]: { ...answers[question], "password of members/": answer, "preview with the password": answer },
  });
  return {
    ...answers,
    ...forPassword("GET /members/leaving.txt", 401),
    ...forPassword("PROPFIND /members/", "/members/ /members/list.txt /members/open/"),
  };
}

/** Fails with one line for each answer that differs from the recorded one. */
function assertAnswers(now: Answers, then: Answers): void {
  const differences = Object.entries(then).flatMap(([question, answers]) =>
    Object.entries(answers).filter(([visitor, answer]) => now[question]?.[visitor] !== answer).map((
      [visitor, answer],
    ) => `${question}, ${visitor}: ${now[question]?.[visitor]} instead of ${answer}`)
  );
  assertEquals(differences, []);
}
